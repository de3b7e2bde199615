/**
 * A group member that uses the SDK's protocol: membership lasts while a stream is open, and the broker assigns
 * partitions.
 */

import type { Share as ToldShare } from '../../src/service/groups/group-stream.js';
import type { ClientStream } from '../client-stream.js';
import { TOPIC } from '../producers.js';
import {
  type CommitFate,
  coordinatorOf,
  fateOf,
  type GroupMember,
  type MemberContext,
  type Share,
} from './group-member.js';

const JOIN_MS_MAX = 12_000;
/** Interval between checks for an assignment from the coordinator. */
const LOOK_MS = 20;
const COMMIT_TIMEOUT_MS = 1_000;

export class StreamMember implements GroupMember {
  readonly #context: MemberContext;
  #memberId = '';
  #stream: ClientStream | undefined;
  /** Assignment received from the coordinator. */
  #told: ToldShare | undefined;
  /** Whether the coordinator has asked the member to rejoin. */
  #isSentAway = false;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  async join(): Promise<Share | undefined> {
    // Keep the previous stream open until the new one is established, so that the member stays in the group.
    const before = this.#stream;
    const share = await this.#joinAgain(() => before?.close());
    before?.close();
    return share;
  }

  async #joinAgain(named: () => void): Promise<Share | undefined> {
    const { group, port, checks } = this.#context;
    const coordinator = await coordinatorOf(this.#context);
    const stream = coordinator === undefined ? undefined : port.stream(coordinator);
    if (stream === undefined) return undefined;
    this.#stream = stream;
    this.#told = undefined;
    this.#isSentAway = false;
    const newest = checks.generations.newest(group);
    this.#open(stream, named);
    const untilMs = port.nowMs + JOIN_MS_MAX;
    while (this.#isAwaited(stream) && port.nowMs < untilMs) await port.sleep(LOOK_MS);
    const told = this.#told as ToldShare | undefined;
    if (told === undefined) return undefined;
    const { generation } = told;
    const partitions = told.partitions.map(({ partition }) => partition);
    checks.generations.told(group, newest, generation);
    checks.owners.told(group, generation, partitions, this.#memberId);
    return { generation, partitions };
  }

  #isAwaited(stream: ClientStream): boolean {
    return this.#told === undefined && !this.#isSentAway && stream.isUp;
  }

  #open(stream: ClientStream, named: () => void): void {
    const { group } = this.#context;
    const memberId = this.#memberId;
    stream.open(
      (service, caller, tell) => {
        const member = {
          named: (id: string): void =>
            tell(() => {
              this.#memberId = id;
              named();
            }),
          assigned: (share: ToldShare): void =>
            tell(() => {
              this.#told = share;
            }),
          sentAway: (): void =>
            tell(() => {
              this.#isSentAway = true;
            }),
          end: (): void => tell(() => stream.close()),
        };
        const request = { group, memberId, topics: [TOPIC], member };
        return service.openGroupStream(caller, request, { timeoutMs: Infinity });
      },
      (error) => {
        fateOf(error);
        stream.close();
      },
    );
  }

  stay(): Promise<boolean> {
    return Promise.resolve(this.#stream?.isUp === true && !this.#isSentAway);
  }

  /** Commits through the partition leader, which validates the generation but not the member ID. */
  async commit({ generation }: Share, partition: number, offset: number): Promise<CommitFate> {
    const { group, port, random, brokers } = this.#context;
    const offsets = [{ topic: TOPIC, partition, offset }];
    try {
      await port.call(random.pick(brokers), COMMIT_TIMEOUT_MS, (service, caller, options) =>
        service.commitOffsets(caller, { group, offsets, generation }, options),
      );
      return 'stored';
    } catch (error) {
      return fateOf(error);
    }
  }

  leave(): Promise<void> {
    this.die();
    return Promise.resolve();
  }

  die(): void {
    this.#stream?.close();
  }
}
