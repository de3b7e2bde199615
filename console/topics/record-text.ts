/** What a record looks like, whether it is looked for, and the commands that read it and send it again. Pure. */
import type { Bytes, FetchedRecord } from '../api/call.js';
import { commandLine, printfFormat } from '../base/shell.js';
import { isoTime } from '../base/words.js';

/** What of a record is looked for; an empty text is in every one. These are texts and never patterns or code. */
export interface Wanted {
  /** In its key. */
  readonly key: string;
  /** In its value, or in a header. */
  readonly text: string;
}

export function isWanted({ key, value, headers }: FetchedRecord, wanted: Wanted): boolean {
  if (!holds(key, wanted.key)) return false;
  return holds(value, wanted.text) || headers.some((header) => holds(header.value, wanted.text));
}

function holds(bytes: Bytes | null | undefined, wanted: string): boolean {
  return wanted === '' || textOfBytes(bytes).toLowerCase().includes(wanted.toLowerCase());
}

/** The text, or hexadecimal digits where the bytes are none; empty for null. */
export function textOfBytes(bytes: Bytes | null | undefined): string {
  if (bytes === null || bytes === undefined) return '';
  return 'text' in bytes ? bytes.text : bytes.hex;
}

/** Whether all of a record can be typed: it has no other bytes than text, and nothing was cut off. */
export function isText({ key, value, headers }: FetchedRecord): boolean {
  return [key, value, ...headers.map((header) => header.value)].every(
    (bytes) => bytes === null || bytes === undefined || ('text' in bytes && bytes.bytes === undefined),
  );
}

/** JSON with a line for each part of it; anything else as it is. */
export function laidOut(text: string): string {
  if (!/^\s*[[{]/.test(text)) return text;
  try {
    const laid = JSON.stringify(JSON.parse(text), undefined, 2);
    // Numbers beyond 2^53 would come back as others, and of equal names only the last.
    return sameCharacters(text, laid) ? laid : text;
  } catch {
    return text;
  }
}

function sameCharacters(one: string, other: string): boolean {
  return one.replaceAll(/\s/g, '') === other.replaceAll(/\s/g, '');
}

export interface Located {
  readonly topic: string;
  readonly partition: number;
  readonly record: FetchedRecord;
}

/** By time, the oldest first; those of one partition in their order, whatever the clocks of their producers said. */
export function byTime(records: readonly Located[]): Located[] {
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

/** Reads exactly this record. */
export function readCommand({ topic, partition, record }: Located): string {
  return commandLine('fetch', topic, partition, '--offset', record.offset, '--count', 1);
}

/** Between key and value; none of them is in a key that is text by right. */
const DELIMITERS = ['\t', '|', '\u{1f}'] as const;
const NAMES: Readonly<Record<string, string>> = { '\t': String.raw`\t`, '\u{1f}': String.raw`\x1f` };

/** Sends the record again; undefined where `bellwether produce`, which reads lines, could not send the same. */
export function sendCommand({ topic, partition, record }: Located): string | undefined {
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
    // Then an empty key would be null as well.
    if (hasKey && keyText === '') return undefined;
    flags.push('--null-empty');
  }
  const delimiter = DELIMITERS.find((each) => !keyText.includes(each));
  if (delimiter === undefined) return undefined;
  if (hasKey) flags.push('--key-delimiter', NAMES[delimiter] ?? delimiter);
  const line = hasKey ? `${keyText}${delimiter}${valueText}` : valueText;
  // Of an empty input nothing is sent; a byte-order mark is left out.
  if (line.startsWith('\u{feff}')) return undefined;
  return `printf ${printfFormat(`${line}\n`)} | ${commandLine('produce', topic, ...flags)}`;
}

/** What can stand on one line of input; undefined for anything else. */
function lineText(bytes: Bytes | null | undefined): string | undefined {
  if (bytes === null || bytes === undefined) return '';
  if (!('text' in bytes) || bytes.bytes !== undefined || /[\n\r\0]/.test(bytes.text)) return undefined;
  return bytes.text;
}

/** Where a view of records begins. */
export type From = 'newest' | 'new' | 'beginning' | 'offset' | 'time';

/** Reads what the view shows, without its filters. */
export function viewCommand(topic: string, partition: string, from: From, at: string): string {
  const offset = { newest: '-50', new: 'end', beginning: 'beginning', offset: at, time: `@${isoTime(at)}` }[
    from
  ];
  const where = partition === '' ? [] : ['--partition', partition];
  return commandLine('consume', topic, ...where, '--offset', offset, ...(from === 'new' ? [] : ['--exit']));
}
