/** `bellwether broker list|add|remove|replace|can-stop`: manages cluster membership. */
import type { Command } from 'commander';
import { namedAddress, nonEmpty, type NamedAddress } from '../base/arguments.js';
import { AlreadyReportedError } from '../base/command-errors.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { Context } from '../base/client-command.js';
import type { BrokerDescription } from '../../client/index.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { CliIo } from '../base/io.js';
import { RELEASE_HEAD, releaseColumns } from '../reports/release-columns.js';
import { type PollResult, untilDone, type WaitFlags, withWaitFlags } from '../base/progress.js';

const STATUS_COMMAND = 'broker list';

export function addBrokerCommand(program: Command, io: CliIo): void {
  const broker = program
    .command('broker')
    .description('List, add, remove and replace brokers, or check whether a broker can be stopped safely.');
  withClientFlags(broker.command('list'))
    .description('List all brokers and their status.')
    .action((_flags: unknown, command: Command) => withClient(io, command, printBrokers));
  withWaitFlags(withClientFlags(broker.command('add')))
    .description('Add a broker to the cluster, then wait until the broker has started and joined.')
    .argument(
      '<id=host:port>',
      "broker ID and inter-broker address (the broker's --peer-listen value)",
      namedAddress,
    )
    .action((added: NamedAddress, flags: WaitFlags, command: Command) =>
      withClient(io, command, (context) => addBroker(context, added, flags)),
    );
  withWaitFlags(withClientFlags(broker.command('remove')))
    .description(
      "Decommission a broker: reassign all of the broker's replicas, then remove the broker from the cluster.",
    )
    .argument('<id>', 'broker ID', nonEmpty)
    .action((id: string, flags: WaitFlags, command: Command) =>
      withClient(io, command, (context) => removeBroker(context, id, flags)),
    );
  withWaitFlags(withClientFlags(broker.command('replace')))
    .description(
      'Replace a broker that lost its disk. When the command completes, start the broker with an empty data directory.',
    )
    .argument('<id>', 'broker ID', nonEmpty)
    .action((id: string, flags: WaitFlags, command: Command) =>
      withClient(io, command, (context) => replaceBroker(context, id, flags)),
    );
  withClientFlags(broker.command('can-stop'))
    .description(
      'Check whether a broker can be stopped safely. Exits with code 1 if stopping the broker would make a partition unavailable for writes.',
    )
    .argument('<id>', 'broker ID', nonEmpty)
    .action((id: string, _flags: unknown, command: Command) =>
      withClient(io, command, (context) => printStopCheck(context, id)),
    );
}

async function printBrokers({ client, print }: Context): Promise<void> {
  const brokers = (await client.admin.listBrokers()).map((broker) => ({
    broker: broker.id,
    status: broker.status,
    address: broker.address,
    peer_address: broker.peerAddress,
    rack: broker.rack,
    alive: broker.alive,
    controller: broker.controller,
    leader_count: broker.leaderCount,
    replica_count: broker.replicaCount,
    incarnation: broker.incarnation ?? null,
    ...releaseColumns(broker),
  }));
  const head = [
    'broker',
    'status',
    'address',
    'peer_address',
    'rack',
    'alive',
    'controller',
    'leader_count',
    'replica_count',
    'incarnation',
    ...RELEASE_HEAD,
  ];
  const rows = brokers.map((broker) => Object.values(broker).map((value) => value ?? undefined));
  await print({ document: { brokers }, sections: [{ name: 'broker', head, rows }] });
}

async function addBroker(context: Context, { id, address }: NamedAddress, flags: WaitFlags): Promise<void> {
  const { io, client } = context;
  await client.admin.addBroker(id, address);
  let status = 'JOINING';
  if (flags.wait) {
    await untilDone(io.stderr, flags, STATUS_COMMAND, async () => {
      status = (await findBroker(context, id))?.status ?? status;
      if (status === 'JOINING') return { done: false, text: `${id} was added; waiting for it to start` };
      return { done: true, text: `${id} is ${status}` };
    });
  }
  await report(context, { broker: id, peer_address: address, status });
}

async function removeBroker(context: Context, id: string, flags: WaitFlags): Promise<void> {
  const { io, client } = context;
  const partitions = (await requireBroker(context, id)).replicaCount;
  await client.admin.removeBroker(id);
  let left = partitions;
  let removed = false;
  if (flags.wait) {
    await untilDone(io.stderr, flags, STATUS_COMMAND, async () => {
      const broker = await findBroker(context, id);
      removed = broker === undefined;
      left = Math.min(broker?.replicaCount ?? 0, partitions);
      const moved = `moved ${partitions - left}/${partitions} partitions off ${id}`;
      const rest = left > 0 ? '' : '; waiting for the broker to leave the metadata Raft group';
      return { done: removed, text: removed ? `${moved}; the broker was removed` : `${moved}${rest}` };
    });
  }
  await report(context, { broker: id, removed, partitions_moved: partitions - left, partitions });
}

async function replaceBroker(context: Context, id: string, flags: WaitFlags): Promise<void> {
  const { io, client } = context;
  const { incarnation, replicaCount: partitions } = await requireBroker(context, id);
  await client.admin.replaceBroker(id);
  let status: BrokerDescription['status'] = 'REPLACING';
  let left = partitions;
  if (flags.wait) {
    await untilDone(io.stderr, flags, STATUS_COMMAND, async (): Promise<PollResult> => {
      const [broker, reassignments] = [await findBroker(context, id), await client.admin.listReassignments()];
      // Also treat a new incarnation as a completed replacement, because the responding broker's metadata may be
      // stale.
      const done = broker?.status === 'JOINING' || (broker?.incarnation ?? incarnation) !== incarnation;
      const members = reassignments.filter(({ voters, learners }) => [...voters, ...learners].includes(id));
      status = broker?.status ?? status;
      left = done ? 0 : Math.min(members.length, partitions);
      const text = `removed ${id} from ${partitions - left}/${partitions} partitions`;
      return { done, text: done ? `${text}; start the broker with an empty data directory` : text };
    });
  }
  await report(context, { broker: id, status, partitions_left: left, partitions });
}

async function printStopCheck({ client, print }: Context, id: string): Promise<void> {
  const { canStop, blockedPartitions, examples } = await client.admin.checkBrokerStop(id);
  const head = ['broker', 'can_stop', 'blocked_partitions'];
  const rows = examples.map(({ topic, partition }) => [topic, partition]);
  await print({
    document: { broker: id, can_stop: canStop, blocked_partitions: blockedPartitions, examples },
    sections: [
      { name: 'broker', head, rows: [[id, canStop, blockedPartitions]] },
      ...(canStop ? [] : [{ name: 'blocked', head: ['topic', 'partition'], rows }]),
    ],
  });
  if (!canStop) throw new AlreadyReportedError();
}

async function findBroker({ client }: Context, id: string): Promise<BrokerDescription | undefined> {
  return (await client.admin.listBrokers()).find((broker) => broker.id === id);
}

async function requireBroker(context: Context, id: string): Promise<BrokerDescription> {
  const broker = await findBroker(context, id);
  if (broker !== undefined) return broker;
  throw new BellwetherError('BROKER_NOT_FOUND', `broker ${id} is not a member of the cluster`, {
    metadata: { broker: id },
  });
}

async function report(
  { print }: Context,
  document: Record<string, string | number | boolean>,
): Promise<void> {
  const sections = [{ name: 'broker', head: Object.keys(document), rows: [Object.values(document)] }];
  await print({ document, sections });
}
