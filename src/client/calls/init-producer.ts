/** Allocates a producer ID for idempotent produce requests. */
import { LogServiceService } from '../../../gen/bellwether/v1/log_service.js';
import type { Session } from '../routing/session.js';
import type { CallOptions } from '../types/types.js';
import type { ProducerIdentity } from '../types/producer.js';

/**
 * Returns a unique producer ID and its epoch. Retrying after an unknown outcome is safe, because an unused producer
 * ID is harmless.
 */
export async function initProducer(
  session: Session,
  options: CallOptions | undefined,
): Promise<ProducerIdentity> {
  const { producerId, producerEpoch } = await session.call({
    method: LogServiceService.initProducer,
    request: () => ({}),
    effect: 'idempotent_write',
    route: session.anyBroker(),
    options,
  });
  return { producerId, producerEpoch };
}
