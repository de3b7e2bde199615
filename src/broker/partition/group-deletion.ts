/**
 * Validates consumer group deletion. A group can be deleted only if it has no members. Otherwise, active members
 * would lose their committed offsets and consume records again.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { GroupRegistry } from '../../groups/group-registry.js';
import type { RaftGroupId } from '../../raft/types.js';
import type { RequestedCommit } from './offset-commits.js';

/**
 * Rejects the deletion of a consumer group that has members. Call this function on the broker that appends the
 * offset commit or deletion to the log.
 *
 * @throws BellwetherError INVALID_REQUEST
 */
export function checkNoMembers(
  groups: GroupRegistry,
  partition: RaftGroupId,
  { group, deletes = false }: Pick<RequestedCommit, 'group' | 'deletes'>,
): void {
  if (!deletes || !groups.hasMembers(partition, group)) return;
  throw new BellwetherError(
    'INVALID_REQUEST',
    `group: consumer group ${group} has active members; stop its consumers first`,
    {
      metadata: { field: 'group', value: group },
    },
  );
}
