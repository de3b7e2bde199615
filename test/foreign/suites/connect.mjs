import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts, HOST } from '../../../dist/src/cli/launch/free-ports.js';
import { installJava } from './java.mjs';
import { each, start, until } from './programs.mjs';

const LINES = 1_000;
const WITHIN_MS = 300_000;

/** Tests that Kafka Connect copies the lines of a file through a topic into another file. */
export const connect = {
  tools: ['java', 'mvn'],
  async run({ kafkaBrokers }, folder) {
    const java = installJava(folder);
    const converter = 'org.apache.kafka.connect.storage.StringConverter';
    const properties = (name, settings) => {
      const file = join(folder, `${name}.properties`);
      const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`);
      writeFileSync(file, lines.join(''));
      return file;
    };
    const worker = (name, port, settings) =>
      properties(name, {
        'bootstrap.servers': kafkaBrokers.join(),
        'key.converter': converter,
        'value.converter': converter,
        'offset.flush.interval.ms': 500,
        listeners: `http://${HOST}:${port}`,
        ...settings,
      });
    const run = (kind, ...files) =>
      start('java', java(`org.apache.kafka.connect.cli.Connect${kind}`, ...files));
    /**
     * Returns the source and sink connector configs, and a `carry` function that appends lines to the input file
     * and waits for them in the output file.
     */
    const fileToFile = (topic) => {
      const [from, to] = [join(folder, `${topic}.in`), join(folder, `${topic}.out`)];
      writeFileSync(from, '');
      let written = 0;
      return {
        source: { name: `${topic}-source`, 'connector.class': 'FileSource', file: from, topic },
        sink: { name: `${topic}-sink`, 'connector.class': 'FileSink', file: to, topics: topic },
        carry: async () => {
          const lines = Array.from({ length: LINES }, (_, n) => `line ${written + n}\n`);
          written += LINES;
          appendFileSync(from, lines.join(''));
          const isThere = async () =>
            existsSync(to) && readFileSync(to, 'utf8') === readFileSync(from, 'utf8');
          await until(`the sink has written ${written} lines from ${topic}`, isThere, WITHIN_MS);
        },
      };
    };
    return each({
      async 'standalone, before and after a restart'() {
        const { source, sink, carry } = fileToFile('alone');
        const [port] = await freePorts(1);
        const offsets = { 'offset.storage.file.filename': join(folder, 'offsets') };
        const files = [
          worker('alone', port, offsets),
          properties('source', source),
          properties('sink', sink),
        ];
        for (let times = 0; times < 2; times++) {
          const program = run('Standalone', ...files);
          await carry().finally(() => program.stop());
        }
      },
      async 'distributed, with two workers, one of which stops'() {
        const { source, sink, carry } = fileToFile('shared');
        const ports = await freePorts(2);
        const topics = ['config', 'offset', 'status'].flatMap((kind) => [
          [`${kind}.storage.topic`, `connect-${kind}`],
          [`${kind}.storage.replication.factor`, -1],
        ]);
        const settings = {
          'group.id': 'connect',
          ...Object.fromEntries(topics),
          'scheduled.rebalance.max.delay.ms': 0,
        };
        const workers = ports.map((port) => run('Distributed', worker(`shared-${port}`, port, settings)));
        try {
          for (const { name, ...config } of [source, sink]) {
            const body = JSON.stringify(config);
            const request = { method: 'PUT', headers: { 'content-type': 'application/json' }, body };
            const url = `http://${HOST}:${ports[1]}/connectors/${name}/config`;
            await until(
              `connector ${name} is created`,
              async () => (await fetch(url, request)).ok,
              WITHIN_MS,
            );
          }
          await carry();
          await workers[0].stop();
          await carry();
        } finally {
          await Promise.all(workers.map((each) => each.stop()));
        }
      },
    });
  },
};
