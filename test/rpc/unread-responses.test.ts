import { type ClientHttp2Stream, connect, constants } from 'node:http2';
import { expect, it, onTestFinished } from 'vitest';
import { MemoryBudget } from '../../src/base/memory-pool.js';
import { createGrpcServer } from '../../src/rpc/grpc-server.js';
import { ECHO } from './test-service.js';

/** More than the receive window of a client takes. */
const ANSWER_BYTES = 400_000;

it('ends who takes nothing, once too much waits, and nobody who reads', async () => {
  const budget = new MemoryBudget(500_000);
  const server = createGrpcServer({ unreadResponses: { budget, stallMsMax: 500 }, onWarning: expect.fail });
  const echo = (_call: unknown, answer: (error: null, text: string) => void): void =>
    answer(null, 'x'.repeat(ANSWER_BYTES));
  server.addService({ echo: ECHO }, { echo });
  const port = await server.bind('127.0.0.1:0');
  const session = connect(`http://127.0.0.1:${String(port)}`);
  onTestFinished(() => {
    session.destroy();
    return server.close(0);
  });
  const ask = (): ClientHttp2Stream => {
    const stream = session.request({
      ':method': 'POST',
      ':path': ECHO.path,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    stream.on('error', () => undefined);
    const message = Buffer.from('x');
    stream.end(Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]));
    return stream;
  };
  const unread = [ask(), ask(), ask()];
  const codes = unread.map(
    (stream) => new Promise((resolve) => stream.on('close', () => resolve(stream.rstCode))),
  );
  // What two of them wait for together is allowed again.
  expect(await Promise.race(codes)).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  const reader = ask();
  let bytes = 0;
  reader.on('data', (chunk: Buffer) => (bytes += chunk.length));
  await new Promise((resolve) => reader.on('end', resolve));
  expect(bytes).toBeGreaterThan(ANSWER_BYTES);
  expect(unread.filter(({ closed }) => !closed).length).toBeGreaterThanOrEqual(1);
  expect(budget.usedBytes).toBeGreaterThan(0);
  session.destroy();
  await expect.poll(() => budget.usedBytes).toBe(0);
});
