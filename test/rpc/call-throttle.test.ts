import { once } from 'node:events';
import { connect, constants, type IncomingHttpHeaders } from 'node:http2';
import { expect, it, onTestFinished } from 'vitest';
import { createGrpcServer } from '../../src/rpc/grpc-server.js';
import { CALLS_PER_ITERATION_MAX } from '../../src/rpc/call-throttle.js';
import { ECHO } from './test-service.js';

const CALLS = 10 * CALLS_PER_ITERATION_MAX;

it('a burst of calls is answered over many turns of the event loop, though some are reset while they wait', async () => {
  const server = createGrpcServer({ onWarning: (text) => expect.unreachable(text) });
  let inTurn = 0;
  let inTurnMax = 0;
  const echo = (_call: unknown, answer: (error: null, text: string) => void): void => {
    if (inTurn === 0) setImmediate(() => (inTurn = 0));
    inTurnMax = Math.max(inTurnMax, ++inTurn);
    answer(null, 'x');
  };
  server.server.addService({ echo: ECHO }, { echo });
  const session = connect(`http://127.0.0.1:${String(await server.bind('127.0.0.1:0'))}`);
  onTestFinished(() => {
    session.destroy();
    return server.close(0);
  });
  await once(session, 'remoteSettings');
  const headers = { ':method': 'POST', ':path': ECHO.path, 'content-type': 'application/grpc' };
  const streams = Array.from({ length: CALLS }, () => session.request(headers).resume());
  for (const stream of streams) stream.end(Buffer.from([0, 0, 0, 0, 1, 120]));
  const reset = streams.splice(-10);
  const answered = Promise.all(
    streams.map(
      (stream) =>
        new Promise((resolve) =>
          stream.once('trailers', (last: IncomingHttpHeaders) => resolve(last['grpc-status'])),
        ),
    ),
  );
  await once(streams[0]!, 'response');
  for (const stream of reset) stream.on('error', () => undefined).close(constants.NGHTTP2_INTERNAL_ERROR);
  expect(new Set(await answered)).toEqual(new Set(['0']));
  expect(inTurnMax).toBeLessThanOrEqual(2 * CALLS_PER_ITERATION_MAX);
});
