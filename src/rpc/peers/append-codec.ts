/**
 * Optimized codec for AppendEntries requests. These requests are on the hot path, because every record is sent to
 * each follower.
 *
 * The encoder does not copy large payloads. ts-proto would copy them four times: into a growing buffer, into the
 * enclosing message, out of that message and into a Buffer. The decoder reads log indexes without the BigInt
 * conversion that ts-proto uses (wire/proto-reader.ts).
 *
 * Property tests verify that encoding and decoding match ts-proto.
 */

import {
  AppendEntriesRequest,
  type Entry,
  type GroupAppend,
} from '../../../gen/bellwether/raft/v1/raft_service.js';
import { invariant } from '../../base/invariant.js';
import { ProtoReader } from '../../wire/proto-reader.js';
import { numberFieldSize, varintSize, writeNumberField, writeVarint } from '../../wire/protobuf.js';

/** Protobuf field tags from raft_service.proto, computed as `field number << 3 | wire type`. */
const APPENDS_TAG = 0x12;
const APPEND_TAG = {
  GROUP_ID: 0x08,
  TERM: 0x10,
  PREV_LOG_INDEX: 0x18,
  PREV_LOG_TERM: 0x20,
  LEADER_COMMIT: 0x28,
  ENTRIES: 0x32,
  READ_ROUND: 0x38,
} as const;
const ENTRY_TAG = { TERM: 0x08, KIND: 0x10, PAYLOAD: 0x1a } as const;

const NO_BYTES = new Uint8Array(0);

/**
 * Minimum payload size for a zero-copy send. Copying a smaller payload is cheaper than writing a separate buffer.
 */
const ZERO_COPY_BYTES_MIN = 4_096;

/** Encodes a request as a list of buffers. Large payloads are included by reference. */
export function encodeAppendEntries(request: AppendEntriesRequest): Uint8Array[] {
  const others = encodeOthers(request);
  const sizes = request.appends.map(appendSize);
  let size = others.length;
  for (const appendBytes of sizes) size += 1 + varintSize(appendBytes) + appendBytes;
  for (const { entries } of request.appends) {
    for (const { payload } of entries) if (payload.length >= ZERO_COPY_BYTES_MIN) size -= payload.length;
  }
  const bytes = Buffer.allocUnsafe(size);
  bytes.set(others);
  const pieces: Uint8Array[] = [];
  let pieceStart = 0;
  let at = others.length;
  request.appends.forEach((append, i) => {
    at = writeAppendHead(bytes, at, append, sizes[i] ?? 0);
    for (const entry of append.entries) {
      at = writeEntryHead(bytes, at, entry);
      if (entry.payload.length >= ZERO_COPY_BYTES_MIN) {
        pieces.push(bytes.subarray(pieceStart, at), entry.payload);
        pieceStart = at;
      } else {
        bytes.set(entry.payload, at);
        at += entry.payload.length;
      }
    }
    at = writeNumberField(bytes, at, APPEND_TAG.READ_ROUND, append.readRound);
  });
  invariant(at === size, 'the encoded size of the AppendEntries request must match the computed size', {
    at,
    size,
  });
  if (pieceStart < size) pieces.push(pieceStart === 0 ? bytes : bytes.subarray(pieceStart));
  return pieces;
}

/** Encodes all fields other than `appends`. Most messages have no such fields. */
function encodeOthers({ sender, announcements, snapshots }: AppendEntriesRequest): Uint8Array {
  if (sender === undefined && announcements.length === 0 && snapshots.length === 0) return NO_BYTES;
  return AppendEntriesRequest.encode({ sender, appends: [], announcements, snapshots }).finish();
}

function appendSize(append: GroupAppend): number {
  let size =
    numberFieldSize(append.groupId) +
    numberFieldSize(append.term) +
    numberFieldSize(append.prevLogIndex) +
    numberFieldSize(append.prevLogTerm) +
    numberFieldSize(append.leaderCommit) +
    numberFieldSize(append.readRound);
  for (const entry of append.entries) {
    const bytes = entrySize(entry);
    size += 1 + varintSize(bytes) + bytes;
  }
  return size;
}

function entrySize({ term, kind, payload }: Entry): number {
  const numbers = numberFieldSize(term) + numberFieldSize(kind);
  return payload.length === 0 ? numbers : numbers + 1 + varintSize(payload.length) + payload.length;
}

/** Writes the fields of a GroupAppend that precede its entries. */
function writeAppendHead(bytes: Uint8Array, start: number, append: GroupAppend, size: number): number {
  bytes[start] = APPENDS_TAG;
  let at = writeVarint(bytes, start + 1, size);
  at = writeNumberField(bytes, at, APPEND_TAG.GROUP_ID, append.groupId);
  at = writeNumberField(bytes, at, APPEND_TAG.TERM, append.term);
  at = writeNumberField(bytes, at, APPEND_TAG.PREV_LOG_INDEX, append.prevLogIndex);
  at = writeNumberField(bytes, at, APPEND_TAG.PREV_LOG_TERM, append.prevLogTerm);
  return writeNumberField(bytes, at, APPEND_TAG.LEADER_COMMIT, append.leaderCommit);
}

/** Writes the fields of an entry that precede its payload bytes. */
function writeEntryHead(bytes: Uint8Array, start: number, entry: Entry): number {
  bytes[start] = APPEND_TAG.ENTRIES;
  let at = writeVarint(bytes, start + 1, entrySize(entry));
  at = writeNumberField(bytes, at, ENTRY_TAG.TERM, entry.term);
  at = writeNumberField(bytes, at, ENTRY_TAG.KIND, entry.kind);
  if (entry.payload.length === 0) return at;
  bytes[at] = ENTRY_TAG.PAYLOAD;
  return writeVarint(bytes, at + 1, entry.payload.length);
}

/**
 * Decodes an AppendEntries request.
 *
 * @throws the generated decoder's error if the bytes are malformed
 */
export function decodeAppendEntries(bytes: Uint8Array): AppendEntriesRequest {
  const reader = new ProtoReader(bytes);
  const end = bytes.length;
  const appends: GroupAppend[] = [];
  while (reader.isBefore(end)) {
    if (reader.number() === APPENDS_TAG) appends.push(readAppend(reader, reader.readFieldEnd(end)));
    else reader.requestFallback();
  }
  if (reader.needsFallback) return AppendEntriesRequest.decode(bytes);
  return { sender: undefined, appends, announcements: [], snapshots: [] };
}

function readAppend(reader: ProtoReader, end: number): GroupAppend {
  const entries: Entry[] = [];
  const append: GroupAppend = {
    groupId: 0,
    term: 0,
    prevLogIndex: 0,
    prevLogTerm: 0,
    leaderCommit: 0,
    entries,
    readRound: 0,
  };
  while (reader.isBefore(end)) {
    const tag = reader.number();
    if (tag === APPEND_TAG.ENTRIES) entries.push(readEntry(reader, reader.readFieldEnd(end)));
    else if (tag === APPEND_TAG.GROUP_ID) append.groupId = reader.number();
    else if (tag === APPEND_TAG.TERM) append.term = reader.int32();
    else if (tag === APPEND_TAG.PREV_LOG_INDEX) append.prevLogIndex = reader.number();
    else if (tag === APPEND_TAG.PREV_LOG_TERM) append.prevLogTerm = reader.int32();
    else if (tag === APPEND_TAG.LEADER_COMMIT) append.leaderCommit = reader.number();
    else if (tag === APPEND_TAG.READ_ROUND) append.readRound = reader.number();
    else reader.requestFallback();
  }
  reader.close(end);
  return append;
}

function readEntry(reader: ProtoReader, end: number): Entry {
  const entry: Entry = { term: 0, kind: 0, payload: NO_BYTES };
  while (reader.isBefore(end)) {
    const tag = reader.number();
    if (tag === ENTRY_TAG.TERM) entry.term = reader.int32();
    else if (tag === ENTRY_TAG.KIND) entry.kind = reader.int32();
    else if (tag === ENTRY_TAG.PAYLOAD) entry.payload = reader.bytes(end);
    else reader.requestFallback();
  }
  reader.close(end);
  return entry;
}
