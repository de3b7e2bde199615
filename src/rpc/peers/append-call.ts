/** The client and server sides of the AppendEntries call between brokers over a direct connection (ADR 24). */

import { connect, Socket } from 'node:net';
import {
  type AppendEntriesRequest,
  type AppendEntriesResponse,
  RaftServiceService,
} from '../../../gen/bellwether/raft/v1/raft_service.js';
import { LIMITS } from '../../broker/base/limits.js';
import { addressProblem, socketAddress } from '../../base/config.js';
import type { Tls } from '../../security/tls.js';
import { DirectStream, type DirectStreamOptions } from '../direct/direct-stream.js';
import { APPEND_OPENING, CLIENT_PREFACE, headers, SERVER_OPENING } from '../direct/frames.js';
import { encodeAppendEntries } from './append-codec.js';
import { decodeRequestParts, decodeResponseParts } from './append-parts.js';
import { encodeAppendReplies } from './append-reply-codec.js';

export type AppendCall = DirectStream<AppendEntriesResponse, AppendEntriesRequest>;

/**
 * Opens an AppendEntries call to a peer. If the peer rejects the call, the call closes without an error. The peer
 * also rejects the heartbeat call, and that call reports the reason.
 *
 * @param countsSilence - See `DirectStreamOptions`.
 */
export function dialAppends(
  address: string,
  tls: Tls | undefined,
  countsSilence?: () => boolean,
): AppendCall {
  const socket = socketTo(address, tls);
  const request = headers({
    ':method': 'POST',
    ':scheme': tls === undefined ? 'http' : 'https',
    ':path': RaftServiceService.appendEntries.path,
    ':authority': address,
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  socket.write(Buffer.concat([APPEND_OPENING, request]));
  return new DirectStream(socket, {
    encode: encodeAppendEntries,
    decode: decodeResponseParts,
    countsSilence,
    bufferBytesMax: LIMITS.peerBufferBytesMax,
  });
}

/**
 * Connects to a peer's advertised address. A malformed address is reported as a failed connection attempt instead
 * of an exception from node:net.
 */
function socketTo(address: string, tls: Tls | undefined): Socket {
  if (addressProblem(address) !== undefined) return new Socket().destroy();
  return tls?.connect(address) ?? connect(socketAddress(address));
}

/**
 * Accepts an AppendEntries call on a direct connection.
 *
 * @param socket - A socket whose unread data starts with `APPEND_OPENING`.
 */
export function acceptAppends(
  socket: Socket,
  onThrown: (error: unknown) => void,
  options: Pick<DirectStreamOptions<unknown, unknown>, 'countsSilence' | 'inbound'> = {},
): DirectStream<AppendEntriesRequest, AppendEntriesResponse> {
  socket.read(CLIENT_PREFACE.length);
  socket.write(SERVER_OPENING);
  return new DirectStream(socket, {
    encode: (replies) => [encodeAppendReplies(replies)],
    decode: decodeRequestParts,
    bufferBytesMax: LIMITS.peerBufferBytesMax,
    onThrown,
    ...options,
  });
}
