/** One request of the largest size, full of the smallest elements: it is refused before anybody waits for it. */
import { readFileSync } from 'node:fs';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { Client, credentials, status } from '@grpc/grpc-js';
import { loadFileDescriptorSetFromBuffer } from '@grpc/proto-loader';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { LogServiceService } from '../../../gen/bellwether/v1/log_service.js';
import { MetadataServiceService } from '../../../gen/bellwether/v1/metadata_service.js';
import { OffsetServiceService } from '../../../gen/bellwether/v1/offset_service.js';
import { REQUEST_FIELDS_MAX, REQUEST_NESTED_FIELDS } from '../../../src/rpc/bounded-request.js';
import { ELEMENT_FIELDS_MAX, type NestedFields } from '../../../src/wire/proto-fields.js';
import { Wire, batchOf, failure, unary } from './wire.js';

const MANY = 2_000_000;

let wire: Wire;

beforeAll(async () => {
  wire = await Wire.start('orders');
});

afterAll(async () => wire.close());

/** Empty elements of the field `tag`, as bytes: to make them of objects would hold up this process, brokers and all. */
const empty = (tag: number): Buffer => Buffer.alloc(2 * MANY, Uint8Array.of(tag, 0));

/** The field `number` with `content`. */
const partOf = (number: number, content: Buffer): Buffer => {
  const size = new BinaryWriter()
    .uint32((number << 3) | 2)
    .uint32(content.length)
    .finish();
  return Buffer.concat([size, content]);
};

it.each([
  ['names in Metadata', MetadataServiceService.metadata.path, empty(0x0a), REQUEST_FIELDS_MAX],
  ['records in Produce', LogServiceService.produce.path, empty(0x22), REQUEST_FIELDS_MAX],
  ['headers of one record', LogServiceService.produce.path, partOf(4, empty(0x22)), ELEMENT_FIELDS_MAX],
  [
    'fields of one header',
    LogServiceService.produce.path,
    partOf(4, partOf(4, empty(0x0a))),
    ELEMENT_FIELDS_MAX,
  ],
  [
    'fields of one offset',
    OffsetServiceService.commitOffsets.path,
    partOf(2, empty(0x0a)),
    ELEMENT_FIELDS_MAX,
  ],
])('too many %s', async (_name, path, request, fieldsMax) => {
  const client = new Client(wire.at('n1').address, credentials.createInsecure());
  onTestFinished(() => {
    client.close();
  });
  const same = (bytes: Buffer): Buffer => bytes;
  const answer = unary<Buffer>((done) =>
    client.makeUnaryRequest(path, same, same, request, (error, bytes = Buffer.alloc(0)) => {
      done(error, bytes);
    }),
  );
  expect(await failure(answer)).toMatchObject({
    reason: 'INVALID_REQUEST',
    metadata: { fields_max: String(fieldsMax) },
  });
});

it('too many fields in a message of a stream', async () => {
  const client = new Client(wire.at('n1').address, credentials.createInsecure());
  onTestFinished(() => {
    client.close();
  });
  const same = (bytes: Buffer): Buffer => bytes;
  const stream = client.makeBidiStreamRequest(LogServiceService.produceStream.path, same, same);
  const [error] = await new Promise<unknown[]>((resolve) => {
    stream.on('error', (...args) => resolve(args));
    stream.write(empty(0x2a));
  });
  expect(error).toMatchObject({ code: status.INVALID_ARGUMENT });
});

interface MessageType {
  readonly name: string;
  readonly field: readonly { readonly number: number; readonly type: string; readonly typeName: string }[];
  readonly nestedType: readonly MessageType[];
}

it('what is inside a request counts in each that has such fields', () => {
  const all = Object.values(loadFileDescriptorSetFromBuffer(readFileSync('gen/descriptors.binpb')));
  const types = all.flatMap(({ type }) => (type === undefined ? [] : [type as MessageType]));
  const partsOf = ({ field, nestedType }: MessageType): NestedFields =>
    Object.fromEntries(
      field
        .filter(({ type }) => type === 'TYPE_MESSAGE')
        .map(({ number, typeName }) => {
          const type = [...nestedType, ...types].find(({ name }) => name === typeName);
          return [number, type === undefined ? {} : partsOf(type)];
        }),
    );
  const requests = all
    .flatMap((each) => ('format' in each ? [] : Object.values(each)))
    .filter(({ path }) => path.startsWith('/bellwether.v1.'))
    .map(({ path, requestType }) => [path, partsOf(requestType?.type as MessageType)] as const);
  expect(requests.length).toBeGreaterThan(20);
  expect(REQUEST_NESTED_FIELDS).toEqual(
    Object.fromEntries(requests.filter(([, parts]) => Object.keys(parts).length > 0)),
  );
});

it('as many records as a request may have, with headers, are taken', async () => {
  const records = Array.from({ length: 10_000 }, () => ({
    headers: [{ key: 'a', value: Buffer.from('b') }],
  }));
  expect((await wire.at('n1').produce({ topic: 'orders', records })).recordCount).toBe(10_000);
  expect((await wire.at('n1').produce({ topic: 'orders', recordBatch: batchOf('a') })).recordCount).toBe(1);
});
