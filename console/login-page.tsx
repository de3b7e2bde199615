/** Takes a token once; the browser keeps a cookie for it that no script can read. */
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
        <Field label="Your token">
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
          Enter
        </button>
      </form>
      {enter.error && <Refusal error={enter.error} />}
      <p class="soft">An administrator makes one:</p>
      <Command line={commandLine('token', 'create', 'USER')} />
    </main>
  );
}
