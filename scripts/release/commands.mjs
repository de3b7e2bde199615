// Runs the commands in commands.json against a new cluster, and records the exit code and standard output of each.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { defineBrokers, IDS } from './brokers.mjs';

const COMMANDS = JSON.parse(readFileSync(new URL('commands.json', import.meta.url), 'utf8'));

export async function runCommands(checkout, data) {
  const brokers = await defineBrokers(checkout, data);
  try {
    for (const id of IDS) brokers.start(id);
    await brokers.ready();
    const env = { ...process.env, BELLWETHER_BOOTSTRAP: Object.values(brokers.addresses).join(',') };
    const run = async ([command, stdin = '']) => {
      const child = spawn(process.execPath, [join(checkout, 'bin/bellwether'), ...command.split(' ')], {
        stdio: ['pipe', 'pipe', 'ignore'],
        env,
      });
      child.stdin.end(stdin);
      const [stdout, [exitCode]] = await Promise.all([text(child.stdout), once(child, 'close')]);
      return { command, stdin, exitCode, stdout };
    };
    const answers = [];
    for (const command of COMMANDS) answers.push(await run(command));
    return answers;
  } finally {
    await brokers.close();
  }
}
