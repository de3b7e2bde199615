/** The login page. It submits a token, which the browser then stores in an HttpOnly cookie. */
import { useState } from 'preact/hooks';
import { logIn } from './api/call.js';
import { Command } from './parts/command.js';
import { Field, withValue } from './parts/field.js';
import { ErrorNotice } from './parts/notices.js';
import { useAction } from './base/polling.js';
import { commandLine } from './base/shell.js';

export function LoginPage({ onLoggedIn }: { readonly onLoggedIn: () => void }) {
  const [token, setToken] = useState('');
  const login = useAction(async () => {
    await logIn(token.trim());
    onLoggedIn();
  });
  return (
    <main class="login">
      <h1>Bellwether</h1>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void login.run();
        }}
      >
        <Field label="Token">
          <input
            required
            autofocus
            type="password"
            autocomplete="current-password"
            value={token}
            onInput={withValue(setToken)}
          />
        </Field>
        <button class="main" disabled={login.busy}>
          Log in
        </button>
      </form>
      {login.error && <ErrorNotice error={login.error} />}
      <p class="soft">An administrator can create a token with this command:</p>
      <Command line={commandLine('token', 'create', 'USER')} />
    </main>
  );
}
