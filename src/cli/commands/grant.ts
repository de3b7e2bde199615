/** `bellwether grant`, `revoke` and `grants`: what users may do. */
import { Argument, type Command } from 'commander';
import type { Grant } from '../../client/index.js';
import { nonEmpty } from '../base/arguments.js';
import { type Context, withClient, withClientFlags } from '../base/client-command.js';
import { type Right, RIGHTS } from '../../cluster/users.js';
import type { CliIo } from '../base/io.js';

export function addGrantCommands(program: Command, io: CliIo): void {
  withGrantArguments(program.command('grant'))
    .description(
      'Let a user read, write or manage topics, use consumer groups, monitor or administer the cluster.',
    )
    .action((user: string, right: Right, names: readonly string[], _flags: unknown, command: Command) =>
      withClient(io, command, async (context) => {
        await context.client.admin.grant(user, grantsOf(right, names));
        await printGrants(context, user);
      }),
    );
  withGrantArguments(program.command('revoke'))
    .description('Take rights away from a user, each named as it was granted.')
    .action((user: string, right: Right, names: readonly string[], _flags: unknown, command: Command) =>
      withClient(io, command, async (context) => {
        await context.client.admin.revoke(user, grantsOf(right, names));
        await printGrants(context, user);
      }),
    );
  withClientFlags(program.command('grants'))
    .description('Show what users may do.')
    .argument('[user]', 'only this one (default: all)', nonEmpty)
    .action((user: string | undefined, _flags: unknown, command: Command) =>
      withClient(io, command, (context) => printGrants(context, user)),
    );
}

function withGrantArguments(command: Command): Command {
  return withClientFlags(command)
    .argument('<user>', 'name of the user', nonEmpty)
    .addArgument(new Argument('<right>', 'what it may do').choices(RIGHTS))
    .argument('[names...]', 'topics, or with "use" consumer groups; PREFIX* for all that begin so');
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
  await noteWhetherRightsHold(context, rightsHold);
}

/** Rights that nobody is held to would be taken for protection. */
export async function noteWhetherRightsHold({ io }: Context, rightsHold: boolean): Promise<void> {
  if (rightsHold) return;
  await io.stderr.write(
    'bellwether: rights do not hold yet: everybody may do everything at a broker that runs without --admins\n',
  );
}
