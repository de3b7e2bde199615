import { BellwetherError } from '../../errors/bellwether-error.js';
import type { FetchOutcome } from '../../service/records/fetch-partitions.js';
import { FINAL_EPOCH, NO_SESSION } from '../net/fetch-sessions.js';
import { FETCH } from '../protocol/apis.js';
import { leaderHints, NO_BROKER } from './endpoints.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import type { ValueOf } from '../protocol/schema.js';
import { serve } from './handler.js';
import { CHUNK_ELEMENTS, flattenPartitions, mapInSlices } from './slices.js';

/**
 * Maximum record bytes in a Fetch response, regardless of the client's limit. The first batch is returned even if
 * it exceeds this maximum.
 */
const RESPONSE_BYTES_MAX = 8_388_608;
const NO_OFFSET = -1;
/** Value of `currentLeaderEpoch` when the client does not specify a leader epoch. */
const NO_LEADER_EPOCH = -1;

type PartitionResponse = ValueOf<typeof FETCH.response>['responses'][number]['partitions'][number];

/** Handles full and incremental (KIP-227) fetches for the partitions that this broker leads. */
export const fetch = serve(FETCH, async (request, context) => {
  const { service, caller, connection, version, interrupted: signal, onDelivered } = context;
  const session = connection.fetchSessions.begin(
    request.sessionId,
    version < 7 ? FINAL_EPOCH : request.sessionEpoch,
  );
  if (typeof session === 'number') return { errorCode: session, sessionId: NO_SESSION, responses: [] };
  const listed = await flattenPartitions(context, request.topics, (source, wanted) => {
    const { partition, fetchOffset: offset, partitionMaxBytes: bytesMax, currentLeaderEpoch } = wanted;
    const term = version < 9 || currentLeaderEpoch === NO_LEADER_EPOCH ? undefined : currentLeaderEpoch;
    return { topic: source.topic, topicId: source.topicId, partition, offset, bytesMax, term };
  });
  const incremental = session.isIncremental
    ? {
        forgotten: await flattenPartitions(
          context,
          request.forgottenTopicsData,
          ({ topic, topicId }, partition) => ({ topic, topicId, partition }),
        ),
      }
    : undefined;
  const { minBytes: bytesMin } = request;
  const bytesMax = Math.min(request.maxBytes, RESPONSE_BYTES_MAX);
  const waitMsMax = connection.software.name === '' ? UNIDENTIFIED_CLIENT_WAIT_MS_MAX : WAIT_MS_MAX;
  const waitMs = Math.max(0, bytesMin > 1 ? request.maxWaitMs : Math.min(request.maxWaitMs, waitMsMax));
  // The connection may have closed while the request was being decoded.
  if (context.signal.aborted) session.set.close();
  const { partitions, outcomes, throttleMs } = await service.fetchPartitions(
    caller,
    { partitions: listed, set: session.set, incremental, bytesMin, bytesMax, waitMs },
    { timeoutMs: waitMs + TIMEOUT_MS, signal, onDelivered },
  );
  const hints = await leaderHints(
    context,
    outcomes.filter((outcome) => outcome instanceof BellwetherError),
  );
  const responses: { topic: string; topicId: string; partitions: PartitionResponse[] }[] = [];
  const respond = (
    { topic, topicId = '', partition: partitionIndex }: (typeof partitions)[number],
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
  if (partitions.length > CHUNK_ELEMENTS) await mapInSlices(context, partitions, respond);
  else partitions.forEach(respond);
  return {
    throttleTimeMs: throttleMs,
    errorCode: KAFKA_ERROR.NONE,
    sessionId: connection.fetchSessions.end(session),
    responses,
    nodeEndpoints: hints.endpoints,
  };
});

/** Maximum time that a fetch waits for its first record. A fetch with a higher `fetch.min.bytes` has no such limit. */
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
