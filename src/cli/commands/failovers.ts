/** `bellwether failovers [TOPIC [PARTITION]]`: why leadership moved lately, and where the time went. */
import type { Command } from 'commander';
import { integer, nonEmpty } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { changeDocument, changeSection } from '../reports/leadership-report.js';
import { changeSentence, timeText } from '../reports/leadership-words.js';
import { INT32_MAX } from '../../base/limits.js';
import { COLUMNS_DEFAULT } from '../base/table.js';

/** Failovers that a broker lists at most. */
const LIMIT_MAX = 1000;

/** Width of the table, in characters. A narrower terminal gets a sentence for each failover. */
const TABLE_COLUMNS = 112;

interface FailoversFlags {
  readonly limit?: number;
  readonly details?: true;
}

export function addFailoversCommand(program: Command, io: CliIo): void {
  withClientFlags(program.command('failovers'))
    .description('Show recent failovers, the newest first: why, and how long each phase took.')
    .argument('[topic]', 'only this topic', nonEmpty)
    .argument('[partition]', 'only this partition of it', integer(0, INT32_MAX))
    .option(
      '--limit <n>',
      `failovers to show at most: 1 to ${LIMIT_MAX} (default 100)`,
      integer(1, LIMIT_MAX),
    )
    .option('--details', 'a sentence for each instead of the table')
    .action(
      (topic: string | undefined, partition: number | undefined, flags: FailoversFlags, command: Command) =>
        withClient(io, command, async ({ client, format, print }) => {
          const { limit, details } = flags;
          const failovers = await client.listFailovers({ topic, partition, limit });
          const prose = failovers.length === 0 ? 'No failovers are on record.\n' : undefined;
          const { isTty, columns = COLUMNS_DEFAULT } = io.stdout;
          const isNarrow = isTty && columns < TABLE_COLUMNS;
          if ((details === true || isNarrow) && format === 'table') {
            const lines = failovers.map((change) => `${timeText(change)}  ${changeSentence(change)}\n`);
            return io.stdout.write(prose ?? lines.join(''));
          }
          const document = { failovers: failovers.map(changeDocument) };
          return print({ document, sections: [changeSection(failovers)], prose });
        }),
    );
}
