/** Streams leader changes, and resumes on another broker if the serving broker fails. */
import { PartitionServiceService } from '../../../gen/bellwether/v1/partition_service.js';
import { fromServiceError } from '../../wire/status.js';
import { checkStrings } from '../base/checked-argument.js';
import { checkedOption, checkNames } from '../base/checked-option.js';
import { toChange } from '../base/convert-leadership.js';
import type { LeadershipChange, WatchLeadershipOptions } from '../types/leadership.js';
import type { Lifetime } from '../base/lifetime.js';
import { canRetry, backoffMs } from '../network/retry-policy.js';
import type { Session } from '../routing/session.js';
import { WatchProgress } from './watch-progress.js';

const OPTIONS = { topics: true, afterSequence: true, onStart: true, signal: true, timeoutMs: true } as const;

/**
 * Yields every leader change in sequence order. The watch starts on the first call to `next()`.
 *
 * Any broker can serve the watch. If the serving broker fails, the watch resumes on another broker after the last
 * delivered change, without gaps or duplicates. A change can be delivered a second time, with the same sequence
 * number, when its `firstWriteMs` becomes known. A reconnect can lose such an update, but never a change. Changes
 * that the caller has not consumed remain in the broker's leadership history.
 *
 * The iteration completes without an error when `signal` is aborted or the client is closed. Exiting the loop
 * cancels the stream. To stop the watch while a `next()` call is pending, abort the signal. Calling `return()`
 * would wait for the pending call.
 *
 * @throws BellwetherError HISTORY_TRIMMED if the changes after `afterSequence` are no longer retained. Restart the
 * watch after `Number(error.metadata.trimmed_sequence)`, and use `listFailovers` to read any earlier changes that
 * are still retained.
 * @throws BellwetherError WATCH_TOO_SLOW if the caller fell so far behind that the next change is no longer
 * retained.
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION if a topic does not exist when the watch starts or reconnects.
 * @throws BellwetherError CONNECTION_FAILED, or the last broker error, if no broker accepts the watch within
 * `timeoutMs`. The watch can be restarted after the last sequence number.
 */
export async function* watchLeadership(
  session: Session,
  options: WatchLeadershipOptions = {},
): AsyncGenerator<LeadershipChange, void, undefined> {
  checkNames('watchLeadership', options, OPTIONS);
  if (options.topics !== undefined) checkStrings('topics', options.topics);
  const { afterSequence, signal } = options;
  if (afterSequence !== undefined) checkedOption('afterSequence', afterSequence, 0, Number.MAX_SAFE_INTEGER);
  const lifetime = session.beginLifetime(signal);
  try {
    yield* changes(session, lifetime, options);
  } catch (error) {
    if (!lifetime.closed) throw error;
  } finally {
    lifetime.close();
  }
}

/** Yields leader changes from a server stream. Opens a new stream whenever the current stream fails. */
async function* changes(
  session: Session,
  lifetime: Lifetime,
  options: WatchLeadershipOptions,
): AsyncGenerator<LeadershipChange, void, undefined> {
  const { topics = [], timeoutMs, onStart } = options;
  const progress = new WatchProgress(options.afterSequence);
  const route = session.anyBroker();
  /** Number of consecutive streams that failed before delivering a change. */
  let emptyStreams = 0;
  for (let streams = 0; !lifetime.closed; streams += 1) {
    const { stream, first } = await session.openStream(lifetime, {
      method: PartitionServiceService.watchLeadership,
      request: () => ({ topics: [...topics], afterSequence: progress.sequence }),
      route,
      options: timeoutMs === undefined ? undefined : { timeoutMs },
    });
    emptyStreams += 1;
    try {
      let change = progress.begin(first);
      if (streams === 0) onStart?.(progress.sequence ?? 0, first.lastSequence);
      for (;;) {
        if (change !== undefined) {
          emptyStreams = 0;
          yield toChange(change);
        }
        change = progress.take(await stream.next());
      }
    } catch (error) {
      const failure = fromServiceError(error);
      route.failed(stream.address, failure);
      if (!canRetry(failure, 'read')) throw failure;
    } finally {
      stream.close();
    }
    // The first reconnect skips the backoff, because another broker is probably available.
    if (emptyStreams > 1) await lifetime.sleep(backoffMs(emptyStreams - 2, Math.random()));
  }
}
