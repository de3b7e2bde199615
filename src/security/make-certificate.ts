/** Generates X.509 certificates (RFC 5280). Node can parse certificates but cannot create them. */

import {
  createHash,
  createPrivateKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { bits, field, integer, octets, oid, sequence, set, time, TRUE, utf8 } from './der.js';

const DAY_MS = 86_400_000;
/** Clock skew allowance. The start of a certificate's validity period is backdated by this amount. */
const CLOCK_SKEW_MS = 300_000;

const ECDSA_WITH_SHA256 = sequence(oid('1.2.840.10045.4.3.2'));
const COMMON_NAME = oid('2.5.4.3');
const EXTENSION = {
  subjectKey: oid('2.5.29.14'),
  keyUsage: oid('2.5.29.15'),
  names: oid('2.5.29.17'),
  basicConstraints: oid('2.5.29.19'),
  authorityKey: oid('2.5.29.35'),
  extendedUsage: oid('2.5.29.37'),
};
const SERVER = oid('1.3.6.1.5.5.7.3.1');
const CLIENT = oid('1.3.6.1.5.5.7.3.2');
/** ASN.1 tags of the subject alternative name types. */
const NAME = { dns: 2, uri: 6, ip: 7 };

/** A certificate and its private key, both in PEM format. */
export interface CertificateAndKey {
  readonly certificate: string;
  readonly key: string;
}

interface Subject {
  readonly commonName: string;
  readonly days: number;
  readonly extensions: readonly Buffer[];
}

/**
 * Creates a self-signed CA. The common name has a random suffix to distinguish the new CA from a previous CA during
 * rotation.
 */
export function createAuthority(days: number): CertificateAndKey {
  return issue(undefined, {
    commonName: `Bellwether CA ${randomBytes(4).toString('hex')}`,
    days,
    extensions: [
      extension(EXTENSION.basicConstraints, true, sequence(TRUE)),
      // Key usage: sign certificates and certificate revocation lists.
      extension(EXTENSION.keyUsage, true, bits(Buffer.of(0b0000_0110), 1)),
    ],
  });
}

/**
 * Issues a certificate for the broker `id`. The certificate is valid for the host names and IP addresses in
 * `hosts`.
 */
export function issueBrokerCertificate(
  authority: CertificateAndKey,
  { id, hosts, days }: { readonly id: string; readonly hosts: readonly string[]; readonly days: number },
): CertificateAndKey {
  const names = [field(NAME.uri, false, Buffer.from(`bellwether://broker/${id}`)), ...hosts.map(hostName)];
  // A broker certificate needs both serverAuth and clientAuth, because brokers connect to each other.
  return issue(authority, { commonName: id, days, extensions: leaf(names, [SERVER, CLIENT]) });
}

export function issueUserCertificate(
  authority: CertificateAndKey,
  user: string,
  days: number,
): CertificateAndKey {
  const name = field(NAME.uri, false, Buffer.from(`bellwether://user/${user}`));
  return issue(authority, { commonName: user, days, extensions: leaf([name], [CLIENT]) });
}

function leaf(names: readonly Buffer[], usages: readonly Buffer[]): Buffer[] {
  return [
    // Key usage: digitalSignature. TLS 1.3 requires no other key usage.
    extension(EXTENSION.keyUsage, true, bits(Buffer.of(0b1000_0000), 7)),
    extension(EXTENSION.extendedUsage, false, sequence(...usages)),
    extension(EXTENSION.names, false, sequence(...names)),
  ];
}

function hostName(host: string): Buffer {
  const version = isIP(host);
  if (version === 0) return field(NAME.dns, false, Buffer.from(host));
  return field(NAME.ip, false, version === 4 ? Buffer.from(host.split('.').map(Number)) : ipv6(host));
}

function ipv6(host: string): Buffer {
  // `URL` normalizes the IPv6 address. The result has no embedded IPv4 suffix and at most one "::".
  const [head = '', tail] = new URL(`http://[${host}]`).hostname.slice(1, -1).split('::');
  const groups = (part: string): string[] => (part === '' ? [] : part.split(':'));
  const [before, after] = [groups(head), groups(tail ?? '')];
  const gap = Array.from({ length: 8 - before.length - after.length }, () => '0');
  return Buffer.from([...before, ...gap, ...after].map((group) => group.padStart(4, '0')).join(''), 'hex');
}

/**
 * Generates a key pair and a certificate signed by `authority`, which must come from `createAuthority`. Without an
 * authority, the certificate is self-signed.
 */
function issue(authority: CertificateAndKey | undefined, subject: Subject): CertificateAndKey {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  const issuerKey = authority === undefined ? privateKey : createPrivateKey(authority.key);
  const issuer = authority === undefined ? undefined : new X509Certificate(authority.certificate);
  const issuerSpki = issuer?.publicKey.export({ type: 'spki', format: 'der' }) ?? spki;
  const nowMs = Date.now();
  const serial = randomBytes(16);
  serial[0] = ((serial[0] ?? 0) & 0x7f) | 0x40;
  const body = sequence(
    field(0, true, integer(Buffer.of(2))),
    integer(serial),
    ECDSA_WITH_SHA256,
    distinguishedName(issuer?.subject.replace(/^CN=/, '') ?? subject.commonName),
    sequence(time(new Date(nowMs - CLOCK_SKEW_MS)), time(new Date(nowMs + subject.days * DAY_MS))),
    distinguishedName(subject.commonName),
    spki,
    field(
      3,
      true,
      sequence(
        ...subject.extensions,
        extension(EXTENSION.subjectKey, false, octets(keyId(spki))),
        extension(EXTENSION.authorityKey, false, sequence(field(0, false, keyId(issuerSpki)))),
      ),
    ),
  );
  const der = sequence(body, ECDSA_WITH_SHA256, bits(sign('sha256', body, issuerKey)));
  return {
    certificate: new X509Certificate(der).toString(),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}

function distinguishedName(commonName: string): Buffer {
  return sequence(set(sequence(COMMON_NAME, utf8(commonName))));
}

function extension(id: Buffer, isCritical: boolean, value: Buffer): Buffer {
  return sequence(id, ...(isCritical ? [TRUE] : []), octets(value));
}

function keyId(spki: Uint8Array): Buffer {
  return createHash('sha256').update(spki).digest().subarray(0, 20);
}
