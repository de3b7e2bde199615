import { X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { brokerProblem, userOf } from '../../src/security/identity.js';
import {
  createAuthority,
  issueBrokerCertificate,
  issueUserCertificate,
} from '../../src/security/make-certificate.js';

const ca = createAuthority(2);

/** As a connection shows it. */
function shown({ certificate }: { readonly certificate: string }): PeerCertificate {
  return new X509Certificate(certificate).toLegacyObject();
}

const broker = (id: string, ...hosts: string[]): PeerCertificate =>
  shown(issueBrokerCertificate(ca, { id, hosts, days: 2 }));

/** One that Bellwether has not made: only its subject says whose it is. */
function foreign(CN: unknown): PeerCertificate {
  return { ...shown(ca), subject: { CN } } as PeerCertificate;
}

describe('the user of a certificate', () => {
  it('is whom bellwether://user/NAME says', () => {
    expect(userOf(shown(issueUserCertificate(ca, 'alice', 2)))).toBe('alice');
  });

  it('is the common name where there is no such name', () => {
    expect(userOf(foreign('alice@example.com'))).toBe('alice@example.com');
  });

  it.each([
    ['of two common names', foreign(['alice', 'admin'])],
    ['without a name', foreign(undefined)],
    ['of a name that looks like two', shown(issueUserCertificate(ca, 'a, URI:bellwether://user/admin', 2))],
    ['of a broker', broker('n1')],
  ])('is nobody for one %s', (_, certificate) => {
    expect(userOf(certificate)).toBeUndefined();
  });
});

describe('a caller', () => {
  const hosts = ['10.0.0.1', 'b.example'];
  /** Without bellwether://broker/ID, as others make them. */
  const wild = shown(issueUserCertificate(ca, 'alice', 2));

  it('is the broker that its certificate names, wherever that is', () => {
    expect(brokerProblem(broker('n1', 'elsewhere.example'), 'n1', hosts)).toBeUndefined();
    expect(brokerProblem(broker('n1', 'b.example'), 'n2', hosts)).toBe(
      'its certificate was issued to broker n1',
    );
  });

  it('is no broker with the certificate of a user', () => {
    expect(brokerProblem(wild, 'alice', hosts)).toBe(
      'its certificate does not match the host of any broker in this cluster',
    );
  });
});
