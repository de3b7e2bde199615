/**
 * Locks a data directory by listening on a Unix domain socket. The kernel closes the socket when the process exits
 * for any reason. A crash can leave a stale socket file, but the lock is always released.
 *
 * The lock only excludes processes on the same machine.
 */
import { createHash } from 'node:crypto';
import { promises as fs } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';

import { errnoOf } from './storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/**
 * Maximum socket path length. The system limit is 104 bytes on macOS and 108 on Linux, including the terminating
 * NUL.
 */
const SOCKET_PATH_BYTES_MAX = 100;
/**
 * Maximum number of attempts to bind the lock socket. An attempt can fail if another process creates or removes the
 * socket concurrently.
 */
const ATTEMPTS_MAX = 5;

export interface DirectoryLock {
  /** Releases the lock. */
  release(): Promise<void>;
}

/**
 * Acquires the lock on an existing directory.
 *
 * @throws DATA_DIRECTORY_IN_USE if this process or another process holds the lock.
 * @throws DATA_DIRECTORY_UNUSABLE if the socket cannot be created.
 */
export async function lockDirectory(directory: string): Promise<DirectoryLock> {
  let server: Server | undefined;
  let location: SocketLocation | undefined;
  try {
    location = await locateSocket(directory);
    server = await takeSocket(location);
  } catch (error) {
    await location?.dispose();
    throw await lockError(directory, error);
  }
  if (server === undefined) {
    await location.dispose();
    throw new BellwetherError(
      'DATA_DIRECTORY_IN_USE',
      `the data directory ${directory} is in use by another broker`,
      { metadata: { directory } },
    );
  }
  const { dispose } = location;
  return { release: () => closeServer(server).then(dispose) };
}

/**
 * Creates the error for a directory that cannot be locked. If another user owns the directory, the error message
 * includes the owner's uid. This does not imply that the owner is running a broker.
 */
async function lockError(directory: string, cause: unknown): Promise<BellwetherError> {
  const errno = errnoOf(cause);
  const owner = await fs.stat(directory).then(
    ({ uid }) => uid,
    () => undefined,
  );
  const isForeign = (errno === 'EACCES' || errno === 'EPERM') && owner !== process.geteuid?.();
  const hint = isForeign
    ? `; it is owned by another user (uid ${String(owner)}), so start the broker as that user`
    : '';
  return new BellwetherError(
    'DATA_DIRECTORY_UNUSABLE',
    `the data directory ${directory} cannot be locked: ${errno}${hint}`,
    { metadata: { directory, errno }, cause },
  );
}

/** The location of a directory's lock socket. Call `dispose` when the path is no longer needed. */
interface SocketLocation {
  readonly path: string;
  /** Canonical name of the socket. All paths that resolve to the same directory produce the same name. */
  readonly name: string;
  readonly dispose: () => Promise<void>;
}

/**
 * Resolves the path of the lock socket. The socket is inside the data directory. A location that depends on the
 * user or the environment would let two brokers acquire the lock.
 *
 * If the path is too long for a socket, it is shortened through /proc/self/fd on Linux. On other platforms, the
 * socket is created in /tmp instead.
 */
async function locateSocket(directory: string): Promise<SocketLocation> {
  const real = await fs.realpath(directory);
  const inside = `${real}/lock.sock`;
  const noop = (): Promise<void> => Promise.resolve();
  if (Buffer.byteLength(inside) <= SOCKET_PATH_BYTES_MAX)
    return { path: inside, name: inside, dispose: noop };
  if (process.platform !== 'linux') {
    return { path: `/tmp/bellwether-${pathHash(real)}.sock`, name: inside, dispose: noop };
  }
  const handle = await fs.open(real);
  return {
    path: `/proc/self/fd/${String(handle.fd)}/lock.sock`,
    name: inside,
    dispose: () => handle.close(),
  };
}

function pathHash(path: string): string {
  return createHash('sha256').update(path).digest('hex').slice(0, 32);
}

/** Listens on the lock socket. Returns undefined if another process is already listening. */
async function takeSocket(location: SocketLocation): Promise<Server | undefined> {
  const { path } = location;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const server = await tryListen(path);
    if (server !== undefined) return server;
    if ((await probe(path)) === 'live') return undefined;
    if (!(await removeDeadSocket(location))) return undefined;
  }
  return undefined;
}

/**
 * Removes a stale lock socket. Without coordination, one process could remove the socket that another process has
 * just created. On Linux, a guard socket prevents this race. The guard is in the abstract namespace, so it leaves
 * no file behind.
 *
 * @returns False if another process is currently acquiring the lock.
 */
async function removeDeadSocket({ path, name }: SocketLocation): Promise<boolean> {
  const guard = process.platform === 'linux' ? await tryListen(`\0bellwether-${pathHash(name)}`) : undefined;
  if (process.platform === 'linux' && guard === undefined) return false;
  try {
    if ((await probe(path)) === 'dead') await fs.rm(path, { force: true });
    return true;
  } finally {
    if (guard !== undefined) await closeServer(guard);
  }
}

/** Returns a server that listens on `path`, or undefined if the address is in use. */
function tryListen(path: string): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => {
      socket.destroy();
    });
    // Keep the error handler registered after listening starts. A failed accept also emits an error event, which is
    // safe to ignore.
    server.on('error', (error) => {
      if (errnoOf(error) === 'EADDRINUSE') resolve(undefined);
      else reject(error);
    });
    server.listen(path, () => {
      // The lock must not keep an otherwise idle process alive.
      server.unref();
      resolve(server);
    });
  });
}

/**
 * Checks whether a process is listening on a socket. ECONNREFUSED proves that the socket is stale. Other errors,
 * such as a full backlog, can occur on a live socket.
 *
 * @throws EACCES or EPERM if the socket is not accessible.
 */
function probe(path: string): Promise<'live' | 'dead' | 'gone'> {
  return new Promise((resolve, reject) => {
    const socket = connect(path, () => {
      socket.destroy();
      resolve('live');
    });
    socket.once('error', (error) => {
      const errno = errnoOf(error);
      if (errno === 'EACCES' || errno === 'EPERM') reject(error);
      else resolve(errno === 'ECONNREFUSED' ? 'dead' : errno === 'ENOENT' ? 'gone' : 'live');
    });
  });
}

function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => {
      resolve();
    });
  });
}
