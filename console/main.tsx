/** The console: what the SDK knows of a cluster, for people who look. */
import { render } from 'preact';
import { loadSession } from './api/call.js';
import { App } from './app.js';
import { firstSeen, followCluster } from './base/live.js';
import { followLinks } from './base/router.js';
import { drawVisibleText } from './base/visible-text.js';

/** The first picture waits for its data for this long: to draw one without takes longer than to get them. */
const FIRST_MS_MAX = 200;

drawVisibleText();
followLinks();
followCluster();
const late = new Promise<undefined>((resolve) => {
  setTimeout(resolve, FIRST_MS_MAX);
});
const session = loadSession().catch(() => undefined);
await Promise.race([Promise.all([session, firstSeen()]), late]);
render(<App first={await Promise.race([session, late])} />, document.getElementById('app') ?? document.body);
