/**
 * Applies the test harness's simulated network partitions to the inter-broker links. Nodes send heartbeats to each
 * other through the harness. When a peer's heartbeats stop arriving, the link to that peer is disconnected until
 * they resume.
 */

/** Message type of the heartbeats that nodes send through the harness. Heartbeats get no reply. */
export const HEARTBEAT_TYPE = 'greeting';

/** Interval between heartbeats to each peer. */
const HEARTBEAT_INTERVAL_MS = 100;

/**
 * Heartbeat timeout. The link to a peer is disconnected if no heartbeat arrives within this time. The timeout is
 * long enough that latency is not mistaken for a network partition.
 */
const HEARTBEAT_TIMEOUT_MS = 1_000;

/** Controls the links from this node's broker to its peers. */
export interface NodeLinks {
  readonly peers: readonly string[];
  sever(peer: string): void;
  restore(peer: string): void;
}

export class HarnessNetwork {
  readonly #links: NodeLinks;
  /**
   * Time of the last heartbeat from each peer. A peer is not disconnected before its first heartbeat, because the
   * harness might not support node-to-node messages.
   */
  readonly #lastHeartbeatMs = new Map<string, number>();
  readonly #severed = new Set<string>();
  readonly #timer: NodeJS.Timeout;

  constructor(links: NodeLinks, sendHeartbeat: (peer: string) => void) {
    this.#links = links;
    this.#timer = setInterval(() => {
      for (const peer of links.peers) sendHeartbeat(peer);
      this.#checkTimeouts();
    }, HEARTBEAT_INTERVAL_MS);
  }

  /** Records a heartbeat from `peer` and restores the link to the peer if the link was disconnected. */
  heartbeatReceived(peer: string): void {
    if (!this.#links.peers.includes(peer)) return;
    this.#lastHeartbeatMs.set(peer, performance.now());
    if (this.#severed.delete(peer)) this.#links.restore(peer);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #checkTimeouts(): void {
    const nowMs = performance.now();
    for (const [peer, lastHeartbeatMs] of this.#lastHeartbeatMs) {
      if (nowMs - lastHeartbeatMs < HEARTBEAT_TIMEOUT_MS || this.#severed.has(peer)) continue;
      this.#severed.add(peer);
      this.#links.sever(peer);
    }
  }
}
