import { BellwetherError } from '../../errors/bellwether-error.js';
import { INIT_PRODUCER_ID } from '../protocol/apis.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { serve } from './handler.js';

const TIMEOUT_MS = 5_000;
const NONE = { producerId: -1, producerEpoch: -1 };

/**
 * Names an idempotent producer. One that has a name and asks for another epoch gets another name: its batches before are not
 * taken for new ones then, either. There are no transactions.
 */
export const initProducerId = serve(INIT_PRODUCER_ID, async ({ transactionalId }, { service, caller }) => {
  if (transactionalId !== undefined) return { errorCode: KAFKA_ERROR.INVALID_REQUEST, ...NONE };
  try {
    const named = await service.initProducer(caller, {}, { timeoutMs: TIMEOUT_MS });
    return { errorCode: KAFKA_ERROR.NONE, ...named };
  } catch (error) {
    if (error instanceof BellwetherError) return { errorCode: codeOf(error, 'initProducerId'), ...NONE };
    throw error;
  }
});
