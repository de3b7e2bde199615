import fc from 'fast-check';
import { expect, it } from 'vitest';

import { OffsetMap } from '../../../src/broker/maintenance/offset-map.js';

it('knows the last offset of each key as a map does, up to the last one that has room', () => {
  fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 2 }), { maxLength: 600 }), (keys) => {
      const offsets = new OffsetMap(400);
      const expected = new Map<string, number>();
      const nameOf = (key: Uint8Array): string => key.join();
      for (const [offset, key] of keys.entries()) {
        if (!expected.has(nameOf(key)) && !offsets.hasCapacityFor(1)) break;
        offsets.put(key, offset);
        expected.set(nameOf(key), offset);
      }
      expect(offsets.hasCapacityFor(400 - expected.size)).toBe(true);
      expect(offsets.hasCapacityFor(401 - expected.size)).toBe(false);
      for (const [offset, key] of keys.entries()) {
        expect(offsets.isSuperseded(key, offset)).toBe((expected.get(nameOf(key)) ?? -1) > offset);
      }
    }),
  );
});
