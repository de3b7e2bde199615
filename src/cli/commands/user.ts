/** `bellwether user add|remove|list` and `bellwether token create|revoke`: who may show who it is. */
import type { Command } from 'commander';
import { integer, nonEmpty } from '../base/arguments.js';
import { type Context, withClient, withClientFlags } from '../base/client-command.js';
import { BYTES_PER_SECOND_MIN } from '../../base/limits.js';
import type { CliIo } from '../base/io.js';
import { noteWhetherRightsHold } from './grant.js';

const USER = ['<user>', 'name of the user', nonEmpty] as const;

export function addUserCommand(program: Command, io: CliIo): void {
  const user = program.command('user').description('Add, remove and list users.');
  withClientFlags(user.command('add'))
    .description(
      'Add a user, without rights; "anonymous" is whoever shows neither a token nor a certificate.',
    )
    .argument(...USER)
    .option(
      '--bytes-per-second <n>',
      `slow it down beyond these at each broker: from ${BYTES_PER_SECOND_MIN}, or 0 for never (default)`,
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
    .description('Remove a user with its tokens and grants; what it has open ends.')
    .argument(...USER)
    .action((name: string, _flags: unknown, command: Command) =>
      withClient(io, command, async (context) => {
        await context.client.admin.removeUser(name);
        await report(context, { user: name, removed: true });
      }),
    );
  withClientFlags(user.command('list'))
    .description('Show all users with their tokens.')
    .action((_flags: unknown, command: Command) => withClient(io, command, printUsers));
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
  await noteWhetherRightsHold(context, rightsHold);
}

export function addTokenCommand(program: Command, io: CliIo): void {
  const token = program
    .command('token')
    .description('Create and revoke tokens, by which users show who they are.');
  withClientFlags(token.command('create'))
    .description('Print a new token of a user. It cannot be shown again: redirect it into a file.')
    .argument(...USER)
    .action((name: string, _flags: unknown, command: Command) =>
      withClient(io, command, async ({ client, print }) => {
        const { id, token } = await client.admin.createToken(name);
        const sections = [{ name: 'token', head: ['token'], rows: [[token]] }];
        await print({ document: { user: name, id, token }, sections, prose: `${token}\n` });
        await io.stderr.write(`bellwether: token ${id} of ${name}; "token revoke ${name} ${id}" ends it\n`);
      }),
    );
  withClientFlags(token.command('revoke'))
    .description('Revoke a token; what it has open ends.')
    .argument(...USER)
    .argument('<id>', 'id of the token, as "user list" shows it', nonEmpty)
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
