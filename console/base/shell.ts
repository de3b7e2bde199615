/**
 * Command lines that do what a view does, to be pasted into a shell. Pure.
 *
 * Names and records come from strangers: no control or bidi character gets into a line, for a terminal would obey the one, and
 * people would misread the other.
 */

/** What no shell reads as anything but text. */
const PLAIN = /^[\w@%+=:,./-]+$/;

const UNSEEN = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

/** `bellwether` with arguments, each quoted where it has to be. */
export function commandLine(...words: readonly (string | number)[]): string {
  return ['bellwether', ...words.map((word) => quoted(String(word)))].join(' ');
}

/** One word of a command line. */
export function quoted(text: string): string {
  if (PLAIN.test(text)) return text;
  if (text.search(UNSEEN) < 0) return `'${text.replaceAll("'", String.raw`'\''`)}'`;
  // As bash, zsh and POSIX since 2024 have it.
  const escaped = text.replaceAll('\\', String.raw`\\`).replaceAll("'", String.raw`\'`);
  return `$'${escaped.replaceAll(UNSEEN, octal)}'`;
}

/** The format with which `printf` prints exactly `text`, quoted. */
export function printfFormat(text: string): string {
  const escaped = text
    .replaceAll('\\', String.raw`\\`)
    .replaceAll('%', '%%')
    .replaceAll(UNSEEN, octal);
  return `'${escaped.replaceAll("'", String.raw`'\''`)}'`;
}

/** The bytes of a character as escapes. */
function octal(character: string): string {
  const bytes = [...new TextEncoder().encode(character)];
  return bytes.map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
}
