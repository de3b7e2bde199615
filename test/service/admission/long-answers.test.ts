import { expect, it } from 'vitest';
import { systemClock } from '../../../src/broker/base/clock.js';
import { LongAnswers } from '../../../src/service/admission/long-answers.js';

it('answers that are asked for together are made one after the other', async () => {
  const answers = new LongAnswers(systemClock);
  let made = '';
  const make = async (name: string): Promise<void> => {
    for (let piece = 0; piece < 3; piece++) {
      await answers.turn(piece > 0);
      made += name;
    }
  };
  await Promise.all(['a', 'b', 'c'].map(make));
  expect(made).toBe('aaabbbccc');
});
