/** The call that carries entries from one broker to another, at both ends of a direct connection (ADR 24). */

import { connect, Socket } from 'node:net';
import {
  type AppendEntriesRequest,
  type AppendEntriesResponse,
  RaftServiceService,
} from '../../../gen/bellwether/raft/v1/raft_service.js';
import { LIMITS } from '../../broker/base/limits.js';
import { addressProblem, socketAddress } from '../../base/config.js';
import type { Tls } from '../../security/tls.js';
import { DirectStream } from '../direct/direct-stream.js';
import { APPEND_OPENING, CLIENT_PREFACE, headers, SERVER_OPENING } from '../direct/frames.js';
import { decodeAppendEntries, encodeAppendEntries } from './append-codec.js';
import { decodeAppendReplies, encodeAppendReplies } from './append-reply-codec.js';

export type AppendCall = DirectStream<AppendEntriesResponse, AppendEntriesRequest>;

/** A refused call just ends. The heartbeat call to the same peer is refused too, and is told why. */
export function dialAppends(address: string, tls: Tls | undefined): AppendCall {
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
    decode: decodeAppendReplies,
    bufferBytesMax: LIMITS.peerBufferBytesMax,
  });
}

/** Peers announce their addresses, and node:net throws at a malformed one: that is a failed dial like any other. */
function socketTo(address: string, tls: Tls | undefined): Socket {
  if (addressProblem(address) !== undefined) return new Socket().destroy();
  return tls?.connect(address) ?? connect(socketAddress(address));
}

/** @param socket - Has `APPEND_OPENING` unread. */
export function acceptAppends(
  socket: Socket,
  onThrown: (error: unknown) => void,
): DirectStream<AppendEntriesRequest, AppendEntriesResponse> {
  socket.read(CLIENT_PREFACE.length);
  socket.write(SERVER_OPENING);
  return new DirectStream(socket, {
    encode: (replies) => [encodeAppendReplies(replies)],
    decode: decodeAppendEntries,
    bufferBytesMax: LIMITS.peerBufferBytesMax,
    onThrown,
  });
}
