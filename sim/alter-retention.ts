/** Changes the topic's retention limits while clients produce and delete records. */

import { UNLIMITED } from '../src/cluster/topic-config.js';
import { BellwetherError } from '../src/errors/bellwether-error.js';
import { TOPIC } from './producers.js';
import type { Random } from './runtime/random.js';
import type { World } from './world.js';

const TIMEOUT_MS = 2_000;
/** Range of `retention_bytes`, from a few batches to more than a run writes to a partition. */
const RETENTION_BYTES_MIN = 200;
const RETENTION_BYTES_MAX = 20_000;
/**
 * Range of `retention_ms`. The maximum is longer than a run, so only a clock jump can expire records at that value.
 */
const RETENTION_MS_MIN = 1_000;
const RETENTION_MS_MAX = 40_000;
const SEGMENT_BYTES_MIN = 1_048_576;
const SEGMENT_BYTES_MAX = 4 * SEGMENT_BYTES_MIN;

/** Sends one config change to a random broker, after reporting the new limits to the checkers. */
export async function alterRetention(world: World, random: Random): Promise<void> {
  const retentionBytes = random.chance(0.3)
    ? UNLIMITED
    : Math.floor(random.between(RETENTION_BYTES_MIN, RETENTION_BYTES_MAX));
  const segmentBytes = Math.floor(random.between(SEGMENT_BYTES_MIN, SEGMENT_BYTES_MAX));
  const retentionMs = random.chance(0.5)
    ? UNLIMITED
    : Math.floor(random.between(RETENTION_MS_MIN, RETENTION_MS_MAX));
  const set = { retention_bytes: retentionBytes, retention_ms: retentionMs, segment_bytes: segmentBytes };
  if (retentionBytes !== UNLIMITED) world.safety.retentionBytesRequested(retentionBytes);
  if (retentionMs !== UNLIMITED) world.safety.retentionMsRequested(retentionMs);
  try {
    await world.port.call(random.pick(world.ids), TIMEOUT_MS, (service, caller, options) =>
      service.alterTopicConfig(caller, { topic: TOPIC, set }, options),
    );
  } catch (error) {
    if (!(error instanceof BellwetherError)) throw error;
  }
}
