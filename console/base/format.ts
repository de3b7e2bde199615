/** Formats numbers, sizes and times for display. */

/**
 * Formats a number with thousands separators, such as "10,000". It avoids `Intl`, which takes longer to initialize
 * than the whole page takes to load.
 */
export function count(value: number): string {
  return String(value).replaceAll(/(?<!\.\d*)\B(?=(?:\d{3})+(?!\d))/g, ',');
}

/** Formats a count with a singular or plural noun, such as "1 partition" or "10,000 partitions". */
export function pluralize(value: number, noun: string): string {
  return `${count(value)} ${value === 1 ? noun : `${noun}s`}`;
}

const SIZES = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const;

/** Formats a size in binary units. For example, 1572864 becomes "1.5 MiB". */
export function size(bytes: number): string {
  let unit = 0;
  let value = bytes;
  while (value >= 1024 && unit < SIZES.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${unit === 0 || value >= 100 ? count(Math.round(value)) : value.toFixed(1)} ${String(SIZES[unit])}`;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** Formats a duration, such as "4.2 ms", "47 ms", "1.3 s", "12 min", "3 h" or "9 days". */
export function duration(ms: number): string {
  if (ms === 0) return '0 ms';
  if (ms < 9.95) return `${ms.toFixed(1)} ms`;
  if (ms < 999.5) return `${String(Math.round(ms))} ms`;
  if (ms < 9_950) return `${(ms / 1000).toFixed(1)} s`;
  if (ms < 2 * MINUTE_MS) return `${String(Math.round(ms / 1000))} s`;
  if (ms < 2 * HOUR_MS) return `${String(Math.round(ms / MINUTE_MS))} min`;
  if (ms < 2 * DAY_MS) return `${String(Math.round(ms / HOUR_MS))} h`;
  return `${count(Math.round(ms / DAY_MS))} days`;
}

/** Formats a past time relative to `nowMs`, such as "just now" or "12 s ago". */
export function ago(sinceMs: number, nowMs: number): string {
  const ms = nowMs - sinceMs;
  return ms < 2_000 ? 'just now' : `${duration(ms)} ago`;
}

/** Joins items into an English list, such as "n1 and n2" or "n1, n2 and n3". */
export function joinList(items: readonly string[]): string {
  if (items.length < 2) return items.join('');
  return `${items.slice(0, -1).join(', ')} and ${String(items.at(-1))}`;
}

/** Capitalizes the first letter, unless the text starts with one of `names`. */
export function capitalize(text: string, names: readonly string[] = []): string {
  if (names.some((name) => text.startsWith(`${name} `))) return text;
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}

/** Formats the local time of day with milliseconds, such as "14:03:07.512". */
export function clockTime(ms: number): string {
  const date = new Date(ms);
  const two = (value: number): string => String(value).padStart(2, '0');
  const seconds = `${two(date.getSeconds())}.${String(date.getMilliseconds()).padStart(3, '0')}`;
  return `${two(date.getHours())}:${two(date.getMinutes())}:${seconds}`;
}

/** Formats the local date and time, such as "2026-12-21 14:03:07.512". */
export function dateTime(ms: number): string {
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) return count(ms);
  const two = (value: number): string => String(value).padStart(2, '0');
  return `${String(date.getFullYear())}-${two(date.getMonth() + 1)}-${two(date.getDate())} ${clockTime(ms)}`;
}

/**
 * Converts the value of a `datetime-local` input to ISO 8601 in UTC, which the CLI accepts. Returns an empty string
 * if the value is not a valid time.
 */
export function isoTime(local: string): string {
  const ms = new Date(local).getTime();
  return Number.isNaN(ms) ? '' : new Date(ms).toISOString();
}
