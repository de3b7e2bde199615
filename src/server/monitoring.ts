/** Serves the metrics, health probes and web console of a running broker. */

import type { Broker } from '../broker/broker.js';
import { PartitionStatsCollector } from '../broker/partition-stats.js';
import { brokerRoutes } from '../http/routes.js';
import { countSessions } from '../rpc/open-sessions.js';
import type { GrpcPeerTransport } from '../rpc/peers/peer-transport.js';
import { mayMonitor } from '../service/call/access.js';
import { createNodeFileSystem } from '../storage/fs/node-file-system.js';
import type { Journal } from '../storage/journal/journal.js';
import { addBrokerGauges } from './broker-gauges.js';
import type { HttpListener, KafkaListener, Listener } from './listeners.js';
import type { BrokerConsole } from './broker-console.js';
import { addProcessMetrics } from './process-metrics.js';
import type { ClientState } from '../service/admission/client-state.js';

export interface MonitoringParts {
  readonly broker: Broker;
  readonly clientState: ClientState;
  readonly journal: Journal;
  readonly transport: GrpcPeerTransport;
  readonly peers: Listener;
  readonly clients: Listener;
  readonly kafka: KafkaListener | undefined;
  /** The HTTP listener. If undefined, monitoring is not started. */
  readonly http: HttpListener | undefined;
  /** The web console, or undefined if it is disabled. */
  readonly console: BrokerConsole | undefined;
}

/**
 * Starts collecting metrics and serving the HTTP endpoints. Returns a function that stops the collection and closes
 * the console.
 */
export function startMonitoring({
  broker,
  clientState,
  journal,
  transport,
  ...listeners
}: MonitoringParts): () => void {
  const { peers, clients, kafka, http, console } = listeners;
  if (http === undefined) return () => undefined;
  const census = new PartitionStatsCollector(broker);
  const { registry } = broker.metrics;
  addBrokerGauges({
    broker,
    streams: clientState.streams,
    census,
    journal,
    connections: {
      clients: countSessions(clients.server.server),
      peers: countSessions(peers.server.server),
      ...(kafka && { kafka: () => kafka.server.connections }),
      http: () => http.server.connections,
    },
    queuedBytes: (peer) => transport.queuedBytes(peer),
  });
  const stopProcessMetrics = addProcessMetrics(registry, createNodeFileSystem());
  census.start();
  http.server.serve(
    brokerRoutes(census, registry, (caller) => mayMonitor(broker, clientState.callers, caller)),
    console,
  );
  return () => {
    console?.close();
    census.stop();
    stopProcessMetrics();
  };
}
