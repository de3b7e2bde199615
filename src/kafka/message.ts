/**
 * Decodes Kafka requests and encodes Kafka responses. A request or response consists of a header and a message
 * body.
 */

import { API_VERSIONS } from './protocol/apis.js';
import { invariant } from '../base/invariant.js';
import { KAFKA_ERROR } from './protocol/error-codes.js';
import type { ApiHandler } from './handlers/handler.js';
import { SASL_AUTHENTICATE } from './protocol/sasl-apis.js';
import { codecOf, type Shape, type ValueOf } from './protocol/schema.js';
import { API_HANDLERS } from './api-handlers.js';
import { MalformedMessageError, WireReader, WireWriter } from './protocol/wire.js';

export interface Request {
  readonly handler: ApiHandler;
  /** API version in the request header. */
  readonly requestedVersion: number;
  /** API version used for the response. */
  readonly version: number;
  readonly correlationId: number;
  /** The `client.id` from the request header, or an empty string if it is null. */
  readonly clientId: string;
  readonly isFlexible: boolean;
  readonly body: WireReader;
  /** Whether the frame is a raw SASL token. Neither the request nor its response has a header. */
  readonly isRawSaslToken?: true;
}

/** Wraps a raw SASL token (SaslHandshake v0) in a SaslAuthenticate request. */
export function readRawSaslToken(frame: Buffer): Request {
  const handler = API_HANDLERS.get(SASL_AUTHENTICATE.key);
  invariant(handler !== undefined, 'no request handler is registered for SaslAuthenticate');
  const size = Buffer.alloc(4);
  size.writeInt32BE(frame.length);
  const body = new WireReader(Buffer.concat([size, frame]));
  return {
    handler,
    requestedVersion: 0,
    version: 0,
    correlationId: 0,
    clientId: '',
    isFlexible: false,
    body,
    isRawSaslToken: true,
  };
}

/**
 * Parses the request header of a frame.
 *
 * @throws MalformedMessageError if the header is malformed or the API key or version is unsupported
 */
export function readRequest(frame: Buffer): Request {
  const reader = new WireReader(frame);
  const key = reader.int16();
  const requestedVersion = reader.int16();
  const correlationId = reader.int32();
  const handler = API_HANDLERS.get(key);
  if (handler === undefined) throw new MalformedMessageError(`unsupported API key ${String(key)}`);
  const { versions, flexible } = handler.api;
  const isSupported = requestedVersion >= versions[0] && requestedVersion <= versions[1];
  // A client sends ApiVersions before it knows which versions the broker supports. If the request version is
  // unsupported, send a version 0 response that lists the supported versions.
  if (!isSupported && key === API_VERSIONS.key) {
    return {
      handler,
      requestedVersion,
      version: 0,
      correlationId,
      clientId: '',
      isFlexible: false,
      body: new WireReader(Buffer.alloc(0)),
    };
  }
  if (!isSupported)
    throw new MalformedMessageError(
      `unsupported version ${String(requestedVersion)} of API key ${String(key)}`,
    );
  const isFlexible = requestedVersion >= flexible;
  const clientId = reader.take(Math.max(0, reader.int16())).toString();
  if (isFlexible) skipTags(reader);
  return {
    handler,
    requestedVersion,
    version: requestedVersion,
    correlationId,
    clientId,
    isFlexible,
    body: reader,
  };
}

function skipTags(reader: WireReader): void {
  const count = reader.uvarint();
  reader.reserveElements(count);
  for (let i = 0; i < count; i++) {
    reader.uvarint();
    reader.take(reader.uvarint());
  }
}

/**
 * Decodes the body of a request.
 *
 * @throws MalformedMessageError if the body is malformed
 */
export function decodeRequestBody({ handler, version, requestedVersion, body }: Request): ValueOf<Shape> {
  return version === requestedVersion ? codecOf(handler.api, version).request.read(body) : {};
}

/** Encodes a response frame as a list of buffers. */
export function encodeResponse(request: Request, response: ValueOf<Shape>): readonly Uint8Array[] {
  const { handler, version, correlationId, isFlexible } = request;
  if (request.isRawSaslToken === true)
    return encodeRawSaslToken(response as ValueOf<typeof SASL_AUTHENTICATE.response>);
  const writer = new WireWriter();
  const size = writer.reserveInt32();
  writer.int32(correlationId);
  // The ApiVersions response header never has tagged fields, because the client must parse it before it knows which
  // versions are flexible.
  if (isFlexible && handler.api.key !== API_VERSIONS.key) writer.uvarint(0);
  codecOf(handler.api, version).response.write(writer, response);
  const pieces = writer.finish();
  size(writer.size - 4);
  return pieces;
}

/**
 * Encodes a raw SASL token (SaslHandshake v0). This format cannot carry an error, so a failed authentication closes
 * the connection without a response.
 */
function encodeRawSaslToken({
  errorCode,
  authBytes,
}: ValueOf<typeof SASL_AUTHENTICATE.response>): readonly Uint8Array[] {
  if (errorCode !== KAFKA_ERROR.NONE) return [];
  const writer = new WireWriter();
  writer.int32(authBytes.length);
  writer.bytes(authBytes);
  return writer.finish();
}
