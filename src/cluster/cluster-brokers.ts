/**
 * Applies the metadata commands that register, add, remove and replace brokers.
 *
 * A broker's identity is tied to its data directory. Each data directory is one incarnation of the broker. A broker
 * that restarts with a new disk has lost its votes and acknowledged entries (B5, B34). It can therefore rejoin only
 * after every Raft group has removed the old incarnation.
 */

import { quorumSize } from '../raft/quorum.js';
import type { BrokerId } from '../raft/types.js';
import { accepted, type ClusterTables, rejected, type CommandOutcome } from './cluster-tables.js';
import type { BrokerRegistration, ClusterChange, ReportedMembership } from './cluster-types.js';
import type { AddBroker, RegisterBroker } from './commands.js';
import { BROKERS_MAX } from '../base/limits.js';

export function registerBroker(tables: ClusterTables, command: RegisterBroker): CommandOutcome {
  const { id, incarnation, address, peerAddress, rack } = command;
  const known = tables.brokers.get(id);
  const entry = { id, incarnation, address, peerAddress, rack };
  if (known === undefined) {
    if (isNonMember(tables, id)) {
      const text = `broker ${id} is not in the cluster; run "bellwether broker add ${id}=HOST:PORT" first`;
      return rejected('CLUSTER_MISMATCH', text, { broker: id, presented: incarnation });
    }
    const voters = addInitialVoter(tables, id);
    return accepted(tables.putBroker({ ...entry, status: 'ACTIVE' }), ...voters);
  }
  if (known.incarnation === incarnation) {
    // A broker registers on every start. An identical registration must not be reported as a change.
    const isSame = known.address === address && known.peerAddress === peerAddress && known.rack === rack;
    return isSame ? accepted() : accepted(tables.putBroker({ ...entry, status: known.status }));
  }
  if (known.status === 'JOINING' && known.incarnation === '') {
    return accepted(tables.putBroker({ ...entry, status: 'ACTIVE' }));
  }
  return rejected('CLUSTER_MISMATCH', mismatchText(known), {
    broker: id,
    registered: known.incarnation,
    presented: incarnation,
    status: known.status,
  });
}

/**
 * Returns whether the committed membership of the metadata group excludes the broker. An excluded broker was never
 * added or has been removed.
 */
function isNonMember(
  { clusterMembership: { index, voters, learners } }: ClusterTables,
  id: BrokerId,
): boolean {
  return index > 0 && !voters.includes(id) && !learners.includes(id);
}

/**
 * Records an initial broker as a voter of the metadata group. Initial brokers bootstrap the cluster, so they
 * register without a `broker add` command.
 */
function addInitialVoter(tables: ClusterTables, id: BrokerId): ClusterChange[] {
  const { clusterMembership } = tables;
  if (clusterMembership.index > 0) return [];
  const membership = { ...clusterMembership, voters: [...clusterMembership.voters, id] };
  tables.clusterMembership = membership;
  return [{ kind: 'clusterMembershipChanged', membership }];
}

function mismatchText({ id, status }: BrokerRegistration): string {
  const text = `broker ${id} is registered with a different data directory`;
  if (status === 'REPLACING') {
    return `${text}. The broker's old replicas are still being removed from their Raft groups. Restart the broker after "bellwether broker list" shows it as JOINING`;
  }
  return `${text}. Start the broker with its original directory. If that disk is lost, run "bellwether broker replace ${id}" and start the broker with an empty directory`;
}

export function addBroker(tables: ClusterTables, { id, peerAddress }: AddBroker): CommandOutcome {
  const known = tables.brokers.get(id);
  if (known !== undefined) {
    if (known.status === 'JOINING' && known.peerAddress === peerAddress) return accepted();
    return rejected(
      'BROKER_ALREADY_EXISTS',
      `broker ${id} is already in the cluster, with status ${known.status}`,
      {
        broker: id,
        status: known.status,
        peer_address: known.peerAddress,
      },
    );
  }
  const holder = [...tables.brokers.values()].find(
    (each) => each.peerAddress === peerAddress || each.address === peerAddress,
  );
  if (holder !== undefined) {
    const text = `address ${peerAddress} is already used by broker ${holder.id}; specify the --peer-listen address of ${id}`;
    return rejected('BROKER_CHANGE_REFUSED', text, {
      broker: id,
      peer_address: peerAddress,
      holder: holder.id,
    });
  }
  if (tables.brokers.size >= BROKERS_MAX) {
    return rejected(
      'BROKER_CHANGE_REFUSED',
      `a cluster can have at most ${String(BROKERS_MAX)} brokers; remove a broker first`,
      {
        broker: id,
        brokers: String(tables.brokers.size),
        brokers_max: String(BROKERS_MAX),
      },
    );
  }
  const broker = { id, incarnation: '', address: '', peerAddress, rack: '', status: 'JOINING' } as const;
  const entered = tables.putBroker(broker);
  return accepted(entered, ...tables.advanceBrokerStatuses());
}

/** Marks a broker as `REMOVING`. The caller must reassign the broker's partitions first. */
export function removeBroker(tables: ClusterTables, id: BrokerId): CommandOutcome {
  const known = tables.brokers.get(id);
  if (known === undefined) return unknownBroker(id);
  if (known.status === 'REMOVING') return accepted();
  const others = [...tables.brokers.values()].filter((each) => each.status === 'ACTIVE' && each.id !== id);
  if (known.status === 'ACTIVE' && others.length === 0) {
    return rejected(
      'BROKER_CHANGE_REFUSED',
      `broker ${id} is the last active broker; add another broker first`,
      {
        broker: id,
      },
    );
  }
  const marked = tables.putBroker({ ...known, status: 'REMOVING' });
  return accepted(marked, ...tables.advanceBrokerStatuses());
}

/** Marks a broker as `REPLACING` because its disk was lost. */
export function replaceBroker(tables: ClusterTables, id: BrokerId): CommandOutcome {
  const known = tables.brokers.get(id);
  if (known === undefined) return unknownBroker(id);
  if (known.status === 'REPLACING' || known.status === 'JOINING') return accepted();
  if (known.status === 'REMOVING') {
    return rejected(
      'BROKER_CHANGE_REFUSED',
      `broker ${id} is being removed and does not need to be replaced`,
      {
        broker: id,
        status: known.status,
      },
    );
  }
  const blocked = groupWithoutQuorum(tables, id);
  if (blocked !== undefined) {
    return rejected(
      'BROKER_CHANGE_REFUSED',
      `cannot replace broker ${id}: ${blocked} has no quorum without ${id}, so the membership change cannot be committed; restore the data directory of ${id}`,
      { broker: id, group: blocked },
    );
  }
  const marked = tables.putBroker({ ...known, status: 'REPLACING' });
  return accepted(marked, ...tables.advanceBrokerStatuses());
}

/**
 * Finds a Raft group that would have no quorum without the broker `lost`, and returns the group's name. Brokers
 * with status JOINING or REPLACING do not count toward a quorum. Returns undefined if no such group exists.
 */
function groupWithoutQuorum(tables: ClusterTables, lost: BrokerId): string | undefined {
  const isLeft = (id: BrokerId): boolean =>
    id !== lost &&
    tables.brokers.get(id)?.status !== 'REPLACING' &&
    tables.brokers.get(id)?.status !== 'JOINING';
  const isBlocked = ({ voters }: ReportedMembership): boolean =>
    voters.includes(lost) && voters.filter(isLeft).length < quorumSize(voters.length);
  if (isBlocked(tables.clusterMembership)) return 'the cluster metadata';
  const partition = [...tables.byGroup.values()].find(({ membership }) => isBlocked(membership));
  return partition === undefined ? undefined : `${partition.topic}/${String(partition.partition)}`;
}

function unknownBroker(id: BrokerId): CommandOutcome {
  return rejected('BROKER_NOT_FOUND', `broker ${id} is not in the cluster`, { broker: id });
}
