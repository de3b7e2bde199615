/** Admin client calls that describe and alter topic configs. */
import {
  AdminServiceService,
  TopicConfigSource as WireSource,
  type TopicConfigEntry as WireEntry,
} from '../../../gen/bellwether/v1/admin_service.js';
import { checkObject, checkString, checkStrings } from '../base/checked-argument.js';
import { checkedOption, checkNames } from '../base/checked-option.js';
import { toTopic } from '../base/convert.js';
import type { Session } from '../routing/session.js';
import type { CallOptions } from '../types/base.js';
import type {
  TopicConfig,
  TopicConfigChange,
  TopicConfigEntry,
  TopicDescription,
} from '../types/topic-config.js';

/** Config value that means unlimited. It is the lowest valid value. */
const NO_LIMIT = -1;

/** Returns the partitions and configs of a topic. */
export async function describeTopic(
  session: Session,
  topic: string,
  options: CallOptions | undefined,
): Promise<TopicDescription> {
  checkString('topic', topic);
  const response = await session.call({
    method: AdminServiceService.describeTopic,
    request: () => ({ topic }),
    effect: 'read',
    route: session.anyBroker(),
    options,
  });
  const { config, textConfig } = response;
  return {
    ...toTopic(response.topic),
    config: config.map(toEntry),
    ...(Object.keys(textConfig).length > 0 && { textConfig }),
  };
}

/** Sets or resets topic configs. The request is idempotent. */
export async function alterTopicConfig(
  session: Session,
  topic: string,
  change: TopicConfigChange,
  options: CallOptions | undefined,
): Promise<TopicConfigEntry[]> {
  checkString('topic', topic);
  checkNames('alterTopicConfig', change, { set: true, reset: true });
  const { set = {}, reset = [] } = change;
  const wireSet = toWireConfig('set', set);
  checkStrings('reset', reset);
  const { config } = await session.call({
    method: AdminServiceService.alterTopicConfig,
    request: () => ({ topic, set: wireSet, reset: [...reset] }),
    effect: 'idempotent_write',
    route: session.anyBroker(),
    options,
  });
  return config.map(toEntry);
}

/**
 * Converts topic configs to their wire format. The broker validates the names and the range of each value.
 *
 * @param field Argument name to use in error messages.
 * @throws BellwetherError INVALID_REQUEST if a value is neither an integer of at least -1 nor a string for a Kafka name.
 */
export function toWireConfig(field: string, config: TopicConfig): Record<string, string> {
  checkObject(field, config);
  const entries = Object.entries(config).map(([name, value]) => {
    if (typeof value === 'string' && (name.includes('.') || name === 'preallocate')) return [name, value];
    const checked = checkedOption(`${field}.${name}`, value as number, NO_LIMIT, Number.MAX_SAFE_INTEGER);
    return [name, String(checked)];
  });
  return Object.fromEntries(entries) as Record<string, string>;
}

function toEntry({ name, value, source, unit }: WireEntry): TopicConfigEntry {
  return { name, value: Number(value), source: SOURCES[source] ?? 'UNKNOWN', unit };
}

const SOURCES: Readonly<Record<number, TopicConfigEntry['source']>> = {
  [WireSource.DEFAULT]: 'DEFAULT',
  [WireSource.TOPIC]: 'TOPIC',
};
