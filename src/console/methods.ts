/** The allowlist of SDK methods that the console page can call, and the dispatcher for those calls. */

import type { Admin, BellwetherClient, FetchResult } from '../client/index.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { isObject, decodeRecords, encodeFetchResult } from './record-encoding.js';

/** Maximum `timeoutMs` that a console call may request. */
const TIMEOUT_MS_MAX = 60_000;

type Effect = 'reads' | 'changes';

const METHODS = {
  client: {
    metadata: 'reads',
    partitionLeader: 'reads',
    listFailovers: 'reads',
    explainLeader: 'reads',
    listOffsets: 'reads',
    fetchOffsets: 'reads',
    fetch: 'reads',
    partitionFailover: 'changes',
    produce: 'changes',
    commitOffsets: 'changes',
  },
  admin: {
    listTopics: 'reads',
    describeTopic: 'reads',
    describeCluster: 'reads',
    describeHealth: 'reads',
    listBrokers: 'reads',
    checkBrokerStop: 'reads',
    listReassignments: 'reads',
    describeGroup: 'reads',
    listGroups: 'reads',
    describeLogs: 'reads',
    describeReplication: 'reads',
    listUsers: 'reads',
    transferLeadership: 'changes',
    createTopic: 'changes',
    deleteTopic: 'changes',
    alterTopicConfig: 'changes',
    deleteRecords: 'changes',
    deleteGroup: 'changes',
    addUser: 'changes',
    removeUser: 'changes',
    createToken: 'changes',
    revokeToken: 'changes',
    grant: 'changes',
    revoke: 'changes',
  },
} as const satisfies {
  readonly client: Partial<Record<keyof BellwetherClient, Effect>>;
  readonly admin: Partial<Record<keyof Admin, Effect>>;
};

type Method = (...args: readonly unknown[]) => Promise<unknown>;

export interface MethodCall {
  readonly name: string;
  /** Arguments as parsed from the request body. Null represents an omitted argument. */
  readonly args: readonly unknown[];
  readonly mayManage: boolean;
  /** Maps a broker's peer address to its advertised client address. */
  readonly clientAddress: (peerAddress: string) => string;
}

/** Returns whether `name` is an SDK method that the console exposes. */
export function isMethod(name: string): boolean {
  return effectOf(name) !== undefined;
}

function effectOf(name: string): Effect | undefined {
  const effects: Readonly<Record<string, Effect>> = { ...METHODS.client, ...METHODS.admin };
  return Object.hasOwn(effects, name) ? effects[name] : undefined;
}

/**
 * Calls an SDK method and converts the result for the browser. Errors from the SDK method are propagated.
 * @throws BellwetherError PERMISSION_DENIED if the method modifies state and the console is read-only.
 */
export async function callMethod(
  client: BellwetherClient,
  { name, args, mayManage, clientAddress }: MethodCall,
): Promise<unknown> {
  const given: unknown[] = args.map((argument) => argument ?? undefined);
  if (!mayManage && effectOf(name) === 'changes' && !isDryRun(name, given)) throw readOnlyError(name);
  given.forEach(checkTimeout);
  if (name === 'produce') given[1] = decodeRecords(given[1]);
  const owner: object = Object.hasOwn(METHODS.client, name) ? client : client.admin;
  const result = await (owner as Readonly<Record<string, Method>>)[name]?.(...given);
  return name === 'fetch'
    ? encodeFetchResult(result as FetchResult)
    : withClientAddresses(result, clientAddress);
}

/**
 * Replaces the inter-broker addresses in a result with advertised client addresses. Brokers return inter-broker
 * addresses because the console connects to their peer listeners.
 */
function withClientAddresses(result: unknown, clientAddress: MethodCall['clientAddress']): unknown {
  if (Array.isArray(result)) return result.map((each) => withClientAddresses(each, clientAddress));
  if (!isObject(result)) return result;
  const { address, leaderAddress, brokers } = result;
  return {
    ...result,
    ...(typeof address === 'string' && { address: clientAddress(address) }),
    ...(typeof leaderAddress === 'string' && { leaderAddress: clientAddress(leaderAddress) }),
    ...(Array.isArray(brokers) && { brokers: withClientAddresses(brokers, clientAddress) }),
  };
}

function isDryRun(name: string, [request]: readonly unknown[]): boolean {
  return name === 'partitionFailover' && isObject(request) && request['dryRun'] === true;
}

function readOnlyError(name: string): BellwetherError {
  const message = `${name} is not allowed because the console is read-only: start the broker with --console manage to allow changes`;
  return new BellwetherError('PERMISSION_DENIED', message, { metadata: { method: name } });
}

function checkTimeout(argument: unknown): void {
  if (!isObject(argument) || !(Number(argument['timeoutMs']) > TIMEOUT_MS_MAX)) return;
  const max = String(TIMEOUT_MS_MAX);
  throw new BellwetherError('INVALID_REQUEST', `timeoutMs must be at most ${max} for console requests`, {
    metadata: { field: 'timeoutMs', max },
  });
}
