/** Extracts user and broker identities from peer certificates. The certificate must already have been verified. */

import { checkServerIdentity, type PeerCertificate, type TLSSocket } from 'node:tls';
import { isUserName } from '../base/config.js';

/**
 * Returns the user name in a certificate. The name comes from the URI bellwether://user/NAME, or from the common
 * name if there is no such URI. Returns undefined for a broker certificate, for a certificate with several names,
 * and for an invalid user name.
 */
export function userOf(certificate: PeerCertificate): string | undefined {
  const own = namesIn(certificate, 'bellwether://');
  // Node returns multiple common names as an array, although the declared type is string.
  const names: unknown[] =
    own.length === 0 ? [certificate.subject.CN] : own.map((name) => /^user\/(.*)$/.exec(name)?.[1]);
  const [name] = names;
  return names.length === 1 && typeof name === 'string' && isUserName(name) ? name : undefined;
}

/**
 * Returns the user name in the socket's client certificate, or undefined if no user is identified. Call this
 * function after the TLS handshake.
 */
export function userOfSocket(socket: TLSSocket): string | undefined {
  if (!socket.authorized) return undefined;
  const certificate = socket.getPeerCertificate();
  return 'raw' in certificate ? userOf(certificate) : undefined;
}

/**
 * Checks that a certificate identifies the broker `id`. Returns undefined on success, and an error message
 * otherwise.
 *
 * The certificate must contain the URI bellwether://broker/ID. A certificate without broker URIs must instead be
 * valid for a host in `hosts`. `hosts` lists the hosts of the cluster's brokers.
 */
export function brokerProblem(
  certificate: PeerCertificate,
  id: string,
  hosts: Iterable<string>,
): string | undefined {
  const ids = brokersOf(certificate);
  if (ids.length > 0) {
    return ids.includes(id) ? undefined : `its certificate was issued to broker ${ids.join(', ')}`;
  }
  // Require a DNS or IP subject alternative name. Otherwise Node falls back to the common name, and a user name
  // could match a broker's host name.
  const hasHosts = /(^|, )(DNS|IP Address):/.test(certificate.subjectaltname ?? '');
  for (const host of hosts) {
    if (hasHosts && checkServerIdentity(host, certificate) === undefined) return undefined;
  }
  return 'its certificate does not match the host of any broker in this cluster';
}

/** Returns whether a certificate identifies one of the brokers in `ids`. See `brokerProblem`. */
export function isBrokerCertificate(
  certificate: PeerCertificate,
  ids: Iterable<string>,
  hosts: ReadonlySet<string>,
): boolean {
  return [...ids].some((id) => brokerProblem(certificate, id, hosts) === undefined);
}

/** Returns the broker IDs in a certificate's bellwether://broker/ID URIs. */
export function brokersOf(certificate: PeerCertificate): string[] {
  return namesIn(certificate, 'bellwether://broker/');
}

/**
 * Returns the URI subject alternative names that start with `prefix`, with the prefix removed. Splitting the list
 * on commas is safe because Node quotes and escapes ambiguous names.
 */
function namesIn({ subjectaltname = '' }: PeerCertificate, prefix: string): string[] {
  const start = `URI:${prefix}`;
  return subjectaltname
    .split(', ')
    .filter((name) => name.startsWith(start))
    .map((name) => name.slice(start.length));
}
