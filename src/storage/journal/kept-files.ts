/**
 * Which groups keep a full file of the journal as a segment of theirs, instead of a copy of their entries: under load a record
 * is written once then, not twice.
 *
 * The file stays until the last of them has deleted its part. So each must have a good part of it: what a file holds besides is
 * dead, and takes room for as long.
 */
import type { GroupLog } from '../raft-log/group-log.js';
import { FILE_HEADER_BYTES, type JournalFile } from '../format/journal-file.js';
import type { JournalListener } from './journal-options.js';
import type { GroupId } from '../../raft/types.js';

/** Of the frames in a file. So the room that a partition takes is at most four times what it holds. */
const SHARE_MIN = 0.25;
/** On average: the index has a sample, of 26 bytes, of each entry that others stand before. */
const ENTRY_BYTES_MIN = 256;
/** A segment may get this much longer than its group asks for. */
const OVERSHOOT_MAX = 2;
const DEFAULT_SEGMENT_BYTES = 67_108_864;

interface KeptLog {
  readonly group: GroupId;
  readonly log: Pick<GroupLog, 'partIn'>;
}

export function groupsKeeping(
  file: JournalFile,
  logs: readonly KeptLog[],
  { mayKeepFiles, segmentBytes }: Pick<JournalListener, 'mayKeepFiles' | 'segmentBytes'>,
): ReadonlySet<GroupId> {
  const keeping = new Set<GroupId>();
  const fileBytes = (file.seal?.end ?? Infinity) - FILE_HEADER_BYTES;
  for (const { group, log } of logs) {
    if (mayKeepFiles?.(group) !== true) continue;
    const { entries, bytes } = log.partIn(file);
    const isGoodPart = bytes >= SHARE_MIN * fileBytes && bytes >= entries * ENTRY_BYTES_MIN;
    const lengthMax = OVERSHOOT_MAX * (segmentBytes?.(group) ?? DEFAULT_SEGMENT_BYTES);
    if (isGoodPart && bytes <= lengthMax) keeping.add(group);
  }
  return keeping;
}
