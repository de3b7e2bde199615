/** The HTTP endpoints of a broker: the liveness probe, the readiness probe and the metrics. */

import type { PartitionStatsCollector } from '../broker/partition-stats.js';
import type { Registry } from '../metrics/registry.js';
import type { HttpResponse, Route, Routes, Site } from './http-server.js';

const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/** Liveness probe. It always succeeds, because restarting the broker does not fix a lost quorum or a full disk. */
const livez: Route = { isPublic: true, reply: () => ({ status: 200, body: 'ok\n' }) };

const STARTING: HttpResponse = { status: 503, body: 'STARTING: the broker is loading its data directory\n' };

/** Routes that are served during log recovery at startup. Recovery has no time limit. */
export const STARTING_ROUTES: Routes = {
  '/livez': livez,
  '/readyz': { isPublic: true, reply: () => STARTING },
};

/** Responds to all other paths during startup, so that the metrics and the console get status 503 instead of 404. */
export const STARTING_SITE: Site = {
  covers: (path) => !Object.hasOwn(STARTING_ROUTES, path),
  reply: () => Promise.resolve(STARTING),
};

/**
 * Returns the routes of a running broker.
 *
 * @param mayMonitor - Authorization check for `/metrics`. See `Route.allows`.
 */
export function brokerRoutes(
  census: Pick<PartitionStatsCollector, 'unreadyCauses'>,
  registry: Registry,
  mayMonitor: NonNullable<Route['allows']>,
): Routes {
  return {
    '/livez': livez,
    '/readyz': {
      isPublic: true,
      reply: () => {
        const causes = census.unreadyCauses;
        if (causes.length === 0) return { status: 200, body: 'ok\n' };
        return { status: 503, body: causes.map(({ reason, message }) => `${reason}: ${message}\n`).join('') };
      },
    },
    '/metrics': {
      allows: mayMonitor,
      reply: () => ({ status: 200, type: METRICS_TYPE, body: registry.text() }),
    },
  };
}
