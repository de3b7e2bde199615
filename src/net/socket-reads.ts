/**
 * Reads all sockets into one process-wide buffer. By default, Node allocates a buffer for every 64 KiB read, which
 * doubles the garbage collection rate under load.
 *
 * The `onread` option avoids these allocations, but Node does not offer the option for accepted sockets. This
 * module therefore sets the private socket fields that implement `onread`. TLS sockets, and Node versions without
 * those fields, fall back to "data" events.
 */

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';

/** Maximum size of one socket read. */
const READ_BYTES_MAX = 262_144;

const shared = Buffer.allocUnsafeSlow(READ_BYTES_MAX);

/**
 * Passes each chunk read from `socket` to `onChunk`, in order. A chunk is valid only during the callback, because
 * the next read overwrites it.
 */
export function readWithSharedBuffer(socket: Socket, onChunk: (chunk: Buffer) => void): void {
  socket.on('data', onChunk);
  const handle: unknown = Reflect.get(socket, '_handle');
  const [buffer, callback] = ['kBuffer', 'kBufferCb'].map((name) =>
    Object.getOwnPropertySymbols(socket).find(({ description }) => description === name),
  );
  if (
    socket instanceof TLSSocket ||
    !supportsUserBuffer(handle) ||
    buffer === undefined ||
    callback === undefined
  )
    return;
  Reflect.set(socket, buffer, shared);
  Reflect.set(socket, callback, (sizeBytes: number) => {
    // To preserve order, first emit any data that the socket has already buffered as "data" events.
    while (socket.readableLength > 0 && socket.read() !== null);
    onChunk(shared.subarray(0, sizeBytes));
    return !socket.isPaused();
  });
  handle.useUserBuffer(shared);
}

function supportsUserBuffer(handle: unknown): handle is { useUserBuffer(buffer: Buffer): void } {
  return typeof handle === 'object' && handle !== null && 'useUserBuffer' in handle;
}
