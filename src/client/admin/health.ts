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
import type { BrokerHealth, UnreadyReason } from '../types/cluster.js';

/** Timeout for one broker's health response, in milliseconds. A slower broker is reported as unreachable. */
const RESPONSE_TIMEOUT_MS = 2_000;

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
  const timeoutMs = Math.min(RESPONSE_TIMEOUT_MS, session.timeoutMs(options));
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
    const response = await session.sendTo(address, AdminServiceService.describeHealth, {}, timeoutMs);
    if (response.broker === broker) return toHealth(address, response);
    return unreachable(`the address of this broker is in use by broker ${response.broker}`);
  } catch (error) {
    return unreachable(fromServiceError(error).message);
  }
}

function toHealth(address: string, response: DescribeHealthResponse): BrokerHealth {
  const { broker, serving, causes, version, featureLevel, clusterFeatureLevel, warnings } = response;
  const { diskFreeBytes, certificatesEndMs } = response;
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
