/** Helpers shared by the suites for running external programs and integration tests. */
import { execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import { until } from '../../../bench/lib/until.mjs';

const OUTPUT_BYTES_MAX = 256 * 1024 * 1024;
const PROGRAM_MS_MAX = 600_000;
/** Time allowed for a program to exit after SIGTERM before it is killed, in milliseconds. */
const STOP_MS_MAX = 10_000;

const runFile = promisify(execFile);

/**
 * Runs a program and returns its standard output. The exit code is ignored, because a test suite exits with an
 * error if any test fails.
 */
export async function outputOf(command, args, options = {}) {
  const bounds = { maxBuffer: OUTPUT_BYTES_MAX, timeout: PROGRAM_MS_MAX };
  const { stdout } = await runFile(command, args, { ...bounds, ...options }).catch((error) => error);
  return String(stdout);
}

/** Starts a program that runs until it exits or `stop` is called, and captures its output. */
export function start(command, args) {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const said = { text: '' };
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8');
    stream.on('data', (chunk) => {
      said.text = (said.text + chunk).slice(-OUTPUT_BYTES_MAX);
    });
  }
  const kill = () => child.kill('SIGKILL');
  process.once('exit', kill);
  const ended = new Promise((resolve) => child.once('close', resolve)).then(() => process.off('exit', kill));
  return {
    ended,
    get output() {
      return said.text;
    },
    async stop() {
      child.kill('SIGTERM');
      const timer = setTimeout(kill, STOP_MS_MAX);
      await ended;
      clearTimeout(timer);
    },
  };
}

/**
 * Runs tests sequentially and returns the names of those that passed and failed. A test fails by throwing, and its
 * error message is printed.
 */
export async function each(tests) {
  const passed = [];
  const failed = [];
  for (const [name, test] of Object.entries(tests)) {
    try {
      await test();
      passed.push(name);
    } catch (error) {
      console.log(`  ${name}: ${error.message}`);
      failed.push(name);
    }
  }
  return { passed, failed };
}

/**
 * Kills and restarts the brokers one at a time while `isGoingOn` returns true. Each broker rejoins the cluster
 * before the next is killed.
 */
export async function killInTurn(cluster, isGoingOn) {
  for (let nth = 0; isGoingOn(); nth++) {
    const id = cluster.ids[nth % cluster.ids.length];
    await new Promise((resolve) => setTimeout(resolve, 500));
    await cluster.kill(id);
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    cluster.launch(id);
    await cluster.whole();
  }
}

export { until };
