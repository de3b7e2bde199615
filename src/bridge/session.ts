/** Holds the state created by the `init` message: the node ID and the cluster connection. */
import type { BellwetherClient } from '../client/types/types.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { Request } from './envelope.js';
import { TopicAutoCreator } from './topic-auto-creator.js';
import { HarnessNetwork } from './harness-network.js';
import type { NodeLinks } from './harness-network.js';
import { BridgeError, MAELSTROM_CODE, messageOf } from './maelstrom-errors.js';
import { initBody, parseBody } from './messages.js';
import type { Reply } from './replies.js';

/** The cluster that serves the bridge's requests. */
export interface BridgeCluster {
  readonly client: BellwetherClient;
  /**
   * The inter-broker links of this node. Set only if the test harness's simulated network partitions apply to the
   * links.
   */
  readonly links?: NodeLinks | undefined;
  /** Closes the client, and stops the cluster if the bridge started it. */
  close(): Promise<void>;
}

/**
 * Connects to an existing cluster or starts a new cluster. A new cluster uses `nodeIds` as its broker IDs, and the
 * first broker is the initial leader. `nodeId` is the ID of this bridge's node.
 */
export type OpenCluster = (nodeIds: readonly string[], nodeId: string) => Promise<BridgeCluster>;

interface OpenSession {
  readonly nodeId: string;
  readonly cluster: BridgeCluster;
  readonly autoCreator: TopicAutoCreator;
  readonly network: HarnessNetwork | undefined;
}

/** State of the bridge from `init` until the end of input. */
export class Session {
  readonly #openCluster: OpenCluster;
  #open: OpenSession | undefined;
  #opening: Promise<void> | undefined;
  readonly #sendHeartbeat: (from: string, to: string) => void;
  #isClosed = false;

  constructor(openCluster: OpenCluster, sendHeartbeat: (from: string, to: string) => void) {
    this.#openCluster = openCluster;
    this.#sendHeartbeat = sendHeartbeat;
  }

  /** This node's ID. Undefined before `init`. */
  get nodeId(): string | undefined {
    return this.#open?.nodeId;
  }

  /**
   * Handles `init`. Must not be called concurrently. Rejects with code 22 if the session is already initialized.
   */
  async init(request: Request): Promise<Reply> {
    const body = parseBody(initBody, request.body);
    this.#checkNotClosed();
    if (this.#open !== undefined) {
      throw preconditionFailed(`body.type: already initialized as node ${this.#open.nodeId}`);
    }
    this.#opening = this.#openAs(body.node_id, body.node_ids);
    await this.#opening;
    return { type: 'init_ok', fields: {} };
  }

  /**
   * Returns the dependencies of request handlers. Throws a `BridgeError` with code 22 before `init` or after
   * `close`.
   */
  dependencies(): { readonly client: BellwetherClient; readonly autoCreator: TopicAutoCreator } {
    this.#checkNotClosed();
    if (this.#open === undefined)
      throw preconditionFailed('body.type: the node is not initialized; send init first');
    return { client: this.#open.cluster.client, autoCreator: this.#open.autoCreator };
  }

  /** Records a heartbeat that another node sent through the harness. */
  heartbeatReceived(peer: string): void {
    this.#open?.network?.heartbeatReceived(peer);
  }

  /** Closes the cluster. If the cluster is still starting, first waits for startup to finish. */
  async close(): Promise<void> {
    this.#isClosed = true;
    // Ignore a startup error. The reply to `init` has already reported the error.
    await this.#opening?.catch(() => undefined);
    this.#open?.network?.close();
    await this.#open?.cluster.close();
  }

  async #openAs(nodeId: string, nodeIds: readonly string[]): Promise<void> {
    try {
      const cluster = await this.#openCluster(nodeIds, nodeId);
      const { client, links } = cluster;
      const network = links && new HarnessNetwork(links, (peer) => this.#sendHeartbeat(nodeId, peer));
      this.#open = { nodeId, cluster, autoCreator: new TopicAutoCreator(client), network };
    } catch (error) {
      const reason = error instanceof BellwetherError ? error.reason : 'INTERNAL';
      throw new BridgeError(MAELSTROM_CODE.CRASH, `init failed: ${messageOf(error)}`, reason, error);
    }
    this.#checkNotClosed();
  }

  /**
   * Throws if the session is closed. This prevents queued requests from starting when replies can no longer be
   * written.
   */
  #checkNotClosed(): void {
    if (this.#isClosed) throw preconditionFailed('the bridge is shutting down because the input has ended');
  }
}

function preconditionFailed(text: string): BridgeError {
  return new BridgeError(MAELSTROM_CODE.PRECONDITION_FAILED, text);
}
