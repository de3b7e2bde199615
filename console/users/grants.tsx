/** Lists a user's permissions and lets an administrator grant and revoke them. */
import { useState } from 'preact/hooks';
import type { Grant, Right } from '../../src/client/types/users.js';
import { call } from '../api/call.js';
import { Field, withValue, textOf } from '../parts/field.js';
import { ErrorNotice } from '../parts/notices.js';
import { useAction } from '../base/polling.js';
import { useSession } from '../base/session.js';

/** Display label of each permission, including the resource type that it applies to. */
const PERMISSION_LABELS: Readonly<Record<Exclude<Right, 'unknown'>, string>> = {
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
  const revoke = useAction(async (grant: Grant) => {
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
                disabled={revoke.busy}
                onClick={() => void revoke.run(grant)}
              >
                ✕
              </button>
            )}
          </li>
        ))}
      </ul>
      {revoke.error && <ErrorNotice error={revoke.error} change />}
      {mayManage && <GrantForm user={user} onChanged={onChanged} />}
    </>
  );
}

function textOfGrant({ right, name = '' }: Grant): string {
  return `${right} ${name}`.trim();
}

function GrantForm({ user, onChanged }: Omit<GrantsProps, 'grants'>) {
  const [right, setRight] = useState<Right>('read');
  const [name, setName] = useState('');
  const needsName = right !== 'monitor' && right !== 'admin';
  const addGrant = useAction(async () => {
    await call('grant', user, [needsName ? { right, name } : { right }]);
    onChanged();
  });
  return (
    <details class="form">
      <summary>Grant a permission</summary>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void addGrant.run();
        }}
      >
        <Field label="Permission">
          <select
            value={right}
            onChange={(event) => {
              setRight(textOf(event) as Right);
            }}
          >
            {Object.entries(PERMISSION_LABELS).map(([value, title]) => (
              <option key={value} value={value}>
                {title}
              </option>
            ))}
          </select>
        </Field>
        {needsName && (
          <Field label="Topic or group" hint="An exact name, or PREFIX* to match all names with that prefix">
            <input required value={name} onInput={withValue(setName)} />
          </Field>
        )}
        <button class="main" disabled={addGrant.busy}>
          Grant
        </button>
      </form>
      {addGrant.error && <ErrorNotice error={addGrant.error} change />}
    </details>
  );
}
