/**
 * Limits on the size of verify's in-memory history. A run stores about 60 bytes per produced batch and 80 bytes per
 * fetch, regardless of the number of records. The history checker expands one partition at a time and needs about
 * 1.2 KiB per record.
 */

/** Maximum number of records in one run. */
export const RECORDS_MAX = 3_000_000;

/** Maximum number of records per partition. This limit keeps the memory usage of the process below 512 MiB. */
export const RECORDS_PER_PARTITION_MAX = 300_000;
