/**
 * The data of group 0's snapshot: the whole cluster metadata as JSON, and up to which entry it goes. Pure.
 *
 * JSON with a version, as the commands: it is small, and people read it when something went wrong.
 */

import { invariant } from '../base/invariant.js';
import { asLogIndex, type LogIndex } from '../raft/types.js';
import { type UnknownForm, unknownVersion } from '../raft/unknown-form.js';
import { decodeUtf8, encodeUtf8 } from '../records/utf8.js';
import { CLUSTER_JSON_VERSION } from './cluster-json.js';
import { ClusterState } from './cluster-state.js';

/** Another number is another layout. */
const FORMAT_VERSION = 1;
/** The versions stand within this many bytes: a look at them costs the same for a state of any size. */
const HEAD_BYTES = 128;

export interface ClusterSnapshot {
  /** Entries up to here have taken effect. */
  readonly appliedIndex: LogIndex;
  readonly state: ClusterState;
}

/** The same state gives the same bytes on every broker (I17). The versions come first, in every version. */
export function encodeClusterSnapshot({ appliedIndex, state }: ClusterSnapshot): Uint8Array {
  const json = { version: FORMAT_VERSION, applied: appliedIndex, state: state.toJson() };
  return encodeUtf8(JSON.stringify(json));
}

/** What of a cluster snapshot this release does not know. */
export function unknownClusterSnapshot(data: Uint8Array): UnknownForm | undefined {
  const head = decodeUtf8(data.subarray(0, HEAD_BYTES));
  const [version, ofState] = [/^\{"version":(\d+)/, /"state":\{"version":(\d+)/].map((pattern) => {
    const digits = pattern.exec(head)?.[1];
    return digits === undefined ? undefined : Number(digits);
  });
  return (
    unknownVersion('a cluster snapshot', version, FORMAT_VERSION) ??
    unknownVersion('the metadata in a cluster snapshot', ofState, CLUSTER_JSON_VERSION)
  );
}

/** Reads what `encodeClusterSnapshot` wrote. @throws InvariantError or SyntaxError for anything else. */
export function decodeClusterSnapshot(data: Uint8Array): ClusterSnapshot {
  const { version, applied, state } = JSON.parse(decodeUtf8(data)) as Readonly<Record<string, unknown>>;
  invariant(version === FORMAT_VERSION, 'a cluster snapshot of a known version', { version });
  invariant(typeof applied === 'number', 'a cluster snapshot with its applied index', { applied });
  return { appliedIndex: asLogIndex(applied), state: ClusterState.fromJson(state) };
}
