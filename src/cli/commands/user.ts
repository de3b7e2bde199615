/**
 * `bellwether user` and `bellwether token`: manage users, their passwords and their authentication tokens.
 */
import { createReadStream } from 'node:fs';
import type { Command } from 'commander';
import { integer, nonEmpty } from '../base/arguments.js';
import { type Context, withClient, withClientFlags } from '../base/client-command.js';
import { BYTES_PER_SECOND_MIN, PASSWORD_BYTES_MAX } from '../../base/limits.js';
import type { CliIo } from '../base/io.js';
import { warnIfAuthorizationDisabled } from './grant.js';

const USER = ['<user>', 'user name', nonEmpty] as const;

export function addUserCommand(program: Command, io: CliIo): void {
  const user = program.command('user').description('Add, remove and list users, and set their passwords.');
  withClientFlags(user.command('add'))
    .description(
      'Add a user with no permissions. The user "anonymous" represents clients without a token or certificate.',
    )
    .argument(...USER)
    .option(
      '--bytes-per-second <n>',
      `per-broker throughput quota in bytes per second: at least ${BYTES_PER_SECOND_MIN}, or 0 for unlimited (default)`,
      integer(0, Number.MAX_SAFE_INTEGER),
    )
    .action((name: string, { bytesPerSecond }: { readonly bytesPerSecond?: number }, command: Command) =>
      withClient(io, command, async (context) => {
        const { admin } = context.client;
        const isKnown = (await admin.listUsers()).users.some(({ user }) => user === name);
        await admin.addUser(name, bytesPerSecond === undefined ? {} : { bytesPerSecond });
        await report(context, { user: name, added: !isKnown });
      }),
    );
  withClientFlags(user.command('remove'))
    .description(
      "Remove a user. Deletes the user's tokens and grants, and closes the user's open streams and connections.",
    )
    .argument(...USER)
    .action((name: string, _flags: unknown, command: Command) =>
      withClient(io, command, async (context) => {
        await context.client.admin.removeUser(name);
        await report(context, { user: name, removed: true });
      }),
    );
  withClientFlags(user.command('list'))
    .description('List all users with their token IDs and quotas.')
    .action((_flags: unknown, command: Command) => withClient(io, command, printUsers));
  addPasswordCommands(user, io);
}

function addPasswordCommands(user: Command, io: CliIo): void {
  withClientFlags(user.command('set-password'))
    .description("Set the SASL password for a user's Kafka clients. Reads the password from stdin or a file.")
    .argument(...USER)
    .option('--password-file <file>', 'file that contains the password (default: stdin)', nonEmpty)
    .action(async (name: string, { passwordFile }: { readonly passwordFile?: string }, command: Command) => {
      if (passwordFile === undefined && io.isStdinTty === true)
        command.error(
          'error: a terminal would display the password: pipe it to stdin, or use --password-file',
        );
      const password = await readPassword(
        passwordFile === undefined ? io.stdin : createReadStream(passwordFile),
      ).catch((error: unknown) =>
        command.error(
          `error: cannot read the password: ${error instanceof Error ? error.message : String(error)}`,
        ),
      );
      await withClient(io, command, async (context) => {
        await context.client.admin.setPassword(name, password);
        await report(context, { user: name, password_set: true });
      });
    });
  withClientFlags(user.command('delete-password'))
    .description("Delete a user's password and close the connections that were authenticated with it.")
    .argument(...USER)
    .action((name: string, _flags: unknown, command: Command) =>
      withClient(io, command, async (context) => {
        await context.client.admin.deletePassword(name);
        await report(context, { user: name, password_deleted: true });
      }),
    );
}

/** Reads a UTF-8 password and removes one trailing line break. */
async function readPassword(input: AsyncIterable<Uint8Array>): Promise<string> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of input) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > PASSWORD_BYTES_MAX + '\r\n'.length)
      throw new Error(`it is longer than ${PASSWORD_BYTES_MAX} bytes`);
  }
  return new TextDecoder('utf-8', { fatal: true }).decode(bytes).replace(/\r?\n$/, '');
}

async function printUsers(context: Context): Promise<void> {
  const { users, rightsHold } = await context.client.admin.listUsers();
  const rows = users.map(({ user, tokens, grants, bytesPerSecond }) => {
    return [user, tokens.map(({ id }) => id), grants.length, bytesPerSecond];
  });
  const documents = users.map(({ user, tokens, grants, bytesPerSecond }) => ({
    user,
    bytes_per_second: bytesPerSecond,
    tokens: tokens.map(({ id, createdMs }) => ({ id, created_ms: createdMs })),
    grant_count: grants.length,
  }));
  await context.print({
    document: { users: documents, rights_hold: rightsHold },
    sections: [{ name: 'user', head: ['user', 'tokens', 'grant_count', 'bytes_per_second'], rows }],
  });
  await warnIfAuthorizationDisabled(context, rightsHold);
}

export function addTokenCommand(program: Command, io: CliIo): void {
  const token = program.command('token').description('Create and revoke authentication tokens.');
  withClientFlags(token.command('create'))
    .description(
      'Create and print an authentication token for a user. The token is shown only once, so redirect the output to a file.',
    )
    .argument(...USER)
    .action((name: string, _flags: unknown, command: Command) =>
      withClient(io, command, async ({ client, print }) => {
        const { id, token } = await client.admin.createToken(name);
        const sections = [{ name: 'token', head: ['token'], rows: [[token]] }];
        await print({ document: { user: name, id, token }, sections, prose: `${token}\n` });
        await io.stderr.write(
          `bellwether: created token ${id} for user ${name}; run "token revoke ${name} ${id}" to revoke it\n`,
        );
      }),
    );
  withClientFlags(token.command('revoke'))
    .description(
      'Revoke a token and close all streams and connections that were authenticated with the token.',
    )
    .argument(...USER)
    .argument('<id>', 'token ID, as shown by "user list"', nonEmpty)
    .action((name: string, id: string, _flags: unknown, command: Command) =>
      withClient(io, command, async (context) => {
        await context.client.admin.revokeToken(name, id);
        await report(context, { user: name, token: id, revoked: true });
      }),
    );
}

async function report({ print }: Context, document: Record<string, string | boolean>): Promise<void> {
  const sections = [{ name: 'user', head: Object.keys(document), rows: [Object.values(document)] }];
  await print({ document, sections });
}
