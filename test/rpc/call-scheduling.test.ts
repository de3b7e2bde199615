import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { expect, it, onTestFinished } from 'vitest';
import { TaskScheduler, TICK_TASKS_MAX } from '../../src/base/task-scheduler.js';
import { createGrpcServer } from '../../src/rpc/grpc-server.js';
import { ECHO } from './test-service.js';

const CALLS = 3 * TICK_TASKS_MAX;

function call(session: ClientHttp2Session, letter: string): ClientHttp2Stream {
  const headers = { ':method': 'POST', ':path': ECHO.path, 'content-type': 'application/grpc' };
  const stream = session.request(headers).on('error', () => undefined);
  return stream.resume().end(Buffer.from([0, 0, 0, 0, 1, letter.charCodeAt(0)]));
}

it('queues a burst of calls, alternates between connections and skips calls that were reset', async () => {
  const ticks: (() => void)[] = [];
  let defer = (tick: () => void): unknown => ticks.push(tick);
  const tasks = new TaskScheduler({
    monotonicMs: () => 0,
    defer: (tick) => defer(tick),
    soon: queueMicrotask,
  });
  const server = createGrpcServer({ tasks, onWarning: expect.fail });
  const started: string[] = [];
  const echo = ({ request }: { request: string }, respond: (error: null, text: string) => void): void => {
    started.push(request);
    respond(null, request);
  };
  server.server.addService({ echo: ECHO }, { echo });
  const url = `http://127.0.0.1:${String(await server.bind('127.0.0.1:0'))}`;
  const [busy, quiet] = [connect(url), connect(url)];
  onTestFinished(() => {
    busy.destroy();
    quiet.destroy();
    return server.close(0);
  });
  await once(busy, 'remoteSettings');
  const streams = Array.from({ length: CALLS }, () => call(busy, 'b'));
  const reset = call(busy, 'r');
  await expect.poll(() => tasks.queued('client')).toBe(CALLS + 1 - TICK_TASKS_MAX);
  reset.close(constants.NGHTTP2_INTERNAL_ERROR);
  await new Promise((resolve) => busy.ping(resolve));
  streams.push(call(quiet, 'q'));
  await expect.poll(() => tasks.queued('client')).toBe(CALLS + 2 - TICK_TASKS_MAX);

  defer = setImmediate;
  ticks.pop()?.();
  await expect.poll(() => streams.every(({ closed }) => closed), { timeout: 10_000 }).toBe(true);
  expect(started).toHaveLength(CALLS + 1);
  expect(started.indexOf('q')).toBeLessThanOrEqual(TICK_TASKS_MAX + 1);
});
