/** Determines the identity of a gRPC caller from its connection and request headers. */

import type { PeerCertificate } from 'node:tls';
import { ServerInterceptingCall, type ServerInterceptor, type ServerUnaryCall } from '@grpc/grpc-js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { userOf } from '../security/identity.js';
import type { Caller } from '../service/call/operation.js';
import { ON_BEHALF_OF } from '../wire/on-behalf.js';
import { toServiceError } from '../wire/status.js';
import { bearerToken } from './bearer-token.js';

export interface GrpcCaller extends Caller {
  /** The caller's TLS client certificate, if it is trusted. */
  readonly certificate?: PeerCertificate;
}

type Call = Pick<ServerUnaryCall<unknown, unknown>, 'getPeer' | 'getAuthContext' | 'metadata'>;

const users = new WeakMap<PeerCertificate, string | undefined>();

export interface CallerOptions {
  /**
   * Returns whether a certificate belongs to a broker. This option is set only on the inter-broker listener. A
   * broker that forwards a request to that listener names the user in the on-behalf-of header.
   */
  readonly isBroker?: ((certificate: PeerCertificate) => boolean) | undefined;
}

export function callerOf(call: Call, { isBroker }: CallerOptions = {}): GrpcCaller {
  const caller = { address: call.getPeer(), ...bearerToken(call) };
  const { sslPeerCertificate: certificate } = call.getAuthContext();
  if (certificate === undefined) return caller;
  if (isBroker?.(certificate) === true) {
    const [user] = call.metadata.get(ON_BEHALF_OF);
    return { ...caller, certificate, ...(user !== undefined && { user: String(user) }) };
  }
  if (!users.has(certificate)) users.set(certificate, userOf(certificate));
  const user = users.get(certificate);
  return { ...caller, certificate, ...(user !== undefined && { user }) };
}

/**
 * Requires the on-behalf-of header for client API calls on the inter-broker listener. Brokers make such calls only
 * on behalf of web console users.
 *
 * @throws BellwetherError INVALID_REQUEST if a client has connected to the inter-broker listener by mistake
 */
export function checkListener({ metadata }: Pick<Call, 'metadata'>, { isBroker }: CallerOptions): void {
  if (isBroker === undefined || metadata.get(ON_BEHALF_OF).length > 0) return;
  const message =
    'this is an inter-broker listener (--peer-listen): clients must connect to the --listen address';
  throw new BellwetherError('INVALID_REQUEST', message);
}

/**
 * Interceptor that rejects callers without a trusted client certificate. The call is rejected before the request is
 * read.
 */
export const requireTrustedCertificate: ServerInterceptor = (_method, call) => {
  if (call.getAuthContext().sslPeerCertificate !== undefined) return new ServerInterceptingCall(call);
  const text = 'the inter-broker listener requires a client certificate signed by the cluster CA';
  const status = toServiceError(new BellwetherError('CERTIFICATE_REFUSED', text));
  return new ServerInterceptingCall(call, { start: () => call.sendStatus(status) });
};
