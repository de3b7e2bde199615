/**
 * Parses the message envelope `{src, dest, body: {type, msg_id, ...}}` and determines whether a reply can be sent.
 */
import { messageOf } from './maelstrom-errors.js';
import { memberSource } from './json-source.js';

/** A message with a valid `src` and `msg_id`. Both fields are required to send a reply. */
export interface Request {
  readonly src: string;
  /** Destination node ID. Undefined if `dest` is missing or not a string. */
  readonly dest: string | undefined;
  readonly msgId: number;
  /** Message type. Undefined if `body.type` is missing or not a string. */
  readonly type: string | undefined;
  /** Whether the message is a reply to an earlier message. */
  readonly isReply: boolean;
  readonly body: Readonly<Record<string, unknown>>;
  /** Returns the exact JSON source text of a body field, or undefined if the field is missing. */
  source(field: string): string | undefined;
}

/** Result of parsing a line: a request, or the reason why no reply can be sent. */
export type Envelope =
  | { readonly kind: 'request'; readonly request: Request }
  | { readonly kind: 'unanswerable'; readonly reason: string };

/** Parses one input line. Never throws. */
export function parseEnvelope(line: string): Envelope {
  let message: unknown;
  try {
    message = JSON.parse(line);
  } catch (error) {
    return unanswerable(`invalid JSON: ${messageOf(error)}`);
  }
  if (!isObject(message)) return unanswerable('message must be a JSON object');
  const { src, dest, body } = message;
  if (typeof src !== 'string') return unanswerable('src: must be a string');
  if (!isObject(body)) return unanswerable(`body: must be an object (from ${src})`);
  const { type, msg_id: msgId } = body;
  if (!isMsgId(msgId)) {
    return unanswerable(`body.msg_id: must be a non-negative integer (${label(type)} from ${src})`);
  }
  return {
    kind: 'request',
    request: {
      src,
      dest: typeof dest === 'string' ? dest : undefined,
      msgId,
      type: typeof type === 'string' ? type : undefined,
      isReply: isReplyType(type) || body['in_reply_to'] !== undefined,
      body,
      source: (field) => memberSource(line, ['body', field]),
    },
  };
}

/** Formats a request for log messages. */
export function describeRequest({ type, src, msgId }: Request): string {
  return `${label(type)} from ${src} (msg_id ${msgId})`;
}

/** Returns whether `value` is a JSON object, as opposed to an array, null or a primitive. */
export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isMsgId(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function isReplyType(type: unknown): boolean {
  return typeof type === 'string' && (type === 'error' || type.endsWith('_ok'));
}

function label(type: unknown): string {
  return typeof type === 'string' ? type : 'message without a type';
}

function unanswerable(reason: string): Envelope {
  return { kind: 'unanswerable', reason };
}
