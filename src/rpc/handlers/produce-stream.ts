/** gRPC handler for LogService.ProduceStream, a bidirectional stream of produce requests and responses. */

import { type ProduceStreamRequest, ProduceStreamResponse } from '../../../gen/bellwether/v1/log_service.js';
import type { Acks } from '../../broker/partition/partition-host.js';
import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { checkInt } from '../../service/call/fields.js';
import type { ProduceOutcome } from '../../service/records/produce-lanes.js';
import type { Service } from '../../service/service.js';
import { toStatus } from '../../wire/status.js';
import type { AdapterOptions } from '../adapt.js';
import type { BidiStream } from '../adapt-bidi.js';
import { acksField, undefinedIfDefault } from '../fields.js';

/**
 * Backpressure threshold for a produce stream. The broker stops reading requests while this many response bytes are
 * buffered.
 */
const PRODUCE_STREAM_BUFFER_BYTES = 65_536;

export type ProduceCall = BidiStream<ProduceStreamRequest, ProduceStreamResponse>;

/** Maximum encoded size of a successful response, in bytes. */
const RESPONSE_BYTES = 64;

export async function serveProduceStream(
  service: Service,
  call: ProduceCall,
  { mapError = (error) => error }: Pick<AdapterOptions, 'mapError'>,
): Promise<void> {
  const client = {
    get isFull() {
      return call.bufferedBytes() >= PRODUCE_STREAM_BUFFER_BYTES;
    },
    respond: (id: number, outcome: ProduceOutcome) => {
      const response = responseOf(id, outcome instanceof BellwetherError ? mapError(outcome) : outcome);
      const isSmall = response.error === undefined;
      call.send(response, isSmall ? RESPONSE_BYTES : ProduceStreamResponse.encode(response).finish().length);
    },
    pause: () => {
      call.pause();
    },
    resume: () => {
      call.resume();
    },
    close: (error?: BellwetherError) => {
      call.close(error);
    },
  };
  const stream = await service.openProduceStream(call.caller, client, { timeoutMs: Infinity });
  call.onClosed((error) => {
    if (error === undefined) stream.halfClosed();
    else stream.lost();
  });
  call.onSent(() => {
    stream.updateFlowControl();
  });
  call.onMessage((message) => {
    const { requestId: id, topic, partition, topicId, recordBatch: batch } = message;
    const { acks, timeoutMs, validationError } = optionsOf(message);
    stream.enqueue({ id, request: { topic, partition, topicId, acks, batch }, timeoutMs }, validationError);
  });
}

interface WriteOptions {
  readonly acks: Acks;
  readonly timeoutMs: number;
  readonly validationError?: BellwetherError;
}

/**
 * Validates the options of a produce request. A validation error is returned instead of thrown, so that the client
 * receives it in request order and the stream stays open.
 */
function optionsOf(message: ProduceStreamRequest): WriteOptions {
  const timeoutMs = undefinedIfDefault(message.timeoutMs) ?? LIMITS.defaultTimeoutMs;
  try {
    checkInt('timeout_ms', timeoutMs, 1, LIMITS.timeoutMsMax);
    return { acks: acksField(message.acks), timeoutMs };
  } catch (error) {
    if (error instanceof BellwetherError) return { acks: 'all', timeoutMs: 1, validationError: error };
    throw error;
  }
}

function responseOf(requestId: number, outcome: ProduceOutcome): ProduceStreamResponse {
  if (outcome instanceof BellwetherError) {
    const error = toStatus(outcome);
    return { requestId, baseOffset: -1, term: 0, recordCount: 0, error, duplicate: false };
  }
  const { baseOffset = -1, term, recordCount, isDuplicate: duplicate } = outcome;
  return { requestId, baseOffset, term, recordCount, error: undefined, duplicate };
}
