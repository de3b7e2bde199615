/** Entry point of the web console. */
import { render } from 'preact';
import { loadSession } from './api/call.js';
import { App } from './app.js';
import { initialLoad, followCluster } from './base/live.js';
import { interceptLinks } from './base/router.js';
import { installTextEscaping } from './base/visible-text.js';

/**
 * Maximum time to delay the first render while the initial data loads. Rendering an empty page first usually takes
 * longer than loading the data.
 */
const INITIAL_LOAD_MS_MAX = 200;

installTextEscaping();
interceptLinks();
followCluster();
const timeout = new Promise<undefined>((resolve) => {
  setTimeout(resolve, INITIAL_LOAD_MS_MAX);
});
const session = loadSession().catch(() => undefined);
await Promise.race([Promise.all([session, initialLoad()]), timeout]);
render(
  <App initialSession={await Promise.race([session, timeout])} />,
  document.getElementById('app') ?? document.body,
);
