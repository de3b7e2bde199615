/**
 * gRPC handler for MetadataService, which returns brokers, topics and partition leaders from the broker's in-memory
 * metadata.
 */

import type { MetadataServiceServer } from '../../../gen/bellwether/v1/metadata_service.js';
import type { Service } from '../../service/service.js';
import { type AdapterOptions, adaptUnary, type ServiceHandlers } from '../adapt.js';

export function metadataHandlers(
  service: Service,
  options: AdapterOptions,
): ServiceHandlers<MetadataServiceServer> {
  return {
    metadata: adaptUnary((request, caller, call) => service.metadata(caller, request, call), options),
  };
}
