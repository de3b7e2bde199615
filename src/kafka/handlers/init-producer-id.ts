import { BellwetherError } from '../../errors/bellwether-error.js';
import { INIT_PRODUCER_ID } from '../protocol/apis.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { serve } from './handler.js';

const TIMEOUT_MS = 5_000;
const NO_PRODUCER = { producerId: -1, producerEpoch: -1 };

/**
 * Handles InitProducerId by allocating a producer ID for an idempotent producer. A request for an epoch bump
 * returns a new producer ID instead. Like a new epoch, a new ID separates the producer's new batches from its
 * earlier batches. Transactional IDs are rejected because transactions are not supported.
 */
export const initProducerId = serve(INIT_PRODUCER_ID, async ({ transactionalId }, { service, caller }) => {
  if (transactionalId !== undefined) return { errorCode: KAFKA_ERROR.INVALID_REQUEST, ...NO_PRODUCER };
  try {
    const producer = await service.initProducer(caller, {}, { timeoutMs: TIMEOUT_MS });
    return { errorCode: KAFKA_ERROR.NONE, ...producer };
  } catch (error) {
    if (error instanceof BellwetherError)
      return { errorCode: codeOf(error, 'initProducerId'), ...NO_PRODUCER };
    throw error;
  }
});
