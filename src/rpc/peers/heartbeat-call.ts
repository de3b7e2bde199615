/** The call that carries heartbeats to a peer, on a connection of grpc-js that the unary calls share. */

import type { ClientDuplexStream } from '@grpc/grpc-js';
import {
  type HeartbeatRequest,
  type HeartbeatResponse,
  RaftServiceClient,
} from '../../../gen/bellwether/raft/v1/raft_service.js';
import { LIMITS } from '../../broker/base/limits.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import { dialWith, type Tls } from '../../security/tls.js';
import { peerChannelOptions } from '../../wire/channel-options.js';
import { fromServiceError } from '../../wire/status.js';
import type { PeerCall } from './peer-stream.js';

/** Bytes of a heartbeat on the wire; an estimate. */
const HEARTBEAT_BYTES = 32;

export class HeartbeatCall implements PeerCall<HeartbeatRequest, HeartbeatResponse> {
  readonly #newClient: () => RaftServiceClient;
  readonly #client: RaftServiceClient;
  /** For unary calls, once the connection of the stream can carry no more. */
  #otherClient: RaftServiceClient | undefined;
  readonly #call: ClientDuplexStream<HeartbeatRequest, HeartbeatResponse>;

  /** Each call has a new client: grpc-js would put its own back-off on top of ours. */
  constructor(address: string, tls: Tls | undefined) {
    this.#newClient = () => {
      const { credentials, options } = dialWith(tls, address);
      return new RaftServiceClient(address, credentials, { ...peerChannelOptions(), ...options });
    };
    this.#client = this.#newClient();
    this.#call = this.#client.heartbeat();
  }

  /** For unary calls. */
  get client(): RaftServiceClient {
    return this.#otherClient ?? this.#client;
  }

  get bufferedBytes(): number {
    return this.#call.writableLength * HEARTBEAT_BYTES;
  }

  /** Moves the unary calls off the connection of `spent`; the stream stays on the one that it has. */
  renewClient(spent: RaftServiceClient): void {
    if (this.client !== spent) return;
    this.#otherClient?.close();
    this.#otherClient = this.#newClient();
  }

  onMessage(listener: (message: HeartbeatResponse) => void): void {
    this.#call.on('data', listener);
  }

  onClosed(listener: (error?: BellwetherError) => void): void {
    this.#call.on('error', (error: Error) => listener(fromServiceError(error)));
    this.#call.on('end', listener);
  }

  send(message: HeartbeatRequest): void {
    if (this.bufferedBytes + HEARTBEAT_BYTES > LIMITS.peerBufferBytesMax) this.close();
    else this.#call.write(message);
  }

  close(): void {
    this.#call.cancel();
    this.#client.close();
    this.#otherClient?.close();
  }
}
