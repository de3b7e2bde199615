/** What a user may do; an administrator gives and takes it. */
import { useState } from 'preact/hooks';
import type { Grant, Right } from '../../src/client/types/types-users.js';
import { call } from '../api/call.js';
import { Field, into, textOf } from '../parts/field.js';
import { Refusal } from '../parts/notices.js';
import { useAction } from '../base/polling.js';
import { useSession } from '../base/session.js';

/** Each right in words, with what it is a right to. */
const RIGHTS: Readonly<Record<Exclude<Right, 'unknown'>, string>> = {
  read: 'read topics',
  write: 'write topics',
  manage: 'manage, read and write topics',
  use: 'use consumer groups',
  monitor: 'see everything but records',
  admin: 'do everything',
};

interface GrantsProps {
  readonly user: string;
  readonly grants: readonly Grant[];
  readonly onChanged: () => void;
}

export function Grants({ user, grants, onChanged }: GrantsProps) {
  const { mayManage } = useSession();
  const take = useAction(async (grant: Grant) => {
    await call('revoke', user, [grant]);
    onChanged();
  });
  return (
    <>
      <ul class="chips" aria-label={`Rights of ${user}`}>
        {grants.length === 0 && <li class="soft">no rights</li>}
        {grants.map((grant) => (
          <li key={textOfGrant(grant)}>
            <strong>{grant.right}</strong> {grant.name}
            {mayManage && (
              <button
                type="button"
                class="plain"
                aria-label={`Take away: ${textOfGrant(grant)}`}
                disabled={take.busy}
                onClick={() => void take.run(grant)}
              >
                ✕
              </button>
            )}
          </li>
        ))}
      </ul>
      {take.error && <Refusal error={take.error} change />}
      {mayManage && <GiveRight user={user} onChanged={onChanged} />}
    </>
  );
}

function textOfGrant({ right, name = '' }: Grant): string {
  return `${right} ${name}`.trim();
}

function GiveRight({ user, onChanged }: Omit<GrantsProps, 'grants'>) {
  const [right, setRight] = useState<Right>('read');
  const [name, setName] = useState('');
  const needsName = right !== 'monitor' && right !== 'admin';
  const give = useAction(async () => {
    await call('grant', user, [needsName ? { right, name } : { right }]);
    onChanged();
  });
  return (
    <details class="form">
      <summary>Give a right</summary>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void give.run();
        }}
      >
        <Field label="May">
          <select
            value={right}
            onChange={(event) => {
              setRight(textOf(event) as Right);
            }}
          >
            {Object.entries(RIGHTS).map(([value, title]) => (
              <option key={value} value={value}>
                {title}
              </option>
            ))}
          </select>
        </Field>
        {needsName && (
          <Field label="Named" hint="A name, or PREFIX* for all that begin so">
            <input required value={name} onInput={into(setName)} />
          </Field>
        )}
        <button class="main" disabled={give.busy}>
          Give
        </button>
      </form>
      {give.error && <Refusal error={give.error} change />}
    </details>
  );
}
