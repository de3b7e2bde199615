import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TLSSocket } from 'node:tls';
import { expect, it, onTestFinished, vi } from 'vitest';
import { APPEND_OPENING } from '../../src/rpc/direct/frames.js';
import { createGrpcServer } from '../../src/rpc/grpc-server.js';
import { brokerFiles } from '../../src/security/tls-files.js';
import { Tls } from '../../src/security/tls.js';
import { authority, brokerFolder } from '../security/certificates.js';

async function openTls(allowPlaintext: boolean): Promise<Tls> {
  const folder = await mkdtemp(join(tmpdir(), 'bellwether-'));
  const tls = await Tls.open(brokerFiles(await brokerFolder(folder, authority())), { allowPlaintext });
  onTestFinished(() => {
    tls.close();
    return rm(folder, { recursive: true });
  });
  return tls;
}

it.each(['plaintext', 'TLS', 'TLS or plaintext'])(
  'a %s listener calls admitConnection once per TCP connection, before reading from it',
  async (security) => {
    const tls = security === 'plaintext' ? undefined : await openTls(security !== 'TLS');
    const admitConnection = vi.fn<(socket: unknown) => boolean>(() => false);
    const server = createGrpcServer({ tls, admitConnection, onWarning: expect.fail });
    onTestFinished(() => server.close(0));
    const port = await server.bind('127.0.0.1:0');
    server.divert(APPEND_OPENING, () => expect.unreachable());
    await once(connect(port, '127.0.0.1').resume(), 'close');
    expect(admitConnection.mock.calls[0]?.[0]).not.toBeInstanceOf(TLSSocket);

    admitConnection.mockReturnValue(true);
    const session = connectHttp2(`http://127.0.0.1:${String(port)}`, {
      ...(security === 'TLS' && { createConnection: () => tls!.connect(`127.0.0.1:${String(port)}`) }),
    });
    await once(session, 'remoteSettings');
    session.destroy();
    expect(admitConnection).toHaveBeenCalledTimes(2);
  },
);

it('fails to bind if grpc-js does not expose its HTTP/2 servers', async () => {
  const server = createGrpcServer({ onWarning: expect.fail });
  onTestFinished(() => server.close(0));
  const keys = vi.spyOn(Reflect.get(server.server, 'http2Servers') as Map<object, object>, 'keys');
  keys.mockReturnValueOnce(new Map<object, object>().keys());
  await expect(server.bind('127.0.0.1:0')).rejects.toThrow("cannot enforce the listener's memory");
});
