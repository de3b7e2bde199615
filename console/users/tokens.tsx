/** Lists, creates and revokes a user's tokens. A token's secret is shown only once, when it is created. */
import type { UserDescription } from '../../src/client/types/users.js';
import { call } from '../api/call.js';
import { CopyButton } from '../parts/command.js';
import { Notice, ErrorNotice } from '../parts/notices.js';
import { useAction } from '../base/polling.js';
import { useSession } from '../base/session.js';
import { dateTime } from '../base/format.js';

interface TokensProps {
  readonly user: string;
  readonly tokens: UserDescription['tokens'];
  readonly onChanged: () => void;
}

export function Tokens({ user, tokens, onChanged }: TokensProps) {
  const { mayManage } = useSession();
  const create = useAction(async () => {
    const created = await call('createToken', user);
    onChanged();
    return created;
  });
  const revoke = useAction(async (id: string) => {
    await call('revokeToken', user, id);
    onChanged();
  });
  const error = create.error ?? revoke.error;
  return (
    <>
      <ul class="chips" aria-label={`Tokens of ${user}`}>
        {tokens.length === 0 && <li class="soft">no tokens</li>}
        {tokens.map(({ id, createdMs }) => (
          <li key={id}>
            token <code>{id}</code> <span class="soft">created {dateTime(createdMs).slice(0, 16)}</span>
            {mayManage && (
              <button
                type="button"
                class="plain"
                aria-label={`Revoke token ${id}`}
                disabled={revoke.busy}
                onClick={() => void revoke.run(id)}
              >
                ✕
              </button>
            )}
          </li>
        ))}
      </ul>
      {create.result && (
        <Notice>
          <p>Copy this token now. It cannot be shown again.</p>
          <p>
            <code class="secret">{create.result.token}</code> <CopyButton text={create.result.token} />
          </p>
        </Notice>
      )}
      {error && <ErrorNotice error={error} change />}
      {mayManage && (
        <button type="button" class="plain" disabled={create.busy} onClick={() => void create.run()}>
          New token
        </button>
      )}
    </>
  );
}
