/** Entry point of the web console. */
import { render } from 'preact';
import { loadSession } from './api/call.js';
import { App } from './app.js';
import { firstSeen, followCluster } from './base/live.js';
import { followLinks } from './base/router.js';
import { drawVisibleText } from './base/visible-text.js';

/**
 * Maximum time to delay the first render while the initial data loads. Rendering an empty page first usually takes
 * longer than loading the data.
 */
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
