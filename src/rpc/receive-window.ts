/**
 * Increases the HTTP/2 receive window of a grpc-js server above the default of 65,535 bytes.
 *
 * The default window limits the throughput of every client-to-server stream. A larger window gives up to six times
 * the throughput. grpc-js 1.14 applies `grpc-node.flow_control_window` only to clients. Until grpc-node PR #3058 is
 * released, this module sets private grpc-js fields instead. A test checks the window size on a real HTTP/2
 * session.
 */
import type { Http2Server } from 'node:http2';
import type { Server } from '@grpc/grpc-js';

/** Receive window per stream and per connection: 4 MiB. */
export const RECEIVE_WINDOW_BYTES = 4 * 1024 * 1024;

/**
 * Sets the initial receive window of every stream. Call this function before `bindAsync`, because `bindAsync`
 * copies the settings.
 *
 * @returns A warning message if the grpc-js internals have changed. The server then works with lower throughput.
 */
export function openStreamWindows(server: Server, windowBytes: number): string | undefined {
  const options = property(server, 'commonServerOptions');
  if (!isObject(options)) return warning('commonServerOptions');
  const settings = property(options, 'settings');
  Reflect.set(options, 'settings', {
    ...(isObject(settings) ? settings : {}),
    initialWindowSize: windowBytes,
  });
  return undefined;
}

/**
 * Sets the receive window of every new connection. Call this after `bindAsync` has completed.
 *
 * @returns A warning message if the grpc-js internals have changed. The server then works with lower throughput.
 */
export function openConnectionWindows(server: Server, windowBytes: number): string | undefined {
  const http2Servers = http2ServersOf(server);
  if (http2Servers === undefined) return warning('http2Servers');
  for (const http2Server of http2Servers) {
    http2Server.on('session', (session) => {
      session.setLocalWindowSize(windowBytes);
    });
  }
  return undefined;
}

/** Returns the HTTP/2 servers of a listening grpc-js server, or undefined if the grpc-js internals have changed. */
export function http2ServersOf(server: Server): readonly Http2Server[] | undefined {
  const http2Servers = property(server, 'http2Servers');
  if (!(http2Servers instanceof Map) || http2Servers.size === 0) return undefined;
  const found = [...http2Servers.keys()];
  return found.every(isHttp2Server) ? found : undefined;
}

function warning(field: string): string {
  return `cannot access ${field} in this grpc-js version, so the HTTP/2 flow-control window stays at 65535 bytes and write throughput is reduced`;
}

function property(owner: object, name: string): unknown {
  return Reflect.get(owner, name);
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function isHttp2Server(value: unknown): value is Http2Server {
  return isObject(value) && typeof property(value, 'on') === 'function';
}
