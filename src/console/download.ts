/** Serves the raw value of one record as a file download. */

import type { BellwetherClient } from '../client/index.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { HttpResponse } from '../http/http-server.js';

/**
 * Returns the value of one record. The `topic`, `partition` and `offset` query parameters select the record.
 * @throws BellwetherError OFFSET_OUT_OF_RANGE if there is no record at the offset. Errors from the SDK's `fetch`
 * are propagated.
 */
export async function download(client: BellwetherClient, query: URLSearchParams): Promise<HttpResponse> {
  const topic = query.get('topic') ?? '';
  const [partition, offset] = ['partition', 'offset'].map((name) => Number(query.get(name) ?? NaN));
  const { records } = await client.fetch({ topic, partition: partition ?? NaN }, offset ?? NaN, {
    maxRecords: 1,
  });
  const [record] = records;
  if (record === undefined || record.offset !== offset) {
    const message = `${topic}/${String(partition)} has no record at offset ${String(offset)}`;
    throw new BellwetherError('OFFSET_OUT_OF_RANGE', message);
  }
  const name = `${topic}-${String(partition)}-${String(offset)}`;
  return {
    status: 200,
    type: 'application/octet-stream',
    headers: { 'content-disposition': `attachment; filename="${name}"` },
    body: record.value ?? new Uint8Array(),
  };
}
