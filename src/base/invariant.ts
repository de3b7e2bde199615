/** Assertions that remain enabled in production. */

/** Thrown when an invariant is violated. Always indicates a bug and never an operational failure. */
export class InvariantError extends Error {
  constructor(message: string, details: Readonly<Record<string, unknown>> | undefined) {
    super(
      details === undefined
        ? `invariant violated: ${message}`
        : `invariant violated: ${message} ${JSON.stringify(details)}`,
    );
    this.name = 'InvariantError';
  }
}

/** Throws `InvariantError` if `condition` is false. `details` are appended to the message as JSON. */
export function invariant(
  condition: boolean,
  message: string,
  details?: Readonly<Record<string, unknown>>,
): asserts condition {
  if (!condition) throw new InvariantError(message, details);
}

/** Asserts that a code path is unreachable, for example the default case of an exhaustive switch. */
export function unreachable(value: never): never {
  throw new InvariantError('unreachable', { value });
}
