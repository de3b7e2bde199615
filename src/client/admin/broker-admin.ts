/** Admin client calls for cluster membership, replica reassignment and record deletion. */
import { AdminServiceService } from '../../../gen/bellwether/v1/admin_service.js';
import { checkRef, checkString, checkStrings } from '../base/checked-argument.js';
import { checkedOption } from '../base/checked-option.js';
import { toBrokerDescriptions, toReassignments, toReplication } from '../base/convert-brokers.js';
import type { UnaryMethod } from '../network/call.js';
import type { Session } from '../routing/session.js';
import type { Admin, CallOptions, PartitionRef } from '../types/types.js';

type BrokerAdmin = Pick<
  Admin,
  'listBrokers' | 'addBroker' | 'removeBroker' | 'replaceBroker' | 'checkBrokerStop'
>;
type ReplicaAdmin = Pick<
  Admin,
  'reassignPartition' | 'cancelReassignment' | 'listReassignments' | 'describeReplication' | 'deleteRecords'
>;

/** Sentinel offset that selects the high watermark in a DeleteRecords request, as in Kafka. */
const HIGH_WATERMARK = -1;

/**
 * Creates the admin calls for brokers. Membership changes are idempotent, so they are retried if the outcome is
 * unknown.
 */
export function createBrokerAdmin(session: Session): BrokerAdmin {
  return {
    async listBrokers(options) {
      const response = await session.call({
        method: AdminServiceService.listBrokers,
        request: () => ({}),
        effect: 'read',
        route: session.anyBroker(),
        options,
      });
      return toBrokerDescriptions(response);
    },
    async addBroker(broker, peerAddress, options) {
      checkString('broker', broker);
      checkString('peerAddress', peerAddress);
      await callIdempotent(session, AdminServiceService.addBroker, { broker, peerAddress }, options);
    },
    async removeBroker(broker, options) {
      checkString('broker', broker);
      await callIdempotent(session, AdminServiceService.removeBroker, { broker }, options);
    },
    async replaceBroker(broker, options) {
      checkString('broker', broker);
      await callIdempotent(session, AdminServiceService.replaceBroker, { broker }, options);
    },
    async checkBrokerStop(broker, options) {
      checkString('broker', broker);
      const { blockedPartitions, examples } = await session.call({
        method: AdminServiceService.checkBrokerStop,
        request: () => ({ broker }),
        effect: 'read',
        route: session.anyBroker(),
        options,
      });
      return { canStop: blockedPartitions === 0, blockedPartitions, examples };
    },
  };
}

/**
 * Creates the admin calls for replicas. Cancelling a reassignment is not retried after an unknown outcome, because
 * the retry could cancel a later reassignment.
 */
export function createReplicaAdmin(session: Session): ReplicaAdmin {
  return {
    async reassignPartition(ref, replicas, options) {
      checkRef(ref);
      checkStrings('replicas', replicas);
      const { topic, partition } = ref;
      const request = { topic, partition, replicas: [...replicas] };
      await callIdempotent(session, AdminServiceService.reassignPartition, request, options);
    },
    async cancelReassignment(ref, options) {
      checkRef(ref);
      const { topic, partition } = ref;
      await session.call({
        method: AdminServiceService.cancelReassignment,
        request: () => ({ topic, partition }),
        effect: 'write',
        route: session.anyBroker(),
        options,
      });
    },
    async listReassignments(options) {
      const response = await session.call({
        method: AdminServiceService.listReassignments,
        request: () => ({}),
        effect: 'read',
        route: session.anyBroker(),
        options,
      });
      return toReassignments(response);
    },
    async describeReplication(ref, options) {
      checkRef(ref);
      const { topic, partition } = ref;
      const response = await session.call({
        method: AdminServiceService.describeReplication,
        request: () => ({ topic, partition }),
        effect: 'read',
        route: session.leaderOf(ref),
        options,
      });
      return toReplication(response);
    },
    deleteRecords: (ref, beforeOffset, options) => deleteRecords(session, ref, beforeOffset, options),
  };
}

/**
 * Deletes the records before an offset. If the offset is 'latest', the request is not retried after an unknown
 * outcome, because the retry could delete newer records.
 */
async function deleteRecords(
  session: Session,
  ref: PartitionRef,
  beforeOffset: number | 'latest',
  options: CallOptions | undefined,
): Promise<{ readonly logStartOffset: number }> {
  checkRef(ref);
  const { topic, partition } = ref;
  const all = beforeOffset === 'latest';
  if (!all) checkedOption('beforeOffset', beforeOffset, 0, Number.MAX_SAFE_INTEGER);
  const { logStartOffset } = await session.call({
    method: AdminServiceService.deleteRecords,
    request: () => ({ topic, partition, beforeOffset: all ? HIGH_WATERMARK : beforeOffset }),
    effect: all ? 'write' : 'idempotent_write',
    route: session.leaderOf(ref),
    options,
  });
  return { logStartOffset };
}

async function callIdempotent<Request>(
  session: Session,
  method: UnaryMethod<Request, unknown>,
  request: Request,
  options: CallOptions | undefined,
): Promise<void> {
  const route = session.anyBroker();
  await session.call({ method, request: () => request, effect: 'idempotent_write', route, options });
}
