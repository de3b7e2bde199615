/**
 * Protects the console against cross-site request forgery (CSRF) and DNS rebinding. A malicious website can make a
 * user's browser send requests to the console. With DNS rebinding, the website can also read the responses.
 */

import { isIP } from 'node:net';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { HttpRequest } from '../http/http-server.js';

/**
 * CSRF protection header, required on every POST request. A cross-origin script needs a successful CORS preflight
 * to send a custom header, and the console rejects all preflights.
 */
export const CSRF_HEADER = 'x-bellwether-console';

/**
 * Validates the Host header to prevent DNS rebinding. In a rebinding attack, the header contains the attacker's
 * host name. IP addresses cannot be rebound, so they are always accepted.
 *
 * @throws BellwetherError PERMISSION_DENIED if the host name is not in `hosts`.
 */
export function checkHost({ headers: { host = '' } }: HttpRequest, hosts: ReadonlySet<string>): void {
  const name = urlOf(`http://${host}`)?.hostname ?? '';
  if (isIP(name.replace(/^\[|\]$/g, '')) !== 0 || hosts.has(name)) return;
  const message = `host name ${JSON.stringify(name)} is not allowed for the console: add it to the broker's --console-hosts`;
  throw new BellwetherError('PERMISSION_DENIED', message, { metadata: { host: name } });
}

/**
 * Validates that a request comes from the console's own origin.
 * @throws BellwetherError PERMISSION_DENIED for a cross-origin request, or for a POST without the required headers.
 */
export function checkOrigin({ method, headers }: HttpRequest): void {
  const { origin, host = '', 'sec-fetch-site': site = 'same-origin', 'content-type': type = '' } = headers;
  const from = origin === undefined ? undefined : urlOf(origin);
  const isSameOrigin =
    origin === undefined || (from !== undefined && from.host === normalizeHost(from, host));
  if (!isSameOrigin || !['same-origin', 'none'].includes(site)) {
    throw permissionDenied(
      'cross-origin request rejected: if you use a reverse proxy, configure the proxy to forward the Host header',
    );
  }
  if (method !== 'POST') return;
  if (headers[CSRF_HEADER] !== '1' || !/^application\/json *(;|$)/i.test(type)) {
    throw permissionDenied(
      `a POST request requires the headers content-type: application/json and ${CSRF_HEADER}: 1`,
    );
  }
}

/**
 * Normalizes the Host header for comparison with an origin, by removing the default port of the origin's scheme.
 */
function normalizeHost({ protocol }: URL, host: string): string | undefined {
  return urlOf(`${protocol}//${host}`)?.host;
}

function urlOf(text: string): URL | undefined {
  return URL.canParse(text) ? new URL(text) : undefined;
}

function permissionDenied(message: string): BellwetherError {
  return new BellwetherError('PERMISSION_DENIED', message);
}
