/** Entry point of a decompression worker thread. It responds to each job with one result. */
import { parentPort } from 'node:worker_threads';
import { CODEC } from '../wire/codecs.js';
import { loadAccelerators } from '../wire/decoders/accelerators.js';
import type { Accelerators } from '../wire/decoders/decoder.js';
import { type DecompressionJob, loadDecoder, runJob } from './decompression-job.js';

let accelerators: Accelerators | undefined;

async function respond(job: DecompressionJob): Promise<void> {
  await loadDecoder(job.compression);
  if (job.compression === CODEC.snappy || job.compression === CODEC.lz4) accelerators ??= loadAccelerators();
  const result = runJob(job, accelerators);
  if (result.status !== 'ok') {
    parentPort?.postMessage(result);
    return;
  }
  // A view of a larger buffer, such as Node's buffer pool, cannot be transferred.
  const isView = result.records.length < result.records.buffer.byteLength;
  const records = isView ? new Uint8Array(result.records) : result.records;
  parentPort?.postMessage({ ...result, records }, [records.buffer as ArrayBuffer]);
}

parentPort?.on('message', (job: DecompressionJob) => void respond(job));
