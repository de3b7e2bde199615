/**
 * Describes stored or received data that a later release wrote in a format unknown to this release. Such data is
 * not corrupt, so it must not be truncated or treated as an invariant violation.
 */

/**
 * Details of an unsupported format, for use in error messages. `what` is the kind of data, `found` is its format,
 * and `known` is the format that this release supports.
 */
export interface UnsupportedFormat {
  /** The kind of data, as a noun phrase for an error message, such as "a cluster command". */
  readonly what: string;
  readonly found: string;
  readonly known: string;
}

/**
 * Checks that the format version `found` equals the supported version `known`. Returns undefined on a match, and a
 * description of the mismatch otherwise. `found` is undefined if the data has no version.
 */
export function checkFormatVersion(
  what: string,
  found: number | string | undefined,
  known: number | string,
): UnsupportedFormat | undefined {
  if (found === known) return undefined;
  return { what, found: found === undefined ? 'no version' : `version ${found}`, known: `version ${known}` };
}
