/** Brokers as Kafka's clients know them: a number, and an address of their own. */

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

/** Stands for a broker that is not known. */
export const NO_BROKER = -1;

/**
 * How long a broker that has failed is still named. While librdkafka forgets a broker it takes note of no new leader for its
 * partitions, and asks again after a second.
 */
const NAMED_SILENT_MS_MAX = 10_000;

/** By name: those that are alive, or were just now, and listen for Kafka's clients. */
export function endpointsOf(brokers: readonly KnownBroker[]): ReadonlyMap<string, Endpoint> {
  const reached = brokers.filter(
    ({ silentMs, kafkaAddress }) => silentMs <= NAMED_SILENT_MS_MAX && kafkaAddress !== '',
  );
  return new Map(
    reached.map(({ id, number, kafkaAddress, rack }) => {
      const { host, port } = socketAddress(kafkaAddress);
      return [id, { nodeId: number, host, port, rack: rack || undefined }];
    }),
  );
}

/** The name of each broker by its number; one that nobody has is no broker's name either. */
export async function brokerNames({ service, caller }: RequestContext): Promise<(number: number) => string> {
  const { brokers } = await service.describeMembers(caller, {}, { timeoutMs: Infinity });
  const names = new Map(brokers.map(({ id, number }) => [number, id]));
  return (number) => names.get(number) ?? String(number);
}

/** Where a partition is led now, for whoever asked another broker (KIP-951). */
export interface LeaderHints {
  /** The leader that an error names; undefined where it names none. */
  of(error: BellwetherError): { readonly leaderId: number; readonly leaderEpoch: number } | undefined;
  /** Addresses of those that were named. */
  readonly endpoints: readonly Endpoint[] | undefined;
}

export async function leaderHints(
  { service, caller, connection }: RequestContext,
  errors: readonly BellwetherError[],
): Promise<LeaderHints> {
  const isHinted = errors.some(({ leaderHint }) => leaderHint !== undefined);
  if (!isHinted || !readsHints(connection.software)) return { of: () => undefined, endpoints: undefined };
  const { brokers } = await service.describeMembers(caller, {}, { timeoutMs: Infinity });
  const known = endpointsOf(brokers);
  const named = new Set<Endpoint>();
  const hints = new Map(
    errors.flatMap((error) => {
      const endpoint = known.get(error.leaderHint?.leader ?? '');
      if (endpoint === undefined || error.leaderHint === undefined) return [];
      named.add(endpoint);
      return [[error, { leaderId: endpoint.nodeId, leaderEpoch: error.leaderHint.term }]];
    }),
  );
  return { of: (error) => hints.get(error), endpoints: named.size === 0 ? undefined : [...named] };
}

/**
 * Before its version 2 @platformatic/kafka takes an answer with a hint for a broken one, and sends all of the request again. It says
 * what it is on its first connection alone; other clients that know hints do so on each.
 */
function readsHints({ name, version }: ClientSoftware): boolean {
  return name !== '' && (name !== 'platformatic-kafka' || Number.parseInt(version, 10) >= 2);
}
