/**
 * Diagnoses problems with a broker's certificate and tests whether other brokers accept the certificate. A failed
 * TLS handshake alone does not reveal the cause to either side.
 */

import type { X509Certificate } from 'node:crypto';
import { Metadata } from '@grpc/grpc-js';
import { RaftServiceClient } from '../../gen/bellwether/raft/v1/raft_service.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { brokersOf } from '../security/identity.js';
import { brokerFiles } from '../security/tls-files.js';
import { Tls } from '../security/tls.js';
import { peerChannelOptions } from '../wire/channel-options.js';
import { fromServiceError } from '../wire/status.js';

/** Timeout for the test request to one broker. */
const REQUEST_TIMEOUT_MS = 5_000;

const USAGES = { '1.3.6.1.5.5.7.3.1': 'serverAuth', '1.3.6.1.5.5.7.3.2': 'clientAuth' };

export interface CertificateCheck {
  /** The file or broker address that was checked. */
  readonly subject: string;
  readonly ok: boolean;
  readonly message: string;
}

/**
 * Validates the TLS files in `directory`, and tests whether each broker in `addresses` accepts the certificate. The
 * directory has the same layout as `--tls-dir`.
 *
 * @param addresses - Inter-broker addresses (HOST:PORT) of other brokers, as given in `--peers`.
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
    const results = await Promise.all(addresses.map((address) => probeBroker(tls, certificate, address)));
    return [{ subject: files.cert, ...validateCertificate(certificate) }, ...results];
  } finally {
    tls.close();
  }
}

function validateCertificate(certificate: X509Certificate): Pick<CertificateCheck, 'ok' | 'message'> {
  const { validFrom, validTo, subjectAltName = 'no host', keyUsage } = certificate;
  const nowMs = Date.now();
  const problems = [
    ...(Date.parse(validTo) < nowMs ? [`the certificate expired at ${validTo}`] : []),
    ...(Date.parse(validFrom) > nowMs ? [`the certificate is not valid until ${validFrom}`] : []),
    ...Object.entries(USAGES)
      .filter(([usage]) => !(keyUsage?.includes(usage) ?? true))
      .map(
        ([, usageName]) =>
          `the certificate lacks the ${usageName} extended key usage, which a broker requires`,
      ),
  ];
  if (problems.length > 0) return { ok: false, message: problems.join('; ') };
  return { ok: true, message: `valid until ${validTo} for ${subjectAltName}` };
}

/**
 * Tests whether a remote broker accepts the certificate by sending an empty vote request with no recipient ID. The
 * remote broker checks the certificate but does not process the vote request.
 */
async function probeBroker(
  tls: Tls,
  certificate: X509Certificate,
  address: string,
): Promise<CertificateCheck> {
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
    const failure = await new Promise<BellwetherError | undefined>((resolve) => {
      const deadline = Date.now() + REQUEST_TIMEOUT_MS;
      client.requestVote({ sender, votes: [] }, new Metadata(), { deadline }, (error) => {
        resolve(error === null ? undefined : fromServiceError(error));
      });
    });
    const isAccepted = failure === undefined || !FAILURE_REASONS.includes(failure.reason);
    return {
      subject: address,
      ok: isAccepted,
      message: isAccepted ? 'certificate accepted' : failure.message,
    };
  } finally {
    client.close();
  }
}

/** Error reasons that fail the check. Any other response means that the remote broker accepted the certificate. */
const FAILURE_REASONS: readonly string[] = [
  'CERTIFICATE_REFUSED',
  'CONNECTION_FAILED',
  'CONNECTION_LOST',
  'REQUEST_TIMEOUT',
];
