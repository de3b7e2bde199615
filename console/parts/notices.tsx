/** What a view shows while it has nothing to show: it loads, it may not, it failed. */
import type { ComponentChildren } from 'preact';
import type { ApiError } from '../api/call.js';
import type { Answer } from '../base/polling.js';

/** Draws what was answered, or why there is no answer. */
export function Loaded<T>({
  answer,
  children,
}: {
  readonly answer: Answer<T>;
  readonly children: (data: T) => ComponentChildren;
}) {
  const { data, error } = answer;
  if (data === undefined) return error === undefined ? <Loading /> : <Refusal error={error} />;
  return (
    <>
      {error !== undefined && <Refusal error={error} />}
      {children(data)}
    </>
  );
}

/** Appears only when the answer takes long. */
export function Loading() {
  return (
    <div class="loading" role="status">
      <span class="spoken">Loading</span>
      <i />
      <i />
      <i />
    </div>
  );
}

/** Whether anything was changed: the question that every error answers. */
const OUTCOMES = {
  NOT_APPLIED: 'Nothing was changed.',
  UNKNOWN: 'It is not known whether it was applied: look before you try again.',
  APPLIED: 'It was applied all the same.',
} as const;

/** Why something was refused. `change` says that something was to be changed. */
export function Refusal({ error, change = false }: { readonly error: ApiError; readonly change?: boolean }) {
  if (error.reason === 'UNREACHABLE' && !change) return null;
  const forbidden = error.reason === 'PERMISSION_DENIED';
  return (
    <div class={forbidden ? 'notice' : 'notice bad'} role="alert">
      <p>
        <strong>{forbidden ? 'You have no right to this.' : error.message}</strong>
      </p>
      {forbidden && <p>{error.message}</p>}
      <p class="soft">
        {change && `${OUTCOMES[error.outcome]} `}
        {error.reason}
      </p>
    </div>
  );
}

/** Something that people should know or do. */
export function Notice({
  children,
  bad = false,
}: {
  readonly children: ComponentChildren;
  readonly bad?: boolean;
}) {
  return <div class={bad ? 'notice bad' : 'notice'}>{children}</div>;
}
