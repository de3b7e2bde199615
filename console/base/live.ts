/**
 * What the pages know of the cluster at any moment: who leads what, and the changes of leadership.
 *
 * One stream of events feeds it while somebody looks. When the broker that serves it dies, the store says so, asks
 * again, and goes on where it was.
 */
import { useLayoutEffect, useState } from 'preact/hooks';
import type { LeadershipChange } from '../../src/client/types/leadership-types.js';
import { ApiError, call, get } from '../api/call.js';
import { applyChange, arranged, type ClusterMap } from './cluster-map.js';

/** From a broken stream to the next try. */
const RETRY_MS = 1_000;

/** Changes that are asked for at the beginning. */
const HISTORY_LIMIT = 1_000;

/** Changes that the page remembers; the oldest are forgotten. */
const CHANGES_MAX = 10_000;

export interface Live {
  /** `lost`: the broker does not answer; what is shown is from before. */
  readonly state: 'connecting' | 'live' | 'lost' | 'refused';
  readonly map: ClusterMap | undefined;
  /** The newest last. Undefined until they are known. */
  readonly changes: readonly LeadershipChange[] | undefined;
  /** What came while this page was open, by sequence: it is shown as it comes. */
  readonly fresh: ReadonlySet<number>;
  /** Why the broker refuses. */
  readonly error: ApiError | undefined;
}

let now: Live = {
  state: 'connecting',
  map: undefined,
  changes: undefined,
  fresh: new Set(),
  error: undefined,
};
const listeners = new Set<() => void>();
const bySequence = new Map<number, LeadershipChange>();
const fresh = new Set<number>();
let source: EventSource | undefined;
let retry: ReturnType<typeof setTimeout> | undefined;
let drawing = false;
let isFollowed = false;

/** The present state; the component is drawn again as it changes, once a frame at most. */
export function useLive(): Live {
  const [live, setLive] = useState(now);
  // Before the first picture, not after it: the map may come meanwhile.
  useLayoutEffect(() => {
    const changed = (): void => {
      setLive(now);
    };
    listeners.add(changed);
    changed();
    return () => {
      listeners.delete(changed);
    };
  }, []);
  return live;
}

/** Follows the cluster while the page is visible: nothing costs a broker anything while nobody looks. Again it changes nothing. */
export function followCluster(): void {
  if (isFollowed) return;
  isFollowed = true;
  document.addEventListener('visibilitychange', looked);
  looked();
}

export function leaveCluster(): void {
  isFollowed = false;
  document.removeEventListener('visibilitychange', looked);
  pause();
}

function looked(): void {
  if (document.hidden) pause();
  else if (source === undefined) void begin();
}

/** Resolves once there is something to show of the cluster, if only why there is not more. */
export function firstSeen(): Promise<void> {
  return new Promise((resolve) => {
    const changed = (): void => {
      if (now.state === 'connecting') return;
      listeners.delete(changed);
      resolve();
    };
    listeners.add(changed);
    changed();
  });
}

function pause(): void {
  clearTimeout(retry);
  source?.close();
  source = undefined;
}

async function begin(): Promise<void> {
  clearTimeout(retry);
  try {
    const history = call('listFailovers', { limit: HISTORY_LIMIT });
    // The map is shown as soon as it is there.
    history.catch(() => undefined);
    const map = arranged(await get<ClusterMap>('map'));
    publish({ state: 'live', map, error: undefined });
    listen(map.sequence);
    for (const change of (await history).toReversed()) remember(change);
    publish({ changes: ordered() });
  } catch (error) {
    lose(error);
  }
}

function listen(after: number): void {
  source?.close();
  if (document.hidden || !isFollowed) return;
  const stream = new EventSource(`/console/api/events?after=${String(after)}`);
  source = stream;
  stream.addEventListener('leadership', ({ data }: MessageEvent<string>) => {
    const change = JSON.parse(data) as LeadershipChange;
    if (now.map !== undefined) applyChange(now.map, change);
    if (!bySequence.has(change.sequence)) fresh.add(change.sequence);
    remember(change);
    drawSoon();
  });
  stream.addEventListener('map', ({ data }: MessageEvent<string>) => {
    const map = arranged(JSON.parse(data) as ClusterMap);
    // The broker may have heard of the last changes after it made the map.
    for (const change of ordered()) applyChange(map, change);
    publish({ map });
  });
  stream.addEventListener('error', (event) => {
    if (source !== stream) return;
    pause();
    lose(event instanceof MessageEvent ? refusalOf(event.data) : undefined);
  });
}

/** The stream ended: says so, and tries again. */
function lose(error: unknown): void {
  pause();
  const refused =
    error instanceof ApiError && ['UNAUTHENTICATED', 'PERMISSION_DENIED'].includes(error.reason);
  publish(refused ? { state: 'refused', error } : { state: 'lost' });
  if (!document.hidden && isFollowed) retry = setTimeout(() => void begin(), RETRY_MS);
}

function refusalOf(data: unknown): ApiError | undefined {
  if (typeof data !== 'string') return undefined;
  const { reason, message } = JSON.parse(data) as { readonly reason: string; readonly message: string };
  return new ApiError(reason, message, 'NOT_APPLIED');
}

function remember(change: LeadershipChange): void {
  const known = bySequence.get(change.sequence);
  // A change comes a second time with its first write; the history may be older than that.
  if (known?.timeline?.firstWriteMs !== undefined && change.timeline?.firstWriteMs === undefined) return;
  bySequence.set(change.sequence, change);
  if (bySequence.size <= CHANGES_MAX) return;
  const [oldest = 0] = bySequence.keys();
  bySequence.delete(oldest);
  fresh.delete(oldest);
}

function ordered(): LeadershipChange[] {
  return [...bySequence.values()].sort((one, other) => one.sequence - other.sequence);
}

/** Thousands of changes may come at once: they are drawn together. */
function drawSoon(): void {
  if (drawing) return;
  drawing = true;
  requestAnimationFrame(() => {
    drawing = false;
    publish({ changes: ordered() });
  });
}

function publish(part: Partial<Live>): void {
  now = { ...now, fresh, ...part };
  for (const listener of listeners) listener();
}
