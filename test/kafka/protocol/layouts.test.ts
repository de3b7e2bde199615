/**
 * Checks every served message version against the field layouts of Apache Kafka's client library.
 *
 * kafka-layouts.jsonl is the output of `java -cp kafka-clients-4.4.0.jar:slf4j-api.jar PrintLayouts.java KEY...` for the
 * keys of all served APIs.
 */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { codecOf } from '../../../src/kafka/protocol/schema.js';
import { WireReader, WireWriter } from '../../../src/kafka/protocol/wire.js';
import { API_HANDLERS } from '../../../src/kafka/api-handlers.js';

/** A primitive type, an array of one element type, or a struct. */
type Layout = string | readonly [Layout] | Struct;
interface Struct {
  readonly [name: string]: Layout;
}

const LAYOUTS = new Map(
  readFileSync(new URL('kafka-layouts.jsonl', import.meta.url), 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as [string, Struct]),
);

/** Kafka's field names that our schemas spell differently, other than in camel case. */
const ALIASES: Readonly<Record<string, string>> = {
  generation_id_or_member_epoch: 'generationId',
  topic_data: 'topics',
  partition_data: 'partitions',
  partition_responses: 'partitions',
};

const INTEGER_BYTES: Readonly<Record<string, number>> = { int8: 1, int16: 2, uint16: 2, int32: 4, int64: 8 };

/** An encoded value, and a check of what our codec decodes from it. */
interface Example {
  readonly bytes: Buffer;
  check(decoded: unknown, path: string): void;
}

/** Encodes a layout without the product's codecs. Neighbouring fields get different values, so a swap is detected. */
class ExampleEncoder {
  readonly #isFlexible: boolean;
  #count = 0;

  constructor(isFlexible: boolean) {
    this.#isFlexible = isFlexible;
  }

  encode(layout: Layout): Example {
    if (typeof layout === 'string') return this.#primitive(layout);
    if (!Array.isArray(layout)) return this.#struct(layout as Struct);
    const element = this.encode(layout[0] as Layout);
    return {
      bytes: Buffer.concat([this.#length(1, 4), element.bytes]),
      check(decoded, path) {
        expect(decoded, path).toHaveLength(1);
        element.check((decoded as unknown[])[0], path);
      },
    };
  }

  #length(length: number, bytes: number): Buffer {
    return this.#isFlexible
      ? Buffer.of(length + 1)
      : Buffer.concat([Buffer.alloc(bytes - 1), Buffer.of(length)]);
  }

  #primitive(type: string): Example {
    const value = (this.#count++ % 120) + 1;
    const example = (expected: unknown, ...parts: Buffer[]): Example => ({
      bytes: Buffer.concat(parts),
      // Records are decoded as one buffer or as a list of buffers.
      check: (decoded, path) => expect([decoded].flat()[0], path).toEqual(expected),
    });
    const [text, size] = [Buffer.from(`v${value}`), INTEGER_BYTES[type]];
    if (size !== undefined) return example(value, Buffer.alloc(size - 1), Buffer.of(value));
    if (type === 'float64') return example(value, Buffer.from(Float64Array.of(value).buffer).reverse());
    if (type === 'boolean') return example(value % 2 === 1, Buffer.of(value % 2));
    if (type === 'string') return example(text.toString(), this.#length(text.length, 2), text);
    if (type === 'bytes' || type === 'records') return example(text, this.#length(text.length, 4), text);
    if (type !== 'uuid') throw new Error(`no example for type ${type}`);
    const uuid = `00000000-0000-0000-0000-${String(value).padStart(12, '0')}`;
    return example(uuid, Buffer.from(uuid.replaceAll('-', ''), 'hex'));
  }

  #struct({ _tagged_fields: tags, _is_present: presence, ...layout }: Struct): Example {
    const fields = Object.entries(layout).map(([name, type]) => ({ name, ...this.encode(type) }));
    const tagged = Object.entries(tags ?? {})
      .map(([key, type]) => ({ tag: Number(key.split(':')[0]), name: key.split(':')[1]!, type }))
      .filter(({ name }) => SUPPORTED_TAGS.includes(name))
      .map(({ tag, name, type }) => ({ tag, name, ...this.encode(type) }));
    const tagBytes = tagged.flatMap(({ tag, bytes }) => [Buffer.of(tag, bytes.length), bytes]);
    return {
      bytes: Buffer.concat([
        ...(presence ? [Buffer.of(1)] : []),
        ...fields.map(({ bytes }) => bytes),
        ...(tags ? [Buffer.of(tagged.length), ...tagBytes] : []),
      ]),
      check(decoded, path) {
        const [only] = fields;
        // Without tagged fields, a struct of one field has the same encoding as that field.
        if (typeof decoded !== 'object' && fields.length === 1) return only!.check(decoded, path);
        const values = decoded as Record<string, unknown>;
        for (const { name, check } of [...fields, ...tagged]) {
          const camelCase = name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
          const ours = [camelCase, ALIASES[name] ?? ''].find((each) => each in values);
          expect(ours, `${path}.${name}`).toBeDefined();
          check(values[ours!], `${path}.${name}`);
        }
      },
    };
  }
}

/** The tagged fields that we implement. All others are optional and are skipped. */
const SUPPORTED_TAGS = ['current_leader', 'node_endpoints'];

it.each([...API_HANDLERS.values()].map(({ api }) => api))(
  "API $key has Kafka's layout in every served version",
  (api) => {
    // Kafka 4 advertises Produce v0 to v2 for old librdkafka versions, but no longer defines their layout.
    for (let version = api.key === 0 ? 3 : api.versions[0]; version <= api.versions[1]; version++) {
      for (const side of ['request', 'response'] as const) {
        const message = `${api.key} v${version} ${side}`;
        const layout = LAYOUTS.get(message);
        expect(layout, message).toBeDefined();
        const example = new ExampleEncoder('_tagged_fields' in layout!).encode(layout!);
        const codec = codecOf(api, version)[side];
        const decoded = codec.read(new WireReader(example.bytes));
        example.check(decoded, message);
        const writer = new WireWriter();
        codec.write(writer, decoded);
        expect(Buffer.concat(writer.finish()).toString('hex'), message).toBe(example.bytes.toString('hex'));
      }
    }
  },
);
