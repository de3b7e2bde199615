/** Maps brokers to the node IDs and advertised addresses that Kafka clients use. */

import { socketAddress } from '../../base/config.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { KnownBroker } from '../../service/cluster/cluster.js';
import type { ClientSoftware, RequestContext } from './handler.js';

export interface Endpoint {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly rack?: string | undefined;
}

/** Node ID that represents an unknown broker. */
export const NO_BROKER = -1;

/**
 * How long an unresponsive broker remains in Metadata responses. Removing the broker immediately would slow down
 * failover for librdkafka. While librdkafka removes a broker, it ignores the new leaders of that broker's
 * partitions until its next metadata refresh, one second later.
 */
const UNRESPONSIVE_BROKER_GRACE_MS = 10_000;

/**
 * Returns the Kafka endpoints, keyed by broker ID. Excludes brokers without a Kafka listener and brokers that have
 * been unresponsive for longer than the grace period.
 */
export function endpointsOf(brokers: readonly KnownBroker[]): ReadonlyMap<string, Endpoint> {
  const available = brokers.filter(
    ({ silentMs, kafkaAddress }) => silentMs <= UNRESPONSIVE_BROKER_GRACE_MS && kafkaAddress !== '',
  );
  return new Map(
    available.map(({ id, number, kafkaAddress, rack }) => {
      const { host, port } = socketAddress(kafkaAddress);
      return [id, { nodeId: number, host, port, rack: rack || undefined }];
    }),
  );
}

/**
 * Returns a function that maps a Kafka node ID to a broker ID. The function maps an unknown node ID to its string
 * form, which later fails validation as an unknown broker.
 */
export async function brokerNames({ service, caller }: RequestContext): Promise<(number: number) => string> {
  const { brokers } = await service.describeMembers(caller, {}, { timeoutMs: Infinity });
  const names = new Map(brokers.map(({ id, number }) => [number, id]));
  return (number) => names.get(number) ?? String(number);
}

/**
 * Leader hints (KIP-951). They tell a client the current partition leaders after the client sent a request to a
 * non-leader.
 */
export interface LeaderHints {
  /** Returns the leader hint for an error, or undefined if the error has none. */
  of(error: BellwetherError): { readonly leaderId: number; readonly leaderEpoch: number } | undefined;
  /** Endpoints of the hinted leaders. */
  readonly endpoints: readonly Endpoint[] | undefined;
}

export async function leaderHints(
  { service, caller, connection }: RequestContext,
  errors: readonly BellwetherError[],
): Promise<LeaderHints> {
  const isHinted = errors.some(({ leaderHint }) => leaderHint !== undefined);
  if (!isHinted || !supportsLeaderHints(connection.software))
    return { of: () => undefined, endpoints: undefined };
  const { brokers } = await service.describeMembers(caller, {}, { timeoutMs: Infinity });
  const known = endpointsOf(brokers);
  const hinted = new Set<Endpoint>();
  const hints = new Map(
    errors.flatMap((error) => {
      const endpoint = known.get(error.leaderHint?.leader ?? '');
      if (endpoint === undefined || error.leaderHint === undefined) return [];
      hinted.add(endpoint);
      return [[error, { leaderId: endpoint.nodeId, leaderEpoch: error.leaderHint.term }]];
    }),
  );
  return { of: (error) => hints.get(error), endpoints: hinted.size === 0 ? undefined : [...hinted] };
}

/**
 * Returns whether it is safe to send leader hints to a client.
 *
 * Before version 2, `@platformatic/kafka` treats a response with a hint as malformed and retries the whole request.
 * That client reports its software name only on its first connection, so unidentified clients get no hints. Other
 * clients that support hints report their name on every connection.
 */
function supportsLeaderHints({ name, version }: ClientSoftware): boolean {
  return name !== '' && (name !== 'platformatic-kafka' || Number.parseInt(version, 10) >= 2);
}
