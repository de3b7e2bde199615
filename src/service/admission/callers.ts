/** In-memory state about the users of one broker: quota usage, the access denial log and user change listeners. */

import { Quotas } from './quotas.js';
import { type RefusalContext, RefusalLog } from './refusal-log.js';
import { UserChanges } from './user-changes.js';

export class Callers {
  readonly changes = new UserChanges();
  readonly refusals: RefusalLog;
  readonly quotas: Quotas;

  constructor({ clock, ...parts }: RefusalContext) {
    this.refusals = new RefusalLog({ clock, ...parts });
    this.quotas = new Quotas(clock);
  }
}
