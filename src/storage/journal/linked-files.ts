/**
 * Selects the Raft groups that hard-link a full journal file as a segment instead of copying their entries. Under
 * load, hard-linking reduces write amplification: records are written once instead of twice.
 *
 * A linked file stays on disk until every linking group has deleted its segment. Until then, the frames of other
 * groups are wasted space. A group may therefore link a file only if its entries fill a large part of the file.
 */
import type { GroupLog } from '../raft-log/group-log.js';
import { FILE_HEADER_BYTES, type JournalFile } from '../format/journal-file.js';
import type { JournalListener } from './journal-options.js';
import type { RaftGroupId } from '../../raft/types.js';

/**
 * Minimum fraction of a journal file that a Raft group's entries must fill before the group can hard-link the file.
 * This limits space amplification to a factor of 4.
 */
const FRACTION_MIN = 0.25;
/**
 * Minimum average entry size for hard-linking a journal file. Smaller entries would make the index too large,
 * because each entry that follows another group's frame needs a 26-byte index entry.
 */
const ENTRY_BYTES_MIN = 256;
/** Maximum size of a hard-linked segment, as a multiple of the Raft group's configured segment size. */
const OVERSHOOT_MAX = 2;
const DEFAULT_SEGMENT_BYTES = 67_108_864;

interface CandidateLog {
  readonly group: RaftGroupId;
  readonly log: Pick<GroupLog, 'usageIn'>;
}

export function selectLinkingGroups(
  file: JournalFile,
  logs: readonly CandidateLog[],
  { mayKeepFiles, segmentBytes }: Pick<JournalListener, 'mayKeepFiles' | 'segmentBytes'>,
): ReadonlySet<RaftGroupId> {
  const linking = new Set<RaftGroupId>();
  const fileBytes = (file.seal?.end ?? Infinity) - FILE_HEADER_BYTES;
  for (const { group, log } of logs) {
    if (mayKeepFiles?.(group) !== true) continue;
    const { entries, bytes } = log.usageIn(file);
    const isLargeEnough = bytes >= FRACTION_MIN * fileBytes && bytes >= entries * ENTRY_BYTES_MIN;
    const lengthMax = OVERSHOOT_MAX * (segmentBytes?.(group) ?? DEFAULT_SEGMENT_BYTES);
    if (isLargeEnough && bytes <= lengthMax) linking.add(group);
  }
  return linking;
}
