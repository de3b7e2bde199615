/** Maps permission names to the values of the protobuf `Right` enum. */

import { Right } from '../../gen/bellwether/v1/user_service.js';

export const WIRE_PERMISSIONS = {
  read: Right.READ,
  write: Right.WRITE,
  manage: Right.MANAGE,
  use: Right.USE,
  monitor: Right.MONITOR,
  admin: Right.ADMIN,
} as const;

export type PermissionName = keyof typeof WIRE_PERMISSIONS;

export const PERMISSION_NAMES = Object.keys(WIRE_PERMISSIONS) as PermissionName[];

/** Returns the name of a protobuf permission value, or undefined if this release does not recognize it. */
export function permissionFromWire(wire: Right): PermissionName | undefined {
  return PERMISSION_NAMES.find((name) => WIRE_PERMISSIONS[name] === wire);
}
