/**
 * Builds the CLI commands that the console offers for pasting into a shell.
 *
 * Names and records are untrusted input. Control characters and bidirectional formatting characters are always
 * escaped, because a terminal would interpret the former and the latter could disguise the command.
 */

/** Matches arguments that need no quoting in any shell. */
const PLAIN = /^[\w@%+=:,./-]+$/;

const NON_PRINTABLE = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

/** Returns a `bellwether` command line, with arguments quoted as necessary. */
export function commandLine(...words: readonly (string | number)[]): string {
  return ['bellwether', ...words.map((word) => quoted(String(word)))].join(' ');
}

/** Quotes one shell argument if necessary. */
export function quoted(text: string): string {
  if (PLAIN.test(text)) return text;
  if (text.search(NON_PRINTABLE) < 0) return `'${text.replaceAll("'", String.raw`'\''`)}'`;
  // Use $'...' quoting, which bash, zsh and POSIX.1-2024 shells support.
  const escaped = text.replaceAll('\\', String.raw`\\`).replaceAll("'", String.raw`\'`);
  return `$'${escaped.replaceAll(NON_PRINTABLE, octal)}'`;
}

/** Returns a quoted `printf` format string that prints exactly `text`. */
export function printfFormat(text: string): string {
  const escaped = text
    .replaceAll('\\', String.raw`\\`)
    .replaceAll('%', '%%')
    .replaceAll(NON_PRINTABLE, octal);
  return `'${escaped.replaceAll("'", String.raw`'\''`)}'`;
}

/** Returns the UTF-8 bytes of a character as octal escapes. */
function octal(character: string): string {
  const bytes = [...new TextEncoder().encode(character)];
  return bytes.map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
}
