/**
 * Fails client requests and drops responses. The faults wrap a broker's protocol-independent service, so they apply to
 * gRPC and Kafka clients alike. Only the brokers of a test cluster have this wrapper.
 */
import type { Broker } from '../broker/broker.js';
import { BellwetherError, type Reason } from '../errors/bellwether-error.js';
import { isGroupRejection } from '../groups/membership.js';
import type { Caller, CallOptions, PartitionRef } from '../service/call/operation.js';
import type { Service } from '../service/service.js';
import type { FaultOperation, RequestMatch } from './types.js';

export interface FaultRule extends RequestMatch {
  readonly id: number;
  readonly times: number;
  /** Reason of the injected error. If undefined, the request is applied and its response is dropped. */
  readonly reason: Reason | undefined;
}

/** A rule was applied to a request, or was removed because it is exhausted or cancelled. */
export interface FaultEvent {
  readonly id: number;
  readonly type: 'triggered' | 'removed';
}

export interface FaultActions {
  /** Resets the connection of the client at HOST:PORT. */
  resetConnection(broker: string, clientAddress: string): void;
  onEvent(event: FaultEvent): void;
}

/** The properties of a request that rules are matched against. */
interface Subject {
  readonly operation: FaultOperation;
  readonly topics?: readonly string[] | undefined;
  readonly group?: string;
}

/** Applies the rules to the requests of one broker. */
interface Injector {
  /** Returns the error to fail the request with, if a rule matches. */
  failure(subject: Subject): BellwetherError | undefined;
  /** Resets the caller's connection if a rule matches. */
  dropResponse(subject: Subject, caller: Caller): void;
  topicOf(ref: PartitionRef): string;
}

export class RequestFaults {
  readonly #actions: FaultActions;
  /** Pending rules by ID, oldest first. */
  readonly #rules = new Map<number, { readonly rule: FaultRule; remaining: number }>();

  constructor(actions: FaultActions) {
    this.#actions = actions;
  }

  add(rule: FaultRule): void {
    this.#rules.set(rule.id, { rule, remaining: rule.times });
  }

  remove(id: number): void {
    if (this.#rules.delete(id)) this.#actions.onEvent({ id, type: 'removed' });
  }

  wrap(service: Service, broker: Broker): Service {
    const { id } = broker.options;
    const injector: Injector = {
      failure: (subject) => {
        const reason = this.#take(id, subject, 'fail')?.reason;
        const message = `the test cluster injected a ${subject.operation} failure at broker ${id}`;
        return reason && new BellwetherError(reason, message, { metadata: { injected: 'true' } });
      },
      dropResponse: (subject, { address }) => {
        if (this.#take(id, subject, 'drop') !== undefined) this.#actions.resetConnection(id, address);
      },
      topicOf: ({ topic, topicId = '' }) => topic || (broker.cluster.state.topicById(topicId) ?? ''),
    };
    return {
      ...service,
      ...unaryOperations(service, injector),
      ...fetchOperations(service, injector),
      openProduceStream: produceStream(service, injector),
    };
  }

  /** Returns the oldest matching rule, and counts the request against it. */
  #take(broker: string, subject: Subject, action: 'fail' | 'drop'): FaultRule | undefined {
    for (const pending of this.#rules.values()) {
      const { rule } = pending;
      if (action !== (rule.reason === undefined ? 'drop' : 'fail') || !matches(rule, broker, subject))
        continue;
      pending.remaining -= 1;
      this.#actions.onEvent({ id: rule.id, type: 'triggered' });
      if (pending.remaining === 0) this.remove(rule.id);
      return rule;
    }
    return undefined;
  }
}

function matches(rule: RequestMatch, broker: string, { operation, topics = [], group }: Subject): boolean {
  return (
    rule.operation === operation &&
    (rule.broker === undefined || rule.broker === broker) &&
    (rule.topic === undefined || topics.includes(rule.topic)) &&
    (rule.group === undefined || rule.group === group)
  );
}

type Operation<Request, Result> = (caller: Caller, request: Request, options: CallOptions) => Promise<Result>;

/** The fields that name topics or a group in the requests of the unary operations. */
interface UnaryRequest {
  readonly topic?: string;
  readonly group?: string;
  readonly offsets?: readonly PartitionRef[];
  readonly partitions?: readonly PartitionRef[] | number | undefined;
}

function unaryOperations(service: Service, injector: Injector): Partial<Service> {
  const wrap =
    <Request extends UnaryRequest, Result>(
      operation: FaultOperation,
      run: Operation<Request, Result>,
    ): Operation<Request, Result> =>
    async (caller, request, options) => {
      const { topic, group = '', offsets, partitions } = request;
      const refs = offsets ?? (typeof partitions === 'object' ? partitions : []);
      const topics = topic === undefined ? refs.map((ref) => injector.topicOf(ref)) : [topic];
      const subject = { operation, topics, group };
      const failure = injector.failure(subject);
      if (failure !== undefined) throw failure;
      const result = await run(caller, request, options);
      const isRejected = typeof result === 'object' && result !== null && isGroupRejection(result);
      if (!isRejected) injector.dropResponse(subject, caller);
      return result;
    };
  return {
    produce: wrap('produce', service.produce),
    commitOffsets: wrap('commit', service.commitOffsets),
    commitAsMember: wrap('commit', service.commitAsMember),
    fetchOffsets: wrap('fetchOffsets', service.fetchOffsets),
    committedOffsets: wrap('fetchOffsets', service.committedOffsets),
    listOffset: wrap('listOffsets', service.listOffset),
    joinGroup: wrap('joinGroup', service.joinGroup),
    openGroupStream: wrap('joinGroup', service.openGroupStream),
    heartbeatGroup: wrap('heartbeat', service.heartbeatGroup),
    consumerGroupHeartbeat: (caller, request, options) => {
      // A member of the KIP-848 protocol joins by sending a heartbeat with epoch 0.
      const operation = request.epoch === 0 ? 'joinGroup' : 'heartbeat';
      return wrap(operation, service.consumerGroupHeartbeat)(caller, request, options);
    },
    createTopic: wrap('createTopic', service.createTopic),
  };
}

/**
 * A fetch has no side effects, so its faults apply when the broker has read records. This skips empty long polls,
 * and covers long polls and consume streams that were opened before the fault was added.
 */
function fetchOperations(service: Service, injector: Injector): Partial<Service> {
  const inject = (caller: Caller, refs: readonly PartitionRef[]): BellwetherError | undefined => {
    if (refs.length === 0) return undefined;
    const subject = { operation: 'fetch', topics: refs.map((ref) => injector.topicOf(ref)) } as const;
    const failure = injector.failure(subject);
    if (failure === undefined) injector.dropResponse(subject, caller);
    return failure;
  };
  return {
    async fetch(caller, request, options) {
      const fetched = await service.fetch(caller, request, options);
      const failure = inject(caller, fetched.batches.length > 0 ? [request] : []);
      if (failure !== undefined) throw failure;
      return fetched;
    },
    async fetchPartitions(caller, request, options) {
      const fetched = await service.fetchPartitions(caller, request, options);
      const withRecords = fetched.partitions.filter((_, index) => {
        const outcome = fetched.outcomes[index];
        return outcome !== undefined && 'batches' in outcome && outcome.batches.length > 0;
      });
      const failure = inject(caller, withRecords);
      return failure === undefined ? fetched : { ...fetched, outcomes: fetched.outcomes.map(() => failure) };
    },
    consume(caller, request, options) {
      const send = request.sink.send.bind(request.sink);
      request.sink.send = (fetched, ...position) => {
        const failure = inject(caller, fetched.batches.length > 0 ? [request] : []);
        if (failure !== undefined) throw failure;
        return send(fetched, ...position);
      };
      return service.consume(caller, request, options);
    },
  };
}

/** SDK producers and all Kafka producers write through produce streams. */
function produceStream(service: Service, injector: Injector): Service['openProduceStream'] {
  return async (caller, client, options) => {
    /** The writes that are awaiting a response, by correlation ID. */
    const subjects = new Map<number, Subject>();
    const respond = client.respond.bind(client);
    client.respond = (id, outcome) => {
      const subject = subjects.get(id);
      subjects.delete(id);
      if (subject !== undefined && !(outcome instanceof BellwetherError))
        injector.dropResponse(subject, caller);
      respond(id, outcome);
    };
    const stream = await service.openProduceStream(caller, client, options);
    const enqueue = stream.enqueue.bind(stream);
    stream.enqueue = (write, rejection) => {
      const subject = { operation: 'produce', topics: [injector.topicOf(write.request)] } as const;
      subjects.set(write.id, subject);
      enqueue(write, rejection ?? injector.failure(subject));
    };
    return stream;
  };
}
