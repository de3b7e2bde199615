// Sends the requests in requests.jsonl to `bellwether bridge` one at a time, and records the responses.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

const REQUESTS = readFileSync(new URL('requests.jsonl', import.meta.url), 'utf8')
  .trimEnd()
  .split('\n');

export async function askBridge(checkout) {
  const bridge = spawn(process.execPath, [join(checkout, 'bin/bellwether'), 'bridge'], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  const lines = createInterface({ input: bridge.stdout })[Symbol.asyncIterator]();
  const answers = [];
  for (const request of REQUESTS) {
    bridge.stdin.write(`${request}\n`);
    const { value: answer } = await lines.next();
    answers.push({ request, answer });
  }
  bridge.stdin.end();
  return answers;
}
