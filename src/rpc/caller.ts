/** Who makes a gRPC call, as its connection and its headers show. */

import type { PeerCertificate, Server } from 'node:tls';
import { ServerInterceptingCall, type ServerInterceptor, type ServerUnaryCall } from '@grpc/grpc-js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { userOf } from '../security/identity.js';
import type { Caller } from '../service/call/operation.js';
import { ON_BEHALF_OF } from '../wire/on-behalf.js';
import { toServiceError } from '../wire/status.js';
import { bearerToken } from './bearer-token.js';

export interface GrpcCaller extends Caller {
  /** What it has shown, where that is trusted. */
  readonly certificate?: PeerCertificate;
}

type Call = Pick<ServerUnaryCall<unknown, unknown>, 'getPeer' | 'getAuthContext' | 'metadata'>;

const users = new WeakMap<PeerCertificate, string | undefined>();

export interface CallerOptions {
  /** Where brokers call: whether a certificate is that of one, which says by a header for whom it calls. */
  readonly isBroker?: ((certificate: PeerCertificate) => boolean) | undefined;
}

export function callerOf(call: Call, { isBroker }: CallerOptions = {}): GrpcCaller {
  const shown = { address: call.getPeer(), ...bearerToken(call) };
  const { sslPeerCertificate: certificate } = call.getAuthContext();
  if (certificate === undefined) return shown;
  if (isBroker?.(certificate) === true) {
    const [user] = call.metadata.get(ON_BEHALF_OF);
    return { ...shown, certificate, ...(user !== undefined && { user: String(user) }) };
  }
  if (!users.has(certificate)) users.set(certificate, userOf(certificate));
  const user = users.get(certificate);
  return { ...shown, certificate, ...(user !== undefined && { user }) };
}

/**
 * Where brokers call, they do what clients do only for somebody who looks at a console.
 *
 * @throws BellwetherError INVALID_REQUEST for a client that has taken the address for one of its own
 */
export function checkListener({ metadata }: Pick<Call, 'metadata'>, { isBroker }: CallerOptions): void {
  if (isBroker === undefined || metadata.get(ON_BEHALF_OF).length > 0) return;
  const message =
    'only brokers are served here, it is a --peer-listen address: connect to what --listen names';
  throw new BellwetherError('INVALID_REQUEST', message);
}

/** Has the certificate of each connection read once: grpc-js asks for it with every call. */
export function readCertificatesOnce(server: Server): void {
  server.on('secureConnection', (socket) => {
    const certificate = socket.getPeerCertificate(true);
    socket.getPeerCertificate = () => certificate;
  });
}

/** Refuses every call, unread, of whoever has shown no certificate that is trusted. */
export const onlyTrusted: ServerInterceptor = (_method, call) => {
  if (call.getAuthContext().sslPeerCertificate !== undefined) return new ServerInterceptingCall(call);
  const text = 'brokers take calls only from whoever shows a certificate that their CA has signed';
  const refusal = toServiceError(new BellwetherError('CERTIFICATE_REFUSED', text));
  return new ServerInterceptingCall(call, { start: () => call.sendStatus(refusal) });
};
