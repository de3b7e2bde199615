/**
 * Decodes AppendEntries messages in parts of bounded size. The messages cannot have a field limit, because brokers of
 * every release may send tens of thousands of appends, entries or announcements in one message. Each part is a message
 * that the peer could have sent separately.
 */

import {
  AppendEntriesRequest,
  type AppendEntriesResponse,
  GroupAppend,
} from '../../../gen/bellwether/raft/v1/raft_service.js';
import {
  ELEMENT_FIELDS_MAX,
  FieldCursor,
  type MessagePart,
  type NestedFields,
  PART_FIELDS_MAX,
  splitMessage,
} from '../../wire/proto-fields.js';
import { SENDER_FIELDS } from '../bounded-request.js';
import type { DecodedPart } from '../direct/message-pacer.js';
import { decodeAppendEntries } from './append-codec.js';
import { decodeAppendReplies } from './append-reply-codec.js';

/** Field numbers from raft_service.proto. */
const APPENDS_FIELD = 2;
const ENTRIES_FIELD = 6;
const APPEND_FIELDS: NestedFields = { [ENTRIES_FIELD]: {} };
const REQUEST_FIELDS: NestedFields = {
  1: SENDER_FIELDS,
  [APPENDS_FIELD]: APPEND_FIELDS,
  3: { 6: {} },
  4: {},
};
const RESPONSE_FIELDS: NestedFields = { 1: {}, 2: {}, 3: SENDER_FIELDS };

/** Maximum number of entries in one append. A leader sends at most 1 MiB of payloads in an append. */
export const APPEND_ENTRIES_MAX = 1_048_576;
/** Maximum number of other fields in one append. The schema has six. */
const APPEND_HEADER_FIELDS_MAX = 64;

/** @throws an error if the message is malformed or one of its elements has too many fields */
export function* decodeRequestParts(bytes: Buffer): Generator<DecodedPart<AppendEntriesRequest>, void> {
  for (const part of splitMessage(bytes, REQUEST_FIELDS)) {
    const append = part.fields > PART_FIELDS_MAX ? appendIn(part.bytes) : undefined;
    if (append === undefined) yield decoded(part, decodeAppendEntries);
    else yield* splitAppend(append);
  }
}

/** @throws an error if the message is malformed or one of its elements has too many fields */
export function* decodeResponseParts(bytes: Buffer): Generator<DecodedPart<AppendEntriesResponse>, void> {
  for (const part of splitMessage(bytes, RESPONSE_FIELDS)) yield decoded(part, decodeAppendReplies);
}

function decoded<Message>(
  { bytes, fields }: MessagePart,
  decode: (bytes: Buffer) => Message,
): DecodedPart<Message> {
  if (fields > ELEMENT_FIELDS_MAX) throw new RangeError('an element of the message has too many fields');
  return { message: decode(bytes), fields };
}

/** Returns the encoded append in a part that has a single top-level field, or undefined for any other field. */
function appendIn(part: Buffer): Buffer | undefined {
  const field = new FieldCursor(part);
  field.next();
  return field.number === APPENDS_FIELD ? part.subarray(field.valueStart, field.end) : undefined;
}

/** Decodes an append with many entries as consecutive appends, as if the leader had pipelined them. */
function* splitAppend(bytes: Buffer): Generator<DecodedPart<AppendEntriesRequest>, void> {
  const header = headerOf(bytes);
  let { prevLogIndex, prevLogTerm } = header;
  for (const part of splitMessage(bytes, APPEND_FIELDS)) {
    const { entries } = decoded(part, (each) => GroupAppend.decode(each)).message;
    const last = entries.at(-1);
    if (last === undefined) continue;
    const appends = [{ ...header, prevLogIndex, prevLogTerm, entries }];
    yield { message: { ...AppendEntriesRequest.create(), appends }, fields: part.fields };
    prevLogIndex += entries.length;
    prevLogTerm = last.term;
  }
}

/** Decodes all fields of an append except its entries. They may precede or follow the entries. */
function headerOf(bytes: Buffer): GroupAppend {
  const header: Buffer[] = [];
  let entries = 0;
  for (const field = new FieldCursor(bytes); field.next();) {
    if (field.number === ENTRIES_FIELD) entries += 1;
    else header.push(bytes.subarray(field.start, field.end));
    if (entries > APPEND_ENTRIES_MAX || header.length > APPEND_HEADER_FIELDS_MAX)
      throw new RangeError('an append has too many fields');
  }
  return GroupAppend.decode(Buffer.concat(header));
}
