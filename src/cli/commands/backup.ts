/** `bellwether export` and `import`: back up and restore a cluster or selected topics as JSON lines. */
import type { Command } from 'commander';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { AlreadyReportedError } from '../base/command-errors.js';
import { type Counts, exportCluster, importCluster, noCounts } from '../records/backup.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { nonEmpty } from '../base/arguments.js';
import { pluralize } from '../base/status-line.js';
import { fileSource, textInput } from '../base/text-input.js';

export function addBackupCommands(program: Command, io: CliIo): void {
  withClientFlags(program.command('export'))
    .description(
      'Export topics (records and configs), committed offsets, users and grants to stdout as JSON lines.',
    )
    .argument('[topics...]', 'export only these topics and omit users (default: all topics and users)')
    .action((topics: readonly string[], _flags: unknown, command: Command) =>
      withClient(io, command, async ({ client }) => {
        const counts = noCounts();
        await exportCluster(client, topics, (text) => io.stdout.write(text), counts);
        await io.stderr.write(`exported ${summary(counts)}\n`);
      }),
    );
  withClientFlags(program.command('import'))
    .description(
      'Restore data from an export file. The topics in the file must not already exist in the target cluster.',
    )
    .argument('[file]', 'export file to read (default: stdin)', nonEmpty)
    .action((file: string | undefined, _flags: unknown, command: Command) => {
      const source = file === undefined ? io : fileSource(file, command);
      return withClient(io, command, async ({ client }) => {
        const counts = noCounts();
        const warn = (text: string): void => void io.stderr.write(`bellwether: ${text}\n`);
        try {
          await importCluster(client, textInput(source.stdin, warn), counts);
        } catch (error) {
          if (!(error instanceof BellwetherError) || Object.values(counts).every((count) => count === 0)) {
            throw error;
          }
          // Do not print the error's outcome. The outcome describes only the last request, and earlier requests
          // were applied.
          warn(`${error.reason}: ${error.message}`);
          warn(
            `the import is incomplete (${summary(counts)} so far): delete the imported topics before you retry`,
          );
          throw new AlreadyReportedError();
        } finally {
          source.closeStdin();
        }
        await io.stderr.write(`imported ${summary(counts)}\n`);
      });
    });
}

function summary({ topics, records, offsets, users }: Counts): string {
  const parts = [
    pluralize(topics, 'topic'),
    pluralize(records, 'record'),
    pluralize(offsets, 'committed offset'),
  ];
  return [...parts, pluralize(users, 'user')].join(', ');
}
