/** Parses kcat's escape sequences in flag values: \n \r \t \0 \\ and \xHH. */
import { InvalidArgumentError } from 'commander';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '0': '\0', '\\': '\\' };

/**
 * Returns the bytes for `token`, which is either one escape sequence or text without a backslash.
 *
 * @throws InvalidArgumentError if the escape sequence is unknown.
 */
export function escapedBytes(token: string): Uint8Array {
  if (!token.startsWith('\\')) return Buffer.from(token);
  const name = token.slice(1);
  if (/^x[0-9a-fA-F]{2}$/.test(name)) return Uint8Array.of(Number.parseInt(name.slice(1), 16));
  const escaped = ESCAPES[name];
  if (escaped !== undefined) return Buffer.from(escaped);
  throw new InvalidArgumentError(
    `"${token}" is not a valid escape sequence. Use \\n \\r \\t \\0 \\\\ or \\xHH.`,
  );
}

/**
 * Parses a key delimiter, which may contain escape sequences.
 *
 * @throws InvalidArgumentError if the delimiter is empty or contains an unknown escape sequence.
 */
export function delimiter(text: string): Uint8Array {
  if (text === '') throw new InvalidArgumentError('It must not be empty.');
  const tokens = [...text.matchAll(/\\x[0-9a-fA-F]{2}|\\.?|[^\\]+/gsu)];
  return Buffer.concat(tokens.map(([token]) => escapedBytes(token)));
}
