/** The leader balancing flags, shared by `serve` and `up`. */

import { InvalidArgumentError } from 'commander';

export const LEADER_BALANCE = {
  help: 'automatically transfer leadership back to preferred leaders (env BELLWETHER_LEADER_BALANCE, default on)',
  coolDownHelp:
    'time in milliseconds to wait before transferring leadership back to a restarted broker: 0 to 3600000 ' +
    '(env BELLWETHER_LEADER_BALANCE_COOL_DOWN_MS, default 60000)',
} as const;

/** Parses `--leader-balance` for `up`, so that an invalid value is rejected before any broker is spawned. */
export function onOrOff(value: string): 'on' | 'off' {
  if (value === 'on' || value === 'off') return value;
  throw new InvalidArgumentError('It must be "on" or "off".');
}
