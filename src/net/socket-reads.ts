/**
 * Reads all sockets into one process-wide buffer. By default, Node allocates a buffer for every 64 KiB read, which
 * doubles the garbage collection rate under load.
 *
 * TLS sockets, and Node versions that do not allow setting the read buffer, fall back to "data" events.
 */

import type { Socket } from 'node:net';
import { setReadBuffer } from './private-apis.js';

/** Maximum size of one socket read. */
const READ_BYTES_MAX = 262_144;

const shared = Buffer.allocUnsafeSlow(READ_BYTES_MAX);

/**
 * Passes each chunk read from `socket` to `onChunk`, in order. A chunk is valid only during the callback, because
 * the next read overwrites it.
 */
export function readWithSharedBuffer(socket: Socket, onChunk: (chunk: Buffer) => void): void {
  socket.on('data', onChunk);
  setReadBuffer(socket, shared, (sizeBytes) => {
    // To preserve order, first emit any data that the socket has already buffered as "data" events.
    while (socket.readableLength > 0 && socket.read() !== null);
    onChunk(shared.subarray(0, sizeBytes));
    return !socket.isPaused();
  });
}
