/** Lists a user's permissions and lets an administrator grant and revoke them. */
import { useState } from 'preact/hooks';
import type { Grant, Right } from '../../src/client/types/types-users.js';
import { call } from '../api/call.js';
import { Field, into, textOf } from '../parts/field.js';
import { Refusal } from '../parts/notices.js';
import { useAction } from '../base/polling.js';
import { useSession } from '../base/session.js';

/** Display label of each permission, including the resource type that it applies to. */
const RIGHTS: Readonly<Record<Exclude<Right, 'unknown'>, string>> = {
  read: 'Read topics',
  write: 'Write to topics',
  manage: 'Manage, read and write to topics',
  use: 'Use consumer groups',
  monitor: 'Monitor the cluster (no access to records)',
  admin: 'Administer the cluster (all permissions)',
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
      <ul class="chips" aria-label={`Permissions of ${user}`}>
        {grants.length === 0 && <li class="soft">no permissions</li>}
        {grants.map((grant) => (
          <li key={textOfGrant(grant)}>
            <strong>{grant.right}</strong> {grant.name}
            {mayManage && (
              <button
                type="button"
                class="plain"
                aria-label={`Revoke ${textOfGrant(grant)}`}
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
      <summary>Grant a permission</summary>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void give.run();
        }}
      >
        <Field label="Permission">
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
          <Field label="Topic or group" hint="An exact name, or PREFIX* to match all names with that prefix">
            <input required value={name} onInput={into(setName)} />
          </Field>
        )}
        <button class="main" disabled={give.busy}>
          Grant
        </button>
      </form>
      {give.error && <Refusal error={give.error} change />}
    </details>
  );
}
