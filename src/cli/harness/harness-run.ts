/**
 * Lets the bridge processes of one test harness run discover each other. Maelstrom starts one process per node and
 * provides no direct channel between the processes. All processes have the same parent process and receive the same
 * node IDs in the init message. They coordinate through a temporary directory that is named after the parent
 * process and the node IDs.
 *
 * A run has one process per node. A second process with the same node ID belongs to a different run.
 */
import { createHash, randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, readlinkSync, renameSync, rmdirSync, rmSync } from 'node:fs';
import { writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** Interval in milliseconds for polling the files that other processes write. */
const POLL_INTERVAL_MS = 5;

/** Maximum time in milliseconds to wait for the first process to start the cluster. */
const START_MS_MAX = 30_000;

/** Identifies the process of one node in a run. */
interface Member {
  readonly pid: number;
  /** Process start time. Used to detect PID reuse. */
  readonly startedAt: string;
}

interface PublishedInfo {
  readonly facts: unknown;
  readonly isPublisherAlive: boolean;
}

/** The harness run that this process belongs to. */
export interface HarnessRun {
  /** Directory that contains the run's files and the data directories of all brokers. */
  readonly directory: string;
  /** Whether this process is the first of the run and must start the cluster. */
  readonly isFirst: boolean;
  /**
   * Waits for the first process to publish the cluster information. Returns that information and whether the first
   * process is still alive. Returns undefined on timeout, or if all other processes exit before the information is
   * published.
   */
  awaitPublished(): Promise<PublishedInfo | undefined>;
  publish(facts: unknown): void;
  /** Returns the node IDs of the other live processes in the run. */
  others(): readonly string[];
  /** Leaves the run. The last process to leave deletes the run's directory. */
  leave(): void;
}

/**
 * Joins an existing harness run that has no process for `nodeId` yet. Creates a new run if there is no such run.
 */
export async function joinRun(
  nodeId: string,
  nodeIds: readonly string[],
  harness = harnessOf(process.ppid),
): Promise<HarnessRun> {
  const name = createHash('sha256')
    .update(JSON.stringify([harness, nodeIds]))
    .digest('hex')
    .slice(0, 16);
  const rendezvousDirectory = join(tmpdir(), `bellwether-harness-${String(userInfo().uid)}`, name);
  const unlock = await acquireLock(rendezvousDirectory);
  try {
    const runs = readdirSync(rendezvousDirectory).filter((entry) => entry.startsWith('run-'));
    let run: string | undefined;
    for (const directory of runs.map((entry) => join(rendezvousDirectory, entry))) {
      const alive = membersOf(directory);
      if (alive.length === 0) rmSync(directory, { recursive: true, force: true });
      else if (!alive.includes(nodeId)) run ??= directory;
    }
    const directory = run ?? join(rendezvousDirectory, `run-${randomUUID()}`);
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    write(join(directory, `node-${encodeURIComponent(nodeId)}`), memberOf(process.pid));
    return harnessRun(rendezvousDirectory, directory, nodeId, run === undefined);
  } finally {
    unlock();
  }
}

function harnessRun(
  rendezvousDirectory: string,
  directory: string,
  nodeId: string,
  isFirst: boolean,
): HarnessRun {
  const clusterFile = join(directory, 'cluster.json');
  const others = () => membersOf(directory).filter((other) => other !== nodeId);
  return {
    directory,
    isFirst,
    others,
    publish: (facts) => write(clusterFile, { by: memberOf(process.pid), facts }),
    async awaitPublished() {
      const deadlineMs = performance.now() + START_MS_MAX;
      for (;;) {
        const published = read(clusterFile) as { readonly by: Member; readonly facts: unknown } | undefined;
        if (published !== undefined)
          return { facts: published.facts, isPublisherAlive: isAlive(published.by) };
        if (others().length === 0 || performance.now() > deadlineMs) return undefined;
        await sleep(POLL_INTERVAL_MS);
      }
    },
    leave() {
      rmSync(join(directory, `node-${encodeURIComponent(nodeId)}`), { force: true });
      if (others().length > 0) return;
      rmSync(directory, { recursive: true, force: true });
      for (const empty of [rendezvousDirectory, join(rendezvousDirectory, '..')]) removeIfEmpty(empty);
    },
  };
}

/** Returns the IDs of the nodes whose processes are alive. */
function membersOf(directory: string): string[] {
  const entries = names(directory).filter((entry) => entry.startsWith('node-'));
  return entries
    .filter((entry) => isAlive(read(join(directory, entry))))
    .map((entry) => decodeURIComponent(entry.slice('node-'.length)));
}

/**
 * Acquires the lock file that allows only one process at a time to join a run. Returns a function that releases the
 * lock. Removes a stale lock if its holder has exited.
 */
async function acquireLock(rendezvousDirectory: string): Promise<() => void> {
  const lock = join(rendezvousDirectory, 'lock');
  for (;;) {
    try {
      mkdirSync(rendezvousDirectory, { recursive: true, mode: 0o700 });
      writeFileSync(lock, JSON.stringify(memberOf(process.pid)), { flag: 'wx' });
      return () => rmSync(lock, { force: true });
    } catch (error) {
      const isTaken = error instanceof Error && 'code' in error && error.code === 'EEXIST';
      const isGone = error instanceof Error && 'code' in error && error.code === 'ENOENT';
      if (!isTaken && !isGone) throw error;
    }
    await sleep(POLL_INTERVAL_MS);
    const holder = read(lock);
    if (holder !== undefined && !isAlive(holder)) rmSync(lock, { force: true });
  }
}

/**
 * Identifies the harness process by PID and start time. Skips ancestor processes that share this process's stdin,
 * such as the wrapper script that Maelstrom requires.
 */
function harnessOf(parent: number): string {
  const input = inputOf('self');
  let pid = parent;
  while (input !== undefined && inputOf(String(pid)) === input) {
    const next = Number(statusOf(pid)?.[1]);
    if (!(next > 1)) break;
    pid = next;
  }
  return JSON.stringify(memberOf(pid));
}

/**
 * Returns the identifier of a process's stdin if stdin is a pipe or socket. Returns undefined for any other kind of
 * stdin, or if /proc is unavailable.
 */
function inputOf(pid: string): string | undefined {
  try {
    const input = readlinkSync(`/proc/${pid}/fd/0`);
    return /^(pipe|socket):/.test(input) ? input : undefined;
  } catch {
    return undefined;
  }
}

function memberOf(pid: number): Member {
  return { pid, startedAt: statusOf(pid)?.[19] ?? '' };
}

function isAlive(member: unknown): boolean {
  const { pid, startedAt } = (member ?? {}) as Partial<Member>;
  if (pid === undefined) return false;
  try {
    process.kill(pid, 0);
  } catch {
    return false;
  }
  const status = statusOf(pid);
  return status === undefined || (status[19] === startedAt && status[0] !== 'Z');
}

/**
 * Returns the fields of /proc/PID/stat, starting with the state (see proc(5)), or undefined if the file cannot be
 * read.
 */
function statusOf(pid: number): string[] | undefined {
  try {
    const stat = readFileSync(`/proc/${String(pid)}/stat`, 'latin1');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return undefined;
  }
}

function names(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

/** Writes a JSON file atomically by renaming a temporary file. */
function write(path: string, content: unknown): void {
  const temporaryPath = `${path}.${randomUUID()}`;
  writeFileSync(temporaryPath, JSON.stringify(content));
  renameSync(temporaryPath, path);
}

function read(path: string): unknown {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
}

function removeIfEmpty(directory: string): void {
  try {
    rmdirSync(directory);
  } catch {
    // The directory is still in use by another run.
  }
}
