import { createHash, createHmac, pbkdf2Sync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import {
  challenge,
  createVerifier,
  decoyParameters,
  randomSalt,
  tokenParameters,
} from '../../src/security/scram.js';

const sha256 = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest();
const hmac = (key: Uint8Array, text: string) => createHmac('sha256', key).update(text).digest();

/** What a client answers, and what it expects then (RFC 5802, section 3). */
function proven(first: string, asked: string, token: string, repeats = '') {
  const [, nonce = '', salt = '', iterations = ''] = /^r=([^,]+),s=([^,]+),i=(\d+)$/.exec(asked) ?? [];
  const salted = pbkdf2Sync(token, Buffer.from(salt, 'base64'), Number(iterations), 32, 'sha256');
  const clientKey = hmac(salted, 'Client Key');
  const last = `c=biws,r=${repeats}${nonce}`;
  const exchange = `${first.slice('n,,'.length)},${asked},${last}`;
  const mask = hmac(sha256(clientKey), exchange);
  const proof = Buffer.from(clientKey.map((byte, i) => byte ^ (mask[i] ?? 0))).toString('base64');
  return {
    message: `${last},p=${proof}`,
    answer: `v=${hmac(hmac(salted, 'Server Key'), exchange).toString('base64')}`,
  };
}

const FIRST = 'n,,n=alice,r=abc';
const VERIFIERS = ['old', 'new'].map((token) => createVerifier('alice', token));

function ask(first: string) {
  const asked = challenge(first);
  if (asked === undefined) throw new Error('it was not understood');
  return asked;
}

describe('SCRAM-SHA-256', () => {
  it('knows each of the tokens of a user, and proves that the broker has them too', () => {
    for (const [n, token] of ['old', 'new'].entries()) {
      const asked = ask(FIRST);
      expect(asked.user).toBe('alice');
      const { message, answer } = proven(FIRST, asked.text, token);
      expect(asked.verify(message, VERIFIERS)).toEqual({ by: VERIFIERS[n], text: answer });
    }
  });

  it('refuses another token, a proof for another exchange, and one that is cut', () => {
    const asked = ask(FIRST);
    const { message } = proven(FIRST, asked.text, 'new');
    expect(asked.verify(proven(FIRST, asked.text, 'guess').message, VERIFIERS)).toBeUndefined();
    expect(ask(FIRST).verify(message, VERIFIERS)).toBeUndefined();
    expect(asked.verify(message.slice(0, -8), VERIFIERS)).toBeUndefined();
    expect(asked.verify(message, [])).toBeUndefined();
    expect(asked.verify(message.replace('c=biws', 'c=eSws'), VERIFIERS)).toBeUndefined();
  });

  it('takes old clients of librdkafka, which repeat their nonce, extensions, and names with "," and "="', () => {
    const asked = ask(FIRST);
    expect(asked.verify(proven(FIRST, asked.text, 'new', 'abc').message, VERIFIERS)).toBeDefined();
    expect(ask('n,,n=alice,r=abc,tokenauth=true').user).toBe('alice');
    expect(ask('n,,n=a=2Cb=3D,r=abc').user).toBe('a,b=');
  });

  it('asks the same of a user that there is not', () => {
    const form = (text: string) =>
      text.replace(/r=[^,]+/, '').replace(/s=[^,]+/, ({ length }) => `${length}`);
    expect(form(ask('n,,n=nobody,r=abc').text)).toBe(form(ask(FIRST).text));
    const [one, other] = [ask('n,,n=nobody,r=abc'), ask('n,,n=nobody,r=abc')].map(
      ({ text }) => /s=[^,]+/.exec(text)?.[0],
    );
    expect(one).toBe(other);
  });

  it.each(['', 'n,,n=alice', 'p=tls-unique,,n=alice,r=abc', 'n,a=bob,n=alice,r=abc', 'n,,m=x,n=alice,r=abc'])(
    'does not understand "%s"',
    (message) => {
      expect(challenge(message)).toBeUndefined();
    },
  );
});

it('gives unknown names stable parameters that resemble both token users and password users', () => {
  const model = {
    mechanism: 'SCRAM-SHA-512',
    salt: randomSalt(),
    iterations: 8_192,
    storedKey: 'ab',
    serverKey: 'cd',
    decoyKey: '01',
  } as const;
  const names = Array.from({ length: 20 }, (_, i) => `user${i}`);
  const decoys = names.map((name) => decoyParameters(name, model));
  expect(names.map((name) => decoyParameters(name, model))).toEqual(decoys);
  // A challenge that depends on the password would let a client test guesses offline.
  const otherPassword = { ...model, storedKey: '12', serverKey: '34' };
  expect(names.map((name) => decoyParameters(name, otherPassword))).toEqual(decoys);
  expect(names.map((name) => decoyParameters(name, { ...model, decoyKey: '02' }))).not.toEqual(decoys);
  expect(new Set(decoys.map(({ salt }) => salt)).size).toBe(names.length);
  const shapes = (all: typeof decoys) =>
    new Set(all.map(({ salt, iterations }) => `${salt.length}/${iterations}`));
  expect(shapes(decoys)).toEqual(shapes([model, tokenParameters('alice')]));
});
