/** Installs Apache Kafka with Maven and runs a three-broker cluster on the loopback interface. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts, HOST } from '../../dist/src/cli/launch/free-ports.js';

const QUIET = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error';
const at = (/** @type {string} */ name) => fileURLToPath(new URL(name, import.meta.url));

/**
 * Downloads Kafka and compiles the load generator. Returns a class path that contains both.
 *
 * @param {string} folder
 */
export function install(folder) {
  const target = `-DoutputDirectory=${join(folder, 'lib')}`;
  execFileSync('mvn', ['-q', '-f', at('pom.xml'), 'dependency:copy-dependencies', target], {
    stdio: 'ignore',
  });
  const classes = join(folder, 'classes');
  execFileSync('javac', ['-cp', join(folder, 'lib', '*'), '-d', classes, at('Load.java')]);
  return `${join(folder, 'lib', '*')}:${classes}`;
}

/**
 * @param {string} folder
 * @param {string} classPath
 */
export async function startKafka(folder, classPath) {
  const java = (/** @type {string[]} */ ...args) => ['-cp', classPath, QUIET, ...args];
  const ports = await freePorts(6);
  const voters = [1, 2, 3].map((n) => `${n}@${HOST}:${ports[n + 2]}`).join();
  const id = execFileSync('java', java('kafka.tools.StorageTool', 'random-uuid'), {
    encoding: 'utf8',
  }).trim();
  const children = [1, 2, 3].map((n) => {
    const home = join(folder, `kafka-${n}`);
    mkdirSync(home);
    const file = join(home, 'server.properties');
    const settings = {
      'process.roles': 'broker,controller',
      'node.id': n,
      'controller.quorum.voters': voters,
      listeners: `PLAINTEXT://${HOST}:${ports[n - 1]},CONTROLLER://${HOST}:${ports[n + 2]}`,
      'controller.listener.names': 'CONTROLLER',
      'log.dirs': join(home, 'data'),
      'offsets.topic.replication.factor': 3,
    };
    writeFileSync(
      file,
      Object.entries(settings)
        .map((entry) => entry.join('='))
        .join('\n'),
    );
    const format = ['format', '-t', String(id.split('\n').at(-1)), '-c', file];
    execFileSync('java', java('kafka.tools.StorageTool', ...format), { stdio: 'ignore' });
    return spawn('java', ['-Xms512m', '-Xmx1g', ...java('kafka.Kafka', file)], { stdio: 'ignore' });
  });
  return {
    bootstrap: ports.slice(0, 3).map((port) => `${HOST}:${port}`),
    async stop() {
      for (const child of children) {
        const ended = once(child, 'exit');
        child.kill('SIGKILL');
        await ended;
      }
    },
  };
}

/**
 * Starts the Java load generator. It keeps running between measurements so that its JVM stays warm.
 *
 * @param {string} classPath
 * @param {readonly string[]} bootstrap
 */
export function startLoad(classPath, bootstrap) {
  const child = spawn('java', ['-Xmx768m', '-cp', classPath, QUIET, 'Load', bootstrap.join()], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  return {
    /** @param {string} command */
    async measure(command) {
      child.stdin.write(`${command}\n`);
      const [answer] = await once(child.stdout, 'data');
      return Number(String(answer));
    },
    stop: () => child.stdin.end(),
  };
}
