/** The Users page: users with their permissions, tokens and quotas. */
import { useState } from 'preact/hooks';
import type { UserDescription } from '../../src/client/types/users.js';
import { call } from '../api/call.js';
import { Command } from '../parts/command.js';
import { Field, withValue } from '../parts/field.js';
import { Loaded, Notice, ErrorNotice } from '../parts/notices.js';
import { useAction, usePolled } from '../base/polling.js';
import { useSession } from '../base/session.js';
import { commandLine } from '../base/shell.js';
import { size } from '../base/format.js';
import { Grants } from './grants.js';
import { Tokens } from './tokens.js';

export function UsersPage() {
  const { mayManage } = useSession();
  const polled = usePolled(() => call('listUsers'), 'users');
  return (
    <>
      <h1>Users and permissions</h1>
      <Loaded result={polled}>
        {({ users, rightsHold }) => (
          <>
            {!rightsHold && (
              <Notice>
                <p>
                  <strong>Authorization is disabled, so all clients have full access.</strong> To enable it,
                  start all brokers with <code>--admins NAME</code>.
                </p>
              </Notice>
            )}
            {users.length === 0 ? (
              <p class="empty">No users yet.</p>
            ) : (
              <ul class="users">
                {users.map((user) => (
                  <User key={user.user} user={user} onChanged={polled.refresh} />
                ))}
              </ul>
            )}
          </>
        )}
      </Loaded>
      {mayManage && <NewUser onChanged={polled.refresh} />}
      <Command line={commandLine('user', 'list')} />
    </>
  );
}

interface UserProps {
  readonly user: UserDescription;
  readonly onChanged: () => void;
}

function User({ user: { user, grants, tokens, bytesPerSecond }, onChanged }: UserProps) {
  return (
    <li class="user">
      <h2>{user}</h2>
      {bytesPerSecond > 0 && <p class="soft">Quota: {size(bytesPerSecond)} per second per broker</p>}
      <Grants {...{ user, grants, onChanged }} />
      <Tokens {...{ user, tokens, onChanged }} />
      <RemoveUser {...{ user, onChanged }} />
    </li>
  );
}

function RemoveUser({ user, onChanged }: { readonly user: string; readonly onChanged: () => void }) {
  const { mayManage } = useSession();
  const [isConfirming, setIsConfirming] = useState(false);
  const remove = useAction(async () => {
    await call('removeUser', user);
    onChanged();
  });
  if (!mayManage) return null;
  if (remove.error !== undefined) return <ErrorNotice error={remove.error} change />;
  if (!isConfirming) {
    return (
      <button
        type="button"
        class="plain"
        onClick={() => {
          setIsConfirming(true);
        }}
      >
        Remove this user
      </button>
    );
  }
  return (
    <p class="buttons">
      <button type="button" class="danger" disabled={remove.busy} onClick={() => void remove.run()}>
        Remove {user} and revoke all tokens and permissions
      </button>
      <button
        type="button"
        class="plain"
        onClick={() => {
          setIsConfirming(false);
        }}
      >
        Cancel
      </button>
    </p>
  );
}

function NewUser({ onChanged }: { readonly onChanged: () => void }) {
  const [name, setName] = useState('');
  const add = useAction(async () => {
    await call('addUser', name);
    setName('');
    onChanged();
  });
  return (
    <details class="form">
      <summary>New user</summary>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void add.run();
        }}
      >
        <Field
          label="Name"
          hint="For certificate authentication, use the name in the certificate. Unauthenticated clients are the user “anonymous”."
        >
          <input required maxLength={249} value={name} onInput={withValue(setName)} />
        </Field>
        <button class="main" disabled={add.busy}>
          Add
        </button>
      </form>
      {add.error && <ErrorNotice error={add.error} change />}
      <Command line={commandLine('user', 'add', name === '' ? 'NAME' : name)} />
    </details>
  );
}
