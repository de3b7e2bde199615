import { randomBytes } from 'node:crypto';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { FrameReader } from '../../../src/kafka/net/frame-reader.js';
import { MalformedMessageError } from '../../../src/kafka/protocol/wire.js';

function frame(message: Uint8Array): Buffer {
  const size = Buffer.alloc(4);
  size.writeInt32BE(message.length);
  return Buffer.concat([size, message]);
}

it('gives the same messages however their bytes are cut', () => {
  const message = fc.uint8Array({ minLength: 8, maxLength: 300 });
  fc.assert(
    fc.property(
      fc.array(message, { maxLength: 8 }),
      fc.array(fc.nat(99), { minLength: 1 }),
      (messages, cuts) => {
        const bytes = Buffer.concat(messages.map(frame));
        const reader = new FrameReader();
        const read: string[] = [];
        for (let at = 0, nth = 0; at < bytes.length; nth++) {
          const end = at + 1 + (cuts[nth % cuts.length] ?? 0);
          reader.take(bytes.subarray(at, end));
          // A chunk is only lent.
          bytes.subarray(at, end).fill(0);
          at = end;
          for (let first = reader.first; first !== undefined; first = reader.first) {
            read.push(first.toString('hex'));
            reader.shift();
          }
        }
        expect(read).toEqual(messages.map((each) => Buffer.from(each).toString('hex')));
        expect(reader.bufferedBytes).toBe(0);
      },
    ),
  );
});

it.each([7, 1_000, 262_144])(
  'keeps large messages and many small ones whole in chunks of %i bytes',
  (size) => {
    const messages = [...Array.from({ length: 400 }, () => 100), 300_000, 8].map((bytes) =>
      randomBytes(bytes),
    );
    const bytes = Buffer.concat(messages.map(frame));
    const reader = new FrameReader();
    for (let at = 0; at < bytes.length; at += size) reader.take(bytes.subarray(at, at + size));
    bytes.fill(0);
    for (const message of messages) {
      expect(reader.first?.equals(message)).toBe(true);
      reader.shift();
    }
    expect(reader.bufferedBytes).toBe(0);
  },
);

it.each([
  ['a TLS hello', Buffer.from('1603010200010001fc0303', 'hex')],
  ['HTTP', Buffer.from('GET / HTTP/1.1\r\n')],
  ['a negative size', Buffer.from('ffffffff', 'hex')],
  ['a message without a header', frame(Buffer.alloc(7))],
])('refuses %s by its first four bytes', (_, bytes) => {
  const reader = new FrameReader();
  expect(() => reader.take(bytes.subarray(0, 4))).toThrow(MalformedMessageError);
});
