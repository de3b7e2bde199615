/** Waits to be told to stop: by Ctrl-C, by SIGTERM, or by the end of the terminal. */

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Resolves at the first of the signals; until `dispose` further ones are swallowed. */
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
