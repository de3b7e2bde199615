import { equal, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { installJava } from './java.mjs';
import { each, killInTurn, start, until } from './programs.mjs';

const LINE = 'A rose is a rose is a rose';
const COUNTED = { a: 3, is: 2, rose: 3 };
const WITHIN_MS = 300_000;

/**
 * Tests an at-least-once Kafka Streams word count, which exercises group membership, repartition topics and
 * changelog topics.
 */
export const streams = {
  tools: ['java', 'mvn'],
  async run(cluster, folder) {
    const java = installJava(folder);
    const client = await cluster.client();
    await client.admin.createTopic('lines', { partitions: 3 });
    await client.admin.createTopic('counts', { partitions: 1 });
    const kafka = new Kafka({ brokers: cluster.kafkaBrokers, logLevel: logLevel.NOTHING });
    const producer = kafka.producer({ idempotent: true, retry: { retries: 100, initialRetryTime: 20 } });
    const consumer = kafka.consumer({ groupId: 'looking-on' });
    const counts = new Map();
    await Promise.all([producer.connect(), consumer.connect()]);
    await consumer.subscribe({ topic: 'counts', fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ message: { key, value } }) => void counts.set(String(key), Number(value)),
    });
    let lines = 0;
    const write = async () => {
      await producer.send({ topic: 'lines', messages: [{ key: String(lines), value: LINE }] });
      lines += 1;
    };
    const counted = (isRight) => {
      const areRight = async () =>
        Object.entries(COUNTED).every(([word, n]) => isRight(counts.get(word), n * lines));
      return until(
        `all ${lines} lines are counted (counts when the wait started: ${JSON.stringify([...counts])})`,
        areRight,
        WITHIN_MS,
      );
    };
    const count = (name) => start('java', java('WordCount', cluster.kafkaBrokers.join(), join(folder, name)));
    let program = count('first');
    try {
      return await each({
        async 'words are counted'() {
          for (let n = 0; n < 100; n++) await write();
          await counted((found, wanted) => found === wanted);
        },
        async 'an instance without local state restores it from the changelog'() {
          await program.stop();
          program = count('second');
          for (let n = 0; n < 100; n++) await write();
          await counted((found, wanted) => found === wanted);
        },
        async 'no word is lost while brokers are killed'() {
          let isWriting = true;
          const killing = killInTurn(cluster, () => isWriting);
          const untilMs = performance.now() + 15_000;
          while (performance.now() < untilMs) await write();
          isWriting = false;
          await killing;
          // With at-least-once processing, records after the last committed offset are counted again.
          await counted((found, wanted) => found >= wanted);
          ok(lines > 100, `only ${lines} lines were written`);
          equal(program.output.includes('FATAL'), false);
        },
      });
    } finally {
      await program.stop();
      await Promise.all([producer.disconnect(), consumer.disconnect()]);
    }
  },
};
