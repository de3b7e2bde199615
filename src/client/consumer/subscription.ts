/** The topics that a member of a group wants, some of them by a pattern: which these are, and when others match. */
import { types } from 'node:util';
import { listTopics } from '../admin/admin.js';
import { checkList, checkString } from '../base/checked-argument.js';
import { invalid } from './partition-state.js';
import type { Lifetime } from '../base/lifetime.js';
import { isInternal } from '../routing/metadata-cache.js';
import type { Session } from '../routing/session.js';

/** How often it is looked whether other topics match, in milliseconds. */
const PATTERN_REFRESH_INTERVAL_MS = 3_000;

/** Patterns are matched here, as JavaScript does it: no broker runs the expressions of others. */
export class Subscription {
  readonly #session: Session;
  readonly #names: readonly string[];
  readonly #patterns: readonly RegExp[];

  /** @throws BellwetherError INVALID_REQUEST unless each is text or a RegExp, and there is one */
  constructor(session: Session, subscribed: readonly (string | RegExp)[]) {
    checkList('topics', subscribed);
    if (subscribed.length === 0) throw invalid('topics must contain at least one topic', 'topics');
    this.#session = session;
    this.#patterns = subscribed.filter((each) => types.isRegExp(each));
    this.#names = subscribed.filter((each): each is string => !types.isRegExp(each));
    for (const name of this.#names) checkString('topics', name);
  }

  /** Those that are named, and those that there are now and match. */
  async names(): Promise<string[]> {
    if (this.#patterns.length === 0) return [...this.#names];
    const topics = (await listTopics(this.#session, undefined)).map(({ topic }) => topic);
    // Unlike `test`, `search` does not depend on what a pattern was used for before.
    const matching = topics.filter(
      (topic) => !isInternal(topic) && this.#patterns.some((pattern) => topic.search(pattern) >= 0),
    );
    return [...new Set([...this.#names, ...matching])];
  }

  /** Those that are named, not matched, and that there are not. */
  async missing(): Promise<string[]> {
    const topics = new Set((await listTopics(this.#session, undefined)).map(({ topic }) => topic));
    return this.#names.filter((name) => !topics.has(name));
  }

  /** Calls back once `names` would be others. */
  watch(names: readonly string[], lifetime: Lifetime, changed: () => void): void {
    if (this.#patterns.length === 0) return;
    void (async () => {
      const known = names.join();
      while (!lifetime.closed) {
        await lifetime.sleep(PATTERN_REFRESH_INTERVAL_MS);
        const now = await this.names().catch(() => names);
        if (now.join() !== known) changed();
      }
    })();
  }
}
