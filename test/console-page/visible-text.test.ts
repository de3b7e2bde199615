import { describe, expect, it } from 'vitest';
import { escapeInvisible, escapeToOneLine } from '../../console/base/visible-text.js';

describe('text of strangers', () => {
  it.each([
    ['a control', 'a\u0000b\u001bc', 'a␀b␛c'],
    ['delete', '\u007f', '␡'],
    ['a control of C1', 'a\u0085', 'a‹U+0085›'],
    ['a character that turns the direction', 'a\u202etxt.exe', 'a‹U+202E›txt.exe'],
    ['an isolate', '\u2066x\u2069', '‹U+2066›x‹U+2069›'],
    ['a space without width', 'ad\u200bmin', 'ad‹U+200B›min'],
    ['a joiner between letters', 'ad\u200dmin', 'ad‹U+200D›min'],
    ['a byte-order mark', '\ufeffx', '‹U+FEFF›x'],
    ['a filler that looks like a space', 'x\u3164', 'x‹U+3164›'],
    ['an invisible tag', 'x\u{e0041}', 'x‹U+E0041›'],
    ['half a character', 'x\ud800', 'x‹U+D800›'],
    ['a line separator', 'x\u2028y', 'x‹U+2028›y'],
  ])('shows %s', (_, text, shown) => {
    expect(escapeInvisible(text)).toBe(shown);
  });

  it.each(['naïve', 'שלום', 'مرحبا', '日本語', '👩‍👩‍👧', '❤️‍🔥', '👩🏽‍🚀', 'a\n\tb', '<b>&amp;</b>'])(
    'leaves %s as it is',
    (text) => {
      expect(escapeInvisible(text)).toBe(text);
    },
  );

  it('on one line the ends of lines are visible as well', () => {
    expect(escapeToOneLine('a\r\n\tb')).toBe('a␍␊␉b');
  });
});
