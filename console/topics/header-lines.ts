/** Converts record headers to and from editable text, with one NAME=VALUE pair per line. */
import type { FetchedRecord, RecordToSend } from '../api/call.js';

export function headersOf(lines: string): RecordToSend['headers'] {
  return lines
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => {
      const [key = '', ...rest] = line.split('=');
      return { key, value: rest.length === 0 ? null : { text: rest.join('=') } };
    });
}

/** Formats headers as editable text. Headers with binary values are omitted. */
export function headersText(headers: FetchedRecord['headers']): string {
  return headers
    .flatMap(({ key, value }) => {
      if (value === null || value === undefined) return [key];
      return 'text' in value ? [`${key}=${value.text}`] : [];
    })
    .join('\n');
}
