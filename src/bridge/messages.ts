/** Schemas for request bodies. Validation errors include the name of the invalid field. */
import { z } from 'zod';
import { isObject } from './envelope.js';
import { BridgeError, MAELSTROM_CODE } from './maelstrom-errors.js';
import { topicOfKey } from './maelstrom-topic.js';
import { BROKERS_MAX, FETCH_RECORDS_MAX, INT32_MAX, TOPIC_NAME_CHARACTERS_MAX } from '../base/limits.js';

/** Maximum number of keys or topics per request. It matches the limit of a single SDK call. */
export const KEYS_MAX = 1000;

/** Schema for a required field that accepts any JSON value. Undefined means that the field is missing. */
const anyJson = z
  .unknown()
  .refine((value) => value !== undefined, { error: 'is missing; must be a JSON value' });
const nodeId = matching(/^[A-Za-z0-9._-]{1,64}$/, '1 to 64 characters of [A-Za-z0-9._-]');
const topic = matching(
  new RegExp(`^[A-Za-z0-9._-]{1,${TOPIC_NAME_CHARACTERS_MAX}}$`),
  `1 to ${TOPIC_NAME_CHARACTERS_MAX} characters of [A-Za-z0-9._-]`,
);
const partition = integer(0, INT32_MAX);
const offset = integer(0, Number.MAX_SAFE_INTEGER);

/** Schema for a key in Maelstrom's kafka workload. The key must map to a valid topic name. */
const key = z.string(must('a string')).refine((text) => topicOfKey(text) !== undefined, {
  error: `must be valid Unicode and map to a topic name of at most ${TOPIC_NAME_CHARACTERS_MAX} characters`,
});

export const initBody = z
  .object({
    node_id: nodeId,
    node_ids: listOf(nodeId, BROKERS_MAX, `a list of 1 to ${BROKERS_MAX} node IDs`)
      .min(1, must(`a list of 1 to ${BROKERS_MAX} node IDs`))
      .refine((ids) => new Set(ids).size === ids.length, { error: 'must not contain duplicates' }),
  })
  .refine((body) => body.node_ids.includes(body.node_id), {
    path: ['node_id'],
    error: 'must be one of body.node_ids',
  });

export const partitionLeaderBody = z.object({ topic, partition });

export const partitionFailoverBody = z.object({ topic, partition, failed_leader: nodeId });

export const metadataRequestBody = z.object({
  topics: listOf(topic, KEYS_MAX, `a list of at most ${KEYS_MAX} topics`).nullish(),
});

export const produceBody = z.object({
  topic,
  partition: partition.default(0),
  value: anyJson,
  acks: z.union([z.literal(0), z.literal(1), z.literal('all')], must('0, 1 or "all"')).default('all'),
});

export const fetchBody = z.object({
  topic,
  partition,
  offset,
  max_records: integer(1, FETCH_RECORDS_MAX).optional(),
});

export const sendBody = z.object({ key, msg: anyJson });

/** Body of `poll`: the first offset to read for each key. */
export const pollBody = z.object({ offsets: offsetsByKey(offset) });

/**
 * Body of `commit_offsets`: the last processed offset for each key. The maximum offset is `Number.MAX_SAFE_INTEGER
 * - 1`, because the bridge stores the offset plus 1.
 */
export const commitOffsetsBody = z.object({
  offsets: offsetsByKey(integer(0, Number.MAX_SAFE_INTEGER - 1)),
});

export const listCommittedOffsetsBody = z.object({
  keys: listOf(key, KEYS_MAX, `a list of at most ${KEYS_MAX} keys`),
});

/**
 * Validates and parses a request body.
 *
 * @throws BridgeError with code 12 and the name of the first invalid field.
 */
export function parseBody<Schema extends z.ZodType>(
  schema: Schema,
  body: Readonly<Record<string, unknown>>,
): z.output<Schema> {
  const result = schema.safeParse(body);
  if (result.success) return result.data;
  const issue = result.error.issues[0];
  const text = issue === undefined ? 'body: is invalid' : `${fieldName(issue.path)}: ${issue.message}`;
  throw new BridgeError(MAELSTROM_CODE.MALFORMED_REQUEST, text);
}

/** Formats a field path, such as `body.offsets.k1`, `body.node_ids[0]` or `body.offsets["a b"]`. */
function fieldName(path: readonly PropertyKey[]): string {
  const steps = path.map((step) => {
    if (typeof step === 'string' && /^[A-Za-z_]\w{0,63}$/.test(step)) return `.${step}`;
    return `[${typeof step === 'string' ? JSON.stringify(step.slice(0, 64)) : String(step)}]`;
  });
  return `body${steps.join('')}`;
}

/** Returns Zod options that produce different error messages for a missing field and an invalid value. */
function must(expected: string): { error: (issue: { readonly input?: unknown }) => string } {
  return {
    error: ({ input }) => (input === undefined ? `is missing; must be ${expected}` : `must be ${expected}`),
  };
}

function integer(min: number, max: number) {
  const rule = must(`an integer from ${min} to ${max}`);
  return z.int(rule).min(min, rule).max(max, rule);
}

function matching(pattern: RegExp, expected: string) {
  return z.string(must(expected)).regex(pattern, must(expected));
}

function listOf<Item extends z.ZodType>(item: Item, lengthMax: number, expected: string) {
  return z.array(item, must(expected)).max(lengthMax, must(expected));
}

/**
 * Returns a schema for an object that maps keys to offsets. The result is a Map, because a key can be any string,
 * including `__proto__`.
 */
function offsetsByKey(offsetOfKey: z.ZodType<number>) {
  const expected = `an object that maps at most ${KEYS_MAX} keys to offsets`;
  return z
    .custom<Readonly<Record<string, unknown>>>(
      (value) => isObject(value) && Object.keys(value).length <= KEYS_MAX,
      must(expected),
    )
    .transform((value, context) => {
      const offsets = new Map<string, number>();
      for (const [name, input] of Object.entries(value)) {
        const results = [key.safeParse(name), offsetOfKey.safeParse(input)] as const;
        const issue = results.find(({ success }) => !success)?.error?.issues[0];
        if (issue !== undefined) context.addIssue({ code: 'custom', path: [name], message: issue.message });
        if (results[1].success) offsets.set(name, results[1].data);
      }
      return offsets;
    });
}
