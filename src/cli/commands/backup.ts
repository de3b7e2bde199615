/** `bellwether export` and `import`: a cluster, or some topics, as lines of JSON. */
import type { Command } from 'commander';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { ToldError } from '../base/answer-errors.js';
import { type Counts, exportCluster, importCluster, noCounts } from '../records/backup.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { nonEmpty } from '../base/arguments.js';
import { counted } from '../base/status-line.js';
import { fileSource, textInput } from '../base/text-input.js';

export function addBackupCommands(program: Command, io: CliIo): void {
  withClientFlags(program.command('export'))
    .description(
      'Print topics with their records and settings, offsets of consumer groups, users and rights, as lines of JSON.',
    )
    .argument('[topics...]', 'only these, and without the users (default: everything)')
    .action((topics: readonly string[], _flags: unknown, command: Command) =>
      withClient(io, command, async ({ client }) => {
        const counts = noCounts();
        await exportCluster(client, topics, (text) => io.stdout.write(text), counts);
        await io.stderr.write(`exported ${summary(counts)}\n`);
      }),
    );
  withClientFlags(program.command('import'))
    .description('Make what an export has, in a cluster that has none of its topics.')
    .argument('[file]', 'the export (default: stdin)', nonEmpty)
    .action((file: string | undefined, _flags: unknown, command: Command) => {
      const source = file === undefined ? io : fileSource(file, command);
      return withClient(io, command, async ({ client }) => {
        const counts = noCounts();
        const note = (text: string): void => void io.stderr.write(`bellwether: ${text}\n`);
        try {
          await importCluster(client, textInput(source.stdin, note), counts);
        } catch (error) {
          if (!(error instanceof BellwetherError) || Object.values(counts).every((count) => count === 0)) {
            throw error;
          }
          // Its outcome is that of the last call alone.
          note(`${error.reason}: ${error.message}`);
          note(`${summary(counts)} are imported all the same: delete those topics before you import again`);
          throw new ToldError();
        } finally {
          source.closeStdin();
        }
        await io.stderr.write(`imported ${summary(counts)}\n`);
      });
    });
}

function summary({ topics, records, offsets, users }: Counts): string {
  const parts = [counted(topics, 'topic'), counted(records, 'record'), counted(offsets, 'committed offset')];
  return [...parts, counted(users, 'user')].join(', ');
}
