import { equal } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { installJava } from './java.mjs';
import { each, killInTurn, outputOf, start } from './programs.mjs';

const RECORDS = 8_000;
const FEATURES = [
  'offsets-for-times',
  'cluster-id',
  'create-topics',
  'describe-acls',
  'describe-configs',
  'idempotent-producer',
];

/**
 * Returns the record values from all `event` lines in the JSON output of VerifiableProducer or VerifiableConsumer,
 * in order.
 */
function valuesOf(output, event) {
  return output
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line))
    .filter(({ name }) => name === event)
    .map(({ value }) => Number(value));
}

/** Tests the Kafka Java client with the tools from Apache Kafka's own system tests. */
export const kafkaTools = {
  tools: ['java', 'mvn'],
  async run(cluster, folder) {
    const java = installJava(folder);
    const tool = (name, ...args) => {
      const brokers = ['--bootstrap-server', cluster.kafkaBrokers.join()];
      return java(`org.apache.kafka.tools.${name}`, ...brokers, ...args);
    };
    const readAll = (group, ...more) => {
      const records = ['--topic', 'verified', '--group-id', group, '--reset-policy', 'earliest', '--verbose'];
      return tool('VerifiableConsumer', ...records, ...more);
    };
    return each({
      async ClientCompatibilityTest() {
        const supported = FEATURES.flatMap((name) => [`--${name}-supported`, 'true']);
        const others = ['--expect-record-too-large-exception', 'false', '--num-cluster-nodes', '3'];
        const args = tool('ClientCompatibilityTest', '--topic', 'compatible', ...supported, ...others);
        equal(/SUCCESS/.test(await outputOf('java', args)), true);
      },
      async 'VerifiableProducer and VerifiableConsumer while brokers are killed'() {
        const client = await cluster.client();
        await client.admin.createTopic('verified', { partitions: 6 });
        const settings = join(folder, 'producer.properties');
        // VerifiableProducer disables retries by default.
        writeFileSync(settings, 'retries=1000000\nenable.idempotence=true\n');
        const members = [1, 2, 3].map(() => start('java', readAll('verifying')));
        const bounds = [
          '--max-messages',
          String(RECORDS),
          '--throughput',
          '800',
          '--command-config',
          settings,
        ];
        const producer = start('java', tool('VerifiableProducer', '--topic', 'verified', ...bounds));
        let isWriting = true;
        const written = producer.ended.then(() => {
          isWriting = false;
        });
        await killInTurn(cluster, () => isWriting);
        await written;
        const all = Array.from({ length: RECORDS }, (_, n) => n).join();
        const inOrder = (values) => values.sort((a, b) => a - b).join();
        equal(
          inOrder(valuesOf(producer.output, 'producer_send_success')),
          all,
          'every record must be acknowledged',
        );
        const alone = await outputOf('java', readAll('afterwards', '--max-messages', String(RECORDS)));
        equal(
          inOrder(valuesOf(alone, 'record_data')),
          all,
          'the topic must contain each record exactly once',
        );
        await Promise.all(members.map((member) => member.stop()));
        const shared = members.flatMap(({ output }) => valuesOf(output, 'record_data'));
        equal(inOrder([...new Set(shared)]), all, 'the consumer group must read every record');
      },
    });
  },
};
