/** `bellwether failovers [TOPIC [PARTITION]]`: lists recent leader changes with their causes and phase timings. */
import type { Command } from 'commander';
import { integer, nonEmpty } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { changeDocument, changeSection } from '../reports/leadership-report.js';
import { changeSentence, timeText } from '../reports/leadership-text.js';
import { INT32_MAX } from '../../base/limits.js';
import { COLUMNS_DEFAULT } from '../base/table.js';

/** Maximum number of failovers that a broker returns for one request. */
const LIMIT_MAX = 1000;

/** Width of the table in characters. On a narrower terminal, each failover is printed as a sentence instead. */
const TABLE_COLUMNS = 112;

interface FailoversFlags {
  readonly limit?: number;
  readonly details?: true;
}

export function addFailoversCommand(program: Command, io: CliIo): void {
  withClientFlags(program.command('failovers'))
    .description(
      'List recent failovers, newest first. Shows the cause of each failover and the duration of each phase.',
    )
    .argument('[topic]', 'show only this topic', nonEmpty)
    .argument('[partition]', 'show only this partition', integer(0, INT32_MAX))
    .option(
      '--limit <n>',
      `maximum number of failovers to show: 1 to ${LIMIT_MAX} (default 100)`,
      integer(1, LIMIT_MAX),
    )
    .option('--details', 'describe each failover in a sentence instead of a table row')
    .action(
      (topic: string | undefined, partition: number | undefined, flags: FailoversFlags, command: Command) =>
        withClient(io, command, async ({ client, format, print }) => {
          const { limit, details } = flags;
          const failovers = await client.listFailovers({ topic, partition, limit });
          const prose = failovers.length === 0 ? 'No failovers have been recorded.\n' : undefined;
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
