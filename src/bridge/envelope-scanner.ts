/**
 * Extracts the sender and message ID from a line that is too long to buffer. The line is scanned incrementally, and
 * only the fields needed for an error reply are retained. The scanner does not validate the JSON.
 */

/** Maximum size of a retained field's JSON text, in bytes. */
const FIELD_BYTES_MAX = 1024;

const OUTER_FIELDS: ReadonlySet<string> = new Set(['src', 'dest']);
const BODY_FIELDS: ReadonlySet<string> = new Set(['type', 'msg_id', 'in_reply_to']);

const CHARACTER = {
  QUOTE: 0x22,
  COMMA: 0x2c,
  COLON: 0x3a,
  OPEN_LIST: 0x5b,
  BACKSLASH: 0x5c,
  CLOSE_LIST: 0x5d,
  OPEN_OBJECT: 0x7b,
  CLOSE_OBJECT: 0x7d,
} as const;

const NULL = Buffer.from('null');

/**
 * Scans one line byte by byte. Decoding the UTF-8 first is unnecessary because all JSON structural characters are
 * ASCII.
 */
export class EnvelopeScanner {
  readonly #outer = new Map<string, string>();
  readonly #body = new Map<string, string>();
  #depth = 0;
  /** Whether the value at nesting depth 2 is the `body` object. */
  #isInBody = false;
  #isInString = false;
  #isEscaped = false;
  /** Bytes of the current or most recent string or literal. */
  #token: number[] = [];
  /** Name of the JSON property whose value comes next. Undefined if the scanner expects a property name next. */
  #name: string | undefined;

  push(bytes: Uint8Array): void {
    for (const byte of bytes) {
      if (this.#isInString) this.#scanInString(byte);
      else this.#scanOutsideString(byte);
    }
  }

  /** Returns a JSON message that contains only the fields needed for a reply. */
  envelope(): string {
    const body = members(this.#body);
    return `{${[...members(this.#outer), `"body":{${body.join()}}`].join()}}`;
  }

  #scanInString(byte: number): void {
    this.#appendToToken(byte);
    if (this.#isEscaped) this.#isEscaped = false;
    else if (byte === CHARACTER.BACKSLASH) this.#isEscaped = true;
    else if (byte === CHARACTER.QUOTE) this.#isInString = false;
  }

  #scanOutsideString(byte: number): void {
    switch (byte) {
      case CHARACTER.QUOTE:
        this.#isInString = true;
        this.#token = [byte];
        return;
      case CHARACTER.COLON:
        this.#name = parseString(this.#token);
        this.#token = [];
        return;
      case CHARACTER.COMMA:
        this.#endMember();
        return;
      case CHARACTER.OPEN_OBJECT:
      case CHARACTER.OPEN_LIST:
        if (this.#depth === 1) this.#isInBody = this.#name === 'body' && byte === CHARACTER.OPEN_OBJECT;
        this.#token = [...NULL]; // Record a nested object or array as null. The reply depends only on whether the field is present.
        this.#endMember();
        this.#depth += 1;
        return;
      case CHARACTER.CLOSE_OBJECT:
      case CHARACTER.CLOSE_LIST:
        this.#endMember();
        this.#depth -= 1;
        return;
      default:
        if (byte > 0x20) this.#appendToToken(byte);
    }
  }

  #endMember(): void {
    const name = this.#name;
    if (name !== undefined && this.#token.length > 0) {
      const text = Buffer.from(this.#token).toString();
      if (this.#depth === 1 && OUTER_FIELDS.has(name)) this.#outer.set(name, text);
      if (this.#depth === 2 && this.#isInBody && BODY_FIELDS.has(name)) this.#body.set(name, text);
    }
    this.#name = undefined;
    this.#token = [];
  }

  /**
   * Appends a byte to the current token. An oversized token is truncated to `FIELD_BYTES_MAX` + 1 bytes, so that it
   * fails to parse as JSON.
   */
  #appendToToken(byte: number): void {
    if (this.#token.length <= FIELD_BYTES_MAX) this.#token.push(byte);
  }
}

function members(fields: ReadonlyMap<string, string>): string[] {
  return [...fields].map(([name, text]) => `"${name}":${text}`);
}

/** Parses a token as a JSON string. Returns undefined if the token is not a valid string. */
function parseString(token: readonly number[]): string | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(token).toString());
    return typeof value === 'string' ? value : undefined;
  } catch {
    return undefined;
  }
}
