/**
 * Owns what the four messages of Maelstrom's kafka workload share: a key is a topic with one
 * partition, and one consumer group commits. Source: Maelstrom doc/workloads.md, "Workload: Kafka".
 */
import type { BellwetherClient, CommittedOffset, PartitionRef } from '../client/types/types.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { inTurns } from '../base/in-turns.js';
import { invariant } from '../base/invariant.js';
import type { CallBudget } from './call-budget.js';
import { handler, type HandlerContext } from './handler.js';
import type { Json } from './json-form.js';
import { asIndefinite, isUnknownTopic } from './maelstrom-errors.js';
import { topicOfKey } from './maelstrom-topic.js';
import { commitOffsetsBody, listCommittedOffsetsBody, pollBody, sendBody } from './messages.js';
import { fromRecordBytes, toRecordBytes } from './record-json.js';

/** The consumer group that commits for all Maelstrom clients. */
const CONSUMER_GROUP = 'maelstrom';

/** The partition that holds the messages of a key which the schema accepted. */
function partitionOfKey(key: string): PartitionRef {
  const topic = topicOfKey(key);
  invariant(topic !== undefined, 'the schema accepts only keys that have a topic');
  return { topic, partition: 0 };
}

/**
 * Serves send: appends a message to its key's log and answers with its offset only, as the workload's
 * schema is closed. Code 11 only when nothing was appended: errors that leave it open have code 13.
 */
export const send = handler(sendBody, async ({ key }, context) => {
  const ref = partitionOfKey(key);
  const record = { value: toRecordBytes(context.source('msg')) };
  const { baseOffset } = await context.firstUse.run(ref, context.budget, (options) =>
    context.client.produce(ref, [record], options),
  );
  return { type: 'send_ok', fields: { offset: baseOffset } };
});

/** Most messages of one key in one answer. */
const POLL_RECORDS_MAX = 500;

/** Bytes after which no more messages of one key are read. */
const POLL_KEY_SIZE_MAX_BYTES = 256 * 1024;

/** Bytes after which no more keys are read; they are left out, and a later poll has them. */
const POLL_SIZE_MAX_BYTES = 1024 * 1024;

/** Keys read at the same time. */
const POLLED_KEYS_AT_ONCE_MAX = 4;

interface Polled {
  readonly key: string;
  /** Undefined for an unknown key. */
  readonly msgs: readonly Json[] | undefined;
  readonly sizeBytes: number;
}

/** Serves poll: for every key the messages from an offset on, without gaps. Unknown keys are left out. */
export const poll = handler(pollBody, async ({ offsets }, { client, budget }) => {
  const msgs = new Map<string, Json>();
  const wanted = [...offsets];
  let sizeBytes = 0;
  for (
    let start = 0;
    start < wanted.length && sizeBytes < POLL_SIZE_MAX_BYTES;
    start += POLLED_KEYS_AT_ONCE_MAX
  ) {
    const keys = wanted.slice(start, start + POLLED_KEYS_AT_ONCE_MAX);
    for (const polled of await Promise.all(keys.map((each) => pollKey(client, budget, each)))) {
      if (polled.msgs !== undefined) msgs.set(polled.key, polled.msgs);
      sizeBytes += polled.sizeBytes;
    }
  }
  return { type: 'poll_ok', fields: { msgs } };
});

async function pollKey(
  client: BellwetherClient,
  budget: CallBudget,
  [key, offset]: readonly [string, number],
): Promise<Polled> {
  try {
    const { records } = await client.fetch(partitionOfKey(key), offset, {
      ...budget.call(),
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

/** An offset below the log start is an error still: [] would let the client wait there for ever. */
function isBeyondEnd(error: unknown, offset: number): boolean {
  if (!(error instanceof BellwetherError) || error.reason !== 'OFFSET_OUT_OF_RANGE') return false;
  return offset >= Number(error.metadata['log_start_offset'] ?? 0);
}

/** Keys whose offsets are committed, or looked up, at the same time where that is done one by one. */
const KEYS_AT_ONCE_MAX = 8;

/**
 * Serves commit_offsets: stores how far each key was processed. Unknown keys are ignored.
 *
 * A commit that fails has code 13 always: Maelstrom takes a definite error as "this client goes on
 * from where it was", and then reports skipped polls (jepsen.tests.kafka, "poll-skip").
 */
export const commitOffsets = handler(commitOffsetsBody, async ({ offsets }, context) => {
  // The workload names the last offset processed, the SDK the next one to read.
  const next = Array.from(offsets, ([key, offset]) => ({ ...partitionOfKey(key), offset: offset + 1 }));
  try {
    if (next.length > 0) await commit(next, context);
  } catch (error) {
    throw asIndefinite(error, 'commit_offsets');
  }
  return { type: 'commit_offsets_ok', fields: {} };
});

/** All at once; when a key is unknown one by one, which is safe as the last commit wins. */
async function commit(
  offsets: readonly CommittedOffset[],
  { client, budget }: HandlerContext,
): Promise<void> {
  try {
    await client.commitOffsets(CONSUMER_GROUP, offsets, budget.call());
  } catch (error) {
    if (!isUnknownTopic(error)) throw error;
    await inTurns(offsets, KEYS_AT_ONCE_MAX, async (offset) => {
      try {
        await client.commitOffsets(CONSUMER_GROUP, [offset], budget.call());
      } catch (unknown) {
        if (!isUnknownTopic(unknown)) throw unknown;
      }
    });
  }
}

/** Serves list_committed_offsets: the last offset processed of every key that has one. */
export const listCommittedOffsets = handler(listCommittedOffsetsBody, async ({ keys }, context) => {
  const keyByTopic = new Map(keys.map((key) => [partitionOfKey(key).topic, key]));
  const refs = Array.from(keyByTopic.values(), partitionOfKey);
  const offsets = new Map<string, number>();
  for (const { topic, offset } of refs.length === 0 ? [] : await lookUp(refs, context)) {
    const key = keyByTopic.get(topic);
    // The SDK has the next offset to read, the workload names the last one processed: none before 1.
    if (key !== undefined && offset > 0) offsets.set(key, offset - 1);
  }
  return { type: 'list_committed_offsets_ok', fields: { offsets } };
});

/** All at once; when a key is unknown one by one, leaving it out. */
async function lookUp(
  refs: readonly PartitionRef[],
  { client, budget }: HandlerContext,
): Promise<readonly CommittedOffset[]> {
  try {
    return await client.fetchOffsets(CONSUMER_GROUP, refs, budget.call());
  } catch (error) {
    if (!isUnknownTopic(error)) throw error;
    const found = await inTurns(refs, KEYS_AT_ONCE_MAX, async (ref) => {
      try {
        return await client.fetchOffsets(CONSUMER_GROUP, [ref], budget.call());
      } catch (unknown) {
        if (!isUnknownTopic(unknown)) throw unknown;
        return [];
      }
    });
    return found.flat();
  }
}
