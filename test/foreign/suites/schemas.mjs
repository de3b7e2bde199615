/**
 * Checks the schema of every served API against the JSON message definitions in the kafka-clients jar. A reference
 * encoder builds example messages from the definitions, and the broker's codecs must read and write the same bytes.
 */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { API_HANDLERS } from '../../../dist/src/kafka/api-handlers.js';
import { codecOf } from '../../../dist/src/kafka/protocol/schema.js';
import { WireReader, WireWriter } from '../../../dist/src/kafka/protocol/wire.js';
import { installJars } from './java.mjs';
import { each } from './programs.mjs';

/** Kafka's field names that the schemas spell differently, other than in camel case. */
const ALIASES = {
  GenerationIdOrMemberEpoch: 'generationId',
  TopicData: 'topics',
  PartitionData: 'partitions',
  PartitionResponses: 'partitions',
};

/** The API keys that advertise versions older than Kafka 4.4 supports. docs/KAFKA.md gives the reason. */
const OLDER_VERSIONS = new Set([0]);

const INTEGER_BYTES = { int8: 1, int16: 2, uint16: 2, int32: 4, int64: 8 };

/** Parses a version range: "none", "3", "3+" or "3-5". */
function rangeOf(text = 'none') {
  if (text === 'none') return [Infinity, -Infinity];
  const [first, last = text.endsWith('+') ? Infinity : first] = text.match(/\d+/g).map(Number);
  return [first, last];
}

function includes(range, version) {
  const [first, last] = rangeOf(range);
  return first <= version && version <= last;
}

function uvarint(value) {
  return value < 0x80 ? Buffer.of(value) : Buffer.of((value & 0x7f) | 0x80, ...uvarint(value >>> 7));
}

function integer(value, size) {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(value));
  return bytes.subarray(8 - size);
}

/** Returns the name that a decoded struct uses for a field, or undefined if the schema omits the field. */
function keyOf(struct, { name }) {
  return (
    Object.keys(struct).find((key) => key.toLowerCase() === name.toLowerCase()) ??
    (ALIASES[name] in struct ? ALIASES[name] : undefined)
  );
}

/** One version of a message definition, with at most one field set to null. */
class Example {
  /** Whether Kafka allows null, for each decoded field whose type can be null, by path. Filled in by `encode`. */
  candidates = new Map();

  constructor(definition, version, nullPath) {
    this.definition = definition;
    this.version = version;
    this.nullPath = nullPath;
    this.isFlexible = includes(definition.flexibleVersions, version);
  }

  /**
   * Encodes the message. If `decoded` is given, checks its values, and omits the tagged fields that the schema does
   * not declare.
   */
  encode(decoded) {
    this.count = 0;
    return this.#struct(this.definition.fields, this.definition.name, decoded);
  }

  #struct(fields, path, decoded) {
    const plain = [];
    const tagged = [];
    for (const field of fields.filter(({ versions }) => includes(versions, this.version))) {
      const key = decoded && keyOf(decoded, field);
      const at = `${path}.${field.name}`;
      const isTagged = includes(field.taggedVersions, this.version);
      const isOmitted = decoded !== undefined && key === undefined;
      ok(isTagged || !isOmitted, `${at} is missing`);
      const bytes = this.#field(field, at, key === undefined ? undefined : { value: decoded[key] });
      if (!isTagged) plain.push(bytes);
      else if (!isOmitted) tagged.push({ tag: field.tag, bytes });
    }
    // A schema must skip the tags of other versions. Their content is empty here, so reading one fails.
    for (const { tag, versions } of decoded === undefined ? fields : [])
      if (tag !== undefined && !includes(versions, this.version))
        tagged.push({ tag, bytes: Buffer.alloc(0) });
    const known = new Set(fields.map((field) => decoded && keyOf(decoded, field)));
    for (const key of Object.keys(decoded ?? {})) ok(known.has(key), `${path} has no field ${key} in Kafka`);
    if (!this.isFlexible) return Buffer.concat(plain);
    const tags = tagged
      .toSorted((a, b) => a.tag - b.tag)
      .flatMap(({ tag, bytes }) => [uvarint(tag), uvarint(bytes.length), bytes]);
    return Buffer.concat([...plain, uvarint(tagged.length), ...tags]);
  }

  /** `actual` is undefined if there is nothing to check. Otherwise it holds the decoded value. */
  #field(field, path, actual) {
    const { type } = field;
    const isNullable = includes(field.nullableVersions, this.version);
    const hasLength = type.startsWith('[]') || ['string', 'bytes', 'records'].includes(type);
    if (actual !== undefined && (hasLength || isNullable)) this.candidates.set(path, isNullable);
    if (path === this.nullPath) return hasLength ? this.#length(type, -1) : integer(-1, 1);
    if (actual !== undefined) ok(actual.value !== undefined, `${path} is not decoded`);
    if (!type.startsWith('[]')) {
      const marker = isNullable && !hasLength ? [integer(1, 1)] : [];
      return Buffer.concat([...marker, this.#value(field, type, path, actual?.value)]);
    }
    const elements = [0, 1].map((index) => this.#value(field, type.slice(2), path, actual?.value[index]));
    return Buffer.concat([this.#length(type, elements.length), ...elements]);
  }

  #value(field, type, path, decoded) {
    const fields = field.fields ?? this.definition.commonStructs?.find(({ name }) => name === type)?.fields;
    if (fields !== undefined) return this.#struct(fields, path, decoded);
    const [value, bytes] = this.#primitive(type);
    // A records field may be decoded as a list of buffers.
    const actual = type === 'records' && Array.isArray(decoded) ? Buffer.concat(decoded) : decoded;
    if (decoded !== undefined) deepEqual(actual, value, `${path} has the wrong position or type`);
    return bytes;
  }

  /** Returns a value and its encoding. Neighbouring fields get different values, so that a swap is detected. */
  #primitive(type) {
    const seed = (this.count++ % 100) + 2;
    if (type in INTEGER_BYTES) return [seed, integer(seed, INTEGER_BYTES[type])];
    if (type === 'bool') return [seed % 2 === 1, integer(seed % 2, 1)];
    if (type === 'float64') return [seed + 0.5, Buffer.from(Float64Array.of(seed + 0.5).buffer).swap64()];
    if (type === 'uuid') {
      const bytes = Buffer.alloc(16, seed);
      return [bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'), bytes];
    }
    ok(['string', 'bytes', 'records'].includes(type), `unknown type ${type}`);
    const content = Buffer.from(`value ${seed}`);
    const bytes = Buffer.concat([this.#length(type, content.length), content]);
    return [type === 'string' ? content.toString() : content, bytes];
  }

  #length(type, length) {
    return this.isFlexible ? uvarint(length + 1) : integer(length, type === 'string' ? 2 : 4);
  }
}

function read(codec, bytes) {
  const reader = new WireReader(bytes);
  const value = codec.read(reader);
  equal(reader.left, 0, 'the schema does not read the whole message');
  return value;
}

function write(codec, value) {
  const writer = new WireWriter();
  codec.write(writer, value);
  return Buffer.concat(writer.finish());
}

/** Returns whether the codec can write null in a field. It can if it preserves a null that it has read. */
function writesNull(codec, example) {
  try {
    const decoded = read(codec, example.encode());
    return write(codec, decoded).equals(example.encode(decoded));
  } catch {
    return false;
  }
}

/** A request schema must accept every null that Kafka allows. A response schema must never write any other null. */
function checkMessage(definition, version, codec) {
  const example = new Example(definition, version);
  const decoded = read(codec, example.encode());
  ok(example.encode(decoded).equals(write(codec, decoded)), 'the schema writes different bytes');
  for (const [path, isNullable] of example.candidates) {
    const withNull = new Example(definition, version, path);
    if (definition.type === 'request' && isNullable)
      ok(writesNull(codec, withNull), `${path} must be nullable`);
    if (definition.type === 'response' && !isNullable)
      ok(!writesNull(codec, withNull), `${path} must not be nullable`);
  }
}

/** Returns the problems in the request or response schema of an API, as messages. */
function problemsOf(api, definition) {
  const [first, last] = rangeOf(definition.validVersions);
  const problems = [];
  if (api.versions[1] > last || (api.versions[0] < first && !OLDER_VERSIONS.has(api.key)))
    problems.push(`${definition.name}: Kafka supports only versions ${definition.validVersions}`);
  for (let version = api.versions[0]; version <= api.versions[1]; version++) {
    try {
      equal(
        version >= api.flexible,
        includes(definition.flexibleVersions, version),
        'wrong flexible version',
      );
      checkMessage(definition, version, codecOf(api, version)[definition.type]);
    } catch (error) {
      problems.push(`${definition.name} v${version}: ${error.message}`);
    }
  }
  return problems;
}

function readDefinitions(folder) {
  const lib = installJars(folder);
  const jar = readdirSync(lib).find((name) => name.startsWith('kafka-clients-'));
  execFileSync('jar', ['xf', join(lib, jar), 'common/message'], { cwd: folder });
  const directory = join(folder, 'common/message');
  return readdirSync(directory)
    .filter((name) => /(?:Request|Response)\.json$/.test(name))
    .map((name) => JSON.parse(readFileSync(join(directory, name), 'utf8').replaceAll(/^\s*\/\/.*$/gm, '')));
}

export const schemas = {
  tools: ['jar', 'mvn'],
  run(_cluster, folder) {
    const definitions = readDefinitions(folder);
    const check = (type) => () => {
      const problems = [...API_HANDLERS.values()].flatMap(({ api }) => {
        const definition = definitions.find((one) => one.apiKey === api.key && one.type === type);
        return definition === undefined ? [`Kafka has no API key ${api.key}`] : problemsOf(api, definition);
      });
      ok(problems.length === 0, problems.join('\n    '));
    };
    return each({ requests: check('request'), responses: check('response') });
  },
};
