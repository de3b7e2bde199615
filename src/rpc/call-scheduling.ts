/**
 * Starts client calls through the task scheduler. A single socket read can deliver a thousand calls. Starting them all
 * at once would block the event loop and delay heartbeats. Connections take turns, so that a burst on one connection
 * does not delay the others.
 */

import { constants, type Http2Server, type Http2Session } from 'node:http2';
import type { TaskScheduler } from '../base/task-scheduler.js';
import { interceptEvent } from '../net/private-apis.js';
import { STREAMS_PER_CONNECTION_MAX } from '../wire/channel-options.js';

/** Defers the 'stream' listeners that the server has at this time. Add all other 'stream' listeners first. */
export function scheduleCalls(server: Http2Server, tasks: TaskScheduler): void {
  // The HTTP/2 stream limit does not bound the queue, because it excludes queued calls that the client has reset.
  const queued = new WeakMap<Http2Session, number>();
  interceptEvent(server, 'stream', (stream, proceed) => {
    // A client may reset a queued call, and an 'error' event without a listener would crash the process.
    stream.on('error', () => undefined);
    const { session } = stream;
    if (session === undefined) return;
    const count = queued.get(session) ?? 0;
    if (count >= STREAMS_PER_CONNECTION_MAX) {
      stream.close(constants.NGHTTP2_REFUSED_STREAM);
      return;
    }
    queued.set(session, count + 1);
    const start = (): void => {
      queued.set(session, (queued.get(session) ?? 1) - 1);
      if (stream.closed || stream.destroyed) stream.destroy();
      else proceed();
    };
    tasks.run('client', start, session);
  });
}
