/**
 * `bellwether explain TOPIC PARTITION`: explains why a broker is the partition leader, or why the partition has no
 * leader.
 */
import type { Command } from 'commander';
import type { LeaderExplanation, PartitionRef } from '../../client/index.js';
import { integer } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { changeDocument, changeSection } from '../reports/leadership-report.js';
import { changeSentence, describeReplica, timeText } from '../reports/leadership-text.js';
import type { Section } from '../base/output.js';
import { INT32_MAX } from '../../base/limits.js';

export function addExplainCommand(program: Command, io: CliIo): void {
  withClientFlags(program.command('explain'))
    .description(
      "Show a partition's current leader, each replica's eligibility for leadership, and recent leader changes.",
    )
    .argument('<topic>', 'topic name; use __cluster with partition 0 for the metadata group')
    .argument('<partition>', 'partition number, starting at 0', integer(0, INT32_MAX))
    .action((topic: string, partition: number, _flags: unknown, command: Command) =>
      withClient(io, command, async ({ client, print }) => {
        const ref = { topic, partition };
        const explanation = await client.explainLeader(ref);
        await print({
          document: explanationDocument(ref, explanation),
          sections: sections(explanation),
          prose: `${topic}/${partition}: ${prose(explanation)}`,
        });
      }),
    );
}

function explanationDocument(ref: PartitionRef, explanation: LeaderExplanation) {
  return {
    ...ref,
    leader: explanation.leader ?? null,
    term: explanation.term,
    preferred_leader: explanation.preferredLeader,
    summary: explanation.summary,
    replicas: explanation.replicas.map(({ broker, leads, obstacles, lagEntries, coolDownMs }) => ({
      broker,
      leads,
      obstacles,
      lag_entries: lagEntries ?? null,
      cool_down_ms: coolDownMs,
    })),
    changes: explanation.changes.map(changeDocument),
  };
}

function sections({
  leader,
  term,
  preferredLeader,
  summary,
  replicas,
  changes,
}: LeaderExplanation): Section[] {
  return [
    {
      name: 'leader',
      head: ['leader', 'term', 'preferred_leader', 'summary'],
      rows: [[leader, term, preferredLeader, summary]],
    },
    {
      name: 'replica',
      head: ['broker', 'leads', 'obstacles', 'lag_entries', 'cool_down_ms'],
      rows: replicas.map(({ broker, leads, obstacles, lagEntries, coolDownMs }) => [
        broker,
        leads,
        obstacles,
        lagEntries,
        coolDownMs,
      ]),
    },
    changeSection(changes),
  ];
}

/** Formats the explanation as human-readable text. */
function prose({ preferredLeader, summary, replicas, changes }: LeaderExplanation): string {
  const width = Math.max(...replicas.map(({ broker }) => broker.length));
  const replicaLines = replicas.map(
    (replica) => `  ${replica.broker.padEnd(width)}  ${describeReplica(replica, preferredLeader)}\n`,
  );
  const history = changes.map((change) => `  ${timeText(change)}  ${changeSentence(change)}\n`);
  return [
    `${summary}\n`,
    '\nReplicas, in order of preference:\n',
    ...replicaLines,
    ...(history.length === 0 ? [] : ['\nLeader changes, newest first:\n', ...history]),
  ].join('');
}
