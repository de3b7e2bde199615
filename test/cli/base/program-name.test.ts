import { expect, it } from 'vitest';
import { programName } from '../../../src/cli/base/program-name.js';

const LAUNCHER = '/src/bellwether/bin/bellwether';

it.each([
  ['in a clone', LAUNCHER, '/src/bellwether', 'node bin/bellwether'],
  ['in another folder', LAUNCHER, '/tmp', `node ${LAUNCHER}`],
  ['by npx', '/app/node_modules/.bin/bellwether', '/app', 'npx bellwether'],
  ['from the path', '/usr/local/bin/bellwether', '/tmp', 'bellwether'],
])('is as the program was called %s', (_where, called, folder, name) => {
  expect(programName(called, LAUNCHER, folder)).toBe(name);
});
