/** Stores the login token in an HttpOnly cookie, which scripts cannot read. The broker keeps no session state. */

import type { HttpRequest } from '../http/http-server.js';

const NAME = 'bellwether-token';

/** Returns the token of a request. A token in the Authorization header takes precedence over the cookie. */
export function requestToken({ caller, headers: { cookie = '' } }: HttpRequest): { readonly token?: string } {
  const [, stored] = new RegExp(`(?:^|; *)${NAME}=([^;]+)`).exec(cookie) ?? [];
  const token = caller.token ?? stored;
  return token === undefined ? {} : { token };
}

/**
 * Returns the Set-Cookie header that stores a token in a session cookie. If `token` is undefined, the header clears
 * the cookie. An HTTPS origin gets a Secure cookie even if the broker does not use TLS, because a proxy may
 * terminate TLS.
 */
export function tokenCookie(
  { caller, headers: { origin = '' } }: HttpRequest,
  token: string | undefined,
): Readonly<Record<string, string>> {
  const isSecure = caller.hasTls || origin.startsWith('https:');
  const stored = token === undefined ? `${NAME}=; Max-Age=0` : `${NAME}=${token}`;
  return {
    'set-cookie': `${stored}; Path=/console; HttpOnly; SameSite=Strict${isSecure ? '; Secure' : ''}`,
  };
}
