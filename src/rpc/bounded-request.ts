/**
 * Limits the number of protobuf fields in a request, and enforces the limit before decoding. A maximum-size message
 * can contain millions of empty records or names. Decoding that many objects would block the event loop for
 * seconds.
 */

import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import { BellwetherError } from '../errors/bellwether-error.js';

/** Maximum number of fields in a request, including the fields of its records. Limits decoding to about 200 ms. */
export const REQUEST_FIELDS_MAX = 250_000;

/**
 * Fields are counted only in requests larger than this size. A field takes at least two bytes, so smaller requests
 * cannot exceed the field limit.
 */
const COUNTED_BYTES_MIN = 2 * REQUEST_FIELDS_MAX;

/** A tree of the field numbers that contain nested messages. */
export interface NestedFields {
  readonly [field: number]: NestedFields;
}

/**
 * The nested message fields of each client request, by method path. Fields of nested messages count toward the
 * limit.
 */
export const REQUEST_NESTED_FIELDS: Readonly<Record<string, NestedFields>> = {
  '/bellwether.v1.AdminService/AlterTopicConfig': { 2: {} },
  '/bellwether.v1.AdminService/CreateTopic': { 4: {} },
  '/bellwether.v1.LogService/Produce': { 4: { 4: {} } },
  '/bellwether.v1.OffsetService/CommitOffsets': { 2: {} },
  '/bellwether.v1.OffsetService/DeleteOffsets': { 2: {} },
  '/bellwether.v1.OffsetService/FetchOffsets': { 2: {} },
  '/bellwether.v1.UserService/ChangeGrants': { 2: {}, 3: {} },
};

/**
 * Path prefix of the inter-broker methods. Inter-broker streams are exempt from the field limit because one message
 * can cover thousands of Raft groups.
 */
const INTER_BROKER_PATH_PREFIX = '/bellwether.raft.';

const WIRE = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;

/** Returns a copy of a gRPC service definition that enforces the field limit before decoding each request. */
export function boundedService<S extends ServiceDefinition>(definition: S): S {
  const methods = Object.entries(definition).map(([name, method]) => [name, bounded(method)]);
  return Object.fromEntries(methods) as S;
}

function bounded<Req, Res>(method: MethodDefinition<Req, Res>): MethodDefinition<Req, Res> {
  if (method.requestStream && method.path.startsWith(INTER_BROKER_PATH_PREFIX)) return method;
  const nested = REQUEST_NESTED_FIELDS[method.path];
  return {
    ...method,
    // grpc-js would report an exception from the deserializer as INTERNAL. Return the error instead, and let the
    // adapter throw it in `checkRequest`.
    requestDeserialize: (bytes) =>
      bytes.length > COUNTED_BYTES_MIN && countFields(bytes, REQUEST_FIELDS_MAX, nested) > REQUEST_FIELDS_MAX
        ? (tooManyFields() as Req)
        : method.requestDeserialize(bytes),
  };
}

function tooManyFields(): BellwetherError {
  const max = String(REQUEST_FIELDS_MAX);
  return new BellwetherError(
    'INVALID_REQUEST',
    `the request has more than ${max} fields: split it into smaller requests`,
    {
      metadata: { fields_max: max },
    },
  );
}

/**
 * Throws if the request exceeded the field limit. In that case, the deserializer returned a `BellwetherError`
 * instead of a request.
 */
export function checkRequest(request: unknown): void {
  if (request instanceof BellwetherError) throw request;
}

/**
 * Counts the fields of a protobuf message, including the fields of the nested messages listed in `nested`. Stops
 * when the count exceeds `max`. Also stops at malformed bytes, and leaves the error to the decoder.
 */
function countFields(bytes: Uint8Array, max: number, nested: NestedFields = {}): number {
  let count = 0;
  let at = 0;
  while (at < bytes.length && count <= max) {
    const tag = varintAt(bytes, at);
    at = tag.end;
    count += 1;
    switch (tag.value & 7) {
      case WIRE.varint:
        at = varintAt(bytes, at).end;
        break;
      case WIRE.fixed64:
        at += 8;
        break;
      case WIRE.fixed32:
        at += 4;
        break;
      case WIRE.bytes: {
        const size = varintAt(bytes, at);
        at = size.end + size.value;
        const inner = nested[tag.value >>> 3];
        if (inner !== undefined) count += countFields(bytes.subarray(size.end, at), max - count, inner);
        break;
      }
      default:
        return count;
    }
  }
  return count;
}

/** Returns the low 32 bits of a varint and the position after it. */
function varintAt(bytes: Uint8Array, start: number): { readonly value: number; readonly end: number } {
  let value = 0;
  let at = start;
  for (let shift = 0; at < bytes.length; shift += 7) {
    const byte = bytes[at] ?? 0;
    at += 1;
    if (shift < 32) value |= (byte & 0x7f) << shift;
    if (byte < 0x80) break;
  }
  return { value: value >>> 0, end: at };
}
