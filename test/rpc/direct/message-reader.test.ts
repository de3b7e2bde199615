import fc from 'fast-check';
import { expect, it } from 'vitest';
import { FLAG, FRAME, frame, frameHeader, STREAM } from '../../../src/rpc/direct/frames.js';
import { MessageReader } from '../../../src/rpc/direct/message-reader.js';

function prefixed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

function data(bytes: Buffer, padding?: number): Buffer {
  if (padding === undefined) return frame(FRAME.DATA, FLAG.NONE, STREAM.CALL, bytes);
  return frame(
    FRAME.DATA,
    FLAG.PADDED,
    STREAM.CALL,
    Buffer.concat([Buffer.of(padding), bytes, Buffer.alloc(padding)]),
  );
}

function cut(bytes: Buffer, size: number): Buffer[] {
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) =>
    bytes.subarray(i * size, (i + 1) * size),
  );
}

it('gives the same messages and frames however they are cut and padded, and keeps no chunk', () => {
  const messages = fc.array(fc.uint8Array({ maxLength: 200, size: 'max' }), { maxLength: 5 });
  const size = fc.integer({ min: 1, max: 300 });
  const ping = frame(FRAME.PING, FLAG.NONE, STREAM.CONNECTION, Buffer.from('12345678'));
  fc.assert(
    fc.property(
      messages,
      size,
      size,
      fc.option(fc.nat(9), { nil: undefined, freq: 2 }),
      (sent, frameBytes, chunkBytes, padding) => {
        const parts = cut(Buffer.concat(sent.map(prefixed)), frameBytes);
        const bytes = Buffer.concat(
          parts.flatMap((part) => [data(part, padding), ping, data(Buffer.alloc(0), padding)]),
        );
        const read: Buffer[] = [];
        const pings: Buffer[] = [];
        const reader = new MessageReader({
          onMessage: (message) => read.push(message),
          onFrame: ({ type, payload }) => type === FRAME.PING && pings.push(payload),
        });
        for (const chunk of cut(bytes, chunkBytes)) {
          reader.take(chunk);
          chunk.fill(0xff);
        }
        expect(read).toEqual(sent.map((each) => Buffer.from(each)));
        expect(pings.map(String)).toEqual(parts.map(() => '12345678'));
      },
    ),
  );
});

it.each([
  ['gRPC message is too large', data(Buffer.of(0, 1, 0, 0, 1))],
  ['compressed gRPC messages are not supported', data(Buffer.of(1, 0, 0, 0, 1))],
  ['HTTP/2 frame is too large', frameHeader(FRAME.HEADERS, FLAG.NONE, STREAM.CALL, 65_537)],
  ['unexpected HTTP/2 stream ID', frameHeader(FRAME.HEADERS, FLAG.NONE, 3, 1)],
  ['unexpected HTTP/2 stream ID', frameHeader(FRAME.DATA, FLAG.NONE, STREAM.CONNECTION, 1)],
  ['padding is longer', frame(FRAME.DATA, FLAG.PADDED, STREAM.CALL, Buffer.of(2, 0))],
])('refuses at once: %s', (text, bytes) => {
  const reader = new MessageReader({ onMessage: () => undefined, onFrame: () => undefined });
  expect(() => reader.take(bytes)).toThrow(text);
});
