import { describe, expect, it, vi } from 'vitest';

import { OpenFileCache } from '../../../src/storage/fs/open-file-cache.js';

/** Files that count how often they were opened, and are open. */
function countedFiles() {
  const counts = { opened: 0, open: 0 };
  const files = new OpenFileCache(async (path) => {
    counts.opened += 1;
    counts.open += 1;
    if (path === 'missing') {
      counts.open -= 1;
      throw new Error('ENOENT');
    }
    return { path, close: async () => void (counts.open -= 1) };
  });
  return { counts, files };
}

describe('files that are read piece by piece', () => {
  it('are opened once, and closed when nobody reads them any more', async () => {
    vi.useFakeTimers();
    const { counts, files } = countedFiles();
    for (let piece = 0; piece < 3; piece++) await files.read('a', async ({ path }) => path);
    expect(counts).toEqual({ opened: 1, open: 1 });
    await vi.advanceTimersByTimeAsync(60_000);
    vi.useRealTimers();
    expect(counts).toEqual({ opened: 1, open: 0 });
  });

  it('stay open for whoever reads them while another file takes the name', async () => {
    const { counts, files } = countedFiles();
    let finish = (): void => undefined;
    const reading = files.read('a', () => new Promise<void>((resolve) => (finish = resolve)));
    await Promise.resolve();
    files.evict('a');
    await files.read('a', async () => undefined);
    expect(counts).toEqual({ opened: 2, open: 2 });
    finish();
    await reading;
    await vi.waitFor(() => expect(counts.open).toBe(1));
  });

  it('have a bound on how many are open', async () => {
    const { counts, files } = countedFiles();
    for (let file = 0; file < 500; file++) await files.read(String(file), async () => undefined);
    expect(counts.opened).toBe(500);
    await vi.waitFor(() => expect(counts.open).toBeLessThan(100));
  });

  it('that could not be opened are tried again', async () => {
    const { counts, files } = countedFiles();
    for (let attempt = 0; attempt < 2; attempt++) {
      await expect(files.read('missing', async () => undefined)).rejects.toThrow('ENOENT');
    }
    expect(counts).toEqual({ opened: 2, open: 0 });
  });
});
