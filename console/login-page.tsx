/** The login page. It submits a token, which the browser then stores in an HttpOnly cookie. */
import { useState } from 'preact/hooks';
import { logIn } from './api/call.js';
import { Command } from './parts/command.js';
import { Field, into } from './parts/field.js';
import { Refusal } from './parts/notices.js';
import { useAction } from './base/polling.js';
import { commandLine } from './base/shell.js';

export function LoginPage({ onLoggedIn }: { readonly onLoggedIn: () => void }) {
  const [token, setToken] = useState('');
  const enter = useAction(async () => {
    await logIn(token.trim());
    onLoggedIn();
  });
  return (
    <main class="login">
      <h1>Bellwether</h1>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void enter.run();
        }}
      >
        <Field label="Token">
          <input
            required
            autofocus
            type="password"
            autocomplete="current-password"
            value={token}
            onInput={into(setToken)}
          />
        </Field>
        <button class="main" disabled={enter.busy}>
          Log in
        </button>
      </form>
      {enter.error && <Refusal error={enter.error} />}
      <p class="soft">An administrator can create a token with this command:</p>
      <Command line={commandLine('token', 'create', 'USER')} />
    </main>
  );
}
