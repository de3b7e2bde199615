/** gRPC handlers for AdminService, which manages topics, brokers and replicas and describes the cluster. */

import {
  type AdminServiceServer,
  BrokerStatus,
  MemberRole,
  type TopicConfigEntry,
  TopicConfigSource,
  UnreadyReason,
} from '../../../gen/bellwether/v1/admin_service.js';
import { textOverrides } from '../../cluster/topic-config.js';
import type { Service } from '../../service/service.js';
import type { Setting } from '../../service/topics/settings.js';
import { type AdapterOptions, adaptUnary, type ServiceHandlers } from '../adapt.js';
import { undefinedIfDefault } from '../fields.js';
import { moveToWire } from './partition.js';

/** Value of `before_offset` that selects the high watermark, as in Kafka's DeleteRecords. */
const HIGH_WATERMARK = -1;

const ROLES = { leader: MemberRole.LEADER, voter: MemberRole.VOTER, learner: MemberRole.LEARNER } as const;

type Handlers = ServiceHandlers<AdminServiceServer>;
type TopicMethods = 'createTopic' | 'deleteTopic' | 'listTopics' | 'describeTopic' | 'alterTopicConfig';
type BrokerMethods = 'listBrokers' | 'addBroker' | 'removeBroker' | 'replaceBroker' | 'checkBrokerStop';
type ClusterMethods = 'describeCluster' | 'describeHealth';

export function adminHandlers(service: Service, options: AdapterOptions): Handlers {
  return {
    ...topicHandlers(service, options),
    ...brokerHandlers(service, options),
    ...clusterHandlers(service, options),
    ...replicaHandlers(service, options),
  };
}

function topicHandlers(service: Service, options: AdapterOptions): Pick<Handlers, TopicMethods> {
  return {
    createTopic: adaptUnary(async ({ topic, partitions, replicationFactor, config }, caller, call) => {
      const counts = {
        partitions: undefinedIfDefault(partitions),
        replicationFactor: undefinedIfDefault(replicationFactor),
      };
      const request = { topic, ...counts, config, awaitsLeaders: true };
      const { overrides: _, ...created } = await service.createTopic(caller, request, call);
      return { topic: created };
    }, options),

    deleteTopic: adaptUnary(async (request, caller, call) => {
      await service.deleteTopic(caller, request, call);
      return {};
    }, options),

    listTopics: adaptUnary(async ({ pageSize, pageToken }, caller, call) => {
      const request = { pageSize: undefinedIfDefault(pageSize), pageToken };
      const { topics, nextPageToken } = await service.listTopics(caller, request, call);
      return { topics: [...topics], nextPageToken };
    }, options),

    describeTopic: adaptUnary(async (request, caller, call) => {
      const { topic, config, overrides } = await service.describeTopic(caller, request, call);
      return { topic, config: config.map(settingToWire), textConfig: textOverrides(overrides) };
    }, options),

    alterTopicConfig: adaptUnary(async (request, caller, call) => {
      const config = await service.alterTopicConfig(caller, request, call);
      return { config: config.map(settingToWire) };
    }, options),
  };
}

function settingToWire({ name, value, isSet, unit }: Setting): TopicConfigEntry {
  const source = isSet ? TopicConfigSource.TOPIC : TopicConfigSource.DEFAULT;
  return { name, value: String(value), source, unit };
}

function brokerHandlers(service: Service, options: AdapterOptions): Pick<Handlers, BrokerMethods> {
  return {
    listBrokers: adaptUnary(async (request, caller, call) => {
      const { brokers, clusterFeatureLevel } = await service.listBrokers(caller, request, call);
      return {
        brokers: brokers.map((each) => ({ ...each, status: BrokerStatus[each.status] })),
        clusterFeatureLevel,
      };
    }, options),

    addBroker: adaptUnary(async (request, caller, call) => {
      await service.addBroker(caller, request, call);
      return {};
    }, options),

    removeBroker: adaptUnary(async (request, caller, call) => {
      await service.removeBroker(caller, request, call);
      return {};
    }, options),

    replaceBroker: adaptUnary(async (request, caller, call) => {
      await service.replaceBroker(caller, request, call);
      return {};
    }, options),

    checkBrokerStop: adaptUnary(async (request, caller, call) => {
      const { blockedPartitions, examples } = await service.checkBrokerStop(caller, request, call);
      return { blockedPartitions, examples: [...examples] };
    }, options),
  };
}

function clusterHandlers(service: Service, options: AdapterOptions): Pick<Handlers, ClusterMethods> {
  return {
    describeCluster: adaptUnary(
      (request, caller, call) => service.describeCluster(caller, request, call),
      options,
    ),

    describeHealth: adaptUnary(async (request, caller, call) => {
      const { causes, warnings, ...health } = await service.describeHealth(caller, request, call);
      return {
        ...health,
        warnings: [...warnings],
        causes: causes.map(({ reason, message }) => ({ reason: UnreadyReason[reason], message })),
      };
    }, options),
  };
}

function replicaHandlers(
  service: Service,
  options: AdapterOptions,
): Omit<Handlers, TopicMethods | BrokerMethods | ClusterMethods> {
  return {
    transferLeadership: adaptUnary(async (request, caller, call) => {
      const result = await service.transferLeadership(caller, request, call);
      const { newLeader: leader, newTerm: term, failoverMs: transferMs } = result;
      return { leader, term, transferMs, ...moveToWire(result) };
    }, options),

    reassignPartition: adaptUnary(async (request, caller, call) => {
      await service.reassignPartition(caller, request, call);
      return {};
    }, options),

    cancelReassignment: adaptUnary(async (request, caller, call) => {
      await service.cancelReassignment(caller, request, call);
      return {};
    }, options),

    listReassignments: adaptUnary(async (request, caller, call) => {
      const moving = await service.listReassignments(caller, request, call);
      return {
        reassignments: moving.map(({ topic, partition, replicas, target, membership }) => ({
          topic,
          partition,
          replicas: [...replicas],
          target: [...(target ?? [])],
          voters: [...membership.voters],
          learners: [...membership.learners],
        })),
      };
    }, options),

    describeReplication: adaptUnary(async (request, caller, call) => {
      const { term, members } = await service.describeReplication(caller, request, call);
      return { term, members: members.map((each) => ({ ...each, role: ROLES[each.role] })) };
    }, options),

    describeLogs: adaptUnary(
      async (request, caller, call) => ({ logs: await service.describeLogs(caller, request, call) }),
      options,
    ),

    deleteRecords: adaptUnary(async ({ topic, partition, beforeOffset }, caller, call) => {
      const before = beforeOffset === HIGH_WATERMARK ? undefined : beforeOffset;
      return { logStartOffset: await service.deleteRecords(caller, { topic, partition, before }, call) };
    }, options),
  };
}
