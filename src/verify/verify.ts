/**
 * Runs `bellwether verify`: creates a topic, produces and consumes while injecting faults, reads all records back,
 * and checks the history.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from '../client/connect.js';
import type { BellwetherClient, PartitionRef, TlsOptions } from '../client/types/types.js';
import { unaryWriter, producerWriter, reader } from './clients.js';
import { countFailovers } from './failover-count.js';
import { readReplica, readToEnd } from './read-back.js';
import { Recorder } from './recorder.js';
import { type FaultTarget, type Fault, injectFaults } from './fault-injection.js';
import { RECORDS_MAX, RECORDS_PER_PARTITION_MAX } from './limits.js';
import { buildVerdict, type Verdict } from './verdict.js';
import { CALL_TIMEOUT_MS as WORK_TIMEOUT_MS, Workload } from './workload.js';

/** Timeout of the calls that set up and clean up a run. */
const CALL_TIMEOUT_MS = 15_000;
/** Interval between progress reports. */
const PROGRESS_MS = 500;

export interface VerifyOptions {
  /** Bootstrap broker addresses, as HOST:PORT. */
  readonly brokers: readonly string[];
  /** TLS options. If omitted, connections use plaintext. */
  readonly tls?: TlsOptions;
  /** Authentication token, passed to `connect`. */
  readonly token?: string;
  readonly partitions: number;
  readonly seconds: number;
  /** Target rate in records per second, over all partitions. */
  readonly rate: number;
  readonly recordBytes: number;
  readonly injection?: {
    readonly cluster: FaultTarget;
    readonly faults: readonly Fault[];
    readonly everyMs: number;
  };
  /** Signal that ends the write phase early. The records written so far are still read back and checked. */
  readonly stop: AbortSignal;
  readonly onProgress?: (progress: Progress) => void;
}

/** Progress report of a verify run. */
export interface Progress {
  readonly phase: 'writing' | 'reading back' | 'checking';
  readonly elapsedS: number;
  readonly acknowledged: number;
  readonly unknown: number;
  readonly failovers: number;
  readonly faults: number;
  /** The active fault, such as "kill n2". Undefined if there is none. */
  readonly activeFault: string | undefined;
}

/**
 * Runs the workload on a new topic and returns the verdict. The topic is deleted if the run passes, and is
 * otherwise retained for inspection.
 *
 * @throws BellwetherError if the topic cannot be created or the client has an internal error.
 */
export async function verify(options: VerifyOptions): Promise<Verdict> {
  const clients: BellwetherClient[] = [];
  const open = async (brokers: readonly string[]): Promise<BellwetherClient> => {
    const client = await connect({
      brokers,
      ...(options.tls && { tls: options.tls }),
      ...(options.token !== undefined && { token: options.token }),
      timeoutMs: CALL_TIMEOUT_MS,
      // Suppress retry warnings. Calls are expected to fail during faults, and the verdict reports the outage
      // durations.
      onRetry: () => undefined,
    });
    clients.push(client);
    return client;
  };
  try {
    return await run(options, open);
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

type Open = (brokers: readonly string[]) => Promise<BellwetherClient>;

async function run(options: VerifyOptions, open: Open): Promise<Verdict> {
  const { brokers, partitions, rate, recordBytes } = options;
  const observer = await open(brokers);
  const topic = `verify-${Date.now().toString(36)}-${Math.floor(Math.random() * 36 ** 4).toString(36)}`;
  const { partitions: assignments } = await observer.admin.createTopic(topic, { partitions });
  const recorder = new Recorder(topic, partitions, recordBytes);
  for (const { ref } of recorder.partitions) await observer.partitionLeader(ref);
  const followerReaders = await Promise.all(
    recorder.partitions.map(async ({ ref }) => reader(await open(rotated(brokers, ref.partition)))),
  );
  const failovers = countFailovers(observer, topic);
  const startedMs = performance.now();
  const workload = new Workload({
    recorder,
    writers: [
      unaryWriter(await open(brokers), WORK_TIMEOUT_MS),
      producerWriter(await open(brokers), WORK_TIMEOUT_MS),
    ],
    readers: reader(await open(brokers)),
    followerReaders,
    rate,
    recordsMax: Math.min(RECORDS_MAX, RECORDS_PER_PARTITION_MAX * partitions),
  });
  // Initialize every requested fault type to 0, so that it is reported even if it is never injected.
  const faults: Partial<Record<Fault, number>> = Object.fromEntries(
    (options.injection?.faults ?? []).map((fault) => [fault, 0]),
  );
  const state: { phase: Progress['phase']; activeFault: string | undefined } = {
    phase: 'writing',
    activeFault: undefined,
  };
  const reportProgress = (): void =>
    options.onProgress?.({
      ...state,
      elapsedS: (performance.now() - startedMs) / 1000,
      acknowledged: recorder.counts.ok,
      unknown: recorder.counts.unknown,
      failovers: failovers.count,
      faults: Object.values(faults).reduce((sum, count) => sum + count, 0),
    });
  const progressTimer = setInterval(reportProgress, PROGRESS_MS);
  try {
    const endedEarly = await runWorkload(options, workload, (now) => {
      if (now !== undefined) faults[now.fault] = (faults[now.fault] ?? 0) + 1;
      state.activeFault = now === undefined ? undefined : `${now.fault} ${now.broker}`;
      reportProgress();
    });
    const drivenS = (performance.now() - startedMs) / 1000;
    state.phase = 'reading back';
    reportProgress();
    const reading = await readBack(options, open, recorder, assignments);
    await failovers.stop();
    state.phase = 'checking';
    reportProgress();
    const verdict = buildVerdict(recorder, {
      topic,
      drivenS,
      endedEarly,
      faults,
      failovers: failovers.count,
      ...reading,
    });
    if (verdict.ok) await observer.admin.deleteTopic(topic);
    return verdict;
  } finally {
    clearInterval(progressTimer);
    await failovers.stop();
  }
}

/**
 * Runs the workload and the fault injector for the configured duration. Returns whether the run was stopped early.
 */
async function runWorkload(
  { seconds, stop, injection }: VerifyOptions,
  workload: Workload,
  onFault: Parameters<typeof injectFaults>[0]['onFault'],
): Promise<boolean> {
  const finished = new AbortController();
  const either = AbortSignal.any([finished.signal, stop]);
  const isStopRequested = (): boolean => stop.aborted;
  const injecting =
    injection === undefined ? Promise.resolve() : injectFaults({ ...injection, onFault, signal: either });
  const injectionFailed = injecting.then(() => new Promise<never>(() => undefined));
  injectionFailed.catch(() => undefined);
  try {
    const time = pause(seconds * 1000, undefined, { signal: either }).catch(() => undefined);
    await Promise.race([time, workload.failed, injectionFailed]);
    const endedEarly = isStopRequested();
    finished.abort();
    await injecting;
    await injection?.cluster.waitForRecovery(RECOVERY_TIMEOUT_MS);
    return endedEarly;
  } finally {
    finished.abort();
    await injecting.catch(() => undefined);
    await workload.stop();
  }
}

/** Maximum time to wait for the cluster to recover before the final read starts. */
const RECOVERY_TIMEOUT_MS = 15_000;

async function readBack(
  { brokers }: VerifyOptions,
  open: Open,
  recorder: Recorder,
  assignments: readonly { readonly partition: number; readonly replicas: readonly string[] }[],
): Promise<Pick<Verdict, 'replicasRead' | 'unreadable' | 'brokersDown'>> {
  const client = await open(brokers);
  const known = (await client.metadata()).brokers;
  const ends = new Map<PartitionRef, number>();
  const unreadable: string[] = [];
  for (const { ref } of recorder.partitions) {
    const end = await readToEnd(recorder, reader(client), ref);
    if (end === undefined) unreadable.push(`${ref.topic}/${ref.partition}`);
    else ends.set(ref, end);
  }
  let replicasRead = 0;
  for (const [number, { id, address, alive }] of known.entries()) {
    if (!alive) continue;
    // Connect a client to this broker only. The client never looks up the leader, so all reads go to this replica.
    const replica = reader(await open([address]));
    for (const [ref, end] of ends) {
      if (assignments[ref.partition]?.replicas.includes(id) !== true) continue;
      if (await readReplica(recorder, replica, ref, end, number)) replicasRead += 1;
      else unreadable.push(`${ref.topic}/${ref.partition} at ${id}`);
    }
  }
  const brokersDown = known.filter(({ alive }) => !alive).map(({ id }) => id);
  return { replicasRead, unreadable, brokersDown };
}

/** Rotates the bootstrap list, so that the follower readers are spread across the brokers. */
function rotated(brokers: readonly string[], by: number): readonly string[] {
  const at = by % brokers.length;
  return [...brokers.slice(at), ...brokers.slice(0, at)];
}
