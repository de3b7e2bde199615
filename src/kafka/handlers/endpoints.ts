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
 * How long an unresponsive broker remains in metadata responses. While librdkafka is removing a broker, it ignores
 * new leaders for that broker's partitions and refreshes its metadata only a second later.
 */
const UNRESPONSIVE_BROKER_GRACE_MS = 10_000;

/**
 * Returns, by broker ID, the endpoints of the brokers that have a Kafka listener and are alive or failed only
 * recently.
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
 * Returns a function that maps a Kafka node ID to a broker ID. An unknown node ID is converted to a string, so that
 * later validation rejects it as an unknown broker.
 */
export async function brokerNames({ service, caller }: RequestContext): Promise<(number: number) => string> {
  const { brokers } = await service.describeMembers(caller, {}, { timeoutMs: Infinity });
  const names = new Map(brokers.map(({ id, number }) => [number, id]));
  return (number) => names.get(number) ?? String(number);
}

/** Current partition leaders, for the response to a client that sent its request to a non-leader (KIP-951). */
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
 * It reports its software name only on its first connection, whereas other clients that support hints report theirs
 * on every connection. Unidentified clients therefore get no hints.
 */
function supportsLeaderHints({ name, version }: ClientSoftware): boolean {
  return name !== '' && (name !== 'platformatic-kafka' || Number.parseInt(version, 10) >= 2);
}
