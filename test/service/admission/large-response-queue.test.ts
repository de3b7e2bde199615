import { expect, it } from 'vitest';
import { TaskScheduler } from '../../../src/base/task-scheduler.js';
import { systemClock } from '../../../src/broker/base/clock.js';
import { LargeResponseQueue } from '../../../src/service/admission/large-response-queue.js';

it('answers that are asked for together are made one after the other', async () => {
  const answers = new LargeResponseQueue(new TaskScheduler(systemClock));
  let made = '';
  const make = async (name: string): Promise<void> => {
    for (let piece = 0; piece < 3; piece++) {
      await answers.nextChunk(piece > 0);
      made += name;
    }
  };
  await Promise.all(['a', 'b', 'c'].map(make));
  expect(made).toBe('aaabbbccc');
});
