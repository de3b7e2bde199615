/** What compressed records come to is bounded, and damage is a refusal. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryPool } from '../../src/base/memory-pool.js';
import { CODEC, DECOMPRESSED_BYTES_MAX } from '../../src/wire/codecs.js';
import { rejection } from '../broker/outcomes.js';
import { lz4Frame, zstdFrame, zstdRun } from '../wire/frames.js';
import { compress as snappy } from '../wire/snappy.js';
import { decompress, testDecompressor } from './test-decompressor.js';

/** Noise, of which gzip leaves as many bytes. */
function noise(sizeBytes: number): Uint8Array {
  let state = 1;
  return Uint8Array.from({ length: sizeBytes }, () => {
    state = (state * 48_271) % 2_147_483_647;
    return state;
  });
}

describe('decompress', () => {
  it.each([
    ['few bytes', noise(100)],
    ['few bytes that come to many', new Uint8Array(1_000_000)],
    ['many bytes', noise(100_000)],
  ])('gives back %s', async (_name, records) => {
    const found = await decompress(gzipSync(records), CODEC.gzip);
    expect(Buffer.compare(found ?? Buffer.alloc(0), records)).toBe(0);
  });

  it('refuses what comes to more than the bound, and goes on', async () => {
    const bomb = gzipSync(new Uint8Array(DECOMPRESSED_BYTES_MAX + 1));
    const refusal = rejection(decompress(bomb, CODEC.gzip));
    const next = decompress(gzipSync(noise(100_000)), CODEC.gzip);
    expect(await refusal).toMatchObject({
      reason: 'RECORD_BATCH_TOO_LARGE',
      metadata: { limit_decompressed_bytes: String(DECOMPRESSED_BYTES_MAX) },
    });
    expect(await next).toHaveLength(100_000);
  });

  it.each([100, 100_000])('refuses %i damaged bytes', async (sizeBytes) => {
    expect(await rejection(decompress(noise(sizeBytes), CODEC.gzip))).toMatchObject({
      reason: 'CORRUPT_RECORD_BATCH',
    });
    const cut = gzipSync(noise(sizeBytes)).subarray(0, -20);
    expect(await rejection(decompress(cut, CODEC.gzip))).toMatchObject({ reason: 'CORRUPT_RECORD_BATCH' });
  });

  it('knows no codec beyond those of Kafka', async () => {
    expect(await decompress(noise(10), CODEC.zstd + 1)).toBeUndefined();
  });
});

describe('decompression threads', () => {
  const MIB = 2 ** 20;
  const ordinary = gzipSync(Buffer.alloc(MIB));

  function start(workerUrl?: URL) {
    const memory = new MemoryPool();
    const warnings: string[] = [];
    const decompressor = testDecompressor({
      memory,
      onWarning: (text) => warnings.push(text),
      ...(workerUrl && { workerUrl }),
    });
    onTestFinished(() => decompressor.close());
    return { decompressor, budget: memory.budgets.decompression, warnings };
  }

  it('decode every codec, and count the memory in the budget', async () => {
    const { decompressor, budget, warnings } = start();
    const add = vi.spyOn(budget, 'add');
    const records = Buffer.alloc(MIB, 'a');
    const blocks = Array.from({ length: 16 }, () => ({ stored: records.subarray(0, MIB / 16) }));
    for (const [compression, bytes] of [
      [CODEC.gzip, gzipSync(records)],
      [CODEC.snappy, snappy(records)],
      [CODEC.lz4, lz4Frame(blocks)],
      [CODEC.zstd, zstdFrame(Array.from({ length: 8 }, () => zstdRun(MIB / 8)))],
    ] as const) {
      add.mockClear();
      const found = await decompressor.decompress(bytes, compression, { rules: 'produce' });
      expect(records.equals(found ?? Buffer.of())).toBe(true);
      expect(add.mock.calls[0]?.[0]).toBeGreaterThan(MIB);
      expect(budget.usedBytes).toBe(0);
    }
    expect(warnings).toEqual([]);
  });

  it('skip a job that was cancelled in the queue, and reject jobs after closing', async () => {
    const { decompressor } = start();
    const checkCancelled = (): void => {
      throw new Error('cancelled');
    };
    await expect(decompressor.decompress(ordinary, CODEC.gzip, { checkCancelled })).rejects.toThrow(
      'cancelled',
    );
    expect(await decompressor.decompress(ordinary, CODEC.gzip)).toHaveLength(MIB);
    await decompressor.close();
    expect(await rejection(decompressor.decompress(ordinary, CODEC.gzip))).toMatchObject({
      reason: 'SHUTTING_DOWN',
    });
  });

  it('fall back to the event loop with one warning if a thread exits', async () => {
    const { decompressor, warnings } = start(new URL('data:text/javascript,process.exit(3)'));
    expect(await decompressor.decompress(ordinary, CODEC.gzip)).toHaveLength(MIB);
    expect(await decompressor.decompress(ordinary, CODEC.gzip)).toHaveLength(MIB);
    expect(warnings).toEqual([expect.stringContaining('exited with code 3')]);
  });

  it('keep the process alive only while a job runs', async () => {
    const built = (path: string): string =>
      JSON.stringify(new URL(`../../dist/src/${path}.js`, import.meta.url));
    const program = `
      import { gzipSync } from 'node:zlib';
      import { MemoryPool } from ${built('base/memory-pool')};
      import { Decompressor } from ${built('server/decompress')};
      const tasks = { run: (_, task) => task(), turn() {} };
      const { decompress } = new Decompressor({ memory: new MemoryPool(), tasks, onWarning: console.log });
      const { length } = await decompress(gzipSync(Buffer.alloc(${MIB})), ${CODEC.gzip});
      console.log(length, process.getActiveResourcesInfo().filter((name) => /Timeout|MessagePort/.test(name)));`;
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
    expect(stdout).toBe(`${MIB} []\n`);
  });
});
