/**
 * Increases the HTTP/2 receive window of a grpc-js server above the default of 65,535 bytes.
 *
 * The default window limits the throughput of every client-to-server stream. A larger window gives up to six times
 * the throughput. grpc-js 1.14 applies `grpc-node.flow_control_window` only to clients. Until grpc-node PR #3058 is
 * released, this module uses net/private-apis.ts instead. A test checks the window size on a real HTTP/2
 * session.
 */
import type { Http2Server } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { setInitialWindowSize } from '../net/private-apis.js';

/** Receive window per stream and per connection: 4 MiB. */
export const RECEIVE_WINDOW_BYTES = 4 * 1024 * 1024;

/**
 * Sets the initial receive window of every stream. Call this function before `bindAsync`, because `bindAsync`
 * copies the settings.
 *
 * @returns A warning message if the grpc-js internals have changed. The server then works with lower throughput.
 */
export function openStreamWindows(server: Server, windowBytes: number): string | undefined {
  if (setInitialWindowSize(server, windowBytes)) return undefined;
  return 'cannot set the HTTP/2 settings of this grpc-js version, so the flow-control window stays at 65535 bytes and write throughput is reduced';
}

/** Sets the receive window of every new connection. */
export function openConnectionWindows(server: Http2Server, windowBytes: number): void {
  server.on('session', (session) => {
    session.setLocalWindowSize(windowBytes);
  });
}
