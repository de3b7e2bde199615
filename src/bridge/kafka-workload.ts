/**
 * Handlers for the four message types of Maelstrom's kafka workload. Each key maps to a single-partition topic. All
 * offsets are committed under one consumer group. See Maelstrom's doc/workloads.md, "Workload: Kafka".
 */
import type { BellwetherClient, CommittedOffset, PartitionRef } from '../client/types/types.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { mapInBatches } from '../base/map-in-batches.js';
import { invariant } from '../base/invariant.js';
import type { RequestDeadline } from './request-deadline.js';
import { handler, type HandlerContext } from './handler.js';
import type { Json } from './json-writer.js';
import { asIndefinite, isUnknownTopic } from './maelstrom-errors.js';
import { topicOfKey } from './maelstrom-topic.js';
import { commitOffsetsBody, listCommittedOffsetsBody, pollBody, sendBody } from './messages.js';
import { fromRecordBytes, toRecordBytes } from './record-json.js';

/** Consumer group ID for the offset commits of all Maelstrom clients. */
const CONSUMER_GROUP = 'maelstrom';

/** Returns the partition that stores the messages of a key. The key must have passed schema validation. */
function partitionOfKey(key: string): PartitionRef {
  const topic = topicOfKey(key);
  invariant(topic !== undefined, 'a key that passed validation must map to a valid topic name');
  return { topic, partition: 0 };
}

/**
 * Handles `send` by appending a message to the key's log. The reply contains only the offset, because the
 * workload's schema allows no additional fields. Error code 11 means that nothing was appended, and code 13 means
 * that the outcome is unknown.
 */
export const send = handler(sendBody, async ({ key }, context) => {
  const ref = partitionOfKey(key);
  const record = { value: toRecordBytes(context.source('msg')) };
  const { baseOffset } = await context.autoCreator.run(ref, context.deadline, (options) =>
    context.client.produce(ref, [record], options),
  );
  return { type: 'send_ok', fields: { offset: baseOffset } };
});

/** Maximum number of messages per key in one poll reply. */
const POLL_RECORDS_MAX = 500;

/** Maximum number of bytes to fetch per key in one poll. */
const POLL_KEY_SIZE_MAX_BYTES = 256 * 1024;

/**
 * Soft size limit of a poll reply. When the reply reaches this size, the remaining keys are omitted. The client can
 * read those keys in a later poll.
 */
const POLL_SIZE_MAX_BYTES = 1024 * 1024;

/** Maximum number of keys that one poll fetches concurrently. */
const POLL_CONCURRENCY_MAX = 4;

interface PollResult {
  readonly key: string;
  /** The `[offset, message]` pairs. Undefined if the key's topic does not exist. */
  readonly msgs: readonly Json[] | undefined;
  readonly sizeBytes: number;
}

/**
 * Handles `poll` by returning consecutive messages from the requested offset of each key. Unknown keys are omitted.
 */
export const poll = handler(pollBody, async ({ offsets }, { client, deadline }) => {
  const msgs = new Map<string, Json>();
  const wanted = [...offsets];
  let sizeBytes = 0;
  for (
    let start = 0;
    start < wanted.length && sizeBytes < POLL_SIZE_MAX_BYTES;
    start += POLL_CONCURRENCY_MAX
  ) {
    const keys = wanted.slice(start, start + POLL_CONCURRENCY_MAX);
    for (const polled of await Promise.all(keys.map((each) => pollKey(client, deadline, each)))) {
      if (polled.msgs !== undefined) msgs.set(polled.key, polled.msgs);
      sizeBytes += polled.sizeBytes;
    }
  }
  return { type: 'poll_ok', fields: { msgs } };
});

async function pollKey(
  client: BellwetherClient,
  deadline: RequestDeadline,
  [key, offset]: readonly [string, number],
): Promise<PollResult> {
  try {
    const { records } = await client.fetch(partitionOfKey(key), offset, {
      ...deadline.call(),
      maxRecords: POLL_RECORDS_MAX,
      maxBytes: POLL_KEY_SIZE_MAX_BYTES,
    });
    return {
      key,
      msgs: records.map((record) => [record.offset, fromRecordBytes(record.value)]),
      sizeBytes: records.reduce((sum, { value }) => sum + (value?.length ?? 0), 0),
    };
  } catch (error) {
    if (isUnknownTopic(error)) return { key, msgs: undefined, sizeBytes: 0 };
    if (isBeyondEnd(error, offset)) return { key, msgs: [], sizeBytes: 0 };
    throw error;
  }
}

/**
 * Returns whether a fetch failed because the offset is past the log end offset. An offset below the log start
 * offset remains an error, because an empty result would make the client poll that offset forever.
 */
function isBeyondEnd(error: unknown, offset: number): boolean {
  if (!(error instanceof BellwetherError) || error.reason !== 'OFFSET_OUT_OF_RANGE') return false;
  return offset >= Number(error.metadata['log_start_offset'] ?? 0);
}

/** Maximum number of concurrent per-key offset commits or offset fetches. */
const OFFSET_CONCURRENCY_MAX = 8;

/**
 * Handles `commit_offsets` by storing the last processed offset of each key. Unknown keys are ignored.
 *
 * A failed commit always returns the indefinite error code 13. After a definite error, Maelstrom expects the client
 * to resume from its previous position and would report a "poll-skip" anomaly (jepsen.tests.kafka).
 */
export const commitOffsets = handler(commitOffsetsBody, async ({ offsets }, context) => {
  // The workload sends the last processed offset, but the SDK expects the next offset to read.
  const next = Array.from(offsets, ([key, offset]) => ({ ...partitionOfKey(key), offset: offset + 1 }));
  try {
    if (next.length > 0) await commit(next, context);
  } catch (error) {
    throw asIndefinite(error, 'commit_offsets');
  }
  return { type: 'commit_offsets_ok', fields: {} };
});

/**
 * Commits all offsets in one call. If a key is unknown, retries each offset separately. Retrying is safe because
 * offset commits are idempotent.
 */
async function commit(
  offsets: readonly CommittedOffset[],
  { client, deadline }: HandlerContext,
): Promise<void> {
  try {
    await client.commitOffsets(CONSUMER_GROUP, offsets, deadline.call());
  } catch (error) {
    if (!isUnknownTopic(error)) throw error;
    await mapInBatches(offsets, OFFSET_CONCURRENCY_MAX, async (offset) => {
      try {
        await client.commitOffsets(CONSUMER_GROUP, [offset], deadline.call());
      } catch (unknown) {
        if (!isUnknownTopic(unknown)) throw unknown;
      }
    });
  }
}

/**
 * Handles `list_committed_offsets` by returning the last processed offset of each key. Keys without a committed
 * offset are omitted.
 */
export const listCommittedOffsets = handler(listCommittedOffsetsBody, async ({ keys }, context) => {
  const keyByTopic = new Map(keys.map((key) => [partitionOfKey(key).topic, key]));
  const refs = Array.from(keyByTopic.values(), partitionOfKey);
  const offsets = new Map<string, number>();
  for (const { topic, offset } of refs.length === 0 ? [] : await fetchCommittedOffsets(refs, context)) {
    const key = keyByTopic.get(topic);
    // Convert the SDK's next offset to the last processed offset. A committed offset of 0 means that nothing was
    // processed.
    if (key !== undefined && offset > 0) offsets.set(key, offset - 1);
  }
  return { type: 'list_committed_offsets_ok', fields: { offsets } };
});

/**
 * Fetches all committed offsets in one call. If a key is unknown, fetches each offset separately and omits the
 * unknown keys.
 */
async function fetchCommittedOffsets(
  refs: readonly PartitionRef[],
  { client, deadline }: HandlerContext,
): Promise<readonly CommittedOffset[]> {
  try {
    return await client.fetchOffsets(CONSUMER_GROUP, refs, deadline.call());
  } catch (error) {
    if (!isUnknownTopic(error)) throw error;
    const found = await mapInBatches(refs, OFFSET_CONCURRENCY_MAX, async (ref) => {
      try {
        return await client.fetchOffsets(CONSUMER_GROUP, [ref], deadline.call());
      } catch (unknown) {
        if (!isUnknownTopic(unknown)) throw unknown;
        return [];
      }
    });
    return found.flat();
  }
}
