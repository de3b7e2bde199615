/** Decodes Kafka requests and encodes Kafka responses. Each consists of a header and a message body. */

import { API_VERSIONS } from './protocol/apis.js';
import { invariant } from '../base/invariant.js';
import { KAFKA_ERROR } from './protocol/error-codes.js';
import type { Served } from './handlers/handler.js';
import { SASL_AUTHENTICATE } from './protocol/login-apis.js';
import { codecOf, type Shape, type ValueOf } from './protocol/schema.js';
import { SERVED } from './served.js';
import { MalformedMessageError, WireReader, WireWriter } from './protocol/wire.js';

export interface Request {
  readonly served: Served;
  /** API version in the request header. */
  readonly asked: number;
  /** API version used for the response. */
  readonly version: number;
  readonly correlationId: number;
  /** The `client.id` from the request header, or an empty string if it is null. */
  readonly clientId: string;
  readonly isFlexible: boolean;
  readonly body: WireReader;
  /** Whether the frame is a raw SASL token. Neither the request nor its response has a header. */
  readonly isBare?: true;
}

/** Wraps a raw SASL token (SaslHandshake v0) in a SaslAuthenticate request. */
export function readBareToken(frame: Buffer): Request {
  const served = SERVED.get(SASL_AUTHENTICATE.key);
  invariant(served !== undefined, 'SaslAuthenticate must have a handler');
  const size = Buffer.alloc(4);
  size.writeInt32BE(frame.length);
  const body = new WireReader(Buffer.concat([size, frame]));
  return {
    served,
    asked: 0,
    version: 0,
    correlationId: 0,
    clientId: '',
    isFlexible: false,
    body,
    isBare: true,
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
  const asked = reader.int16();
  const correlationId = reader.int32();
  const served = SERVED.get(key);
  if (served === undefined) throw new MalformedMessageError(`unsupported API key ${String(key)}`);
  const { versions, flexible } = served.api;
  const isServed = asked >= versions[0] && asked <= versions[1];
  // A client cannot know the supported versions before its ApiVersions request. If it uses an unsupported version,
  // respond in version 0, which lists the supported ones.
  if (!isServed && key === API_VERSIONS.key) {
    return {
      served,
      asked,
      version: 0,
      correlationId,
      clientId: '',
      isFlexible: false,
      body: new WireReader(Buffer.alloc(0)),
    };
  }
  if (!isServed)
    throw new MalformedMessageError(`unsupported version ${String(asked)} of API key ${String(key)}`);
  const isFlexible = asked >= flexible;
  const clientId = reader.take(Math.max(0, reader.int16())).toString();
  if (isFlexible) skipTags(reader);
  return { served, asked, version: asked, correlationId, clientId, isFlexible, body: reader };
}

function skipTags(reader: WireReader): void {
  const count = reader.uvarint();
  reader.allowElements(count);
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
export function messageOf({ served, version, asked, body }: Request): ValueOf<Shape> {
  return version === asked ? codecOf(served.api, version).request.read(body) : {};
}

/** Encodes a response frame as a list of buffers. */
export function framed(request: Request, response: ValueOf<Shape>): readonly Uint8Array[] {
  const { served, version, correlationId, isFlexible } = request;
  if (request.isBare === true) return framedToken(response as ValueOf<typeof SASL_AUTHENTICATE.response>);
  const writer = new WireWriter();
  const size = writer.reserveInt32();
  writer.int32(correlationId);
  // The ApiVersions response header never has tagged fields, because the client must parse it before it knows which
  // versions are flexible.
  if (isFlexible && served.api.key !== API_VERSIONS.key) writer.uvarint(0);
  codecOf(served.api, version).response.write(writer, response);
  const pieces = writer.finish();
  size(writer.size - 4);
  return pieces;
}

/**
 * Encodes a raw SASL token. A failed authentication has no response in this mode; the connection is closed instead.
 */
function framedToken({
  errorCode,
  authBytes,
}: ValueOf<typeof SASL_AUTHENTICATE.response>): readonly Uint8Array[] {
  if (errorCode !== KAFKA_ERROR.NONE) return [];
  const writer = new WireWriter();
  writer.int32(authBytes.length);
  writer.bytes(authBytes);
  return writer.finish();
}
