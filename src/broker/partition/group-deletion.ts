/** A consumer group is deleted while it has no members only: they would begin anew, and read again what they had committed. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { GroupRegistry } from '../../groups/group-registry.js';
import type { GroupId } from '../../raft/types.js';
import type { RequestedCommit } from './offset-commits.js';

/** To be asked where a commit or deletion is appended. @throws BellwetherError INVALID_REQUEST */
export function checkNoMembers(
  groups: GroupRegistry,
  partition: GroupId,
  { group, deletes = false }: Pick<RequestedCommit, 'group' | 'deletes'>,
): void {
  if (!deletes || !groups.hasMembers(partition, group)) return;
  throw new BellwetherError('INVALID_REQUEST', `group: ${group} has members: stop them first`, {
    metadata: { field: 'group', value: group },
  });
}
