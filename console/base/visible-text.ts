/**
 * Names and records are written by strangers. Whatever of them is drawn passes here: characters that cannot be seen, or that
 * turn the direction of what stands beside them, are shown by their numbers, so that nothing looks like what it is not.
 */
import { options, type VNode } from 'preact';

/** Controls but tab and line feed, format and bidi characters, lone surrogates, line separators, and fillers without a shape. */
const UNSEEN =
  /(?![\t\n]|\u{FE0E}|\u{FE0F})[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu;

/** Joins two pictures into one, as in many emoji. */
const JOINED_PICTURES =
  /(\p{Extended_Pictographic}\u{FE0F}?\p{Emoji_Modifier}?)\u{200D}(?=\p{Extended_Pictographic})/gu;

/** Stands for a joiner that is left as it is. */
const JOINER = '\u{200D}';

/** `text` with what cannot be seen made visible: a control as its picture, anything else as ‹U+202E›. */
export function visible(text: string): string {
  if (text.search(UNSEEN) < 0) return text;
  const parts = text.split(JOINED_PICTURES);
  // Every second part is the picture before a joiner.
  return parts
    .map((part, index) => (index % 2 === 1 ? `${part}${JOINER}` : part.replaceAll(UNSEEN, pictureOf)))
    .join('');
}

/** On one line: line feeds and tabs are made visible too. */
export function visibleLine(text: string): string {
  return visible(text).replaceAll('\n', '␊').replaceAll('\t', '␉');
}

function pictureOf(character: string): string {
  const point = character.codePointAt(0) ?? 0;
  if (point < 0x20) return String.fromCodePoint(0x2400 + point);
  if (point === 0x7f) return '␡';
  return `‹U+${point.toString(16).toUpperCase().padStart(4, '0')}›`;
}

/** Attributes that people read or hear. */
const SPOKEN = ['title', 'aria-label', 'placeholder'] as const;

/** From now on every text that Preact draws is visible, whichever view it is in. */
export function drawVisibleText(): void {
  options.vnode = (vnode: VNode<unknown>) => {
    const drawn = vnode as { readonly type: unknown; props: unknown };
    // A text node's properties are its text.
    if (typeof drawn.props === 'string') drawn.props = visible(drawn.props);
    else if (typeof drawn.type === 'string') makeAttributesVisible(drawn.props as Record<string, unknown>);
  };
}

function makeAttributesVisible(props: Record<string, unknown>): void {
  for (const name of SPOKEN) {
    const value = props[name];
    if (typeof value === 'string') props[name] = visible(value);
  }
}
