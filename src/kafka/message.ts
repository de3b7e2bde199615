/** A request as it came, and its answer as it goes: header, then message. */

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
  /** Version that the client asked for. */
  readonly asked: number;
  /** Version in which it is answered. */
  readonly version: number;
  readonly correlationId: number;
  /** What the client calls itself; empty for nothing. */
  readonly clientId: string;
  readonly isFlexible: boolean;
  readonly body: WireReader;
  /** It came without a header, and its answer goes so. */
  readonly isBare?: true;
}

/** A message of a login that is nothing but the bytes of its mechanism. */
export function readBareToken(frame: Buffer): Request {
  const served = SERVED.get(SASL_AUTHENTICATE.key);
  invariant(served !== undefined, 'logins are served');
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

/** @throws MalformedMessageError for what is no request, or none that is served */
export function readRequest(frame: Buffer): Request {
  const reader = new WireReader(frame);
  const key = reader.int16();
  const asked = reader.int16();
  const correlationId = reader.int32();
  const served = SERVED.get(key);
  if (served === undefined) throw new MalformedMessageError(`API ${String(key)} is not served`);
  const { versions, flexible } = served.api;
  const isServed = asked >= versions[0] && asked <= versions[1];
  // Whoever asks for versions cannot know them yet: the first one says which there are.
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
    throw new MalformedMessageError(`API ${String(key)} is not served in version ${String(asked)}`);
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

/** @throws MalformedMessageError */
export function messageOf({ served, version, asked, body }: Request): ValueOf<Shape> {
  return version === asked ? codecOf(served.api, version).request.read(body) : {};
}

/** The frame of an answer, in pieces. */
export function framed(request: Request, response: ValueOf<Shape>): readonly Uint8Array[] {
  const { served, version, correlationId, isFlexible } = request;
  if (request.isBare === true) return framedToken(response as ValueOf<typeof SASL_AUTHENTICATE.response>);
  const writer = new WireWriter();
  const size = writer.reserveInt32();
  writer.int32(correlationId);
  // An answer to ApiVersions must be legible to those who do not know what is flexible here.
  if (isFlexible && served.api.key !== API_VERSIONS.key) writer.uvarint(0);
  codecOf(served.api, version).response.write(writer, response);
  const pieces = writer.finish();
  size(writer.size - 4);
  return pieces;
}

/** A login that failed has no answer then: the connection ends. */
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
