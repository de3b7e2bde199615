/**
 * A row of broker cards that shows each broker's status and leader count. It is also the legend of the partition
 * grid.
 */
import { brokerColour } from '../parts/broker-name.js';
import { count } from '../base/words.js';
import type { ClusterMap, Tally } from '../base/cluster-map.js';

interface BrokerStripProps {
  readonly map: ClusterMap;
  readonly tally: Tally;
  readonly highlighted: number | undefined;
  readonly onHighlight: (broker: number | undefined) => void;
}

export function BrokerStrip({ map, tally, highlighted, onHighlight }: BrokerStripProps) {
  return (
    <ul class="brokers" aria-label="Brokers">
      {map.brokers.map((id, place) => {
        const alive = map.alive[place] === true;
        const led = tally.ledBy[place] ?? 0;
        return (
          <li key={id}>
            <button
              type="button"
              class={alive ? 'broker' : 'broker down'}
              aria-pressed={highlighted === place}
              title="Highlight the partitions that this broker leads"
              onClick={() => {
                onHighlight(highlighted === place ? undefined : place);
              }}
            >
              <i class="swatch" style={{ background: brokerColour(place) }} />
              <strong>{id}</strong>
              <span class="soft">{stateOf(alive, map.controller === place)}</span>
              <span class="led">
                <span class="soft">leads</span> {count(led)}
              </span>
              <span class="share">
                <i
                  style={{
                    background: brokerColour(place),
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
