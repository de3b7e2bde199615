/**
 * The payload of a SNAPSHOT frame: what a snapshot holds besides its index and term, which stand in the
 * frame's header.
 *
 * | byte  | size | field                                                        |
 * | ----- | ---- | ------------------------------------------------------------ |
 * | 0     | 4    | bytes of the membership, little-endian                       |
 * | 4     | m    | membership, in ASCII as in an entry of that kind             |
 * | 4 + m |      | data of the state machine, to the end                        |
 *
 * The header's `kind` is the number of this layout.
 */
import { InvariantError } from '../../base/invariant.js';
import type { Snapshot } from '../../raft/log.js';
import { decodeMembership, encodeMembership, unknownMembership } from '../../raft/membership.js';
import type { GroupId } from '../../raft/types.js';
import type { UnknownForm } from '../../raft/unknown-form.js';
import type { FormCheck } from './form-check.js';

/** Another number is another layout. */
export const SNAPSHOT_LAYOUT = 1;

const MEMBERSHIP_START = 4;

export function encodeSnapshotPayload(snapshot: Snapshot): Buffer {
  const membership = encodeMembership(snapshot.membership);
  const payload = Buffer.allocUnsafe(MEMBERSHIP_START + membership.length + snapshot.data.length);
  payload.writeUInt32LE(membership.length, 0);
  payload.set(membership, MEMBERSHIP_START);
  payload.set(snapshot.data, MEMBERSHIP_START + membership.length);
  return payload;
}

/** What of a snapshot this release does not know: of its membership, or of its data. */
export function unknownSnapshotPayload(
  group: GroupId,
  payload: Buffer,
  forms: FormCheck | undefined,
): UnknownForm | undefined {
  const parts = partsOf(payload);
  return parts && (unknownMembership(parts.membership) ?? forms?.snapshot(group, parts.data));
}

/**
 * Reads what `encodeSnapshotPayload` wrote; the data is a copy.
 *
 * @returns Undefined when it is anything else.
 */
export function decodeSnapshotPayload(payload: Buffer): Pick<Snapshot, 'membership' | 'data'> | undefined {
  const parts = partsOf(payload);
  if (parts === undefined) return undefined;
  try {
    return { membership: decodeMembership(parts.membership), data: Uint8Array.from(parts.data) };
  } catch (error) {
    if (error instanceof InvariantError) return undefined;
    throw error;
  }
}

/** Undefined when the payload is too short for them. */
function partsOf(payload: Buffer): { readonly membership: Buffer; readonly data: Buffer } | undefined {
  if (payload.length < MEMBERSHIP_START) return undefined;
  const dataStart = MEMBERSHIP_START + payload.readUInt32LE(0);
  if (dataStart > payload.length) return undefined;
  return { membership: payload.subarray(MEMBERSHIP_START, dataStart), data: payload.subarray(dataStart) };
}
