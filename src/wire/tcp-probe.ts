/**
 * Checks whether a process is listening on an address by opening a TCP connection. If the process is alive, the
 * kernel accepts the connection. If the process has exited, the kernel refuses the connection in under a
 * millisecond.
 */

import { connect } from 'node:net';
import { socketAddress } from '../base/config.js';

export type ProbeResult = 'refused' | 'answered' | 'silent';

/**
 * Makes one connection attempt and calls `onResult` exactly once. Returns a function that cancels the probe. A
 * cancelled probe does not call `onResult`.
 *
 * @param address HOST:PORT, with an IPv6 host in brackets.
 * @param timeoutMs Connection timeout. If it expires, the result is 'silent'.
 */
export function probe(
  address: string,
  timeoutMs: number,
  onResult: (result: ProbeResult) => void,
): () => void {
  const socket = connect(socketAddress(address));
  let open = true;
  const end = (): void => {
    open = false;
    clearTimeout(timer);
    socket.destroy();
  };
  const report = (result: ProbeResult): void => {
    if (!open) return;
    end();
    onResult(result);
  };
  // Defer the timeout with setImmediate. If the event loop was blocked, pending socket events must be handled
  // before the timeout.
  const timer = setTimeout(() => setImmediate(report, 'silent'), timeoutMs).unref();
  socket.on('connect', () => {
    report('answered');
  });
  socket.on('error', () => {
    report('refused');
  });
  socket.unref();
  return end;
}
