/** A deliberate bug that the checkers must detect. It is injected through a port or a modified Raft core. */

import type { FileSystem } from '../../src/storage/fs/file-system.js';
import type { DiskBug } from './disk.js';
import type { RaftFactory } from '../../src/broker/base/broker-options.js';

export interface InjectedBug {
  readonly name: string;
  /** Bug classes or invariants that this bug represents. They are defined in docs/SIMULATOR.md. */
  readonly classes: string;
  /** Short description of the bug. */
  readonly defect: string;
  /** Invariants whose checkers are expected to detect the bug. */
  readonly foundBy: readonly string[];
  /** Whether detection needs the consumer group workloads. Runs for other bugs omit them to save time. */
  readonly inGroups?: true;
  /** Maximum number of consecutive seeds needed to detect the bug, from any starting seed. */
  readonly seedsMax: number;
  readonly newRaft?: RaftFactory;
  readonly fileSystem?: (real: FileSystem) => FileSystem;
  readonly diskBug?: DiskBug;
  /** Whether a wiped disk reuses its previous incarnation. */
  readonly keepsIncarnation?: boolean;
}
