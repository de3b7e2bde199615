/** Admin client call that checks the readiness of every broker. */
import {
  AdminServiceService,
  type DescribeHealthResponse,
  UnreadyReason as WireReason,
} from '../../../gen/bellwether/v1/admin_service.js';
import { VERSION_FIRST } from '../../base/feature-level.js';
import { fromServiceError } from '../../wire/status.js';
import { knownLevel } from '../base/convert-brokers.js';
import type { Session } from '../routing/session.js';
import type { Admin, CallOptions } from '../types/types.js';
import type { BrokerHealth, UnreadyReason } from '../types/types-cluster.js';

/** Timeout for one broker's health response, in milliseconds. A slower broker is reported as unreachable. */
const ANSWER_MS_MAX = 2_000;

const REASONS: Readonly<Record<number, UnreadyReason>> = {
  [WireReason.NOT_REGISTERED]: 'NOT_REGISTERED',
  [WireReason.NO_CONTROLLER]: 'NO_CONTROLLER',
  [WireReason.NO_QUORUM]: 'NO_QUORUM',
  [WireReason.DISK_SLOW]: 'DISK_SLOW',
  [WireReason.DRAINING]: 'DRAINING',
  [WireReason.FAILED]: 'FAILED',
  [WireReason.OLD_RELEASE]: 'OLD_RELEASE',
  [WireReason.DISK_FULL]: 'DISK_FULL',
  [WireReason.DIVERGED]: 'DIVERGED',
};

export function createHealthAdmin(session: Session): Pick<Admin, 'describeHealth'> {
  return { describeHealth: (options) => describeHealth(session, options) };
}

/** Fetches the broker list from any broker, and then queries all brokers concurrently. */
async function describeHealth(session: Session, options: CallOptions | undefined): Promise<BrokerHealth[]> {
  const { brokers } = await session.call({
    method: AdminServiceService.listBrokers,
    request: () => ({}),
    effect: 'read',
    route: session.anyBroker(),
    options,
  });
  const timeoutMs = Math.min(ANSWER_MS_MAX, session.timeoutMs(options));
  return Promise.all(brokers.map(({ id, address }) => healthOf(session, id, address, timeoutMs)));
}

async function healthOf(
  session: Session,
  broker: string,
  address: string,
  timeoutMs: number,
): Promise<BrokerHealth> {
  const unreachable = (message: string): BrokerHealth => ({
    broker,
    address,
    serving: false,
    causes: [{ reason: 'UNREACHABLE', message }],
    warnings: [],
  });
  if (address === '') return unreachable('the broker has not started yet');
  try {
    const answer = await session.ask(address, AdminServiceService.describeHealth, {}, timeoutMs);
    if (answer.broker === broker) return toHealth(address, answer);
    return unreachable(`its address is in use by broker ${answer.broker}`);
  } catch (error) {
    return unreachable(fromServiceError(error).message);
  }
}

function toHealth(address: string, answer: DescribeHealthResponse): BrokerHealth {
  const { broker, serving, causes, version, featureLevel, clusterFeatureLevel, warnings } = answer;
  const { diskFreeBytes, certificatesEndMs } = answer;
  return {
    broker,
    address,
    serving,
    causes: causes.map(({ reason, message }) => ({ reason: REASONS[reason] ?? 'UNKNOWN', message })),
    version: version === '' ? VERSION_FIRST : version,
    featureLevel: knownLevel(featureLevel),
    clusterFeatureLevel: knownLevel(clusterFeatureLevel),
    warnings,
    diskFreeBytes,
    certificatesEndMs,
  };
}
