/** Certificates for tests: of one CA, in a folder as `--tls-dir` takes it. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type CertificateAndKey,
  createAuthority,
  issueBrokerCertificate,
  issueUserCertificate,
} from '../../src/security/make-certificate.js';
import type { TlsFiles } from '../../src/security/tls-files.js';

export const LOOPBACK = ['127.0.0.1', 'localhost'];
const DAYS = 2;

/** A CA that lives as long as the test. */
export function authority(): CertificateAndKey {
  return createAuthority(DAYS);
}

/** Writes the folder of a broker. @returns its path */
export async function brokerFolder(
  folder: string,
  ca: CertificateAndKey,
  { id = 'n1', hosts = LOOPBACK }: { readonly id?: string; readonly hosts?: readonly string[] } = {},
): Promise<string> {
  const broker = issueBrokerCertificate(ca, { id, hosts, days: DAYS });
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, 'ca.crt'), ca.certificate);
  await writeFile(join(folder, 'broker.crt'), broker.certificate);
  await writeFile(join(folder, 'broker.key'), broker.key);
  return folder;
}

/** Writes what a user shows. `trusted` is whom he trusts in turn. */
export async function userFiles(
  folder: string,
  ca: CertificateAndKey,
  user: string,
  trusted = ca,
): Promise<Required<Omit<TlsFiles, 'peerCa'>>> {
  const made = issueUserCertificate(ca, user, DAYS);
  const [caPath, cert, key] = ['ca.crt', `${user}.crt`, `${user}.key`].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  await mkdir(folder, { recursive: true });
  await writeFile(caPath, trusted.certificate);
  await writeFile(cert, made.certificate);
  await writeFile(key, made.key);
  return { ca: caPath, cert, key };
}
