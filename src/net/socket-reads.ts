/**
 * Reads sockets into one buffer for the whole process. By itself Node allocates a buffer for each 64 KiB, and under load these
 * make V8 collect twice as often. Its option `onread` avoids that, but accepted sockets cannot be given it: so this sets the
 * private fields of that option. With TLS, or a Node without these fields, the chunks come as "data" events.
 */

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';

/** Largest chunk. */
const READ_BYTES_MAX = 262_144;

const shared = Buffer.allocUnsafeSlow(READ_BYTES_MAX);

/** Gives `take` all that the socket reads, in order. A chunk is only lent: the next read writes over it. */
export function lendChunks(socket: Socket, take: (chunk: Buffer) => void): void {
  socket.on('data', take);
  const handle: unknown = Reflect.get(socket, '_handle');
  const [buffer, callback] = ['kBuffer', 'kBufferCb'].map((name) =>
    Object.getOwnPropertySymbols(socket).find(({ description }) => description === name),
  );
  if (socket instanceof TLSSocket || !takesBuffer(handle) || buffer === undefined || callback === undefined)
    return;
  Reflect.set(socket, buffer, shared);
  Reflect.set(socket, callback, (sizeBytes: number) => {
    // What the socket had read before comes first, by "data" events.
    while (socket.readableLength > 0 && socket.read() !== null);
    take(shared.subarray(0, sizeBytes));
    return !socket.isPaused();
  });
  handle.useUserBuffer(shared);
}

function takesBuffer(handle: unknown): handle is { useUserBuffer(buffer: Buffer): void } {
  return typeof handle === 'object' && handle !== null && 'useUserBuffer' in handle;
}
