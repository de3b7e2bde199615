/** Registry of handlers for the message types that are valid only after `init`. */
import type { Handler } from './handler.js';
import { commitOffsets, listCommittedOffsets, poll, send } from './kafka-workload.js';
import { fetch, metadataRequest, partitionFailover, partitionLeader, produce } from './partition-messages.js';

/**
 * Handlers by message type. A Map is used so that a type such as "constructor" does not match a member of
 * Object.prototype.
 */
export const HANDLERS: ReadonlyMap<string, Handler> = new Map([
  ['partition_leader', partitionLeader],
  ['partition_failover', partitionFailover],
  ['metadata_request', metadataRequest],
  ['produce', produce],
  ['fetch', fetch],
  ['send', send],
  ['poll', poll],
  ['commit_offsets', commitOffsets],
  ['list_committed_offsets', listCommittedOffsets],
]);
