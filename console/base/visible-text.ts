/**
 * Escapes invisible characters in all rendered text. Names and records are untrusted input, so invisible characters
 * and bidirectional controls are shown as code points to prevent spoofing.
 */
import { options, type VNode } from 'preact';

/**
 * Matches control characters other than tab and line feed, format and bidirectional characters, lone surrogates,
 * line and paragraph separators, and default-ignorable code points.
 */
const INVISIBLE =
  /(?![\t\n]|\u{FE0E}|\u{FE0F})[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu;

/** Matches an emoji followed by a zero-width joiner that combines it with the next emoji. */
const JOINED_EMOJI =
  /(\p{Extended_Pictographic}\u{FE0F}?\p{Emoji_Modifier}?)\u{200D}(?=\p{Extended_Pictographic})/gu;

/** The zero-width joiner, which is left unescaped inside emoji sequences. */
const JOINER = '\u{200D}';

/**
 * Escapes the invisible characters in `text`. An ASCII control character becomes its Unicode control picture, and
 * any other becomes a code point such as ‹U+202E›.
 */
export function escapeInvisible(text: string): string {
  if (text.search(INVISIBLE) < 0) return text;
  const parts = text.split(JOINED_EMOJI);
  // The parts at odd indexes are the captured emoji that precede a joiner.
  return parts
    .map((part, index) =>
      index % 2 === 1 ? `${part}${JOINER}` : part.replaceAll(INVISIBLE, escapeCharacter),
    )
    .join('');
}

/** Escapes invisible characters, including line feeds and tabs, so that the text fits on one line. */
export function escapeToOneLine(text: string): string {
  return escapeInvisible(text).replaceAll('\n', '␊').replaceAll('\t', '␉');
}

function escapeCharacter(character: string): string {
  const point = character.codePointAt(0) ?? 0;
  if (point < 0x20) return String.fromCodePoint(0x2400 + point);
  if (point === 0x7f) return '␡';
  return `‹U+${point.toString(16).toUpperCase().padStart(4, '0')}›`;
}

/** Attributes whose values are displayed or read by screen readers. */
const TEXT_ATTRIBUTES = ['title', 'aria-label', 'placeholder'] as const;

/** Installs a Preact hook that escapes invisible characters in all rendered text. */
export function installTextEscaping(): void {
  options.vnode = (vnode: VNode<unknown>) => {
    const drawn = vnode as { readonly type: unknown; props: unknown };
    // For a text node, `props` is the text itself.
    if (typeof drawn.props === 'string') drawn.props = escapeInvisible(drawn.props);
    else if (typeof drawn.type === 'string') makeAttributesVisible(drawn.props as Record<string, unknown>);
  };
}

function makeAttributesVisible(props: Record<string, unknown>): void {
  for (const name of TEXT_ATTRIBUTES) {
    const value = props[name];
    if (typeof value === 'string') props[name] = escapeInvisible(value);
  }
}
