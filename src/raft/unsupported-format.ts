/**
 * Describes stored or received data in a format that this release does not support because a later release wrote
 * it. Such data is not corrupt, so it must not be truncated or treated as an invariant violation.
 */

/**
 * An unsupported format. The fields are inserted into error messages that say that `what` has `found` and that this
 * release supports `known`.
 */
export interface UnsupportedFormat {
  /** The kind of data, with an article, such as "a cluster command". */
  readonly what: string;
  readonly found: string;
  readonly known: string;
}

/**
 * Compares the format version `found`, which is undefined if missing, with the supported version `known`. Returns
 * undefined if they match.
 */
export function checkFormatVersion(
  what: string,
  found: number | string | undefined,
  known: number | string,
): UnsupportedFormat | undefined {
  if (found === known) return undefined;
  return { what, found: found === undefined ? 'no version' : `version ${found}`, known: `version ${known}` };
}
