/**
 * How the bridges of one harness find each other. Maelstrom starts a process for each node and tells none of the others. All have
 * one parent, and get the same names with init: so they meet in a temporary folder that is named after both. Each node of a
 * run is one process; a second one of the same name is of another run.
 */
import { createHash, randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, readlinkSync, renameSync, rmdirSync, rmSync } from 'node:fs';
import { writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** How often a process looks again for what another one is about to write, in milliseconds. */
const LOOK_MS = 5;

/** The process of another node may take this long to start the cluster, in milliseconds. */
const START_MS_MAX = 30_000;

/** A node of a run, as its process has entered it. */
interface Member {
  readonly pid: number;
  /** Tells the process from a later one with the same number. */
  readonly startedAt: string;
}

interface Told {
  readonly facts: unknown;
  readonly isTellerAlive: boolean;
}

/** The run to which this process belongs. */
export interface HarnessRun {
  /** Of all brokers. */
  readonly folder: string;
  /** True for the process that starts the cluster. */
  readonly isFirst: boolean;
  /** What the first process has told, and whether it still runs. Undefined when it has ended before. */
  learn(): Promise<Told | undefined>;
  tell(facts: unknown): void;
  /** Other processes of the run that are alive. */
  others(): readonly string[];
  /** Leaves the run, and removes its folder after the last one. */
  leave(): void;
}

/** Enters the run of the harness in which `nodeId` has no process yet, or begins one. */
export async function enterRun(
  nodeId: string,
  nodeIds: readonly string[],
  harness = harnessOf(process.ppid),
): Promise<HarnessRun> {
  const name = createHash('sha256')
    .update(JSON.stringify([harness, nodeIds]))
    .digest('hex')
    .slice(0, 16);
  const meeting = join(tmpdir(), `bellwether-harness-${String(userInfo().uid)}`, name);
  const unlock = await locked(meeting);
  try {
    const runs = readdirSync(meeting).filter((entry) => entry.startsWith('run-'));
    let run: string | undefined;
    for (const folder of runs.map((entry) => join(meeting, entry))) {
      const alive = membersOf(folder);
      if (alive.length === 0) rmSync(folder, { recursive: true, force: true });
      else if (!alive.includes(nodeId)) run ??= folder;
    }
    const folder = run ?? join(meeting, `run-${randomUUID()}`);
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    write(join(folder, `node-${encodeURIComponent(nodeId)}`), memberOf(process.pid));
    return harnessRun(meeting, folder, nodeId, run === undefined);
  } finally {
    unlock();
  }
}

function harnessRun(meeting: string, folder: string, nodeId: string, isFirst: boolean): HarnessRun {
  const board = join(folder, 'cluster.json');
  const others = () => membersOf(folder).filter((other) => other !== nodeId);
  return {
    folder,
    isFirst,
    others,
    tell: (facts) => write(board, { by: memberOf(process.pid), facts }),
    async learn() {
      const deadlineMs = performance.now() + START_MS_MAX;
      for (;;) {
        const told = read(board) as { readonly by: Member; readonly facts: unknown } | undefined;
        if (told !== undefined) return { facts: told.facts, isTellerAlive: isAlive(told.by) };
        if (others().length === 0 || performance.now() > deadlineMs) return undefined;
        await sleep(LOOK_MS);
      }
    },
    leave() {
      rmSync(join(folder, `node-${encodeURIComponent(nodeId)}`), { force: true });
      if (others().length > 0) return;
      rmSync(folder, { recursive: true, force: true });
      for (const empty of [meeting, join(meeting, '..')]) removeIfEmpty(empty);
    },
  };
}

/** Names of the nodes whose processes are alive. */
function membersOf(folder: string): string[] {
  const entries = names(folder).filter((entry) => entry.startsWith('node-'));
  return entries
    .filter((entry) => isAlive(read(join(folder, entry))))
    .map((entry) => decodeURIComponent(entry.slice('node-'.length)));
}

/** Only one process at a time decides to which run it belongs, which takes a moment. */
async function locked(meeting: string): Promise<() => void> {
  const lock = join(meeting, 'lock');
  for (;;) {
    try {
      mkdirSync(meeting, { recursive: true, mode: 0o700 });
      writeFileSync(lock, JSON.stringify(memberOf(process.pid)), { flag: 'wx' });
      return () => rmSync(lock, { force: true });
    } catch (error) {
      const isTaken = error instanceof Error && 'code' in error && error.code === 'EEXIST';
      const isGone = error instanceof Error && 'code' in error && error.code === 'ENOENT';
      if (!isTaken && !isGone) throw error;
    }
    await sleep(LOOK_MS);
    const holder = read(lock);
    if (holder !== undefined && !isAlive(holder)) rmSync(lock, { force: true });
  }
}

/**
 * The process that gave this one its input, by number and start. A script in between, which Maelstrom needs, has passed its own
 * input on.
 */
function harnessOf(parent: number): string {
  const input = inputOf('self');
  let pid = parent;
  while (input !== undefined && inputOf(String(pid)) === input) {
    const next = Number(statusOf(pid)?.[1]);
    if (!(next > 1)) break;
    pid = next;
  }
  return JSON.stringify(memberOf(pid));
}

/** The pipe that a process reads, by number; undefined for anything else, and where the system does not say. */
function inputOf(pid: string): string | undefined {
  try {
    const input = readlinkSync(`/proc/${pid}/fd/0`);
    return /^(pipe|socket):/.test(input) ? input : undefined;
  } catch {
    return undefined;
  }
}

function memberOf(pid: number): Member {
  return { pid, startedAt: statusOf(pid)?.[19] ?? '' };
}

function isAlive(member: unknown): boolean {
  const { pid, startedAt } = (member ?? {}) as Partial<Member>;
  if (pid === undefined) return false;
  try {
    process.kill(pid, 0);
  } catch {
    return false;
  }
  const status = statusOf(pid);
  return status === undefined || (status[19] === startedAt && status[0] !== 'Z');
}

/** Fields of /proc/PID/stat from the state on (proc(5)); undefined on systems without it. */
function statusOf(pid: number): string[] | undefined {
  try {
    const stat = readFileSync(`/proc/${String(pid)}/stat`, 'latin1');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return undefined;
  }
}

function names(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

/** Whole or not at all. */
function write(path: string, content: unknown): void {
  const draft = `${path}.${randomUUID()}`;
  writeFileSync(draft, JSON.stringify(content));
  renameSync(draft, path);
}

function read(path: string): unknown {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
}

function removeIfEmpty(folder: string): void {
  try {
    rmdirSync(folder);
  } catch {
    // Another run is there.
  }
}
