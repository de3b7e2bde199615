/** Compiles a kcat format string from `consume --format` into a function that formats a record as bytes. */
import { InvalidArgumentError } from 'commander';
import type { ConsumedRecord } from '../../client/index.js';
import { escapedBytes } from './escapes.js';

/** Input of a record formatter: the record, its topic and its partition. */
export interface FormatInput {
  readonly topic: string;
  readonly partition: number;
  readonly record: ConsumedRecord;
}

/** Formats one record as bytes. */
export type RecordFormat = (printed: FormatInput) => Uint8Array;

type Piece = (printed: FormatInput) => Uint8Array | string;

/**
 * Returns the format specifiers, keyed by the character after `%`. `nullText` is printed for a null key or value.
 */
function fields(nullText: string): Readonly<Record<string, Piece>> {
  return {
    t: ({ topic }) => topic,
    p: ({ partition }) => String(partition),
    o: ({ record }) => String(record.offset),
    T: ({ record }) => String(record.timestampMs),
    k: ({ record }) => record.key ?? nullText,
    s: ({ record }) => record.value ?? nullText,
    K: ({ record }) => String(record.key?.length ?? -1),
    S: ({ record }) => String(record.value?.length ?? -1),
    h: ({ record }) => headersText(record, nullText),
    '%': () => '%',
  };
}

/**
 * Compiles a kcat format string. The specifiers are %t (topic), %p (partition), %o (offset), %k (key), %s (value),
 * %K and %S (key and value length in bytes, -1 for null), %T (timestamp in milliseconds), %h (headers as
 * key=value,...) and %% (percent sign). The escape sequences are \n \r \t \0 \\ and \xHH.
 *
 * @throws InvalidArgumentError if a specifier or escape sequence is unknown.
 */
export function recordFormat(text: string, nullText: string): RecordFormat {
  const known = fields(nullText);
  const pieces: Piece[] = [];
  for (const [token] of text.matchAll(/%.?|\\x[0-9a-fA-F]{2}|\\.?|[^%\\]+/gsu)) {
    pieces.push(pieceOf(token, known));
  }
  return (printed) =>
    Buffer.concat(
      pieces.map((piece) => {
        const part = piece(printed);
        return typeof part === 'string' ? Buffer.from(part) : part;
      }),
    );
}

function pieceOf(token: string, known: Readonly<Record<string, Piece>>): Piece {
  const name = token.slice(1);
  if (token.startsWith('%')) {
    if (Object.hasOwn(known, name)) return known[name] ?? (() => '');
    throw new InvalidArgumentError(
      `"${token}" is not a valid format specifier. "%" must be followed by one of: ${Object.keys(known).join(' ')}`,
    );
  }
  const bytes = escapedBytes(token);
  return () => bytes;
}

function headersText({ headers }: ConsumedRecord, nullText: string): Uint8Array {
  const parts = headers.flatMap(({ key, value }, i) => [
    Buffer.from(`${i === 0 ? '' : ','}${key}=`),
    value ?? Buffer.from(nullText),
  ]);
  return Buffer.concat(parts);
}
