/** Counts the open connections of a listening grpc-js server. */

import type { ServerHttp2Session } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { http2ServersOf } from '../net/private-apis.js';

/** Returns a function that reports the number of open connections. */
export function countSessions(server: Server): () => number {
  let open = 0;
  for (const http2Server of http2ServersOf(server)) {
    http2Server.on('session', (session: ServerHttp2Session) => {
      open += 1;
      session.once('close', () => {
        open -= 1;
      });
    });
  }
  return () => open;
}
