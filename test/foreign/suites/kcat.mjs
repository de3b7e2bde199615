import { execFileSync } from 'node:child_process';
import { deepEqual, equal, match } from 'node:assert/strict';
import { each } from './programs.mjs';

/** Tests the installed version of kcat, a command-line Kafka client based on librdkafka. */
export const kcat = {
  tools: ['kcat'],
  async run({ kafkaBrokers }) {
    const ask = (args, input = '') =>
      execFileSync('kcat', ['-b', kafkaBrokers.join(), ...args], {
        input,
        encoding: 'utf8',
        stdio: ['pipe', 'pipe', 'ignore'],
        timeout: 30_000,
      });
    const lines = Array.from({ length: 100 }, (_, n) => `key-${n}:value ${n} `.padEnd(200, 'x'));
    const sorted = (text) => text.trimEnd().split('\n').sort();
    const read = (topic, ...more) => ask(['-C', '-t', topic, '-o', 'beginning', '-e', '-K:', ...more]);
    const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'].map((codec) => [
      `-P and -C, ${codec}`,
      () => {
        ask(['-P', '-t', `by-${codec}`, '-K:', '-z', codec], lines.join('\n'));
        deepEqual(sorted(read(`by-${codec}`)), [...lines].sort());
      },
    ]);
    return each({
      ...Object.fromEntries(codecs),
      '-L': () => {
        const { brokers, topics } = JSON.parse(ask(['-L', '-J']));
        deepEqual(new Set(brokers.map(({ name }) => name)), new Set(kafkaBrokers));
        equal(
          topics.find(({ topic }) => topic === 'by-none')?.partitions[0].replicas.length,
          kafkaBrokers.length,
        );
      },
      '-G': () => {
        const group = [
          '-G',
          'readers',
          '-X',
          'auto.offset.reset=earliest',
          '-e',
          '-K:',
          'by-none',
          'by-gzip',
        ];
        deepEqual(sorted(ask(group)), [...lines, ...lines].sort());
        // The first run committed its offsets, so the second run reads no records.
        equal(ask(group), '');
      },
      '-Q': () => {
        ask(['-P', '-t', 'asked', '-p', '0'], 'a\nb\nc');
        match(ask(['-Q', '-t', 'asked:0:-1']), /offset 3$/m);
        match(ask(['-Q', '-t', 'asked:0:0']), /offset 0$/m);
      },
      'headers and null values': () => {
        ask(['-P', '-t', 'headed', '-K:', '-Z', '-H', 'colour=red'], 'key:');
        equal(read('headed', '-f', '%k %S %h').trim(), 'key -1 colour=red');
      },
      'idempotent producer': () => {
        ask(['-P', '-t', 'once', '-p', '0', '-X', 'enable.idempotence=true'], 'a\nb');
        equal(ask(['-C', '-t', 'once', '-o', 'beginning', '-e']), 'a\nb\n');
      },
    });
  },
};
