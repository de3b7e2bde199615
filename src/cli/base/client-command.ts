/** Common flags and client setup for all commands that connect to a cluster. */
import { readFile } from 'node:fs/promises';
import { Option } from 'commander';
import type { Command } from 'commander';
import { connect } from '../../client/index.js';
import type { BellwetherClient, ConnectOptions, RetryListener } from '../../client/index.js';
import { addressProblem, bootstrapBrokers, DEFAULT_BOOTSTRAP } from '../../base/config.js';
import { addresses, integer, nonEmpty } from './arguments.js';
import type { CliIo, CliOutput } from './io.js';
import { FORMATS, print } from './output.js';
import type { Format, Report } from './output.js';

const TIMEOUT_DEFAULT_MS = 10_000;
const TIMEOUT_MAX_MS = 3_600_000;

/** Delay in milliseconds before the command prints a "still retrying" notice on stderr. */
const RETRY_NOTICE_MS = 1_000;

/** The common client flags, as parsed by Commander. */
interface ClientFlags {
  readonly bootstrap?: readonly string[];
  readonly timeoutMs?: number;
  readonly tokenFile?: string;
  readonly output?: Format;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  /** Whether `--quiet` was given. Only some commands define this flag. */
  readonly quiet?: true;
}

/** The client, streams and output settings of a running command. */
export interface Context {
  readonly io: CliIo;
  readonly client: BellwetherClient;
  /** Timeout of each request in milliseconds, including retries. */
  readonly timeoutMs: number;
  readonly format: Format;
  readonly print: (report: Report) => Promise<void>;
}

/** Adds the common client flags. The flags can appear before or after the command name. */
export function withClientFlags(command: Command): Command {
  return command
    .option(
      '--bootstrap <host:port,...>',
      `bootstrap brokers (env BELLWETHER_BOOTSTRAP, default ${DEFAULT_BOOTSTRAP})`,
      addresses,
    )
    .option(
      '--timeout-ms <ms>',
      `request timeout, including retries: 1 to ${TIMEOUT_MAX_MS} (default ${TIMEOUT_DEFAULT_MS})`,
      integer(1, TIMEOUT_MAX_MS),
    )
    .option(
      '--tls-ca <file>',
      'CA certificate for verifying brokers over TLS (env BELLWETHER_TLS_CA)',
      nonEmpty,
    )
    .option('--tls-cert <file>', 'client certificate for mutual TLS (env BELLWETHER_TLS_CERT)', nonEmpty)
    .option('--tls-key <file>', 'private key of the client certificate (env BELLWETHER_TLS_KEY)', nonEmpty)
    .option('--token-file <path>', 'file that contains an authentication token (env BELLWETHER_TOKEN_FILE)')
    .addOption(new Option('--output <format>', 'output format (default table)').choices(FORMATS));
}

/** Runs `work` with a client that is configured from the command's flags. Always closes the client afterwards. */
export async function withClient(
  io: CliIo,
  command: Command,
  work: (context: Context) => Promise<void>,
): Promise<void> {
  const flags = mergedFlags(command);
  const format = flags.output ?? 'table';
  const timeoutMs = flags.timeoutMs ?? TIMEOUT_DEFAULT_MS;
  const client = await connect({
    ...(await connectionOptions(io, command)),
    timeoutMs,
    onRetry: flags.quiet === true ? () => undefined : retryNotice(io.stderr),
  });
  try {
    await work({ io, client, timeoutMs, format, print: (report) => print(io.stdout, format, report) });
  } finally {
    await client.close();
  }
}

/**
 * Returns a retry listener that prints one notice after `RETRY_NOTICE_MS` of retries. The notice shows the user
 * that the command is not hung.
 */
function retryNotice(err: CliOutput): RetryListener {
  let hasReported = false;
  return ({ reason, message }, elapsedMs) => {
    if (hasReported || elapsedMs < RETRY_NOTICE_MS) return;
    hasReported = true;
    const text = `bellwether: still retrying after ${(elapsedMs / 1000).toFixed(1)} s: ${reason}: ${message}\n`;
    // On a terminal, erase the status line before printing the notice.
    void err.write(err.isTty ? `\r\u001b[K${text}` : text).catch(() => undefined);
  };
}

/** Returns the bootstrap brokers, TLS files and token from the command's flags or the environment. */
export async function connectionOptions(
  io: CliIo,
  command: Command,
): Promise<Pick<ConnectOptions, 'brokers' | 'tls' | 'token'>> {
  const flags = mergedFlags(command);
  const brokers = flags.bootstrap ?? bootstrapOfEnvironment(io, command);
  const cluster = { brokers, ...tlsOptions(io, command) };
  const path = flags.tokenFile ?? io.env['BELLWETHER_TOKEN_FILE'];
  if (path === undefined) return cluster;
  try {
    return { ...cluster, token: (await readFile(path, 'utf8')).trim() };
  } catch (error) {
    return command.error(
      `error: cannot read the token file: ${error instanceof Error ? error.message : String(error)}`,
    );
  }
}

/** Returns the `--output` format, for commands that do not use `withClient`. */
export function formatOf(command: Command): Format {
  return mergedFlags(command).output ?? 'table';
}

/**
 * Returns the TLS options from the flags, falling back to environment variables. The result is empty if no TLS file
 * is configured.
 */
function tlsOptions({ env }: CliIo, command: Command): Pick<ConnectOptions, 'tls'> {
  const { tlsCa, tlsCert, tlsKey } = mergedFlags(command);
  const files = {
    ca: tlsCa ?? env['BELLWETHER_TLS_CA'],
    cert: tlsCert ?? env['BELLWETHER_TLS_CERT'],
    key: tlsKey ?? env['BELLWETHER_TLS_KEY'],
  };
  const given = Object.entries(files).filter(([, path]) => path !== undefined && path !== '');
  return given.length === 0 ? {} : { tls: Object.fromEntries(given) };
}

/** Returns whether `--bootstrap` was given before or after the command name. Ignores BELLWETHER_BOOTSTRAP. */
export function hasBootstrapFlag(command: Command): boolean {
  return mergedFlags(command).bootstrap !== undefined;
}

/** Merges the flags of a command and its parent commands. The innermost command takes precedence. */
function mergedFlags(command: Command): ClientFlags {
  let flags: ClientFlags = {};
  for (let at: Command | null = command; at !== null; at = at.parent) {
    flags = { ...at.opts<ClientFlags>(), ...flags };
  }
  return flags;
}

/**
 * Returns the brokers in BELLWETHER_BOOTSTRAP, or the default bootstrap brokers if the variable is not set.
 *
 * @throws CommanderError if the variable is not a list of HOST:PORT addresses.
 */
function bootstrapOfEnvironment(io: CliIo, command: Command): readonly string[] {
  const brokers = bootstrapBrokers(undefined, io.env);
  const problem = brokers.map(addressProblem).find((text) => text !== undefined);
  if (problem === undefined) return brokers;
  return command.error(`error: environment variable BELLWETHER_BOOTSTRAP is invalid: ${problem}`);
}
