/** A client that sends the messages of Kafka's protocol one by one, in any version, and whatever else it is given. */
import { connect, type Socket } from 'node:net';
import { once } from 'node:events';
import { type Api, codecOf, type Shape, type ValueOf } from '../../src/kafka/protocol/schema.js';
import { FrameReader } from '../../src/kafka/net/frame-reader.js';
import { WireReader, WireWriter } from '../../src/kafka/protocol/wire.js';
import { API_VERSIONS } from '../../src/kafka/protocol/apis.js';

export class RawClient {
  readonly socket: Socket;
  readonly #frames = new FrameReader();
  readonly #waiting: ((frame: Buffer) => void)[] = [];
  readonly #closed: ((error: Error) => void)[] = [];
  #correlationId = 0;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on('error', () => undefined);
    socket.once('close', () => {
      for (const reject of this.#closed) reject(new Error('the connection was closed'));
    });
    socket.on('data', (chunk: Buffer) => {
      this.#frames.take(chunk);
      for (let frame = this.#frames.first; frame !== undefined; frame = this.#frames.first) {
        const copy = Buffer.from(frame);
        this.#frames.shift();
        this.#waiting.shift()?.(copy);
      }
    });
  }

  static async open(address: string): Promise<RawClient> {
    const [host, port] = address.split(':');
    const socket = connect({ host: host ?? '', port: Number(port) });
    await once(socket, 'connect');
    return new RawClient(socket);
  }

  /** Resolves with the answer. Rejects when its correlation id is not that of the request: answers come in order. */
  async ask<Request extends Shape, Response extends Shape>(
    api: Api<Request, Response>,
    version: number,
    request: ValueOf<Request>,
  ): Promise<ValueOf<Response>> {
    const id = this.send(api, version, request);
    const reader = new WireReader(await this.answer());
    const answered = reader.int32();
    if (answered !== id) throw new Error(`answer ${answered} came for request ${id}`);
    if (version >= api.flexible && api.key !== API_VERSIONS.key) reader.uvarint();
    const response = codecOf(api, version).response.read(reader);
    if (reader.left > 0) throw new Error(`${reader.left} bytes follow the answer`);
    return response;
  }

  /** @returns The correlation id. */
  send<Request extends Shape>(api: Api<Request>, version: number, request: ValueOf<Request>): number {
    this.#correlationId += 1;
    const writer = new WireWriter();
    const size = writer.reserveInt32();
    writer.int16(api.key);
    writer.int16(version);
    writer.int32(this.#correlationId);
    writer.int16(-1);
    if (version >= api.flexible) writer.uvarint(0);
    codecOf(api, version).request.write(writer, request);
    const pieces = writer.finish();
    size(writer.size - 4);
    this.socket.write(Buffer.concat(pieces));
    return this.#correlationId;
  }

  /** The next frame that nobody waits for yet. */
  answer(): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      this.#waiting.push(resolve);
      this.#closed.push(reject);
    });
  }

  close(): void {
    this.socket.destroy();
  }
}
