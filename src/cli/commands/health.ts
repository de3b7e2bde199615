/** `bellwether health`: reports each broker's readiness, with reasons for any broker that is not ready. */
import type { Command } from 'commander';
import { type Context, withClient, withClientFlags } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { RELEASE_HEAD, releaseColumns } from '../reports/release-columns.js';
import { UnhealthyError } from '../base/command-errors.js';

export function addHealthCommand(program: Command, io: CliIo): void {
  withClientFlags(program.command('health'))
    .description(
      'Check the readiness of every broker. Exits with code 1 if any broker is unreachable or not ready.',
    )
    .action((_flags: unknown, command: Command) => withClient(io, command, printHealth));
}

async function printHealth({ client, print, format, io }: Context): Promise<void> {
  const brokers = (await client.admin.describeHealth()).map(
    ({ broker, address, serving, causes, warnings, ...at }) => ({
      broker,
      address,
      serving,
      reasons: causes.map(({ reason }) => reason),
      message: causes.length === 0 ? null : causes.map(({ message }) => message).join('; '),
      ...releaseColumns(at),
      warnings,
    }),
  );
  const head = ['broker', 'address', 'serving', 'reasons', 'message', ...RELEASE_HEAD];
  const rows = brokers.map(({ warnings: _, ...broker }) =>
    Object.values(broker).map((value) => value ?? undefined),
  );
  await print({ document: { brokers }, sections: [{ name: 'broker', head, rows }] });
  // Warnings go to stderr because they are too long for the table. They do not affect the exit code.
  for (const { broker, warnings } of format === 'json' ? [] : brokers) {
    for (const warning of warnings) await io.stderr.write(`bellwether: ${broker}: ${warning}\n`);
  }
  const unhealthy = brokers.filter(({ serving }) => !serving).map(({ broker }) => broker);
  if (unhealthy.length > 0 || brokers.length === 0) throw new UnhealthyError(unhealthy, brokers.length);
}
