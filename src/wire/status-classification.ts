/**
 * Classifies gRPC statuses that have no Bellwether error details. grpc-js generates such statuses for connection
 * failures and expired deadlines, and proxies can also return them.
 */
import type { Metadata } from '@grpc/grpc-js';
import { BellwetherError, type Reason } from '../errors/bellwether-error.js';
import { GRPC_CODE } from '../errors/error-table.js';

/** A status as grpc-js 1.14 reports it to a caller. */
export interface PlainStatus {
  readonly code: number;
  readonly details: string;
  readonly metadata: Metadata;
}

/**
 * Prefixes of the status details that grpc-js 1.14 reports for a call that was never sent: no subchannel was ready
 * (load-balancer-pick-first.ts), name resolution failed (resolver-dns.ts), or the channel was closed
 * (internal-channel.ts).
 */
const NEVER_SENT = [
  'No connection established',
  'Name resolution failed',
  'Channel closed before call started',
] as const;

/**
 * Status details that grpc-js reports for REFUSED_STREAM (subchannel-call.ts). The broker accepts no more requests
 * on the connection because it is shutting down or has too many streams. HTTP/2 guarantees that the request was not
 * processed (RFC 9113, sections 6.8 and 8.7).
 */
const STREAM_REFUSED = 'Stream refused by server';

/**
 * Status details that grpc-js reports if a request could not be serialized (client.ts). The request was never sent.
 */
const NOT_SERIALIZED = 'Request message serialization failure';

/**
 * Status details that grpc-js reports if a connection has run out of stream IDs. HTTP/2 allows 2^30 client streams
 * per connection (RFC 9113, section 5.1.1), and grpc-js keeps using the connection after that.
 */
const NO_STREAM_LEFT =
  'Received RST_STREAM with code 2 triggered by internal client error: No stream ID is available';

/** Status details that grpc-js reports if a message exceeds the receive size limit (stream-decoder.ts). */
const MESSAGE_TOO_LARGE = 'Received message larger than max';

/**
 * Converts a gRPC status without Bellwether error details to a `BellwetherError`. The outcome is NOT_APPLIED only
 * if the request definitely was not processed, and UNKNOWN otherwise.
 */
export function classifyStatus(status: PlainStatus): BellwetherError {
  // Remove the empty resolver note that grpc-js appends to connection errors.
  const text = status.details.replace(/\. Resolution note: *$/, '');
  const message = text === '' ? `gRPC status ${status.code}` : withHint(status.code, text);
  return new BellwetherError(reasonOf(status), message, {
    metadata: { grpc_code: String(status.code) },
    cause: status,
  });
}

/**
 * Returns whether a call failed because its connection has run out of stream IDs. The call was not sent, and
 * further calls need a new connection.
 */
export function isConnectionExhausted({ reason, message }: BellwetherError): boolean {
  return reason === 'CONNECTION_FAILED' && message.includes(NO_STREAM_LEFT);
}

/** Matches the OpenSSL errors for a certificate signed by an unknown CA. */
const UNKNOWN_CA =
  /self.signed certificate|unable to verify the first certificate|unable to get local issuer/;

/**
 * Adds a hint to the error message for two common mistakes: using the wrong CA, and connecting to a server that is
 * not a client listener.
 */
function withHint(code: number, text: string): string {
  if (UNKNOWN_CA.test(text))
    return `${text} (the server certificate is signed by an untrusted CA: check that both sides use the same ca.crt)`;
  if (code !== GRPC_CODE.UNIMPLEMENTED) return text;
  return `the address is not a Bellwether client listener (is it a --peer-listen address?): ${text}`;
}

function reasonOf(status: PlainStatus): Reason {
  switch (status.code) {
    case GRPC_CODE.UNAVAILABLE:
      return [...NEVER_SENT, STREAM_REFUSED].some((text) => isLocalStatus(status, text))
        ? 'CONNECTION_FAILED'
        : 'CONNECTION_LOST';
    case GRPC_CODE.CANCELLED:
      return 'CONNECTION_LOST';
    case GRPC_CODE.DEADLINE_EXCEEDED:
      return 'REQUEST_TIMEOUT';
    case GRPC_CODE.INVALID_ARGUMENT:
      return 'INVALID_REQUEST';
    case GRPC_CODE.UNIMPLEMENTED:
      return 'INVALID_REQUEST';
    case GRPC_CODE.RESOURCE_EXHAUSTED:
      return classifyResourceExhausted(status);
    case GRPC_CODE.INTERNAL:
      if (isLocalStatus(status, NOT_SERIALIZED)) return 'INVALID_REQUEST';
      if (isLocalStatus(status, NO_STREAM_LEFT)) return 'CONNECTION_FAILED';
      return /RST_STREAM|Connection dropped/.test(status.details) ? 'CONNECTION_LOST' : 'INTERNAL';
    default:
      return 'INTERNAL';
  }
}

/**
 * Classifies a RESOURCE_EXHAUSTED status. Both the client and the broker can report an oversized message with the
 * same text. If the broker reports it, the request was too large and was not processed. If the local client reports
 * it, the response was too large and the request was processed.
 */
function classifyResourceExhausted(status: PlainStatus): Reason {
  if (!status.details.startsWith(MESSAGE_TOO_LARGE)) return 'CONNECTION_LOST';
  return isLocalStatus(status, MESSAGE_TOO_LARGE) ? 'INTERNAL' : 'RECORD_BATCH_TOO_LARGE';
}

/**
 * Returns whether the local grpc-js client generated a status with the given prefix. A status from the network has
 * at least a content-type header, whereas a local one has no headers.
 */
function isLocalStatus(status: PlainStatus, prefix: string): boolean {
  return status.details.startsWith(prefix) && Object.keys(status.metadata.getMap()).length === 0;
}
