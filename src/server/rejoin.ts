/**
 * Takes a broker back into its cluster whose disk has forgotten what it promised, as `broker replace` and an empty data
 * folder do: the others take the disk out of every group, and only then does it come back, as another one.
 *
 * Until then this broker runs no replica: it votes for nobody and acknowledges nothing, as it may have done so
 * otherwise before (B12). Nothing of its folder goes before the cluster has let go of it.
 */

import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { Metadata } from '@grpc/grpc-js';
import { RaftServiceClient } from '../../gen/bellwether/raft/v1/raft_service.js';
import { checkResult, CLUSTER_GROUP } from '../broker/metadata/cluster-host.js';
import { LIMITS } from '../broker/base/limits.js';
import { type ClusterCommand, encodeCommand } from '../cluster/commands.js';
import type { BrokerConfig } from './broker-config.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { FEATURE_LEVEL } from '../base/feature-level.js';
import { ENTRY_KIND } from '../raft/types.js';
import type { DataDirectory } from '../storage/data-directory.js';
import { packageVersion } from '../base/version.js';
import { peerChannelOptions } from '../wire/channel-options.js';
import { dialWith, type Tls } from '../security/tls.js';
import { fromServiceError } from '../wire/status.js';
import { senderOf } from '../rpc/peers/convert-raft.js';
import { openTls, type StartOptions } from './start-broker.js';
import { openFolder } from './storage.js';

/** What one broker may take to answer. */
const ANSWER_MS_MAX = 5_000;
/** Refusals of the cluster, not of the one that was asked. */
const DECIDED: readonly string[] = ['CLUSTER_MISMATCH', 'BROKER_CHANGE_REFUSED', 'BROKER_NOT_FOUND'];

type RejoinOptions = Pick<StartOptions, 'log'> & { readonly config: BrokerConfig };

/**
 * Resolves with true once the folder is that of a new disk, which the cluster awaits; with false when it was stopped
 * before.
 *
 * @param cause What the start has found.
 * @throws BellwetherError as `cause` when the others cannot do without its disk, or there are none; or as `openFolder`.
 */
export async function rejoin(
  options: RejoinOptions,
  cause: BellwetherError,
  stopped: Promise<unknown>,
): Promise<boolean> {
  const { config, log } = options;
  log('warn', 'this broker cannot know what it promised, and rejoins as one that lost its disk', {
    cause: cause.message,
  });
  let isStopped = false;
  void stopped.then(() => {
    isStopped = true;
  });
  const data = await openFolder({ config, bootstrap: [] }, true);
  const tls = await openTls(options);
  const cluster = new ClusterFromOutside(options, data, tls);
  try {
    const incarnation = nextOf(data.incarnation);
    for (let saidMs = performance.now(); !(await cluster.takesBack(incarnation, cause));) {
      if (performance.now() - saidMs >= LIMITS.waitLogMs) {
        saidMs = performance.now();
        log('warn', 'waiting for the other brokers to let go of the lost disk', { last: cluster.lastAnswer });
      }
      await delay(LIMITS.rejoinRetryMs);
      if (isStopped) return false;
    }
    await data.startOver(incarnation);
    return true;
  } finally {
    cluster.close();
    tls?.close();
    await data.release();
  }
}

/** Asks the other brokers for changes of the metadata, without being one of them for the time. */
class ClusterFromOutside {
  readonly #config: BrokerConfig;
  readonly #peers: ReadonlyMap<string, RaftServiceClient>;
  /** Of the disk that the cluster knows, or knew. */
  #incarnation: string;
  lastAnswer = 'none yet';

  constructor({ config }: RejoinOptions, { incarnation }: DataDirectory, tls: Tls | undefined) {
    this.#config = config;
    this.#incarnation = incarnation;
    const others = [...config.peers].filter(([id]) => id !== config.id);
    this.#peers = new Map(
      others.map(([id, address]) => {
        const { credentials, options } = dialWith(tls, address);
        return [id, new RaftServiceClient(address, credentials, { ...peerChannelOptions(), ...options })];
      }),
    );
  }

  close(): void {
    for (const client of this.#peers.values()) client.close();
  }

  /**
   * One step: declares the disk lost, or registers the next one once no group counts on the lost one any more.
   *
   * @returns True when the cluster awaits `next`.
   * @throws BellwetherError as `cause`, with the reason, when that will never be.
   */
  async takesBack(next: string, cause: BellwetherError): Promise<boolean> {
    const { id, listen, advertise = listen, rack } = this.#config;
    const disk = { incarnation: next, address: advertise, peerAddress: this.#peerAddress, rack };
    const refusal = await this.#submit({ kind: 'registerBroker', id, ...disk }, next);
    if (refusal === undefined) return true;
    if (refusal.reason !== 'CLUSTER_MISMATCH') return false;
    if (refusal.metadata['status'] === 'REPLACING') return false;
    if (refusal.metadata['status'] !== 'ACTIVE') throw notTakenBack(cause, refusal);
    const objection = await this.#submit({ kind: 'replaceBroker', id }, next);
    if (objection?.reason === 'BROKER_CHANGE_REFUSED') throw notTakenBack(cause, objection);
    return false;
  }

  get #peerAddress(): string {
    return this.#config.peers.get(this.#config.id) ?? this.#config.peerListen;
  }

  /** @returns Why it was not accepted; undefined when it was. */
  async #submit(command: ClusterCommand, next: string): Promise<BellwetherError | undefined> {
    // Without another broker nobody can let go of anything.
    let refusal = new BellwetherError('CLUSTER_MISMATCH', 'there is no other broker');
    for (const peer of this.#peers.keys()) {
      try {
        checkResult(await this.#ask(peer, encodeCommand(command), next));
        return undefined;
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
        refusal = error;
        this.lastAnswer = `${peer}: ${error.message}`;
        if (DECIDED.includes(error.reason)) return error;
      }
    }
    return refusal;
  }

  async #ask(peer: string, payload: Uint8Array, next: string): Promise<Uint8Array> {
    try {
      return await this.#call(peer, payload);
    } catch (error) {
      const isOther = error instanceof BellwetherError && error.metadata['refusal'] === 'OTHER_DISK';
      if (!isOther || this.#incarnation === next) throw error;
      // An earlier start got as far as to have the next disk awaited.
      this.#incarnation = next;
      return this.#call(peer, payload);
    }
  }

  #call(peer: string, payload: Uint8Array): Promise<Uint8Array> {
    const { id: broker, featureLevel = FEATURE_LEVEL } = this.#config;
    const identity = {
      broker,
      incarnation: this.#incarnation,
      peerAddress: this.#peerAddress,
      kafkaAddress: '',
    };
    const sender = senderOf(
      { clusterId: '', metadataIndex: 0, featureLevel, version: packageVersion(), ...identity },
      peer,
    );
    const request = { sender, groupId: CLUSTER_GROUP, kind: ENTRY_KIND.CLUSTER_COMMAND, payload };
    const deadline = Date.now() + ANSWER_MS_MAX;
    return new Promise((resolve, reject) => {
      this.#peers.get(peer)?.submit(request, new Metadata(), { deadline }, (error, response) => {
        if (error === null) resolve(response.result);
        else reject(fromServiceError(error));
      });
    });
  }
}

function notTakenBack(cause: BellwetherError, { message }: BellwetherError): BellwetherError {
  const text = `${cause.message}; it cannot rejoin as one that lost its disk: ${message}`;
  return new BellwetherError(cause.reason, text, { metadata: cause.metadata, cause });
}

/** The same each time, so that a start that was cut short goes on with the disk that the cluster awaits. */
function nextOf(incarnation: string): string {
  const hex = createHash('sha256').update(`after ${incarnation}`).digest('hex');
  return [0, 8, 12, 16, 20].map((from, i, starts) => hex.slice(from, starts[i + 1] ?? 32)).join('-');
}
