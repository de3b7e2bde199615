import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf } from './programs.mjs';

const MODULE = 'github.com/twmb/franz-go@v1.22.4';

/**
 * Runs the franz-go tests that suites.json lists, because most other tests in the package pass without a broker. List a test
 * only if it fails when `KGO_SEEDS` points to a listener that closes every connection.
 */
export const franzGo = {
  tools: ['go'],
  async run({ kafkaBrokers }, folder, { passing, gaps }) {
    const env = { ...process.env, GOFLAGS: '-mod=mod' };
    const found = execFileSync('go', ['mod', 'download', '-json', MODULE], { cwd: folder, env });
    const cwd = join(folder, 'franz-go');
    cpSync(JSON.parse(found).Dir, cwd, { recursive: true });
    execFileSync('chmod', ['-R', 'u+w', cwd]);
    const tests = [...passing, ...Object.keys(gaps)];
    const args = ['test', './pkg/kgo', '-count=1', '-v', '-timeout=9m', `-run=^(${tests.join('|')})$`];
    const kafka = { KGO_SEEDS: kafkaBrokers.join(), KGO_TEST_RF: '3', KGO_TEST_RECORDS: '5000' };
    const output = await outputOf('go', args, { cwd, env: { ...env, ...kafka } });
    const named = (result) =>
      [...output.matchAll(new RegExp(`^--- ${result}: (\\w+)`, 'gm'))].map(([, name]) => name);
    return { passed: named('PASS'), failed: named('FAIL') };
  },
};
