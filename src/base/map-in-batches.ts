/** Runs asynchronous calls with bounded concurrency. */

/**
 * Runs `call` for each item, in batches of at most `concurrencyMax` concurrent calls. Returns the results in item
 * order.
 */
export async function mapInBatches<Item, Result>(
  items: readonly Item[],
  concurrencyMax: number,
  call: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let start = 0; start < items.length; start += concurrencyMax) {
    results.push(...(await Promise.all(items.slice(start, start + concurrencyMax).map(call))));
  }
  return results;
}
