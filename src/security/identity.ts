/** Who somebody is by the certificate that he showed. Only for certificates that were verified. */

import { checkServerIdentity, type PeerCertificate, type TLSSocket } from 'node:tls';
import { isUserName } from '../base/config.js';

/**
 * The user whom a certificate names: by bellwether://user/NAME, else by its one common name. Undefined for more than one
 * name, for a name that no user can have, and for the certificate of a broker.
 */
export function userOf(certificate: PeerCertificate): string | undefined {
  const own = namesIn(certificate, 'bellwether://');
  // Several common names come as a list, whatever the type says.
  const names: unknown[] =
    own.length === 0 ? [certificate.subject.CN] : own.map((name) => /^user\/(.*)$/.exec(name)?.[1]);
  const [name] = names;
  return names.length === 1 && typeof name === 'string' && isUserName(name) ? name : undefined;
}

/** The user at the other end of a connection; undefined for somebody unknown. To be read once it stands. */
export function userOfSocket(socket: TLSSocket): string | undefined {
  if (!socket.authorized) return undefined;
  const certificate = socket.getPeerCertificate();
  return 'raw' in certificate ? userOf(certificate) : undefined;
}

/**
 * Why a certificate does not show that its owner is the broker `id`; undefined when it does. It must say so by
 * bellwether://broker/ID, or else name one of `hosts`, under which the brokers of the cluster are known.
 */
export function brokerProblem(
  certificate: PeerCertificate,
  id: string,
  hosts: Iterable<string>,
): string | undefined {
  const ids = brokersOf(certificate);
  if (ids.length > 0) {
    return ids.includes(id) ? undefined : `its certificate is that of broker ${ids.join(', ')}`;
  }
  // Without such names Node would look at the common name, which may be that of a user.
  const hasHosts = /(^|, )(DNS|IP Address):/.test(certificate.subjectaltname ?? '');
  for (const host of hosts) {
    if (hasHosts && checkServerIdentity(host, certificate) === undefined) return undefined;
  }
  return 'its certificate names no host of a broker of this cluster';
}

/** Whether a certificate is that of one of the brokers `ids`; see `brokerProblem`. */
export function isOfBroker(
  certificate: PeerCertificate,
  ids: Iterable<string>,
  hosts: ReadonlySet<string>,
): boolean {
  return [...ids].some((id) => brokerProblem(certificate, id, hosts) === undefined);
}

/** The brokers that a certificate names by bellwether://broker/ID. */
export function brokersOf(certificate: PeerCertificate): string[] {
  return namesIn(certificate, 'bellwether://broker/');
}

/** What follows `prefix` in the URIs of a certificate. Node puts a name in quotes that could be taken for several. */
function namesIn({ subjectaltname = '' }: PeerCertificate, prefix: string): string[] {
  const start = `URI:${prefix}`;
  return subjectaltname
    .split(', ')
    .filter((name) => name.startsWith(start))
    .map((name) => name.slice(start.length));
}
