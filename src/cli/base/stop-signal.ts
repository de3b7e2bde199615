/** Waits for a termination signal: SIGINT (Ctrl-C), SIGTERM or SIGHUP (terminal closed). */

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Installs handlers for `signals`. The returned `received` promise resolves on the first signal. Later signals are
 * ignored until `dispose` is called.
 */
export function stopSignal(signals: readonly NodeJS.Signals[] = SIGNALS): {
  readonly received: Promise<NodeJS.Signals>;
  dispose(): void;
} {
  let notify: (signal: NodeJS.Signals) => void = () => undefined;
  const received = new Promise<NodeJS.Signals>((resolve) => {
    notify = resolve;
  });
  for (const signal of signals) process.on(signal, notify);
  return {
    received,
    dispose() {
      for (const signal of signals) process.off(signal, notify);
    },
  };
}
