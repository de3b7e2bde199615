/** Configuration: everything that is wrong is named at once, by its flag. */

import { describe, expect, it } from 'vitest';
import { brokerConfigOf, checkBrokerSettings } from '../../src/server/broker-config.js';
import { addressProblem, bootstrapBrokers, logLevel, splitAddress } from '../../src/base/config.js';
import { BellwetherError } from '../../src/errors/bellwether-error.js';

const GOOD = {
  id: 'n1',
  listen: '127.0.0.1:7001',
  peerListen: '127.0.0.1:7101',
  peers: 'n1=127.0.0.1:7101, n2=127.0.0.1:7102,n3=[::1]:7103',
  data: 'data',
};

const parse = (settings: Record<string, unknown>) => brokerConfigOf(checkBrokerSettings(settings));

function refusal(change: Record<string, unknown>): BellwetherError {
  try {
    parse({ ...GOOD, ...change });
  } catch (error) {
    if (error instanceof BellwetherError) return error;
  }
  throw new Error('it was accepted');
}

describe('the settings of a broker', () => {
  it('keep the order of the peers, which is a preference, and fill in the defaults', () => {
    const config = parse(GOOD);
    expect([...config.peers]).toEqual([
      ['n1', '127.0.0.1:7101'],
      ['n2', '127.0.0.1:7102'],
      ['n3', '[::1]:7103'],
    ]);
    expect(config).toMatchObject({ cluster: 'bellwether', rack: '', advertise: undefined });
    expect(Object.isFrozen(config)).toBe(true);
  });

  it('bound the failure timeouts, the catch-up rate and the memory pool', () => {
    const given = { heartbeatTimeoutMinMs: '400', diskTimeoutMaxMs: '900', catchUpBytesPerSecond: '1000' };
    expect(parse({ ...GOOD, ...given })).toMatchObject({
      failureTimeouts: { heartbeatMsMin: 400, heartbeatMsMax: 5_000, diskMsMin: 500, diskMsMax: 900 },
      catchUpBytesPerSecond: 1_000,
      memoryPoolBytes: 2 ** 30,
    });
    expect(refusal({ heartbeatTimeoutMinMs: '6000' }).message).toBe(
      '--heartbeat-timeout-min-ms: must not exceed --heartbeat-timeout-max-ms, which is 5000',
    );
    expect(refusal({ diskTimeoutMaxMs: '1s' }).message).toMatch(
      /^--disk-timeout-max-ms: must be a non-negative integer[^\n;]*$/,
    );
    expect(refusal({ diskTimeoutMinMs: '1s' }).message).not.toContain('must not exceed');
    expect(refusal({ memoryPoolBytes: '1000' }).message).toMatch(
      /^--memory-pool-bytes: must be from 268435456/,
    );
  });

  it('accept a feature level delay of four weeks', () => {
    expect(parse({ ...GOOD, featureLevelDelayMs: '2419200000' }).featureLevelDelayMs).toBe(2_419_200_000);
  });

  it('may insist on TLS, but for what only this machine reaches', () => {
    expect(parse({ ...GOOD, requireTls: true }).tlsDir).toBeUndefined();
    const open = { listen: '0.0.0.0:7001', requireTls: true };
    expect(refusal(open).message).toMatch(
      /--require-tls: 0\.0\.0\.0:7001 would accept plaintext connections from other machines/,
    );
    expect(refusal({ ...open, tlsDir: 'certs', allowPlaintext: true }).message).toMatch(/--allow-plaintext/);
    expect(parse({ ...GOOD, ...open, tlsDir: 'certs' }).tlsDir).toBe('certs');
    expect(parse({ ...GOOD, listen: '0.0.0.0:7001' }).listen).toBe('0.0.0.0:7001');
  });

  it('of a broker that joins need not name it among the peers, but may', () => {
    for (const peers of ['n2=a:1', 'n1=a:1,n2=a:2']) {
      expect(parse({ ...GOOD, peers, join: true }).join).toBe(true);
    }
    expect(parse(GOOD).join).toBe(false);
  });

  it('serve metrics to this machine, far from the ports that were given for something else', () => {
    const at = (change: Record<string, unknown>) => parse({ ...GOOD, ...change }).httpListen;
    expect(at({})).toBe('127.0.0.1:9701+');
    expect(at({ listen: '127.0.0.1:9700' })).toBe('127.0.0.1:0');
    expect(at({ kafkaListen: '127.0.0.1:9702+' })).toBe('127.0.0.1:0');
    expect(at({ httpListen: '0.0.0.0:80' })).toBe('0.0.0.0:80');
    expect(at({ httpListen: 'off' })).toBeUndefined();
  });

  it.each([
    [{ httpListen: 'on' }, '--http-listen'],
    [{ id: '' }, '--id'],
    [{ id: 'white space' }, '--id'],
    [{ listen: 'nowhere' }, '--listen'],
    [{ peerListen: '127.0.0.1:70000' }, '--peer-listen'],
    [{ advertise: ':1' }, '--advertise'],
    [{ peers: 'n1' }, '--peers'],
    [{ peers: 'n1=a:1,n1=b:2' }, '--peers'],
    [{ peers: 'n2=a:1' }, '--peers'],
    [{ peers: Array.from({ length: 8 }, (_, i) => `n${i}=h:1`).join(',') }, '--peers'],
    [{ peers: 'n1=a:1', join: true }, '--peers'],
    [{ data: '' }, '--data'],
    [{ rack: 'r'.repeat(65) }, '--rack'],
    [{ cluster: 'a/b' }, '--cluster'],
    [{ leaderBalance: 'maybe' }, '--leader-balance'],
    [{ leaderBalanceCoolDownMs: '-1' }, '--leader-balance-cool-down-ms'],
    [{ leaderBalanceCoolDownMs: '3600001' }, '--leader-balance-cool-down-ms'],
  ])('are refused with the flag named: %j', (change, flag) => {
    const error = refusal(change);
    expect(error.reason).toBe('INVALID_REQUEST');
    expect(error.message).toContain(flag);
  });

  it('are all checked before anything is reported', () => {
    const { message } = refusal({ listen: 'x', peerListen: 'y', id: '?' });
    for (const flag of ['--id', '--listen', '--peer-listen']) expect(message).toContain(flag);
  });
});

describe('the brokers to ask first', () => {
  it('are the flag, else the environment, else the local cluster', () => {
    const environment = { BELLWETHER_BOOTSTRAP: 'a:1, b:2' };
    expect(bootstrapBrokers('c:3', environment)).toEqual(['c:3']);
    expect(bootstrapBrokers(undefined, environment)).toEqual(['a:1', 'b:2']);
    expect(bootstrapBrokers(undefined, {})).toEqual(['127.0.0.1:7001', '127.0.0.1:7002', '127.0.0.1:7003']);
  });
});

describe('the log level', () => {
  it('is info unless the environment names another one that exists', () => {
    expect(logLevel({ BELLWETHER_LOG: 'debug' })).toBe('debug');
    expect(logLevel({ BELLWETHER_LOG: 'loud' })).toBe('info');
    expect(logLevel({})).toBe('info');
  });
});

describe('addresses', () => {
  it.each(['127.0.0.1:0', 'host:65535', '[::1]:1'])('%s is one', (address) => {
    expect(addressProblem(address)).toBeUndefined();
  });
  it.each([
    '',
    ':1',
    'http://127.0.0.1:7001',
    '::1:7001',
    'a b:1',
    'host',
    'host:',
    'host:65536',
    'host:-1',
    'host:1x',
  ])('%j is none', (address) => {
    expect(addressProblem(address)).toBeDefined();
  });
  it('are split at the last colon', () => {
    expect(splitAddress('[::1]:7001')).toEqual({ host: '[::1]', port: 7001 });
  });
});
