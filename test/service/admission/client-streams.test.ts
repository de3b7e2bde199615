import { describe, expect, it } from 'vitest';
import { type ClientStream, OpenStreams } from '../../../src/service/admission/client-streams.js';
import { shuttingDown } from '../../../src/broker/base/errors.js';
import type { BellwetherError } from '../../../src/errors/bellwether-error.js';

class Stream implements ClientStream {
  readonly ends: string[] = [];

  stop(error: BellwetherError): void {
    this.ends.push(`stop ${error.reason}`);
  }

  fail(error: BellwetherError): void {
    this.ends.push(`fail ${error.reason}`);
  }
}

describe('OpenStreams', () => {
  it('takes so many and no more, and another when one has left', () => {
    const streams = new OpenStreams('produce', 2);
    const leave = streams.add(new Stream());
    streams.add(new Stream());
    expect(() => streams.add(new Stream())).toThrow('this broker has reached its limit of 2 produce streams');
    leave();
    leave();
    streams.add(new Stream());
    expect(streams.count).toBe(2);
  });

  it('does not limit streams that have their own connection', () => {
    const streams = new OpenStreams('produce', 1);
    const leave = streams.add(new Stream(), false);
    streams.add(new Stream());
    streams.add(new Stream(), false);
    leave();
    expect(() => streams.add(new Stream())).toThrow('limit of 1 produce streams');
  });

  it('tells those that are open of the end of the broker, and takes none after it', () => {
    const streams = new OpenStreams('consume', 2);
    const [gone, open] = [new Stream(), new Stream()];
    streams.add(gone)();
    streams.add(open);
    streams.stop(shuttingDown('n1'));
    expect([gone.ends, open.ends]).toEqual([[], ['stop SHUTTING_DOWN']]);
    expect(() => streams.add(new Stream())).toThrow('broker n1 is shutting down');
  });
});
