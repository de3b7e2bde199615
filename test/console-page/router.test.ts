import { expect, it } from 'vitest';
import { urlOf, parseRoute } from '../../console/base/router.js';

it.each([
  [[], {}],
  [['topics', 'orders.v1', 'records'], { partition: '3', key: 'a&b=c ü' }],
  [['groups', 'a/b?c#d%2e ..'], {}],
  [['groups', '..'], {}],
  [['groups', '~.'], {}],
])('the address of %j %j leads there', (path, query) => {
  const { pathname, search } = new URL(urlOf(path, query), 'http://localhost');
  expect(parseRoute(pathname, search)).toEqual({ path, query });
});

it('leaves out what is not given', () => {
  expect(urlOf(['topics'], { find: '', partition: undefined })).toBe('/console/topics');
});

it('takes an address that is no valid encoding as it is', () => {
  expect(parseRoute('/console/topics/50%', '')).toEqual({ path: ['topics', '50%'], query: {} });
});
