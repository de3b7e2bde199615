/**
 * Checks whether a process is listening on an address by opening a TCP connection. The kernel accepts the
 * connection if the process is alive, and refuses it in under a millisecond if the process has exited.
 */

import { connect } from 'node:net';
import { socketAddress } from '../base/config.js';

export type ProbeResult = 'refused' | 'answered' | 'silent';

/**
 * Makes one connection attempt and calls `onResult` exactly once. Returns a function that cancels the probe, after
 * which `onResult` is not called.
 *
 * @param address HOST:PORT, with an IPv6 host in brackets.
 * @param timeoutMs Time without a response after which the result is 'silent'.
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
  // Defer the timeout with setImmediate, so that socket events that arrived while the event loop was blocked are
  // handled first.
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
