/** gRPC handlers for PartitionService: partition leader lookup, leadership history and failover. */

import {
  FailoverOutcome,
  LeadershipObstacle,
  type PartitionServiceServer,
  WatchLeadershipResponse,
} from '../../../gen/bellwether/v1/partition_service.js';
import type { FailoverResult } from '../../broker/leadership/failover.js';
import type { Service } from '../../service/service.js';
import { type AdapterOptions, adaptUnary, type ServiceHandlers } from '../adapt.js';
import { adaptServerStream, type ResponseStream } from '../adapt-stream.js';
import { changeToWire, timelineToWire } from '../convert-leadership.js';
import { undefinedIfDefault } from '../fields.js';

/**
 * Backpressure threshold for a WatchLeadership stream. The stream pauses while this many response bytes are
 * buffered.
 */
const WATCH_BUFFER_BYTES = 65_536;

export function partitionHandlers(
  service: Service,
  options: AdapterOptions,
): ServiceHandlers<PartitionServiceServer> {
  return {
    partitionLeader: adaptUnary(async (request, caller, call) => {
      const found = await service.partitionLeader(caller, request, call);
      return { ...found, followers: [...found.followers], inSyncReplicas: [...found.inSyncReplicas] };
    }, options),

    partitionFailover: adaptUnary(async (request, caller, call) => {
      const result = await service.partitionFailover(caller, request, call);
      const { newLeader, newTerm, failoverMs } = result;
      return { newLeader, newTerm, failoverMs, ...moveToWire(result) };
    }, options),

    watchLeadership: adaptServerStream((request, stream) => serveWatch(service, request, stream), options),

    listFailovers: adaptUnary(async ({ topic, partition, limit }, caller, call) => {
      const request = { topic: undefinedIfDefault(topic), partition, limit: undefinedIfDefault(limit) };
      const failovers = await service.listFailovers(caller, request, call);
      return { failovers: failovers.map(changeToWire) };
    }, options),

    explainLeader: adaptUnary(async (request, caller, call) => {
      const { leader, replicas, changes, ...rest } = await service.explainLeader(caller, request, call);
      return {
        ...rest,
        leader: leader ?? '',
        replicas: replicas.map(({ obstacles, ...standing }) => ({
          ...standing,
          obstacles: obstacles.map((obstacle) => LeadershipObstacle[obstacle]),
        })),
        changes: changes.map(changeToWire),
      };
    }, options),
  };
}

/** Converts the fields common to the PartitionFailover and TransferLeadership responses to protobuf. */
export function moveToWire({ outcome, report }: FailoverResult) {
  return { outcome: FailoverOutcome[outcome], timeline: report && timelineToWire(report) };
}

async function serveWatch(
  service: Service,
  {
    topics,
    afterSequence,
  }: { readonly topics: readonly string[]; readonly afterSequence?: number | undefined },
  stream: ResponseStream<WatchLeadershipResponse>,
): Promise<void> {
  const send = (message: WatchLeadershipResponse): void => {
    stream.send(message, WatchLeadershipResponse.encode(message).finish().length);
  };
  const sink = {
    get isFull() {
      return stream.bufferedBytes >= WATCH_BUFFER_BYTES;
    },
    changed: (change: Parameters<typeof changeToWire>[0]) => {
      send({ event: { $case: 'change', value: changeToWire(change) }, lastSequence: undefined });
    },
    ended: stream.close.bind(stream),
  };
  const request = { topics, afterSequence, sink };
  const watch = await service.watchLeadership(stream.caller, request, { timeoutMs: Infinity });
  stream.onClosed(() => {
    watch.stop();
  });
  stream.onSent(() => {
    watch.resume();
  });
  const { position, lastSequence } = watch;
  send({ event: { $case: 'position', value: position }, lastSequence });
  watch.resume();
}
