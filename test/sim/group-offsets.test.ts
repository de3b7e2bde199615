import { expect, it } from 'vitest';
import { GroupOffsets } from '../../sim/checkers/group-offsets.js';

const PLACE = ['billing', 0] as const;
const COMMIT = { generation: 3, process: 5, offset: 100 };

function offsetsAfter(commit = COMMIT): GroupOffsets {
  const offsets = new GroupOffsets();
  offsets.acknowledged(...PLACE, undefined, commit);
  return offsets;
}

it.each([
  { case: 'nothing', told: undefined },
  { case: 'an earlier offset', told: { generation: 3, offset: 99 } },
  { case: 'an earlier generation', told: { generation: 2, offset: 200 } },
])('$case is a violation after an acknowledged commit', ({ told }) => {
  const offsets = offsetsAfter();
  expect(() => offsets.read(...PLACE, COMMIT, told)).toThrow('I26');
});

it('what was committed later is none, nor what the same process has committed without an answer', () => {
  const offsets = offsetsAfter();
  offsets.read(...PLACE, COMMIT, { generation: 4, offset: 50 });
  offsets.unknownOutcome(...PLACE, { ...COMMIT, offset: 90 });
  offsets.read(...PLACE, COMMIT, { generation: 3, offset: 90 });
  offsets.unknownOutcome(...PLACE, { ...COMMIT, process: 4, offset: 80 });
  expect(() => offsets.read(...PLACE, COMMIT, { generation: 3, offset: 80 })).toThrow('I26');
});

it('a member commits no more once the one that replaced it has', () => {
  const late = { ...COMMIT, process: 4 };
  expect(() => offsetsAfter().acknowledged(...PLACE, COMMIT, late)).toThrow('I26');
  // On its way at the same time, it may have come first.
  offsetsAfter().acknowledged(...PLACE, undefined, late);
});
