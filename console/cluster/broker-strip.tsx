/**
 * A row of broker cards that shows each broker's status and leader count. It is also the legend of the partition
 * grid.
 */
import { brokerColour } from '../parts/broker-name.js';
import { count } from '../base/format.js';
import type { ClusterMap, LeaderCounts } from '../base/cluster-map.js';

interface BrokerStripProps {
  readonly map: ClusterMap;
  readonly tally: LeaderCounts;
  readonly highlighted: number | undefined;
  readonly onHighlight: (broker: number | undefined) => void;
}

export function BrokerStrip({ map, tally, highlighted, onHighlight }: BrokerStripProps) {
  return (
    <ul class="brokers" aria-label="Brokers">
      {map.brokers.map((id, index) => {
        const alive = map.alive[index] === true;
        const led = tally.ledBy[index] ?? 0;
        return (
          <li key={id}>
            <button
              type="button"
              class={alive ? 'broker' : 'broker down'}
              aria-pressed={highlighted === index}
              title="Highlight the partitions that this broker leads"
              onClick={() => {
                onHighlight(highlighted === index ? undefined : index);
              }}
            >
              <i class="swatch" style={{ background: brokerColour(index) }} />
              <strong>{id}</strong>
              <span class="soft">{stateOf(alive, map.controller === index)}</span>
              <span class="led">
                <span class="soft">leads</span> {count(led)}
              </span>
              <span class="share">
                <i
                  style={{
                    background: brokerColour(index),
                    width: `${String((led / Math.max(1, tally.partitions)) * 100)}%`,
                  }}
                />
              </span>
            </button>
          </li>
        );
      })}
    </ul>
  );
}

function stateOf(alive: boolean, isController: boolean): string {
  if (!alive) return 'unreachable';
  return isController ? 'controller' : '';
}
