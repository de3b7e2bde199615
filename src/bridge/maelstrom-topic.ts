/** Maps each key of Maelstrom's kafka workload to the name of a single-partition topic. */

import { TOPIC_NAME_CHARACTERS_MAX } from '../base/limits.js';

const TOPIC_PREFIX = 'maelstrom.';
const PLAIN_CHARACTER = /^[A-Za-z0-9-]$/;
const LONE_SURROGATE = /\p{Surrogate}/u;

const encoder = new TextEncoder();

/**
 * Returns the topic name for `key`. Each UTF-8 byte other than a letter, digit or "-" is escaped as `_xx` in
 * hexadecimal, so different keys map to different topics. Returns undefined if the name would be too long or the
 * key is not valid Unicode.
 */
export function topicOfKey(key: string): string | undefined {
  if (LONE_SURROGATE.test(key)) return undefined;
  const topic = TOPIC_PREFIX + Array.from(encoder.encode(key), escapeByte).join('');
  return topic.length <= TOPIC_NAME_CHARACTERS_MAX ? topic : undefined;
}

function escapeByte(byte: number): string {
  const character = String.fromCharCode(byte);
  return PLAIN_CHARACTER.test(character) ? character : `_${byte.toString(16).padStart(2, '0')}`;
}
