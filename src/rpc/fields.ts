/**
 * Validates protobuf fields and converts them to service layer types. Handles proto3 default values, enums, Raft
 * terms and log indexes.
 */

import { Acks as WireAcks, FetchFormat } from '../../gen/bellwether/v1/log_service.js';
import type { Acks } from '../broker/partition/partition-host.js';
import {
  asRaftGroupId,
  asLogIndex,
  asTerm,
  type RaftGroupId,
  type LogIndex,
  type Term,
  TERM_MAX,
} from '../raft/types.js';
import { checkInt, invalid } from '../service/call/fields.js';

const ACKS: Readonly<Record<number, Acks>> = {
  [WireAcks.UNSPECIFIED]: 'all',
  [WireAcks.NONE]: 'none',
  [WireAcks.LEADER]: 'leader',
  [WireAcks.ALL]: 'all',
};

/** Returns undefined if a field has its proto3 default value (0 or an empty string), and the value otherwise. */
export function undefinedIfDefault<T extends number | string>(value: T): T | undefined {
  return value === 0 || value === '' ? undefined : value;
}

export function acksField(value: WireAcks): Acks {
  const acks = ACKS[value];
  if (acks === undefined) throw invalid('acks', 'must be NONE, LEADER or ALL', value);
  return acks;
}

/** Validates a fetch format. Defaults to RECORDS if unspecified. */
export function formatField(value: FetchFormat): FetchFormat {
  if (value === FetchFormat.UNSPECIFIED) return FetchFormat.RECORDS;
  if (value === FetchFormat.RECORDS || value === FetchFormat.RECORD_BATCHES) return value;
  throw invalid('format', 'must be RECORDS or RECORD_BATCHES', value);
}

/** Validates that a field is an integer in [min, max] and returns it. */
export function intField(field: string, value: number, min: number, max: number): number {
  checkInt(field, value, min, max);
  return value;
}

/** Validates that an optional field is undefined or an integer in [min, max], and returns it. */
export function optionalInt(
  field: string,
  value: number | undefined,
  min: number,
  max: number,
): number | undefined {
  checkInt(field, value, min, max);
  return value;
}

export function termField(value: number): Term {
  return asTerm(intField('term', value, 0, TERM_MAX));
}

export function indexField(value: number): LogIndex {
  return asLogIndex(intField('index', value, 0, Number.MAX_SAFE_INTEGER));
}

export function groupField(value: number): RaftGroupId {
  return asRaftGroupId(intField('group', value, 0, Number.MAX_SAFE_INTEGER));
}
