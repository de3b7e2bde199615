/**
 * Encodes and decodes snapshots of the metadata group. A snapshot holds the full cluster metadata and its applied
 * index.
 *
 * The format is versioned JSON, because the data is small and operators read it when troubleshooting.
 */

import { invariant } from '../base/invariant.js';
import { asLogIndex, type LogIndex } from '../raft/types.js';
import { type UnsupportedFormat, checkFormatVersion } from '../raft/unsupported-format.js';
import { decodeUtf8, encodeUtf8 } from '../records/utf8.js';
import { CLUSTER_JSON_VERSION } from './cluster-json.js';
import { ClusterState } from './cluster-state.js';

/** Version of the snapshot format. Increment it when the layout changes. */
const FORMAT_VERSION = 1;
/**
 * Number of leading snapshot bytes that contain the version fields. The version check reads only these bytes, so it
 * takes constant time.
 */
const HEAD_BYTES = 128;

export interface ClusterSnapshot {
  /** Index of the last entry reflected in `state`. */
  readonly appliedIndex: LogIndex;
  readonly state: ClusterState;
}

/** Encodes a snapshot deterministically (I17). Every format version must put the version fields first. */
export function encodeClusterSnapshot({ appliedIndex, state }: ClusterSnapshot): Uint8Array {
  const json = { version: FORMAT_VERSION, applied: appliedIndex, state: state.toJson() };
  return encodeUtf8(JSON.stringify(json));
}

/**
 * Checks the versions in a metadata snapshot. Returns the unsupported format, or undefined if this release can read
 * it.
 */
export function checkClusterSnapshotFormat(data: Uint8Array): UnsupportedFormat | undefined {
  const head = decodeUtf8(data.subarray(0, HEAD_BYTES));
  const [version, ofState] = [/^\{"version":(\d+)/, /"state":\{"version":(\d+)/].map((pattern) => {
    const digits = pattern.exec(head)?.[1];
    return digits === undefined ? undefined : Number(digits);
  });
  return (
    checkFormatVersion('a cluster snapshot', version, FORMAT_VERSION) ??
    checkFormatVersion('the metadata in a cluster snapshot', ofState, CLUSTER_JSON_VERSION)
  );
}

/**
 * Decodes the output of `encodeClusterSnapshot`.
 *
 * @throws InvariantError or SyntaxError if the data is malformed.
 */
export function decodeClusterSnapshot(data: Uint8Array): ClusterSnapshot {
  const { version, applied, state } = JSON.parse(decodeUtf8(data)) as Readonly<Record<string, unknown>>;
  invariant(version === FORMAT_VERSION, 'a cluster snapshot must have a supported version', { version });
  invariant(typeof applied === 'number', 'a cluster snapshot must have an applied index', { applied });
  return { appliedIndex: asLogIndex(applied), state: ClusterState.fromJson(state) };
}
