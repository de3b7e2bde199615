/** Formats and filters records, and builds the CLI commands that fetch and resend them. */
import type { Bytes, FetchedRecord } from '../api/call.js';
import { commandLine, printfFormat } from '../base/shell.js';
import { isoTime } from '../base/format.js';

/**
 * Substring filters for records. An empty string matches every record. The values are literal text and are never
 * interpreted as patterns or code.
 */
export interface RecordFilter {
  /** Text that the key must contain. */
  readonly key: string;
  /** Text that the value or a header value must contain. */
  readonly text: string;
}

export function matchesFilter({ key, value, headers }: FetchedRecord, filter: RecordFilter): boolean {
  if (!contains(key, filter.key)) return false;
  return contains(value, filter.text) || headers.some((header) => contains(header.value, filter.text));
}

function contains(bytes: Bytes | null | undefined, filter: string): boolean {
  return filter === '' || textOfBytes(bytes).toLowerCase().includes(filter.toLowerCase());
}

/** Returns the text of UTF-8 data, the hexadecimal digits of binary data, or an empty string for null. */
export function textOfBytes(bytes: Bytes | null | undefined): string {
  if (bytes === null || bytes === undefined) return '';
  return 'text' in bytes ? bytes.text : bytes.hex;
}

/**
 * Returns whether a record can be edited as text: its key, value and headers are all UTF-8 and none was truncated.
 */
export function isText({ key, value, headers }: FetchedRecord): boolean {
  return [key, value, ...headers.map((header) => header.value)].every(
    (bytes) => bytes === null || bytes === undefined || ('text' in bytes && bytes.bytes === undefined),
  );
}

/** Pretty-prints a JSON object or array. Any other text is returned unchanged. */
export function prettyPrint(text: string): string {
  if (!/^\s*[[{]/.test(text)) return text;
  try {
    const formatted = JSON.stringify(JSON.parse(text), undefined, 2);
    // Keep the original text if parsing changed it, as happens with integers above 2^53 and with duplicate keys.
    return sameCharacters(text, formatted) ? formatted : text;
  } catch {
    return text;
  }
}

function sameCharacters(one: string, other: string): boolean {
  return one.replaceAll(/\s/g, '') === other.replaceAll(/\s/g, '');
}

export interface PartitionRecord {
  readonly topic: string;
  readonly partition: number;
  readonly record: FetchedRecord;
}

/**
 * Sorts records by timestamp, oldest first. Records of one partition stay in offset order even if their timestamps
 * are out of order.
 */
export function byTime(records: readonly PartitionRecord[]): PartitionRecord[] {
  const latest = new Map<number, number>();
  return records
    .toSorted((one, other) => one.partition - other.partition || one.record.offset - other.record.offset)
    .map((located) => {
      const timeMs = Math.max(located.record.timestampMs, latest.get(located.partition) ?? 0);
      latest.set(located.partition, timeMs);
      return { located, timeMs };
    })
    .sort((one, other) => one.timeMs - other.timeMs)
    .map(({ located }) => located);
}

/** Returns the CLI command that fetches exactly this record. */
export function readCommand({ topic, partition, record }: PartitionRecord): string {
  return commandLine('fetch', topic, partition, '--offset', record.offset, '--count', 1);
}

/** Candidate delimiters between key and value. The first one that does not occur in the key is used. */
const DELIMITERS = ['\t', '|', '\u{1f}'] as const;
const DELIMITER_ESCAPES: Readonly<Record<string, string>> = {
  '\t': String.raw`\t`,
  '\u{1f}': String.raw`\x1f`,
};

/**
 * Returns the CLI command that produces a copy of the record, or undefined if the line-based input of `bellwether
 * produce` cannot represent the record.
 */
export function sendCommand({ topic, partition, record }: PartitionRecord): string | undefined {
  const { key, value, headers } = record;
  const [keyText, valueText] = [lineText(key), lineText(value)];
  const flags: string[] = ['--partition', String(partition)];
  for (const header of headers) {
    const text = header.value === null ? undefined : lineText(header.value);
    if (text === undefined || header.key.includes('=')) return undefined;
    flags.push('--header', `${header.key}=${text}`);
  }
  if (keyText === undefined || valueText === undefined) return undefined;
  const hasKey = key !== null && key !== undefined;
  if (value === null || value === undefined) {
    // `--null-empty` would also turn an empty key into null.
    if (hasKey && keyText === '') return undefined;
    flags.push('--null-empty');
  }
  const delimiter = DELIMITERS.find((each) => !keyText.includes(each));
  if (delimiter === undefined) return undefined;
  if (hasKey) flags.push('--key-delimiter', DELIMITER_ESCAPES[delimiter] ?? delimiter);
  const line = hasKey ? `${keyText}${delimiter}${valueText}` : valueText;
  // `bellwether produce` strips a leading byte order mark, so the copy would differ.
  if (line.startsWith('\u{feff}')) return undefined;
  return `printf ${printfFormat(`${line}\n`)} | ${commandLine('produce', topic, ...flags)}`;
}

/**
 * Returns the data as one line of input, or undefined if it is binary, truncated, or contains a line break or NUL.
 */
function lineText(bytes: Bytes | null | undefined): string | undefined {
  if (bytes === null || bytes === undefined) return '';
  if (!('text' in bytes) || bytes.bytes !== undefined || /[\n\r\0]/.test(bytes.text)) return undefined;
  return bytes.text;
}

/** Start position of the record browser. */
export type StartPosition = 'newest' | 'new' | 'beginning' | 'offset' | 'time';

/** Returns the `bellwether consume` command that reads the same records as the view, without its text filters. */
export function viewCommand(topic: string, partition: string, from: StartPosition, at: string): string {
  const offset = { newest: '-50', new: 'end', beginning: 'beginning', offset: at, time: `@${isoTime(at)}` }[
    from
  ];
  const where = partition === '' ? [] : ['--partition', partition];
  return commandLine('consume', topic, ...where, '--offset', offset, ...(from === 'new' ? [] : ['--exit']));
}
