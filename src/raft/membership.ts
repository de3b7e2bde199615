/**
 * The membership of a Raft group: its voters and learners.
 *
 * Each MEMBERSHIP log entry holds a complete membership. The group's initial membership applies before the first
 * such entry. memberships.ts describes when a membership takes effect.
 */

import { invariant } from '../base/invariant.js';
import type { BrokerId } from './types.js';
import { type UnsupportedFormat, checkFormatVersion } from './unsupported-format.js';

export interface Membership {
  /** Replicas that count toward quorums and can become leader, in order of preference. */
  readonly voters: readonly BrokerId[];
  /** Replicas that receive the log but do not count toward quorums (Ongaro's thesis, section 4.2.1). */
  readonly learners: readonly BrokerId[];
}

/** Format version, stored at the start of the payload. */
const VERSION = '1';
/** Number of payload bytes to read when checking the version. */
const VERSION_BYTES_MAX = 8;
const BROKER_ID = /^[A-Za-z0-9._-]{1,64}$/;

/** Encodes a membership as readable ASCII: `version;voters;learners`, with comma-separated broker IDs. */
export function encodeMembership({ voters, learners }: Membership): Uint8Array {
  const all = [...voters, ...learners];
  invariant(
    all.every((id) => BROKER_ID.test(id)),
    'cannot encode the Raft membership: it contains an invalid broker ID',
    { members: all.join() },
  );
  checkDistinct({ voters, learners });
  const text = `${VERSION};${voters.join(',')};${learners.join(',')}`;
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

/**
 * Checks the version of a membership entry. Returns the unsupported format, or undefined if this release can read
 * it.
 */
export function checkMembershipFormat(payload: Uint8Array): UnsupportedFormat | undefined {
  const [version] = textOf(payload.subarray(0, VERSION_BYTES_MAX)).split(';');
  return checkFormatVersion('a membership entry', version, VERSION);
}

/**
 * Decodes the output of `encodeMembership`.
 *
 * @throws InvariantError if the payload is malformed.
 */
export function decodeMembership(payload: Uint8Array): Membership {
  const [version, voters, learners, ...rest] = textOf(payload).split(';');
  invariant(version === VERSION, 'a membership entry must have a supported version', { version });
  invariant(
    voters !== undefined && learners !== undefined && rest.length === 0,
    'a membership entry must have three fields',
  );
  const membership = { voters: names(voters), learners: names(learners) };
  checkDistinct(membership);
  return membership;
}

function textOf(payload: Uint8Array): string {
  return Array.from(payload, (byte) => String.fromCharCode(byte)).join('');
}

function checkDistinct({ voters, learners }: Membership): void {
  const all = [...voters, ...learners];
  invariant(new Set(all).size === all.length, 'the Raft membership must not contain duplicate broker IDs', {
    members: all.join(),
  });
}

function names(text: string): readonly BrokerId[] {
  const found = text === '' ? [] : text.split(',');
  invariant(
    found.every((id) => BROKER_ID.test(id)),
    'cannot decode the Raft membership: it contains an invalid broker ID',
    { text },
  );
  return found;
}

/** Returns whether two memberships have the same voters and learners, ignoring order. */
export function sameMembers(a: Membership, b: Membership): boolean {
  return sameNames(a.voters, b.voters) && sameNames(a.learners, b.learners);
}

function sameNames(a: readonly BrokerId[], b: readonly BrokerId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
