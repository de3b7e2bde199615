import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Tls } from '../../src/security/tls.js';
import { brokerFiles } from '../../src/security/tls-files.js';
import { securityWarnings } from '../../src/server/security-warnings.js';
import { authority, brokerFolder } from '../security/certificates.js';

const CONFIG = {
  id: 'n1',
  cluster: 'c',
  listen: '127.0.0.1:7001',
  peerListen: 'localhost:7101',
  advertise: undefined,
  data: 'data',
  rack: '',
};

it('a broker warns of listeners that other machines reach without TLS', () => {
  expect(securityWarnings(CONFIG, undefined)).toEqual([]);
  const open = { ...CONFIG, listen: '0.0.0.0:7001', kafkaListen: '10.0.0.1:9092+' };
  expect(securityWarnings(open, undefined)).toEqual([
    'other hosts can connect to 0.0.0.0:7001, 10.0.0.1:9092 without TLS: enable TLS with --tls-dir DIR',
  ]);
});

it('a broker warns while it lets plain text in, and of certificates that are about to end', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'bellwether-'));
  const tlsDir = await brokerFolder(folder, authority());
  const tls = await Tls.open(brokerFiles(tlsDir), { allowPlaintext: true });
  try {
    expect(securityWarnings({ ...CONFIG, tlsDir, allowPlaintext: true }, tls)).toEqual([
      expect.stringContaining('plaintext connections are allowed (0 currently open)'),
      expect.stringContaining('a certificate expires at'),
    ]);
  } finally {
    tls.close();
    await rm(folder, { recursive: true });
  }
});
