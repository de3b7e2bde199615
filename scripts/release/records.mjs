// Produces sample records of every kind and tracks their offsets.

/** Base for the record timestamps. It is fixed so that the records are reproducible. */
const FIRST_MS = Date.UTC(2026, 0, 1);

/** Creates a writer that sends records through each of the SDK's produce APIs and tracks the assigned offsets. */
export function recordWriter(client) {
  const written = new Map();
  const plain = client.producer();
  const producers = { plain, keyed: plain, gzip: client.producer({ compression: 'gzip' }) };
  let count = 0;
  return {
    written,
    async write(topic, partition, how, recordCount) {
      const samples = Array.from({ length: recordCount }, () => sampleRecord((count += 1)));
      // A compacted topic rejects records without a key.
      const records = samples.filter(({ key }) => how !== 'keyed' || key !== null);
      const ranges =
        how === 'alone'
          ? [await client.produce({ topic, partition }, records)]
          : await producers[how].sendAll(
              topic,
              records.map((record) => ({ ...record, partition })),
            );
      const offsets = ranges.flatMap((range) =>
        Array.from({ length: range.recordCount }, (_, i) => range.baseOffset + i),
      );
      const place = `${topic}/${partition}`;
      const found = records.map((record, i) => ({ offset: offsets[i], ...record }));
      written.set(place, [...(written.get(place) ?? []), ...found]);
    },
  };
}

/**
 * Returns a sample record. Consecutive numbers cycle through six kinds: plain, with headers, tombstone, null key,
 * empty and large.
 */
function sampleRecord(number) {
  const record = {
    key: `k${number % 5}`,
    value: `value ${number}`,
    headers: [],
    timestampMs: FIRST_MS + number,
  };
  const headers = [
    { key: 'trace', value: `t${number}` },
    { key: 'trace', value: 'ä ✓' },
    { key: 'empty', value: '' },
    { key: 'null', value: null },
  ];
  return [
    record,
    { ...record, headers },
    { ...record, value: null },
    { ...record, key: null },
    { ...record, key: '', value: '' },
    { ...record, value: `{"order": ${number}, "items": "${'tea, '.repeat(12)}"}` },
  ][number % 6];
}
