/** Membership of a consumer group: the shares of its topics that a member gets, one after the other. */
import { type JoinGroupResponse, OffsetServiceService } from '../../../gen/bellwether/v1/offset_service.js';
import { fromServiceError } from '../../wire/status.js';
import type { Lifetime } from '../base/lifetime.js';
import { canRetry, backoffMs } from '../network/retry-policy.js';
import type { Route } from '../network/retry.js';
import type { ServerStream } from '../network/server-stream.js';
import type { Session } from '../routing/session.js';
import type { CallOptions, PartitionRef } from '../types/base.js';
import type { Subscription } from './subscription.js';

/** What a member has until members come or go. */
export interface Assignment {
  readonly generation: number;
  readonly partitions: readonly PartitionRef[];
  /** Aborts when it is over, or the member is to leave. */
  readonly revoked: AbortSignal;
}

/** The topics that a member wants, and its group. */
interface Membership {
  readonly group: string;
  readonly topics: Subscription;
  readonly options: CallOptions | undefined;
}

/**
 * Joins, and joins anew whenever the next share is asked for. The member is one until this ends, however long it takes to
 * give a share back: it leaves when `lifetime` has ended and the last share is back, or at the end of the loop.
 */
export async function* assignmentsOf(
  session: Session,
  membership: Membership,
  lifetime: Lifetime,
): AsyncGenerator<Assignment, void, undefined> {
  const streams = session.beginLifetime(undefined);
  let memberId = '';
  let stream: ServerStream<JoinGroupResponse> | undefined;
  /** Streams in a row that brought no share. */
  let emptyStreams = 0;
  try {
    const route = await routeToGroup(session, membership);
    while (!lifetime.closed) {
      const topics = await membership.topics.names();
      const opened = await lifetime.whileOpen(
        session.openStream(streams, {
          method: OffsetServiceService.joinGroup,
          request: () => ({ group: membership.group, topics, memberId }),
          route,
          options: membership.options,
        }),
      );
      // Not before: until the member is back, the last stream says that it is there.
      stream?.close();
      ({ stream } = opened);
      emptyStreams += 1;
      try {
        let message = opened.first;
        while (message.generation === undefined && !message.rejoin) {
          ({ memberId } = message);
          message = await lifetime.whileOpen(stream.next());
        }
        const { generation, partitions } = message;
        if (generation !== undefined) {
          emptyStreams = 0;
          const assignment = lifetime.within(undefined);
          membership.topics.watch(topics, assignment, () => assignment.close());
          yield { generation, partitions, revoked: revocationSignal(stream, assignment) };
          assignment.close();
        }
      } catch (error) {
        const failure = fromServiceError(error);
        route.failed(stream.address, failure);
        if (!canRetry(failure, 'read')) throw failure;
      }
      if (emptyStreams > 1) await lifetime.sleep(backoffMs(emptyStreams - 2, Math.random()));
    }
  } catch (error) {
    if (!lifetime.closed) throw error;
  } finally {
    streams.close();
  }
}

/** To whichever broker coordinates the group. */
async function routeToGroup(session: Session, { group, options }: Membership): Promise<Route> {
  const coordinatorPartition = await session.call({
    method: OffsetServiceService.findGroup,
    request: () => ({ group }),
    effect: 'read',
    route: session.anyBroker(),
    options,
  });
  return session.leaderOf(coordinatorPartition);
}

/** Aborts with `share`, which ends with the next message, that members come or go, and when the coordinator is gone. */
function revocationSignal(stream: ServerStream<JoinGroupResponse>, assignment: Lifetime): AbortSignal {
  const revoked = new AbortController();
  assignment.onClose(() => revoked.abort());
  const end = (): void => assignment.close();
  void stream.next().then(end, end);
  return revoked.signal;
}
