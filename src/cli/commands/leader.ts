/** `bellwether leader TOPIC PARTITION`: shows a partition's leader. */
import type { Command } from 'commander';
import { integer } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { INT32_MAX } from '../../base/limits.js';

export function addLeaderCommand(program: Command, io: CliIo): void {
  withClientFlags(program.command('leader'))
    .description("Show a partition's leader. Waits if an election is in progress.")
    .argument('<topic>', 'topic name')
    .argument('<partition>', 'partition number, starting at 0', integer(0, INT32_MAX))
    .action((topic: string, partition: number, _flags: unknown, command: Command) =>
      withClient(io, command, async ({ client, print }) => {
        const found = await client.partitionLeader({ topic, partition });
        const document = {
          leader: found.leader,
          followers: found.followers,
          term: found.term,
          leader_address: found.leaderAddress,
          in_sync_replicas: found.inSyncReplicas,
          high_watermark: found.highWatermark ?? null,
          leader_since_ms: found.leaderSinceMs,
        };
        const row = [
          found.leader,
          found.followers,
          found.term,
          found.leaderAddress,
          found.inSyncReplicas,
          found.highWatermark,
          found.leaderSinceMs,
        ];
        await print({ document, sections: [{ name: 'leader', head: Object.keys(document), rows: [row] }] });
      }),
    );
}
