/** Schemas of the Kafka CreateTopics and DeleteTopics APIs. `versions` is the range that the broker advertises. */

import {
  api,
  array,
  bool,
  int16,
  int32,
  int8,
  nullableArray,
  nullableString,
  string,
  throttleTimeMs,
  uuid,
} from './schema.js';

export const CREATE_TOPICS = api({
  key: 19,
  versions: [2, 7],
  flexible: 5,
  request: {
    topics: array({
      name: string(),
      numPartitions: int32(),
      replicationFactor: int16(),
      assignments: array({ partitionIndex: int32(), brokerIds: array(int32()) }),
      configs: array({ name: string(), value: nullableString() }),
    }),
    timeoutMs: int32(),
    validateOnly: bool(),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    topics: array({
      name: string(),
      topicId: uuid({ since: 7 }),
      errorCode: int16(),
      errorMessage: nullableString(),
      numPartitions: int32({ since: 5 }),
      replicationFactor: int16({ since: 5 }),
      configs: nullableArray(
        {
          name: string(),
          value: nullableString(),
          readOnly: bool(),
          configSource: int8(),
          isSensitive: bool(),
        },
        { since: 5 },
      ),
    }),
  },
});

export const DELETE_TOPICS = api({
  key: 20,
  versions: [1, 6],
  flexible: 4,
  request: {
    topics: array({ name: nullableString(), topicId: uuid() }, { since: 6 }),
    topicNames: array(string(), { until: 5 }),
    timeoutMs: int32(),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    responses: array({
      name: nullableString({ nullSince: 6 }),
      topicId: uuid({ since: 6 }),
      errorCode: int16(),
      errorMessage: nullableString({ since: 5 }),
    }),
  },
});
