/** Validates topic names with the same rules as Kafka. */

import { TOPIC_NAME_CHARACTERS_MAX } from '../base/limits.js';

const PATTERN = /^[a-zA-Z0-9._-]+$/;

/** Validates a topic name. Returns an error message, or undefined if the name is valid. */
export function topicNameProblem(name: string): string | undefined {
  if (name === '') return 'must not be empty';
  if (name.length > TOPIC_NAME_CHARACTERS_MAX) {
    return `must have at most ${TOPIC_NAME_CHARACTERS_MAX} characters`;
  }
  if (name === '.' || name === '..') return 'must not be "." or ".."';
  if (!PATTERN.test(name)) return 'may contain only the characters a-z, A-Z, 0-9, ".", "_" and "-"';
  return undefined;
}
