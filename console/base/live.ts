/**
 * Shared store for the live cluster state: the cluster map and the leadership history.
 *
 * A single server-sent event stream updates the store while the page is visible. If the broker that serves the
 * stream fails, the store reports the lost connection, reconnects and resumes.
 */
import { useLayoutEffect, useState } from 'preact/hooks';
import type { LeadershipChange } from '../../src/client/types/leadership.js';
import { ApiError, call, get } from '../api/call.js';
import { applyChange, withInternalTopicsLast, type ClusterMap } from './cluster-map.js';

/** Delay before reconnecting after the event stream fails. */
const RETRY_MS = 1_000;

/** Number of past leader changes to load when connecting. */
const HISTORY_LIMIT = 1_000;

/** Maximum number of leader changes retained in memory. The oldest are evicted first. */
const CHANGES_MAX = 10_000;

export interface LiveState {
  /** Connection state. In state `lost` the broker is unreachable and the other fields are stale. */
  readonly state: 'connecting' | 'live' | 'lost' | 'refused';
  readonly map: ClusterMap | undefined;
  /** Leader changes, oldest first. Undefined until the history has loaded. */
  readonly changes: readonly LeadershipChange[] | undefined;
  /** Sequence numbers of the changes received while the page was open. The timeline animates these changes. */
  readonly fresh: ReadonlySet<number>;
  /** Authentication or authorization error that the broker returned, in state `refused`. */
  readonly error: ApiError | undefined;
}

let current: LiveState = {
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
let isPublishScheduled = false;
let isFollowed = false;

/**
 * Returns the live cluster state and re-renders the component when it changes. Leader changes are batched per
 * animation frame.
 */
export function useLive(): LiveState {
  const [live, setLive] = useState(current);
  // Subscribe before the first paint, because the cluster map may arrive before a regular effect runs.
  useLayoutEffect(() => {
    const changed = (): void => {
      setLive(current);
    };
    listeners.add(changed);
    changed();
    return () => {
      listeners.delete(changed);
    };
  }, []);
  return live;
}

/**
 * Subscribes to cluster events while the page is visible, so a hidden page puts no load on the broker. Calling it
 * again has no effect.
 */
export function followCluster(): void {
  if (isFollowed) return;
  isFollowed = true;
  document.addEventListener('visibilitychange', onVisibilityChange);
  onVisibilityChange();
}

export function leaveCluster(): void {
  isFollowed = false;
  document.removeEventListener('visibilitychange', onVisibilityChange);
  pause();
}

function onVisibilityChange(): void {
  if (document.hidden) pause();
  else if (source === undefined) void connect();
}

/** Resolves when the first connection attempt has either loaded the cluster map or failed. */
export function initialLoad(): Promise<void> {
  return new Promise((resolve) => {
    const changed = (): void => {
      if (current.state === 'connecting') return;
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

async function connect(): Promise<void> {
  clearTimeout(retry);
  try {
    const history = call('listFailovers', { limit: HISTORY_LIMIT });
    // The map is published before the history is awaited, so prevent an unhandled rejection in the meantime.
    history.catch(() => undefined);
    const map = withInternalTopicsLast(await get<ClusterMap>('map'));
    publish({ state: 'live', map, error: undefined });
    listen(map.sequence);
    for (const change of (await history).toReversed()) storeChange(change);
    publish({ changes: sortedChanges() });
  } catch (error) {
    handleFailure(error);
  }
}

function listen(after: number): void {
  source?.close();
  if (document.hidden || !isFollowed) return;
  const stream = new EventSource(`/console/api/events?after=${String(after)}`);
  source = stream;
  stream.addEventListener('leadership', ({ data }: MessageEvent<string>) => {
    const change = JSON.parse(data) as LeadershipChange;
    if (current.map !== undefined) applyChange(current.map, change);
    if (!bySequence.has(change.sequence)) fresh.add(change.sequence);
    storeChange(change);
    schedulePublish();
  });
  stream.addEventListener('map', ({ data }: MessageEvent<string>) => {
    const map = withInternalTopicsLast(JSON.parse(data) as ClusterMap);
    // Reapply the known leader changes, because the broker may have built this map before it received the latest
    // ones.
    for (const change of sortedChanges()) applyChange(map, change);
    publish({ map });
  });
  stream.addEventListener('error', (event) => {
    if (source !== stream) return;
    pause();
    handleFailure(event instanceof MessageEvent ? parseErrorEvent(event.data) : undefined);
  });
}

/** Publishes a connection failure and schedules a reconnect. */
function handleFailure(error: unknown): void {
  pause();
  const isRejected =
    error instanceof ApiError && ['UNAUTHENTICATED', 'PERMISSION_DENIED'].includes(error.reason);
  publish(isRejected ? { state: 'refused', error } : { state: 'lost' });
  if (!document.hidden && isFollowed) retry = setTimeout(() => void connect(), RETRY_MS);
}

function parseErrorEvent(data: unknown): ApiError | undefined {
  if (typeof data !== 'string') return undefined;
  const { reason, message } = JSON.parse(data) as { readonly reason: string; readonly message: string };
  return new ApiError(reason, message, 'NOT_APPLIED');
}

function storeChange(change: LeadershipChange): void {
  const known = bySequence.get(change.sequence);
  // The broker resends a change when its first write is acknowledged. Do not overwrite that version with an older
  // one from the history.
  if (known?.timeline?.firstWriteMs !== undefined && change.timeline?.firstWriteMs === undefined) return;
  bySequence.set(change.sequence, change);
  if (bySequence.size <= CHANGES_MAX) return;
  const [oldest = 0] = bySequence.keys();
  bySequence.delete(oldest);
  fresh.delete(oldest);
}

function sortedChanges(): LeadershipChange[] {
  return [...bySequence.values()].sort((one, other) => one.sequence - other.sequence);
}

/**
 * Publishes the leader changes on the next animation frame, so that a burst of thousands causes only one render.
 */
function schedulePublish(): void {
  if (isPublishScheduled) return;
  isPublishScheduled = true;
  requestAnimationFrame(() => {
    isPublishScheduled = false;
    publish({ changes: sortedChanges() });
  });
}

function publish(part: Partial<LiveState>): void {
  current = { ...current, fresh, ...part };
  for (const listener of listeners) listener();
}
