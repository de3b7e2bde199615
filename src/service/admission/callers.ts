/** Per-broker, in-memory user state: quota usage, the access denial log and the listeners for user changes. */

import { Quotas } from './quotas.js';
import { type AccessDenialContext, AccessDenialLog } from './access-denial-log.js';
import { UserChanges } from './user-changes.js';

export class Callers {
  readonly changes = new UserChanges();
  readonly denials: AccessDenialLog;
  readonly quotas: Quotas;

  constructor({ clock, ...parts }: AccessDenialContext) {
    this.denials = new AccessDenialLog({ clock, ...parts });
    this.quotas = new Quotas(clock);
  }
}
