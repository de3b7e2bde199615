/**
 * Whether a process listens at an address, found out by a bare TCP connection: a kernel refuses one within
 * a fraction of a millisecond when the process is gone, and takes it when it lives.
 */

import { connect } from 'node:net';
import { socketAddress } from '../base/config.js';

export type ProbeResult = 'refused' | 'answered' | 'silent';

/**
 * Tries once. `told` hears of it exactly once, unless the returned function was called before.
 *
 * @param address HOST:PORT; an IPv6 host in brackets.
 * @param timeoutMs After this long without a word the address counts as silent.
 */
export function probe(address: string, timeoutMs: number, told: (result: ProbeResult) => void): () => void {
  const socket = connect(socketAddress(address));
  let open = true;
  const end = (): void => {
    open = false;
    clearTimeout(timer);
    socket.destroy();
  };
  const tell = (result: ProbeResult): void => {
    if (!open) return;
    end();
    told(result);
  };
  // What came while this process was held up is heard first.
  const timer = setTimeout(() => setImmediate(tell, 'silent'), timeoutMs).unref();
  socket.on('connect', () => {
    tell('answered');
  });
  socket.on('error', () => {
    tell('refused');
  });
  socket.unref();
  return end;
}
