/**
 * A simulated disk that implements the `FileSystem` port and can lose unsynced data.
 *
 * Writes are visible immediately and durable after an fsync. Directory entries are durable after an fsync of their
 * directory. A machine crash preserves an arbitrary subset of the unsynced data, including torn writes. A failed
 * fsync behaves as on Linux: the error is reported once, and the affected pages are then treated as clean
 * (fsyncgate).
 */

import {
  type FileSystem,
  parentDirectory,
  replaceFile,
  type StorageFile,
} from '../../src/storage/fs/file-system.js';
import { Inode, surviving, type Change } from './disk-content.js';
import { DurableImage } from './durable-image.js';
import type { Random } from './random.js';
import type { Owner, Scheduler } from './scheduler.js';

/** Path of the broker's journal directory (see storage/data-directory.ts). */
export const JOURNAL = 'data/journal';

/** Disk behaviour that the fault injector controls. */
export interface DiskBehavior {
  /** Mean fsync latency. One fifth of it is constant, and the rest is exponentially distributed. */
  syncMs: number;
  /** Time before which no fsync completes. */
  stalledUntilMs: number;
  /** Time until which writes fail with ENOSPC. */
  fullUntilMs: number;
  /** Error code with which the next fsync or the next write fails, once. */
  failSync: string | undefined;
  failWrite: string | undefined;
}

/** An injected bug in which the disk misreports an fsync. Used to verify that the checkers detect data loss. */
export type DiskBug = 'syncIsInstantAndEmpty' | 'syncErrorIsSwallowed' | 'lastSyncIsLost';

/** Free space that a disk reports unless it is full. */
const SIZE_BYTES = 2 ** 40;
/** Mean fsync latency of a healthy disk. */
const SYNC_MS = 0.5;

export class SimDisk {
  readonly behavior: DiskBehavior = {
    syncMs: SYNC_MS,
    stalledUntilMs: 0,
    fullUntilMs: 0,
    failSync: undefined,
    failWrite: undefined,
  };
  /** Decoded view of the synced journal, updated after every fsync. */
  image: DurableImage;
  /** Injected disk bug, or undefined if the disk reports fsyncs correctly. */
  bug: DiskBug | undefined;
  /** Range of the latency that a cluster-wide condition adds to every fsync. */
  slowSync: { readonly syncMsMin: number; readonly syncMsMax: number } | undefined;
  readonly #scheduler: Scheduler;
  /** Start times of the pending fsyncs. */
  readonly #syncsSinceMs: number[] = [];
  /** Callbacks that complete the pending fsyncs immediately. */
  readonly #release = new Set<() => void>();
  readonly #random: Random;
  readonly #directories = new Set<string>();
  #names = new Map<string, Inode>();
  #durableNames = new Map<string, Inode>();

  constructor(scheduler: Scheduler, random: Random) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.image = new DurableImage((path) => this.synced(path), JOURNAL);
  }

  /** Clears all disk faults and completes the pending fsyncs. */
  recover(): void {
    Object.assign(this.behavior, { syncMs: SYNC_MS, stalledUntilMs: 0, fullUntilMs: 0 });
    Object.assign(this.behavior, { failSync: undefined, failWrite: undefined });
    for (const release of [...this.#release]) release();
    this.#release.clear();
  }

  get isStalled(): boolean {
    return this.#scheduler.nowMs < this.behavior.stalledUntilMs;
  }

  /** Whether the disk is slow or full. */
  get isDegraded(): boolean {
    return this.slowSync !== undefined || this.behavior.syncMs > SYNC_MS || this.behavior.fullUntilMs > 0;
  }

  /** Start time of the oldest pending fsync, or undefined if none is pending. */
  get syncPendingSinceMs(): number | undefined {
    return this.#syncsSinceMs[0];
  }

  /** Returns the synced contents of a file, or undefined if it has no synced directory entry. */
  synced(path: string): Uint8Array | undefined {
    return this.#durableNames.get(path)?.durable.view();
  }

  /** Returns the paths of the synced files under the directory `start`. */
  syncedUnder(start: string): string[] {
    return [...this.#durableNames.keys()].filter((path) => path.startsWith(start)).sort();
  }

  /** Decodes the last journal file again, because unsynced data may have survived a crash. */
  reread(): void {
    this.image = this.image.reread();
  }

  /** Corrupts a file on an unmounted disk. `act` receives the contents and returns their replacement. */
  corrupt(path: string, act: (bytes: Uint8Array) => Uint8Array): void {
    const inode = this.#durableNames.get(path);
    if (inode === undefined) return;
    const left = act(inode.durable.view().slice());
    for (const content of [inode.durable, inode.visible]) {
      content.resize(0);
      content.apply({ position: 0, bytes: left });
    }
  }

  /** Deletes a file from an unmounted disk. */
  lose(path: string): void {
    this.#durableNames.delete(path);
    this.#names.delete(path);
  }

  /** Returns the file system for one process. Its pending operations never complete after the process dies. */
  mount(owner: Owner): FileSystem {
    this.#syncsSinceMs.length = 0;
    this.#release.clear();
    const act = async <T>(run: () => T): Promise<T> => {
      await Promise.resolve();
      if (owner.state === 'dead') return new Promise<T>(() => undefined);
      return run();
    };
    const fileSystem: FileSystem = {
      open: (path, { create }) => act(() => this.#file(this.#open(path, create), owner, act)),
      freeBytes: () => act(() => (this.#scheduler.nowMs < this.behavior.fullUntilMs ? 0 : SIZE_BYTES)),
      list: (directory) => act(() => this.#list(directory)),
      makeDirectory: (directory) =>
        act(() => {
          for (let path = directory; path !== '.'; path = parentDirectory(path)) this.#directories.add(path);
        }),
      rename: (from, to) =>
        act(() => {
          this.#names.set(to, this.#inode(from));
          this.#names.delete(from);
        }),
      link: (path, name) =>
        act(() => {
          if (this.#names.has(name)) throw diskError('EEXIST', name);
          this.#names.set(name, this.#inode(path));
        }),
      remove: (path) =>
        act(() => {
          this.#inode(path);
          this.#names.delete(path);
        }),
      removeDirectory: (directory) =>
        act(() => {
          if (this.#list(directory).length > 0) throw diskError('ENOTEMPTY', directory);
          this.#directories.delete(directory);
        }),
      readAt: (path, into, position) => act(() => this.#readAt(path, into, position)),
      readAtSync: (path, into, position) => this.#readAt(path, into, position),
      syncDirectory: (directory) => act(() => this.#syncDirectory(directory)),
      readFile: (path) => act(() => this.#names.get(path)?.visible.view().slice()),
      writeFileDurably: (path, bytes) => replaceFile(fileSystem, path, bytes),
    };
    return fileSystem;
  }

  /** Simulates a power failure, in which a random subset of the unsynced changes survives. */
  crash(): void {
    this.#syncsSinceMs.length = 0;
    const random = this.#random;
    for (const path of new Set([...this.#names.keys(), ...this.#durableNames.keys()])) {
      if (this.#names.get(path) !== this.#durableNames.get(path) && random.chance(0.5))
        this.#syncDirectoryEntry(path);
    }
    this.#names = new Map(this.#durableNames);
    for (const inode of new Set(this.#names.values())) {
      for (const change of inode.unsynced) {
        for (const kept of surviving(change, random)) inode.durable.apply(kept);
      }
      inode.unsynced = [];
      inode.falselySynced = [];
      inode.visible.replaceBy(inode.durable);
    }
  }

  #open(path: string, create: boolean): Inode {
    if (create && !this.#names.has(path)) this.#names.set(path, new Inode());
    return this.#inode(path);
  }

  #inode(path: string): Inode {
    const inode = this.#names.get(path);
    if (inode === undefined) throw diskError('ENOENT', path);
    return inode;
  }

  #list(directory: string): string[] {
    if (!this.#directories.has(directory)) throw diskError('ENOENT', directory);
    return [...this.#names.keys(), ...this.#directories]
      .filter((path) => parentDirectory(path) === directory)
      .map((path) => path.slice(directory.length + 1));
  }

  #readAt(path: string, into: Uint8Array, position: number): number {
    const found = this.#inode(path)
      .visible.view()
      .subarray(position, position + into.length);
    into.set(found);
    return found.length;
  }

  #syncDirectory(directory: string): void {
    if (!this.#directories.has(directory)) throw diskError('ENOENT', directory);
    for (const path of new Set([...this.#names.keys(), ...this.#durableNames.keys()])) {
      if (parentDirectory(path) === directory) this.#syncDirectoryEntry(path);
    }
    this.image.advance();
  }

  #syncDirectoryEntry(path: string): void {
    const inode = this.#names.get(path);
    if (inode === undefined) this.#durableNames.delete(path);
    else this.#durableNames.set(path, inode);
  }

  #change(inode: Inode, change: Change): void {
    const { failWrite, fullUntilMs } = this.behavior;
    const isShrinking = change.bytes === undefined && change.position <= inode.visible.size;
    if (this.#scheduler.nowMs < fullUntilMs && !isShrinking) {
      this.#writePartially(inode, change);
      throw diskError('ENOSPC', 'write');
    }
    this.behavior.failWrite = undefined;
    if (failWrite !== undefined) throw diskError(failWrite, 'write');
    inode.unsynced.push(change);
    inode.visible.apply(change);
  }

  /** Writes the first half of a change, to simulate a partial write to a full disk. */
  #writePartially(inode: Inode, { position, bytes }: Change): void {
    if (bytes === undefined) return;
    const half = { position, bytes: bytes.subarray(0, bytes.length >> 1) };
    inode.unsynced.push(half);
    inode.visible.apply(half);
  }

  #sync(inode: Inode, owner: Owner): Promise<void> {
    if (this.bug === 'syncIsInstantAndEmpty') return Promise.resolve();
    const covered = inode.unsynced.slice();
    const { syncMs, stalledUntilMs } = this.behavior;
    const { slowSync } = this;
    const addedMs = slowSync === undefined ? 0 : this.#random.between(slowSync.syncMsMin, slowSync.syncMsMax);
    const ownMs = addedMs + syncMs * 0.2 + this.#random.exponential(syncMs * 0.8);
    const waitMs = Math.max(ownMs, stalledUntilMs - this.#scheduler.nowMs);
    this.#syncsSinceMs.push(this.#scheduler.nowMs);
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        this.#release.delete(release);
        this.#syncsSinceMs.shift();
        const { failSync } = this.behavior;
        this.behavior.failSync = undefined;
        inode.unsynced = inode.unsynced.filter((change) => !covered.includes(change));
        if (failSync === undefined) {
          const now = this.bug === 'lastSyncIsLost' ? inode.falselySynced : covered;
          inode.falselySynced = covered;
          for (const change of now) inode.durable.apply(change);
          this.image.advance();
        }
        if (failSync === undefined || this.bug === 'syncErrorIsSwallowed') resolve();
        else reject(diskError(failSync, 'fdatasync'));
      };
      const cancel = this.#scheduler.after(waitMs, owner, finish);
      const release = (): void => {
        cancel();
        this.#scheduler.after(0, owner, finish);
      };
      this.#release.add(release);
    });
  }

  #file(inode: Inode, owner: Owner, act: <T>(run: () => T) => Promise<T>): StorageFile {
    const readSync = (into: Uint8Array, position: number): number => {
      const found = inode.visible.view().subarray(position, position + into.length);
      into.set(found);
      return found.length;
    };
    const write: StorageFile['write'] = (buffers, position) =>
      act(() => this.#change(inode, { position, bytes: joined(buffers) }));
    const sync = (): Promise<void> => act(() => undefined).then(() => this.#sync(inode, owner));
    return {
      readSync,
      read: (into, position) => act(() => readSync(into, position)),
      size: () => act(() => inode.visible.size),
      sync,
      writeSynced: (buffers, position) => write(buffers, position).then(sync),
      close: () => act(() => undefined),
      truncate: (sizeBytes) => act(() => this.#change(inode, { position: sizeBytes, bytes: undefined })),
      write,
    };
  }
}

function diskError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}

function joined(buffers: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(buffers.reduce((sum, buffer) => sum + buffer.length, 0));
  let position = 0;
  for (const buffer of buffers) {
    bytes.set(buffer, position);
    position += buffer.length;
  }
  return bytes;
}
