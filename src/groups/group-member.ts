/** One member of a consumer group: what it said, and the answers that it waits for. Pure. */

import type {
  AssignmentProtocol,
  JoinResult,
  JoinRequest,
  MemberMetadata,
  GroupRejection,
  SyncResult,
} from './membership.js';

const NOTHING = new Uint8Array();

export class GroupMember {
  readonly id: string;
  request: JoinRequest;
  assignment: Uint8Array = NOTHING;
  /** When it was last heard, by the clock of the coordinator. */
  lastHeartbeatMs: number;
  /** Cancels the timer that looks whether it is still heard. */
  expiry: () => void = () => undefined;
  /** Commits in the present generation of which it is not certain yet what became. */
  openCommits = new Set<object>();
  #joining: ((outcome: JoinResult | GroupRejection) => void) | undefined;
  #syncing: ((outcome: SyncResult | GroupRejection) => void) | undefined;

  constructor(id: string, request: JoinRequest, nowMs: number) {
    this.id = id;
    this.request = request;
    this.lastHeartbeatMs = nowMs;
  }

  /** One that another coordinator had. What it has committed there may be on its way still. */
  static restore({ id, request, assignment }: MemberMetadata, nowMs: number): GroupMember {
    const member = new GroupMember(id, { ...request, memberId: id }, nowMs);
    member.assignment = assignment;
    member.openCommits.add({});
    return member;
  }

  get isJoining(): boolean {
    return this.#joining !== undefined;
  }

  get isSyncing(): boolean {
    return this.#syncing !== undefined;
  }

  /** A member that waits for an answer is there. */
  get isWaiting(): boolean {
    return this.isJoining || this.isSyncing || this.request.presence?.isConnected() === true;
  }

  get isStatic(): boolean {
    return this.request.instanceId !== undefined;
  }

  metadataOf(protocol: string): Uint8Array {
    return this.request.protocols.find(({ name }) => name === protocol)?.metadata ?? NOTHING;
  }

  supports(protocol: string): boolean {
    return this.request.protocols.some(({ name }) => name === protocol);
  }

  hasSameProtocols(protocols: readonly AssignmentProtocol[]): boolean {
    const { protocols: own } = this.request;
    if (own.length !== protocols.length) return false;
    return own.every(({ name, metadata }, i) => {
      const other = protocols[i];
      return other !== undefined && other.name === name && isSame(metadata, other.metadata);
    });
  }

  /** An answer that was waited for before is given up: the client has sent its request again. */
  join(): Promise<JoinResult | GroupRejection> {
    this.completeJoin({ refusal: 'rebalancing' });
    return new Promise((resolve) => {
      this.#joining = resolve;
    });
  }

  sync(): Promise<SyncResult | GroupRejection> {
    this.completeSync({ refusal: 'rebalancing' });
    return new Promise((resolve) => {
      this.#syncing = resolve;
    });
  }

  completeJoin(outcome: JoinResult | GroupRejection): void {
    const resolve = this.#joining;
    this.#joining = undefined;
    resolve?.(outcome);
  }

  completeSync(outcome: SyncResult | GroupRejection): void {
    const resolve = this.#syncing;
    this.#syncing = undefined;
    resolve?.(outcome);
  }

  /** It is no member any more. */
  evict(refusal: GroupRejection): void {
    this.expiry();
    this.completeJoin(refusal);
    this.completeSync(refusal);
    this.request.presence?.evicted();
  }
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
