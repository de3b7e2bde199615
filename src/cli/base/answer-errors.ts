/** Said when brokers were asked for their health and not all serve: the command worked, and the answer is no. */

export class UnhealthyError extends Error {
  constructor(brokers: readonly string[], all: number) {
    super(
      all === 0
        ? 'the broker that answers knows no broker of the cluster yet'
        : `${brokers.length} of ${all} brokers not serving: ${brokers.join(', ')}`,
    );
    this.name = 'UnhealthyError';
  }
}

/** The command has failed, and has said why. */
export class ToldError extends Error {}

/** Said when verify has found that a promise was broken: the command worked, and that is its answer. */
export class AnomalyError extends Error {
  constructor(anomalies: number, unreadable: readonly string[]) {
    const broken = anomalies === 0 ? [] : [`${anomalies} anomalies`];
    const unread = unreadable.length === 0 ? [] : [`could not be read to the end: ${unreadable.join(', ')}`];
    super([...broken, ...unread].join('; '));
    this.name = 'AnomalyError';
  }
}
