/** Implements the gRPC health checking protocol (grpc.health.v1) for the broker and for each public service. */
import type { handleServerStreamingCall, Server, UntypedServiceImplementation } from '@grpc/grpc-js';
import { HealthImplementation } from 'grpc-health-check';
import { invariant } from '../base/invariant.js';

/** Fully qualified service names that clients can check. The empty name refers to the whole broker. */
export const PUBLIC_SERVICES = [
  'bellwether.v1.PartitionService',
  'bellwether.v1.MetadataService',
  'bellwether.v1.LogService',
  'bellwether.v1.OffsetService',
  'bellwether.v1.AdminService',
  'bellwether.v1.UserService',
] as const;

/** The gRPC health status of a broker. The status is NOT_SERVING until `setServing(true)` is called. */
export interface HealthService {
  /** Sets the status and immediately notifies all Watch streams. */
  setServing(serving: boolean): void;
  /** Reports NOT_SERVING and closes all Watch streams, which would otherwise stay open indefinitely. */
  close(): void;
}

/** Types of the Watch handler and its call. The message types are not needed here. */
type WatchHandler = handleServerStreamingCall<unknown, unknown>;
type WatchCall = Parameters<WatchHandler>[0];

/** Adds the health service to a server. */
export function addHealthService(server: Pick<Server, 'addService'>): HealthService {
  const health = new HealthImplementation();
  const watchCalls = new Set<WatchCall>();
  const setServing = (serving: boolean): void => {
    for (const service of ['', ...PUBLIC_SERVICES]) {
      health.setStatus(service, serving ? 'SERVING' : 'NOT_SERVING');
    }
  };

  setServing(false);
  health.addToServer({
    addService: (definition, handlers) => {
      server.addService(definition, trackWatchCalls(handlers, watchCalls));
    },
  });
  return {
    setServing,
    close: () => {
      setServing(false);
      for (const call of watchCalls) call.end();
    },
  };
}

/**
 * Wraps the Watch handler to track open Watch calls, so that the calls can be closed at shutdown. The
 * grpc-health-check package does not expose its open calls.
 */
function trackWatchCalls(
  handlers: UntypedServiceImplementation,
  watchCalls: Set<WatchCall>,
): UntypedServiceImplementation {
  const watch = handlers['watch'] as WatchHandler | undefined;
  invariant(watch !== undefined, 'the grpc-health-check package must implement the Watch method');
  const trackingWatch: WatchHandler = (call) => {
    watchCalls.add(call);
    call.on('cancelled', () => watchCalls.delete(call));
    watch(call);
  };
  return { ...handlers, watch: trackingWatch };
}
