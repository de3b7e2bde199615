/** `bellwether grant`, `revoke` and `grants`: manage user permissions (ACLs). */
import { Argument, type Command } from 'commander';
import type { Grant } from '../../client/index.js';
import { nonEmpty } from '../base/arguments.js';
import { type Context, withClient, withClientFlags } from '../base/client-command.js';
import { type Right, PERMISSIONS } from '../../cluster/users.js';
import type { CliIo } from '../base/io.js';

export function addGrantCommands(program: Command, io: CliIo): void {
  withGrantArguments(program.command('grant'))
    .description('Grant a user a permission on topics, consumer groups or the cluster.')
    .action((user: string, right: Right, names: readonly string[], _flags: unknown, command: Command) =>
      withClient(io, command, async (context) => {
        await context.client.admin.grant(user, grantsOf(right, names));
        await printGrants(context, user);
      }),
    );
  withGrantArguments(program.command('revoke'))
    .description('Revoke permissions from a user. Specify each permission exactly as it was granted.')
    .action((user: string, right: Right, names: readonly string[], _flags: unknown, command: Command) =>
      withClient(io, command, async (context) => {
        await context.client.admin.revoke(user, grantsOf(right, names));
        await printGrants(context, user);
      }),
    );
  withClientFlags(program.command('grants'))
    .description('List the permissions granted to users.')
    .argument('[user]', 'show only this user (default: all)', nonEmpty)
    .action((user: string | undefined, _flags: unknown, command: Command) =>
      withClient(io, command, (context) => printGrants(context, user)),
    );
}

function withGrantArguments(command: Command): Command {
  return withClientFlags(command)
    .argument('<user>', 'user name', nonEmpty)
    .addArgument(new Argument('<right>', 'permission').choices(PERMISSIONS))
    .argument(
      '[names...]',
      'topic names, or consumer group names for the "use" permission; PREFIX* matches all names with that prefix',
    );
}

function grantsOf(right: Right, names: readonly string[]): Grant[] {
  return names.length === 0 ? [{ right }] : names.map((name) => ({ right, name }));
}

async function printGrants(context: Context, only: string | undefined): Promise<void> {
  const { users, rightsHold } = await context.client.admin.listUsers();
  const grants = users
    .filter(({ user }) => only === undefined || user === only)
    .flatMap(({ user, grants: of }) => of.map(({ right, name }) => ({ user, right, name: name ?? null })));
  const rows = grants.map(({ user, right, name }) => [user, right, name ?? undefined]);
  await context.print({
    document: { grants, rights_hold: rightsHold },
    sections: [{ name: 'grant', head: ['user', 'right', 'name'], rows }],
  });
  await warnIfAuthorizationDisabled(context, rightsHold);
}

/** Prints a warning if authorization is disabled, so that the operator does not assume that grants are enforced. */
export async function warnIfAuthorizationDisabled({ io }: Context, rightsHold: boolean): Promise<void> {
  if (rightsHold) return;
  await io.stderr.write(
    'bellwether: authorization is disabled, so all clients have full access; start the brokers with --admins to enable authorization\n',
  );
}
