/** Starts and stops a broker as a child process. */
import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/** Shutdown grace period in milliseconds. A broker that is still running after this time is killed with SIGKILL. */
const STOP_GRACE_MS = 5_000;

/**
 * Spawns `bellwether` with `args`. Discards the child's stdout and passes each stderr line to `onLine`. The child
 * gets an IPC channel so that it can detect when the parent process exits.
 *
 * @param detached - Whether to run the child in its own process group. A detached child does not receive the
 * terminal's Ctrl-C.
 */
export function spawnBroker(
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  onLine: (line: string) => void,
  detached = false,
): ChildProcess {
  const child = spawn(process.execPath, [launcher(), ...args], {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    env: { ...env },
    detached,
  });
  splitLines(child, onLine);
  return child;
}

/** Sends SIGINT to a broker and waits for it to exit. Sends SIGKILL after `STOP_GRACE_MS`. */
export async function stopBroker(child: ChildProcess): Promise<void> {
  if (hasExited(child)) return;
  const ended = new Promise<void>((resolve) => {
    child.once('exit', () => {
      resolve();
    });
  });
  // Use SIGINT to skip the leadership transfer. A transfer is unnecessary when all brokers stop together.
  child.kill('SIGINT');
  const timer = setTimeout(() => {
    child.kill('SIGKILL');
  }, STOP_GRACE_MS);
  await ended;
  clearTimeout(timer);
}

export function hasExited(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

function launcher(): string {
  return fileURLToPath(new URL('../../../../bin/bellwether', import.meta.url));
}

function splitLines(child: ChildProcess, onLine: (line: string) => void): void {
  let rest = '';
  child.stderr?.setEncoding('utf8');
  child.stderr?.on('data', (chunk: string) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) onLine(line);
  });
}
