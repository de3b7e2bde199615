import { execFileSync } from 'node:child_process';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { commandLine, printfFormat, quoted } from '../../console/base/shell.js';

const TEXT = fc.string({ unit: 'grapheme', maxLength: 12 });

/** What an argument could do to a shell, or to whoever reads it in a terminal. */
const NASTY = [
  "it's",
  '$(id)',
  '`id`',
  'a b',
  '"',
  '*',
  '~',
  '-n',
  '',
  '\\',
  'a\\',
  "'; rm x #",
  '\u001b[31m',
  'a\nb',
];

it('every text arrives at the command as it was', () => {
  const texts = [...NASTY, ...fc.sample(TEXT, 200)].filter(
    (text) => !text.includes('\0') && isWellFormed(text),
  );
  const script = `printf '%s\\0' ${texts.map(quoted).join(' ')}`;
  const arrived = execFileSync('bash', ['-c', script], { encoding: 'utf8' });
  expect(arrived.split('\0').slice(0, -1)).toEqual(texts);
});

it('printf prints exactly what it is given, whichever shell runs it', () => {
  // What begins with a hyphen would be an option: a key and a line always come before or behind it.
  const texts = [...NASTY, '100%', '%s', String.raw`\n`, '\u202ex', ...fc.sample(TEXT, 200)]
    .filter((text) => !text.includes('\0') && isWellFormed(text))
    .map((text) => `k${text}`);
  const script = texts.map((text) => `printf ${printfFormat(text)}; printf '\\000'`).join('\n');
  const printed = execFileSync('sh', ['-c', script], { encoding: 'utf8' });
  expect(printed.split('\0').slice(0, -1)).toEqual(texts);
});

it('no line has a control or bidi character in it: a terminal would obey, and people would misread', () => {
  for (const text of ['x\u0003\u0015rm -rf x\n', 'x\u202ey', '\u2028']) {
    expect(commandLine('group', 'describe', text)).toMatch(/^[\x20-\x7e]+$/);
    expect(printfFormat(text)).toMatch(/^[\x20-\x7e]+$/);
  }
});

it('plain words stay plain', () => {
  expect(commandLine('fetch', 'orders', 0, '--offset', 17)).toBe('bellwether fetch orders 0 --offset 17');
  expect(commandLine('consume', 'orders', '--offset', '@2026-01-31T08:00:00.000Z')).not.toContain("'");
});

/** True without a lone surrogate, which no shell can be given. */
function isWellFormed(text: string): boolean {
  return !/\p{Cs}/u.test(text);
}
