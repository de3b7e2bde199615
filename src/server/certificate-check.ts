/** Says what is wrong with the certificate of a broker, and what others say to it: TLS itself tells neither side. */

import type { X509Certificate } from 'node:crypto';
import { Metadata } from '@grpc/grpc-js';
import { RaftServiceClient } from '../../gen/bellwether/raft/v1/raft_service.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { brokersOf } from '../security/identity.js';
import { brokerFiles } from '../security/tls-files.js';
import { Tls } from '../security/tls.js';
import { peerChannelOptions } from '../wire/channel-options.js';
import { fromServiceError } from '../wire/status.js';

/** What one broker may take to answer. */
const ANSWER_MS_MAX = 5_000;

const USAGES = { '1.3.6.1.5.5.7.3.1': 'servers', '1.3.6.1.5.5.7.3.2': 'clients' };

export interface CertificateCheck {
  /** A file, or an address. */
  readonly subject: string;
  readonly ok: boolean;
  readonly message: string;
}

/**
 * Looks at the files in `directory`, as `--tls-dir` takes it, and has each of `addresses` say what it thinks of them.
 *
 * @param addresses - Of other brokers, each HOST:PORT as `--peers` has them.
 */
export async function checkCertificate(
  directory: string,
  addresses: readonly string[],
): Promise<CertificateCheck[]> {
  const files = brokerFiles(directory);
  let tls: Tls;
  try {
    tls = await Tls.open(files);
  } catch (error) {
    if (error instanceof BellwetherError) return [{ subject: directory, ok: false, message: error.message }];
    throw error;
  }
  try {
    const { certificate } = tls;
    if (certificate === undefined) return [];
    const answers = await Promise.all(addresses.map((address) => ask(tls, certificate, address)));
    return [{ subject: files.cert, ...judged(certificate) }, ...answers];
  } finally {
    tls.close();
  }
}

function judged(certificate: X509Certificate): Pick<CertificateCheck, 'ok' | 'message'> {
  const { validFrom, validTo, subjectAltName = 'no host', keyUsage } = certificate;
  const nowMs = Date.now();
  const problems = [
    ...(Date.parse(validTo) < nowMs ? [`it ended at ${validTo}`] : []),
    ...(Date.parse(validFrom) > nowMs ? [`it begins at ${validFrom} only`] : []),
    ...Object.entries(USAGES)
      .filter(([usage]) => !(keyUsage?.includes(usage) ?? true))
      .map(([, whom]) => `it is not for ${whom}, and a broker is both`),
  ];
  if (problems.length > 0) return { ok: false, message: problems.join('; ') };
  return { ok: true, message: `valid until ${validTo} for ${subjectAltName}` };
}

/** A greeting without a recipient: the other broker looks at the certificate first, and takes it no further. */
async function ask(tls: Tls, certificate: X509Certificate, address: string): Promise<CertificateCheck> {
  const { credentials, options } = tls.dial(address);
  const client = new RaftServiceClient(address, credentials, {
    ...peerChannelOptions(),
    ...options,
  });
  const [brokerId = ''] = brokersOf(certificate.toLegacyObject());
  const sender = {
    ...{
      brokerId,
      recipientId: '',
      clusterId: '',
      incarnation: '',
      peerAddress: '',
      kafkaAddress: '',
      outside: undefined,
    },
    ...{ metadataIndex: 0, featureLevel: 0, version: '' },
  };
  try {
    const refusal = await new Promise<BellwetherError | undefined>((resolve) => {
      const deadline = Date.now() + ANSWER_MS_MAX;
      client.requestVote({ sender, votes: [] }, new Metadata(), { deadline }, (error) => {
        resolve(error === null ? undefined : fromServiceError(error));
      });
    });
    const isTaken = refusal === undefined || !PROBLEMS.includes(refusal.reason);
    return { subject: address, ok: isTaken, message: isTaken ? 'takes it' : refusal.message };
  } finally {
    client.close();
  }
}

/** Any other answer comes from a broker that has taken the certificate. */
const PROBLEMS: readonly string[] = [
  'CERTIFICATE_REFUSED',
  'CONNECTION_FAILED',
  'CONNECTION_LOST',
  'REQUEST_TIMEOUT',
];
