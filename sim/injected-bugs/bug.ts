/** What an injected bug is: one defect, put in through a port or as another core, that checkers must find. */

import type { FileSystem } from '../../src/storage/fs/file-system.js';
import type { DiskLie } from '../disk.js';
import type { RaftFactory } from '../../src/broker/base/broker-options.js';

export interface InjectedBug {
  readonly name: string;
  /** Classes of bugs, B1 to B36 of the research notes, that it stands for. */
  readonly classes: string;
  /** What is wrong, in a few words. */
  readonly defect: string;
  /** Invariants whose checkers may find it. */
  readonly foundBy: readonly string[];
  /** It shows in consumer groups: the runs that look for the others have none, which is quicker. */
  readonly inGroups?: true;
  /** It is found within this many seeds from any start. */
  readonly seedsMax: number;
  readonly newRaft?: RaftFactory;
  readonly fileSystem?: (real: FileSystem) => FileSystem;
  readonly diskLie?: DiskLie;
  /** An emptied disk comes back under its old identity. */
  readonly keepsIncarnation?: boolean;
}
