/**
 * Classifies gRPC statuses that have no Bellwether error details. grpc-js generates such statuses for connection
 * failures and expired deadlines. Proxies can also return such statuses.
 */
import type { Metadata } from '@grpc/grpc-js';
import { BellwetherError, type Reason } from '../errors/bellwether-error.js';
import { GRPC_CODE } from '../errors/error-table.js';

/** The status of a call, as reported by a grpc-js 1.14 client. */
export interface PlainStatus {
  readonly code: number;
  readonly details: string;
  readonly metadata: Metadata;
}

/**
 * Prefixes of the status details that grpc-js 1.14 reports for a call that was never sent. The causes are:
 * - No subchannel was ready (load-balancer-pick-first.ts).
 * - Name resolution failed (resolver-dns.ts).
 * - The channel was closed (internal-channel.ts).
 */
const NEVER_SENT = [
  'No connection established',
  'Name resolution failed',
  'Channel closed before call started',
] as const;

/**
 * Status details that grpc-js reports for REFUSED_STREAM (subchannel-call.ts). A broker refuses a stream if it is
 * shutting down or the connection has too many streams. HTTP/2 guarantees that the request was not processed (RFC
 * 9113, sections 6.8 and 8.7).
 */
const STREAM_REFUSED = 'Stream refused by server';

/**
 * Status details that grpc-js reports if a request could not be serialized (client.ts). The request was never sent.
 */
const NOT_SERIALIZED = 'Request message serialization failure';

/**
 * Status details that grpc-js reports if a connection has run out of stream IDs. HTTP/2 allows 2^30 client streams
 * per connection (RFC 9113, section 5.1.1). grpc-js does not reconnect when the IDs are exhausted.
 */
const NO_STREAM_LEFT =
  'Received RST_STREAM with code 2 triggered by internal client error: No stream ID is available';

/** Status details that grpc-js reports if a message exceeds the receive size limit (stream-decoder.ts). */
const MESSAGE_TOO_LARGE = 'Received message larger than max';

/**
 * Converts a gRPC status that has no Bellwether error details to a `BellwetherError`. The outcome is NOT_APPLIED if
 * the status proves that the request was not processed. Otherwise the outcome is UNKNOWN.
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
 * Adds a troubleshooting hint to a connection error message. Hints cover two common mistakes: using the wrong CA,
 * and connecting to a port that is not a client listener.
 */
function withHint(code: number, text: string): string {
  if (UNKNOWN_CA.test(text))
    return `${text} (the server certificate is signed by an untrusted CA: check that the client and the server use the same ca.crt)`;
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
 * Classifies a RESOURCE_EXHAUSTED status. The client and the broker report an oversized message with the same text.
 * A status from the broker means that the request was too large and was not processed. A status from the local
 * client means that the request was processed but the response was too large.
 */
function classifyResourceExhausted(status: PlainStatus): Reason {
  if (!status.details.startsWith(MESSAGE_TOO_LARGE)) return 'CONNECTION_LOST';
  return isLocalStatus(status, MESSAGE_TOO_LARGE) ? 'INTERNAL' : 'RECORD_BATCH_TOO_LARGE';
}

/**
 * Returns whether a status has the given prefix and was generated by the local grpc-js client. A locally generated
 * status has no headers. A status received from the network has at least a content-type header.
 */
function isLocalStatus(status: PlainStatus, prefix: string): boolean {
  return status.details.startsWith(prefix) && Object.keys(status.metadata.getMap()).length === 0;
}
