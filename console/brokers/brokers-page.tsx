/** The Brokers page: each broker's health, version and leader count, and whether it is safe to stop. */
import type { BrokerDescription, BrokerHealth, BrokerStopCheck } from '../../src/client/types/cluster.js';
import { call } from '../api/call.js';
import { useLive } from '../base/live.js';
import { BrokerName } from '../parts/broker-name.js';
import { Command } from '../parts/command.js';
import { Loaded } from '../parts/notices.js';
import { usePolled } from '../base/polling.js';
import { commandLine } from '../base/shell.js';
import { count, pluralize, dateTime, size } from '../base/format.js';

export function BrokersPage() {
  const brokers = usePolled(() => call('listBrokers'), 'brokers');
  const health = usePolled(() => call('describeHealth'), 'health');
  return (
    <>
      <h1>Brokers</h1>
      <Loaded result={brokers}>
        {(all) => (
          <ul class="broker-cards">
            {all.map((broker) => (
              <Broker
                key={broker.id}
                broker={broker}
                health={health.data?.find((each) => each.broker === broker.id)}
              />
            ))}
          </ul>
        )}
      </Loaded>
      <Command line={commandLine('health')} />
      <Command line={commandLine('broker', 'list')} />
    </>
  );
}

interface BrokerProps {
  readonly broker: BrokerDescription;
  readonly health: BrokerHealth | undefined;
}

function Broker({ broker, health }: BrokerProps) {
  const { id, address, peerAddress, rack, controller, leaderCount, replicaCount } = broker;
  const ids = useLive().map?.brokers ?? [];
  return (
    <li class="broker-card">
      <h2>
        <BrokerName id={id} brokers={ids} />
        <span class="soft">
          {[controller ? 'controller' : '', statusText(broker)].filter(Boolean).join(', ')}
        </span>
      </h2>
      <Health health={health} alive={broker.alive} />
      <dl>
        <Detail name="Leads" value={pluralize(leaderCount, 'partition')} />
        <Detail name="Hosts" value={pluralize(replicaCount, 'replica')} />
        <Detail name="Version" value={versionText(broker, health)} />
        <Detail name="Client address" value={address === '' ? 'unknown' : address} />
        <Detail name="Peer address" value={peerAddress} />
        {rack !== '' && <Detail name="Rack" value={rack} />}
        {health?.diskFreeBytes !== undefined && (
          <Detail name="Free disk space" value={size(health.diskFreeBytes)} />
        )}
        {health?.certificatesEndMs !== undefined && (
          <Detail name="Certificate expiry" value={dateTime(health.certificatesEndMs)} />
        )}
      </dl>
      {broker.alive && <StopCheck id={id} />}
    </li>
  );
}

function Detail({ name, value }: { readonly name: string; readonly value: string }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  );
}

function Health({ health, alive }: { readonly health: BrokerHealth | undefined; readonly alive: boolean }) {
  if (health === undefined) return alive ? null : <p class="state bad">Unreachable</p>;
  const { serving, causes, warnings } = health;
  return (
    <>
      {serving && <p class="state good">Healthy</p>}
      {causes.map(({ reason, message }) => (
        <p key={reason} class="state bad">
          <strong>{reason}</strong> {message}
        </p>
      ))}
      {warnings.map((warning) => (
        <p key={warning} class="state warn">
          {warning}
        </p>
      ))}
    </>
  );
}

/** Shows whether a broker is safe to stop. It polls because the result changes when another broker fails. */
function StopCheck({ id }: { readonly id: string }) {
  const stopCheck = usePolled(() => call('checkBrokerStop', id), id);
  return (
    <>
      <Loaded result={stopCheck}>{(check) => <p class="stop">{stopText(check)}</p>}</Loaded>
      <Command line={commandLine('broker', 'can-stop', id)} />
    </>
  );
}

function stopText({ canStop, blockedPartitions, examples }: BrokerStopCheck): string {
  if (canStop) return 'Safe to stop: all partitions remain writable without this broker.';
  const named = examples.slice(0, 3).map(({ topic, partition }) => `${topic} / ${String(partition)}`);
  const more = blockedPartitions > named.length ? ', …' : '';
  return `Not safe to stop: ${pluralize(blockedPartitions, 'partition')} would be unavailable for writes (${named.join(', ')}${more}).`;
}

function statusText({ status }: BrokerDescription): string {
  switch (status) {
    case 'ACTIVE':
      return '';
    case 'JOINING':
      return 'joining';
    case 'REPLACING':
      return 'replacing lost disk';
    case 'REMOVING':
      return 'being removed';
    case 'UNKNOWN':
      return 'status unknown';
  }
}

function versionText(broker: BrokerDescription, health: BrokerHealth | undefined): string {
  const version = health?.version ?? broker.version ?? 'unknown';
  const level = health?.featureLevel ?? broker.featureLevel;
  return level === undefined ? version : `${version}, feature level ${count(level)}`;
}
