/** Thrown by a checker when a cluster-wide invariant is violated. */

export class Violation extends Error {
  /** Invariant number, such as I3. The numbers are defined in docs/SIMULATOR.md. */
  readonly invariant: string;

  constructor(invariant: string, message: string, facts: Readonly<Record<string, unknown>> = {}) {
    super(`${invariant}: ${message} ${JSON.stringify(facts)}`);
    this.name = 'Violation';
    this.invariant = invariant;
  }
}

export function assertInvariant(
  condition: boolean,
  invariant: string,
  message: string,
  facts?: Readonly<Record<string, unknown>>,
): asserts condition {
  if (!condition) throw new Violation(invariant, message, facts);
}
