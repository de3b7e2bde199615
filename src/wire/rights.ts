/** Maps permission names to the values of the protobuf `Right` enum. */

import { Right } from '../../gen/bellwether/v1/user_service.js';

export const WIRE_RIGHTS = {
  read: Right.READ,
  write: Right.WRITE,
  manage: Right.MANAGE,
  use: Right.USE,
  monitor: Right.MONITOR,
  admin: Right.ADMIN,
} as const;

export type RightName = keyof typeof WIRE_RIGHTS;

export const RIGHT_NAMES = Object.keys(WIRE_RIGHTS) as RightName[];

/** Returns the name of a protobuf permission value, or undefined if this release does not recognize it. */
export function rightOf(wire: Right): RightName | undefined {
  return RIGHT_NAMES.find((name) => WIRE_RIGHTS[name] === wire);
}
