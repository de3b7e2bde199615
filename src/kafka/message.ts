/**
 * Decodes Kafka requests and encodes Kafka responses. A request or response consists of a header and a message
 * body.
 */

import { API_VERSIONS, PRODUCE } from './protocol/apis.js';
import { JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP } from './protocol/group-apis.js';
import { invariant } from '../base/invariant.js';
import { KAFKA_ERROR } from './protocol/error-codes.js';
import type { ApiHandler } from './handlers/handler.js';
import { SASL_AUTHENTICATE } from './protocol/sasl-apis.js';
import { codecOf, readTags, type Shape, type ValueOf } from './protocol/schema.js';
import { API_HANDLERS } from './api-handlers.js';
import { MalformedMessageError, type Steps, WireReader, WireWriter } from './protocol/wire.js';

/** Maximum size of a request that contains no records. */
const CONTROL_REQUEST_BYTES_MAX = 16_777_216;

/**
 * Lower element limits, by API key, for requests whose arrays are processed in one step. A consumer group has at most
 * 10,000 members.
 */
const ELEMENTS_MAX_BY_API: ReadonlyMap<number, number> = new Map([
  [JOIN_GROUP.key, 100],
  [SYNC_GROUP.key, 10_000],
  [LEAVE_GROUP.key, 10_000],
]);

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
  checkSize(SASL_AUTHENTICATE.key, frame);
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
  checkSize(key, frame);
  reader.limitElements(ELEMENTS_MAX_BY_API.get(key) ?? Infinity);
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
  if (isFlexible) readTags(reader, [], {});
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

function checkSize(key: number, frame: Buffer): void {
  if (key !== PRODUCE.key && frame.length > CONTROL_REQUEST_BYTES_MAX)
    throw new MalformedMessageError(
      `request of ${String(frame.length)} bytes is too large for API key ${String(key)}`,
    );
}

/**
 * Decodes the body of a request.
 *
 * @throws MalformedMessageError if the body is malformed
 */
export function* decodeRequestBody({
  handler,
  version,
  requestedVersion,
  body,
}: Request): Steps<ValueOf<Shape>> {
  if (version !== requestedVersion) return {};
  const codec = codecOf(handler.api, version).request;
  return codec.steps === undefined ? codec.read(body) : yield* codec.steps.read(body);
}

/** Encodes a response frame as a list of buffers. */
export function* encodeResponse(request: Request, response: ValueOf<Shape>): Steps<readonly Uint8Array[]> {
  const { handler, version, correlationId, isFlexible } = request;
  if (request.isRawSaslToken === true)
    return encodeRawSaslToken(response as ValueOf<typeof SASL_AUTHENTICATE.response>);
  const writer = new WireWriter();
  const size = writer.reserveInt32();
  writer.int32(correlationId);
  // The ApiVersions response header never has tagged fields, because the client must parse it before it knows which
  // versions are flexible.
  if (isFlexible && handler.api.key !== API_VERSIONS.key) writer.uvarint(0);
  const codec = codecOf(handler.api, version).response;
  if (codec.steps === undefined) codec.write(writer, response);
  else yield* codec.steps.write(writer, response);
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
