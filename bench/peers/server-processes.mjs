/**
 * Starts, kills and restarts the server processes of etcd and NATS. All of them are killed when the benchmark
 * exits.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';

/** Number of recent log lines to retain, which are printed if a server exits unexpectedly. */
const LOG_LINES_KEPT = 20;

/** @type {Set<import('node:child_process').ChildProcess>} */
const running = new Set();

process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/**
 * Returns the path and version of an installed program, or undefined if it is not found. Also checks /usr/sbin,
 * because Debian installs servers there and it is not on a regular user's PATH.
 *
 * @param {string} name
 * @returns {{ readonly path: string, readonly version: string } | undefined}
 */
export function programOf(name) {
  for (const path of [name, `/usr/sbin/${name}`]) {
    const { status, stdout, stderr } = spawnSync(path, ['--version'], { encoding: 'utf8' });
    const version = status === 0 ? /\d+\.\d+\.\d+/.exec(`${stdout}${stderr}`)?.[0] : undefined;
    if (version !== undefined) return { path, version };
  }
  return undefined;
}

export class ServerProcesses {
  #program;
  /** @type {Map<string, readonly string[]>} */
  #args;
  /** @type {Map<string, import('node:child_process').ChildProcess>} */
  #children = new Map();
  /** @type {string[]} */
  #log = [];

  /**
   * @param {string} program
   * @param {ReadonlyMap<string, readonly string[]>} args Command-line arguments, by server ID.
   */
  constructor(program, args) {
    this.#program = program;
    this.#args = new Map(args);
    for (const id of this.#args.keys()) this.launch(id);
  }

  /**
   * Starts a server process.
   *
   * @param {string} id ID of a server that is not running.
   */
  launch(id) {
    const child = spawn(this.#program, [...(this.#args.get(id) ?? [])], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#children.set(id, child);
    running.add(child);
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (/** @type {string} */ text) => {
        this.#log.push(...text.trimEnd().split('\n'));
        this.#log.splice(0, this.#log.length - LOG_LINES_KEPT);
      });
    }
    child.once('exit', (code, signal) => {
      running.delete(child);
      if (this.#children.get(id) !== child) return;
      process.stderr.write(`bench: ${this.#program} ${id} exited unexpectedly (${signal ?? code})\n`);
      process.stderr.write(`${this.#log.join('\n')}\n`);
      process.exit(1);
    });
  }

  /**
   * Sends SIGKILL to a server synchronously. The promise resolves when the process has exited.
   *
   * @param {string} id
   * @returns {Promise<unknown>}
   */
  kill(id) {
    const child = this.#children.get(id);
    if (child === undefined) throw new Error(`${this.#program} ${id} is not running`);
    this.#children.delete(id);
    const gone = once(child, 'exit');
    child.kill('SIGKILL');
    return gone;
  }

  /** Kills all servers. */
  async stop() {
    await Promise.all([...this.#children.keys()].map((id) => this.kill(id)));
  }
}
