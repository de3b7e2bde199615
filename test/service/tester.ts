import type { Broker } from '../../src/broker/broker.js';
import { createService, type Service } from '../../src/service/service.js';
import { ClientState } from '../../src/service/admission/client-state.js';

/** The service with a request alone: the rest of each call is the tester's. */
type Asked = {
  readonly [K in keyof Service]: (request: Parameters<Service[K]>[1]) => ReturnType<Service[K]>;
};

const clientStates = new WeakMap<Broker, ClientState>();

/** Returns the client state that all of a test's calls to this broker share. */
export function clientStateOf(broker: Broker): ClientState {
  const state = clientStates.get(broker) ?? new ClientState(broker);
  clientStates.set(broker, state);
  return state;
}

export function serviceOf(broker: Broker): Service {
  return createService(broker, clientStateOf(broker));
}

/** Asks a broker, as its listeners do. */
export function ask(broker: Broker, timeoutMs = 5_000): Asked {
  const operations = Object.entries(serviceOf(broker)) as [string, Service['fetch']][];
  const asked = operations.map(([name, run]) => [
    name,
    (request: Parameters<typeof run>[1]) => run({ address: 'test' }, request, { timeoutMs }),
  ]);
  return Object.fromEntries(asked) as Asked;
}
