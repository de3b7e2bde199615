/** HTTP/2 framing (RFC 9113) for a connection that carries exactly one gRPC call. */

import { varintSize, writeVarint } from '../../wire/protobuf.js';

export const FRAME_HEADER_BYTES = 9;
/** Size of the gRPC message prefix, which contains the compression flag and the message length. */
export const MESSAGE_PREFIX_BYTES = 5;
export const SETTING_BYTES = 6;

export const FRAME = { DATA: 0, HEADERS: 1, RST_STREAM: 3, SETTINGS: 4, PING: 6, WINDOW_UPDATE: 8 } as const;
export const FLAG = { NONE: 0, ACK: 1, END_STREAM: 1, END_HEADERS: 4, PADDED: 8 } as const;
export const SETTING = { INITIAL_WINDOW_SIZE: 4, MAX_FRAME_SIZE: 5 } as const;
export const STREAM = { CONNECTION: 0, CALL: 1 } as const;

/**
 * HTTP/2 defaults for the window size and the maximum frame size. The defaults apply until the remote side's
 * SETTINGS frame arrives.
 */
export const WINDOW_BYTES_DEFAULT = 65_535;
export const FRAME_BYTES_DEFAULT = 16_384;

/**
 * Largest window size and frame size that HTTP/2 allows. A direct connection advertises these maximums and relies
 * on TCP for backpressure.
 */
export const WINDOW_BYTES_MAX = 2 ** 31 - 1;
export const FRAME_BYTES_MAX = 2 ** 24 - 1;

/** HPACK encoding constants from RFC 7541, sections 6.3, 6.2.2 and 5.1. */
const NO_DYNAMIC_TABLE = 0x20;
const LITERAL_FIELD = 0;
const LONG_STRING_BYTES = 127;

const OPEN_WINDOWS = Buffer.concat([
  frame(
    FRAME.SETTINGS,
    FLAG.NONE,
    STREAM.CONNECTION,
    Buffer.concat([
      setting(SETTING.INITIAL_WINDOW_SIZE, WINDOW_BYTES_MAX),
      setting(SETTING.MAX_FRAME_SIZE, FRAME_BYTES_MAX),
    ]),
  ),
  windowUpdate(STREAM.CONNECTION, WINDOW_BYTES_MAX - WINDOW_BYTES_DEFAULT),
]);

export const CLIENT_PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

/**
 * The first bytes sent on a direct connection. The PING payload identifies the AppendEntries call, so the broker
 * can route the connection without decoding HTTP/2 headers. A server that does not recognize the payload treats the
 * connection as ordinary HTTP/2.
 */
export const APPEND_OPENING = Buffer.concat([
  CLIENT_PREFACE,
  OPEN_WINDOWS,
  frame(FRAME.PING, FLAG.NONE, STREAM.CONNECTION, Buffer.from('appends1')),
]);

export const SERVER_OPENING = Buffer.concat([
  OPEN_WINDOWS,
  headers({ ':status': '200', 'content-type': 'application/grpc' }),
]);

export function frameHeader(type: number, flags: number, stream: number, sizeBytes: number): Buffer {
  const header = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
  header.writeUIntBE(sizeBytes, 0, 3);
  header[3] = type;
  header[4] = flags;
  header.writeUInt32BE(stream, 5);
  return header;
}

export function frame(
  type: number,
  flags: number,
  stream: number,
  payload: Buffer = Buffer.alloc(0),
): Buffer {
  return Buffer.concat([frameHeader(type, flags, stream, payload.length), payload]);
}

export function windowUpdate(stream: number, bytes: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(bytes);
  return frame(FRAME.WINDOW_UPDATE, FLAG.NONE, stream, payload);
}

/** Encodes the call's HEADERS frame without HPACK compression. */
export function headers(fields: Readonly<Record<string, string>>): Buffer {
  const literals = Object.entries(fields).flatMap((field) => [
    Buffer.of(LITERAL_FIELD),
    ...field.map(literal),
  ]);
  const block = Buffer.concat([Buffer.of(NO_DYNAMIC_TABLE), ...literals]);
  return frame(FRAME.HEADERS, FLAG.END_HEADERS, STREAM.CALL, block);
}

function literal(text: string): Buffer {
  const bytes = Buffer.from(text);
  if (bytes.length < LONG_STRING_BYTES) return Buffer.concat([Buffer.of(bytes.length), bytes]);
  const rest = Buffer.alloc(varintSize(bytes.length - LONG_STRING_BYTES));
  writeVarint(rest, 0, bytes.length - LONG_STRING_BYTES);
  return Buffer.concat([Buffer.of(LONG_STRING_BYTES), rest, bytes]);
}

function setting(id: number, value: number): Buffer {
  const bytes = Buffer.alloc(SETTING_BYTES);
  bytes.writeUInt16BE(id);
  bytes.writeUInt32BE(value, 2);
  return bytes;
}
