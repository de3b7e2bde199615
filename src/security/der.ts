/** Encodes the subset of ASN.1 DER (ITU-T X.690) that X.509 certificates need. */

const TAG = {
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  oid: 0x06,
  utf8: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
};
/** Identifier bit for the context-specific tag class. */
const CONTEXT = 0x80;
/** Identifier bit for an element that contains other elements. */
const CONSTRUCTED = 0x20;

function element(tag: number, ...content: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(content);
  if (body.length < 0x80) return Buffer.concat([Buffer.of(tag, body.length), body]);
  const length = Buffer.from(body.length.toString(16).replace(/^(?=(..)*.$)/, '0'), 'hex');
  return Buffer.concat([Buffer.of(tag, CONTEXT | length.length), length, body]);
}

export const sequence = (...content: readonly Uint8Array[]): Buffer => element(TAG.sequence, ...content);
export const set = (...content: readonly Uint8Array[]): Buffer => element(TAG.set, ...content);
export const octets = (...content: readonly Uint8Array[]): Buffer => element(TAG.octets, ...content);
export const utf8 = (text: string): Buffer => element(TAG.utf8, Buffer.from(text));
export const TRUE: Buffer = Buffer.of(0x01, 0x01, 0xff);

/**
 * Encodes an INTEGER.
 *
 * @param bytes - A positive number in big-endian order, without leading zeros.
 */
export function integer(bytes: Uint8Array): Buffer {
  return element(TAG.integer, (bytes[0] ?? 0) < CONTEXT ? bytes : Buffer.concat([Buffer.of(0), bytes]));
}

/**
 * Encodes a BIT STRING.
 *
 * @param unused - Number of unused bits in the last byte.
 */
export function bits(bytes: Uint8Array, unused = 0): Buffer {
  return element(TAG.bits, Buffer.of(unused), bytes);
}

/** Encodes an OBJECT IDENTIFIER given in dotted notation, such as 2.5.4.3. */
export function oid(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number);
  return element(TAG.oid, Buffer.from([40 * first + second, ...rest.flatMap(base128)]));
}

function base128(number: number): number[] {
  const digits = [number % CONTEXT];
  for (let left = Math.floor(number / CONTEXT); left > 0; left = Math.floor(left / CONTEXT)) {
    digits.unshift(CONTEXT + (left % CONTEXT));
  }
  return digits;
}

/** Encodes a date according to RFC 5280: UTCTime (two-digit year) before 2050, and GeneralizedTime from 2050. */
export function time(date: Date): Buffer {
  const digits = `${date.toISOString().slice(0, 19).replace(/[-:T]/g, '')}Z`;
  if (date.getUTCFullYear() >= 2050) return element(TAG.generalizedTime, Buffer.from(digits));
  return element(TAG.utcTime, Buffer.from(digits.slice(2)));
}

/** Encodes a field with a context-specific tag. Set `isConstructed` if the field contains other elements. */
export function field(number: number, isConstructed: boolean, ...content: readonly Uint8Array[]): Buffer {
  return element(CONTEXT | (isConstructed ? CONSTRUCTED : 0) | number, ...content);
}
