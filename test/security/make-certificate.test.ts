import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import {
  createAuthority,
  issueBrokerCertificate,
  issueUserCertificate,
} from '../../src/security/make-certificate.js';

/** Past 2049, from when on a date has another form. */
const DAYS = 10_000;

const folder = mkdtempSync(join(tmpdir(), 'bellwether-'));
afterAll(() => rmSync(folder, { recursive: true }));

const ca = createAuthority(DAYS);
const broker = issueBrokerCertificate(ca, {
  id: 'n1',
  hosts: ['broker-1.example', '10.0.0.1', '2001:db8::1:2'],
  days: 30,
});
const user = issueUserCertificate(ca, 'alice', DAYS);

describe('a certificate', () => {
  it('names the hosts of its broker', () => {
    const read = new X509Certificate(broker.certificate);
    expect(read.checkHost('broker-1.example')).toBe('broker-1.example');
    expect(read.checkIP('10.0.0.1')).toBe('10.0.0.1');
    expect(read.checkIP('2001:db8::1:2')).toBe('2001:db8::1:2');
    expect(read.checkIP('10.0.0.2')).toBeUndefined();
    expect(read.checkHost('n1', { subject: 'never' })).toBeUndefined();
  });

  it('is in force from now on, for as long as was asked', () => {
    const { validFrom, validTo } = new X509Certificate(user.certificate);
    expect(Date.parse(validFrom)).toBeLessThanOrEqual(Date.now());
    expect(Date.parse(validTo) - Date.now()).toBeCloseTo(DAYS * 86_400_000, -4);
  });

  const hasOpenssl = spawnSync('openssl', ['version']).status === 0;
  it.skipIf(!hasOpenssl).each([
    ['a broker that is called', broker, 'sslserver'],
    ['a broker that calls', broker, 'sslclient'],
    ['a user', user, 'sslclient'],
  ])('of %s passes the strict check of OpenSSL (needs openssl)', (_, { certificate }, purpose) => {
    const [caPath, path] = [join(folder, 'ca.crt'), join(folder, 'one.crt')];
    writeFileSync(caPath, ca.certificate);
    writeFileSync(path, certificate);
    const args = ['verify', '-x509_strict', '-purpose', purpose, '-CAfile', caPath, path];
    expect(execFileSync('openssl', args, { encoding: 'utf8' })).toBe(`${path}: OK\n`);
  });
});
