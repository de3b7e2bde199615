/**
 * UTF-8 encoding and decoding for platform-independent modules, which cannot use `TextEncoder` or `TextDecoder`.
 */

const REPLACEMENT = 0xfffd;

/**
 * Approximate maximum number of code units per `String.fromCharCode` call. More arguments could overflow the stack.
 */
const UNITS_PER_CALL_MAX = 4096;

/** Returns the size of `text` in UTF-8 bytes. */
export function utf8Size(text: string): number {
  let sizeBytes = 0;
  for (let at = 0; at < text.length; at++) {
    const point = codePointAt(text, at);
    if (point > 0xffff) at++;
    sizeBytes += point < 0x80 ? 1 : point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
  }
  return sizeBytes;
}

/**
 * Writes `text` to `bytes` at `position` and returns the next write position. `bytes` must have space for
 * `utf8Size(text)` bytes. A lone surrogate becomes U+FFFD.
 */
export function writeUtf8(bytes: Uint8Array, position: number, text: string): number {
  let next = position;
  for (let at = 0; at < text.length; at++) {
    const point = codePointAt(text, at);
    if (point < 0x80) {
      bytes[next++] = point;
    } else if (point < 0x800) {
      bytes[next++] = 0xc0 | (point >> 6);
      bytes[next++] = 0x80 | (point & 0x3f);
    } else if (point < 0x10000) {
      bytes[next++] = 0xe0 | (point >> 12);
      bytes[next++] = 0x80 | ((point >> 6) & 0x3f);
      bytes[next++] = 0x80 | (point & 0x3f);
    } else {
      bytes[next++] = 0xf0 | (point >> 18);
      bytes[next++] = 0x80 | ((point >> 12) & 0x3f);
      bytes[next++] = 0x80 | ((point >> 6) & 0x3f);
      bytes[next++] = 0x80 | (point & 0x3f);
      at++;
    }
  }
  return next;
}

/** Encodes `text` as UTF-8. A lone surrogate becomes U+FFFD. */
export function encodeUtf8(text: string): Uint8Array {
  const bytes = new Uint8Array(utf8Size(text));
  writeUtf8(bytes, 0, text);
  return bytes;
}

/**
 * Decodes UTF-8 without throwing. Each maximal invalid subsequence becomes one U+FFFD, as in the WHATWG Encoding
 * Standard (section 8.1.1). A byte order mark is preserved.
 */
export function decodeUtf8(bytes: Uint8Array): string {
  let text = '';
  // Use a plain array, because spreading a typed array goes through an iterator.
  let units: number[] = [];
  let position = 0;
  while (position < bytes.length) {
    if (units.length >= UNITS_PER_CALL_MAX) {
      text += String.fromCharCode(...units);
      units = [];
    }
    const lead = bytes[position++] ?? 0;
    if (lead < 0x80) {
      units.push(lead);
      continue;
    }
    const following = followingBytes(lead);
    let point = following === 0 ? REPLACEMENT : lead & (0x3f >> following);
    for (let nth = 0; nth < following; nth++) {
      const byte = bytes[position] ?? 0;
      if (!continues(lead, nth, byte)) {
        point = REPLACEMENT;
        break;
      }
      point = (point << 6) | (byte & 0x3f);
      position++;
    }
    if (point > 0xffff) {
      units.push(0xd800 | ((point - 0x10000) >> 10), 0xdc00 | (point & 0x3ff));
    } else {
      units.push(point);
    }
  }
  return text + String.fromCharCode(...units);
}

/** Returns the code point at index `at`, or U+FFFD for a lone surrogate. */
function codePointAt(text: string, at: number): number {
  const point = text.codePointAt(at) ?? REPLACEMENT;
  return point >= 0xd800 && point <= 0xdfff ? REPLACEMENT : point;
}

/** Returns the number of continuation bytes that follow `lead`, or 0 if `lead` is not a valid lead byte. */
function followingBytes(lead: number): number {
  if (lead >= 0xc2 && lead <= 0xdf) return 1;
  if (lead >= 0xe0 && lead <= 0xef) return 2;
  if (lead >= 0xf0 && lead <= 0xf4) return 3;
  return 0;
}

/**
 * Returns whether `byte` is a valid UTF-8 continuation byte at position `nth` after the lead byte `lead`. Rejects
 * overlong encodings, surrogates and code points above U+10FFFF.
 */
function continues(lead: number, nth: number, byte: number): boolean {
  if (nth > 0) return byte >= 0x80 && byte <= 0xbf;
  const least = lead === 0xe0 ? 0xa0 : lead === 0xf0 ? 0x90 : 0x80;
  const greatest = lead === 0xed ? 0x9f : lead === 0xf4 ? 0x8f : 0xbf;
  return byte >= least && byte <= greatest;
}
