import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DELETE_RECORDS } from '../../../src/kafka/protocol/admin-apis.js';
import * as apis from '../../../src/kafka/protocol/apis.js';
import { type Api, codecOf, type Shape, type ValueOf } from '../../../src/kafka/protocol/schema.js';
import {
  ELEMENTS_MAX,
  MalformedMessageError,
  WireReader,
  WireWriter,
} from '../../../src/kafka/protocol/wire.js';

function written<S extends Shape>(api: Api<S>, version: number, request: ValueOf<S>): Buffer {
  const writer = new WireWriter();
  codecOf(api, version).request.write(writer, request);
  return Buffer.concat(writer.finish());
}

describe('messages', () => {
  // By hand, from Kafka's description of the protocol.
  it('have lengths of 16 and 32 bits in older versions', () => {
    const request = { topics: [{ name: 'ab', topicId: '' }], allowAutoTopicCreation: true };
    const bytes = written(apis.METADATA, 4, { ...request, ...NO_OPERATIONS });
    expect(bytes.toString('hex')).toBe('00000001' + '0002' + '6162' + '01');
  });

  it('have short lengths and tagged fields in flexible ones', () => {
    const request = { topics: [{ name: 'ab', topicId: '' }], allowAutoTopicCreation: true };
    const bytes = written(apis.METADATA, 9, { ...request, ...NO_OPERATIONS });
    expect(bytes.toString('hex')).toBe('02' + '03' + '6162' + '00' + '01' + '00' + '00' + '00');
  });

  it('tell null from empty', () => {
    const all = written(apis.METADATA, 1, { allowAutoTopicCreation: true, ...NO_OPERATIONS });
    const none = written(apis.METADATA, 1, { topics: [], allowAutoTopicCreation: true, ...NO_OPERATIONS });
    expect([all.toString('hex'), none.toString('hex')]).toEqual(['ffffffff', '00000000']);
  });

  it('skip tagged fields that are not known', () => {
    // Empty name and version of the software, then one tagged field, 7, of two bytes.
    const reader = new WireReader(Buffer.from('0101' + '01' + '07' + '02' + 'ffff', 'hex'));
    expect(codecOf(apis.API_VERSIONS, 3).request.read(reader)).toEqual({
      clientSoftwareName: '',
      clientSoftwareVersion: '',
    });
    expect(reader.left).toBe(0);
  });

  it.each([
    ['an array with more elements than bytes', '7fffffff'],
    ['a text that ends too early', '00000001' + '0005' + '61'],
    ['nothing', ''],
  ])('refuse %s', (_, hex) => {
    const reader = new WireReader(Buffer.from(hex, 'hex'));
    expect(() => codecOf(apis.METADATA, 4).request.read(reader)).toThrow(MalformedMessageError);
  });

  it('have a bound on elements and tagged fields, all arrays together', () => {
    const namesOf = (count: number): Buffer => {
      const bytes = Buffer.alloc(4 + 2 * count);
      bytes.writeInt32BE(count);
      return bytes;
    };
    const read = (api: Api, version: number, bytes: Buffer): unknown =>
      codecOf(api, version).request.read(new WireReader(bytes));
    expect(read(apis.METADATA, 1, namesOf(ELEMENTS_MAX))).toMatchObject({ topics: { length: ELEMENTS_MAX } });
    expect(() => read(apis.METADATA, 1, namesOf(ELEMENTS_MAX + 1))).toThrow('too many elements');

    const partitions = Array.from({ length: ELEMENTS_MAX / 2 }, (_, partitionIndex) => ({ partitionIndex }));
    const topic = { name: 'orders', partitions: partitions.map((each) => ({ ...each, offset: 0 })) };
    const deletion = written(DELETE_RECORDS, 0, { topics: [topic, topic], timeoutMs: 1 });
    expect(() => read(DELETE_RECORDS, 0, deletion)).toThrow('too many elements');

    // Empty name and version of the software, then 2^21 - 1 tagged fields.
    const tags = Buffer.concat([Buffer.from('0101' + 'ffff7f', 'hex'), Buffer.alloc(2 ** 22)]);
    expect(() => read(apis.API_VERSIONS, 3, tags)).toThrow('too many elements');
  });

  it('of any size come back whole', () => {
    const names = fc.array(fc.string({ unit: 'grapheme', maxLength: 200 }), { maxLength: 60 });
    fc.assert(
      fc.property(names, fc.constantFrom(1, 8, 9, 12), (topics, version) => {
        const request = {
          topics: topics.map((name) => ({ name, topicId: '' })),
          allowAutoTopicCreation: true,
        };
        const bytes = written(apis.METADATA, version, { ...request, ...NO_OPERATIONS });
        const read = codecOf(apis.METADATA, version).request.read(new WireReader(bytes));
        expect(read.topics?.map(({ name }) => name)).toEqual(topics);
      }),
    );
  });
});

const NO_OPERATIONS = { includeClusterAuthorizedOperations: false, includeTopicAuthorizedOperations: false };
