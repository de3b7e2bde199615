import { BellwetherError } from '../../errors/bellwether-error.js';
import type { FetchOutcome } from '../../service/records/fetch-partitions.js';
import { FETCH } from '../protocol/apis.js';
import { leaderHints, NO_BROKER } from './endpoints.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import type { ValueOf } from '../protocol/schema.js';
import { serve } from './handler.js';
import { CHUNK_ELEMENTS, distinct, flattenPartitions, mapInSlices } from './slices.js';

/**
 * Maximum record bytes in a Fetch response, regardless of the client's limit. The first batch is returned even if
 * it exceeds this maximum.
 */
const RESPONSE_BYTES_MAX = 8_388_608;
const NO_OFFSET = -1;
/** Value of `currentLeaderEpoch` when the client does not specify a leader epoch. */
const NO_LEADER_EPOCH = -1;

type PartitionResponse = ValueOf<typeof FETCH.response>['responses'][number]['partitions'][number];

/**
 * Handles Fetch for the partitions that this broker leads. Incremental fetch sessions are not supported, so every
 * request lists all of its partitions. A request with a session ID fails with FETCH_SESSION_ID_NOT_FOUND, which
 * makes the client send a full fetch request.
 */
export const fetch = serve(FETCH, async (request, context) => {
  const { service, caller, interrupted: signal, onDelivered } = context;
  if (request.sessionId !== 0) {
    return { errorCode: KAFKA_ERROR.FETCH_SESSION_ID_NOT_FOUND, sessionId: 0, responses: [] };
  }
  const listed = await flattenPartitions(context, request.topics, (source, wanted) => {
    const { partition, fetchOffset: offset, partitionMaxBytes: bytesMax, currentLeaderEpoch } = wanted;
    const term =
      context.version < 9 || currentLeaderEpoch === NO_LEADER_EPOCH ? undefined : currentLeaderEpoch;
    return { topic: source.topic, topicId: source.topicId, partition, offset, bytesMax, term };
  });
  const isLarge = listed.length > CHUNK_ELEMENTS;
  // A waiting fetch checks all of its partitions in one step, so a large request must not repeat a partition.
  const partitions = isLarge
    ? await distinct(
        context,
        listed,
        ({ topic, topicId, partition }) => `${topic}/${topicId}/${String(partition)}`,
      )
    : listed;
  const { minBytes: bytesMin, maxWaitMs: waitMs } = request;
  const bytesMax = Math.min(request.maxBytes, RESPONSE_BYTES_MAX);
  const isIdentified = context.connection.software.name !== '';
  const waitMsMax =
    partitions.length === 0 ? 0 : isIdentified ? WAIT_MS_MAX : UNIDENTIFIED_CLIENT_WAIT_MS_MAX;
  const { outcomes, throttleMs: throttleTimeMs } = await service.fetchPartitions(
    caller,
    { partitions, bytesMin, bytesMax, waitMs: Math.min(waitMs, waitMsMax) },
    { timeoutMs: TIMEOUT_MS, signal, onDelivered },
  );
  const hints = await leaderHints(
    context,
    outcomes.filter((outcome) => outcome instanceof BellwetherError),
  );
  const responses: { topic: string; topicId: string; partitions: PartitionResponse[] }[] = [];
  const respond = (
    { topic, topicId, partition: partitionIndex }: (typeof partitions)[number],
    nth: number,
  ): void => {
    const outcome = outcomes[nth];
    const currentLeader = outcome instanceof BellwetherError ? hints.of(outcome) : undefined;
    const data = {
      partitionIndex,
      preferredReadReplica: NO_BROKER,
      ...toPartitionData(outcome),
      currentLeader,
    };
    const last = responses.at(-1);
    if (last?.topic === topic && last.topicId === topicId) last.partitions.push(data);
    else responses.push({ topic, topicId, partitions: [data] });
  };
  if (isLarge) await mapInSlices(context, partitions, respond);
  else partitions.forEach(respond);
  return {
    throttleTimeMs,
    errorCode: KAFKA_ERROR.NONE,
    sessionId: 0,
    responses,
    nodeEndpoints: hints.endpoints,
  };
});

/** Maximum time that a fetch waits for records, regardless of the client's `fetch.max.wait.ms`. */
const WAIT_MS_MAX = 10_000;
/**
 * Maximum fetch wait for clients that do not report their software name, such as kafkajs. kafkajs requests a 5 s
 * wait and notices a group rebalance only between fetches. Other clients, such as node-rdkafka, rely on the wait
 * time that they request.
 */
const UNIDENTIFIED_CLIENT_WAIT_MS_MAX = 500;
const TIMEOUT_MS = 30_000;

function toPartitionData(outcome: FetchOutcome | undefined) {
  if (outcome === undefined || outcome instanceof BellwetherError) {
    const errorCode = outcome === undefined ? KAFKA_ERROR.UNKNOWN_SERVER_ERROR : codeOf(outcome, 'fetch');
    return {
      errorCode,
      highWatermark: NO_OFFSET,
      lastStableOffset: NO_OFFSET,
      logStartOffset: NO_OFFSET,
      records: [],
    };
  }
  const { batches, highWatermark, logStartOffset } = outcome;
  // Transactions are not supported, so the last stable offset equals the high watermark.
  const offsets = { highWatermark, lastStableOffset: highWatermark, logStartOffset };
  return { errorCode: KAFKA_ERROR.NONE, ...offsets, records: batches };
}
