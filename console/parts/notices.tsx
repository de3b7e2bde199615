/** Loading indicators, error messages and notices that all views share. */
import type { ComponentChildren } from 'preact';
import type { ApiError } from '../api/call.js';
import type { PollResult } from '../base/polling.js';

/** Renders the result of a polled request: a loading indicator, an error, or the data. */
export function Loaded<T>({
  result,
  children,
}: {
  readonly result: PollResult<T>;
  readonly children: (data: T) => ComponentChildren;
}) {
  const { data, error } = result;
  if (data === undefined) return error === undefined ? <Loading /> : <ErrorNotice error={error} />;
  return (
    <>
      {error !== undefined && <ErrorNotice error={error} />}
      {children(data)}
    </>
  );
}

/** Renders a loading indicator, which becomes visible only if the response is slow. */
export function Loading() {
  return (
    <div class="loading" role="status">
      <span class="visually-hidden">Loading</span>
      <i />
      <i />
      <i />
    </div>
  );
}

/** Message for each error outcome, which tells the user whether the failed request took effect. */
const OUTCOMES = {
  NOT_APPLIED: 'No changes were made.',
  UNKNOWN: 'The change may have been applied. Check the current state before you retry.',
  APPLIED: 'The change was applied despite the error.',
} as const;

/** Renders an API error. If `change` is set, the request was a modification and its outcome is also shown. */
export function ErrorNotice({
  error,
  change = false,
}: {
  readonly error: ApiError;
  readonly change?: boolean;
}) {
  if (error.reason === 'UNREACHABLE' && !change) return null;
  const forbidden = error.reason === 'PERMISSION_DENIED';
  return (
    <div class={forbidden ? 'notice' : 'notice bad'} role="alert">
      <p>
        <strong>{forbidden ? 'Permission denied.' : error.message}</strong>
      </p>
      {forbidden && <p>{error.message}</p>}
      <p class="soft">
        {change && `${OUTCOMES[error.outcome]} `}
        {error.reason}
      </p>
    </div>
  );
}

/** Renders a highlighted informational or warning message. */
export function Notice({
  children,
  bad = false,
}: {
  readonly children: ComponentChildren;
  readonly bad?: boolean;
}) {
  return <div class={bad ? 'notice bad' : 'notice'}>{children}</div>;
}
