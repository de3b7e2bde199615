import { once } from 'node:events';
import { type ClientHttp2Stream, connect, constants } from 'node:http2';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { MemoryBudget } from '../../src/base/memory-pool.js';
import { createGrpcServer } from '../../src/rpc/grpc-server.js';
import { ECHO } from './test-service.js';

const MESSAGE_BYTES = 10_000;

/** A server with such bounds, and how to begin a request to it: sends so many bytes of its one message. */
async function serve({
  bytesMax,
  stallMsMax,
}: {
  bytesMax: number;
  stallMsMax: number;
}): Promise<(bytes: number, ends?: boolean) => ClientHttp2Stream> {
  const server = createGrpcServer({
    partialRequests: { budget: new MemoryBudget(bytesMax), stallMsMax },
    onWarning: expect.fail,
  });
  server.addService(
    { echo: ECHO },
    {
      echo: (call: { request: string }, answer: (error: null, text: string) => void) =>
        answer(null, String(call.request.length)),
    },
  );
  const port = await server.bind('127.0.0.1:0');
  const session = connect(`http://127.0.0.1:${String(port)}`);
  onTestFinished(async () => {
    // Node can loop forever if a client session is destroyed while it is still handling a stream reset.
    await setImmediate();
    session.destroy();
    return server.close(0);
  });
  const framed = Buffer.alloc(5 + MESSAGE_BYTES, 'x');
  framed.writeUInt8(0, 0);
  framed.writeUInt32BE(MESSAGE_BYTES, 1);
  return (bytes, ends = bytes === framed.length) => {
    const headers = {
      ':method': 'POST',
      ':path': ECHO.path,
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    const stream = session.request(headers);
    stream.on('error', () => undefined);
    // In two parts, the first of which ends in the middle of the length.
    stream.write(framed.subarray(0, 3));
    stream.write(framed.subarray(3, bytes));
    if (ends) stream.end();
    return stream;
  };
}

/** With which code it is ended. Not `once`: that rejects with the error of the stream. */
function codeOf(stream: ClientHttp2Stream): Promise<number> {
  return new Promise((resolve) => {
    stream.on('close', () => {
      resolve(stream.rstCode);
    });
  });
}

const complete = 5 + MESSAGE_BYTES;

it('requests that are complete are answered, however many there are', async () => {
  const begin = await serve({ bytesMax: 2 * MESSAGE_BYTES, stallMsMax: 60_000 });
  for (let i = 0; i < 50; i++) {
    const [answer] = (await once(begin(complete), 'data')) as [Buffer];
    expect(answer.subarray(5).toString()).toBe(String(MESSAGE_BYTES));
  }
});

it('of too much that is half sent, what began first is ended', async () => {
  const begin = await serve({ bytesMax: 3 * complete, stallMsMax: 60_000 });
  const streams = [1, 2, 3, 4, 5].map(() => begin(complete - 1));
  expect(await Promise.all(streams.slice(0, 2).map(codeOf))).toEqual([
    constants.NGHTTP2_ENHANCE_YOUR_CALM,
    constants.NGHTTP2_ENHANCE_YOUR_CALM,
  ]);
  const answered = once(streams[4]!, 'data');
  streams[4]?.end('x');
  await answered;
  expect(streams.map(({ closed }) => closed).slice(2, 4)).toEqual([false, false]);
});

it('a complete unary request counts until the client half-closes', async () => {
  const begin = await serve({ bytesMax: complete, stallMsMax: 60_000 });
  const [first] = [begin(complete, false), begin(complete, false)];
  expect(await codeOf(first)).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);
});

it('a request that does not go on is ended', async () => {
  const begin = await serve({ bytesMax: 10 * MESSAGE_BYTES, stallMsMax: 50 });
  expect(await codeOf(begin(20))).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);
});
