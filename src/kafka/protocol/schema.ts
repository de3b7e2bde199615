/**
 * Declares Kafka messages as schemas. TypeScript types and codecs are derived from the schemas. For each field, a
 * schema specifies which versions include the field and which versions allow null.
 *
 * Only this module implements length encodings and tagged fields. The codec for a version is built on first use.
 */
import { MalformedMessageError, runSteps, type Steps, type WireReader, WireWriter } from './wire.js';

/** A message version, and whether that version uses the flexible encoding. */
export interface MessageFormat {
  readonly version: number;
  readonly isFlexible: boolean;
}

export interface Codec<T> {
  read(reader: WireReader): T;
  write(writer: WireWriter, value: T): void;
  /** The same operations in steps. Present only for values that can contain an array, and so can be large. */
  readonly steps?: SteppedCodec<T>;
}

export interface SteppedCodec<T> {
  read(reader: WireReader): Steps<T>;
  write(writer: WireWriter, value: T): Steps<void>;
}

function fromSteps<T>(steps: SteppedCodec<T>): Codec<T> {
  return {
    read: (reader) => runSteps(steps.read(reader)),
    write: (writer, value) => runSteps(steps.write(writer, value)),
    steps,
  };
}

/** Maximum size of a string, in bytes. Kafka applies the same limit to flexible versions. */
const STRING_BYTES_MAX = 32_767;

export interface Field<T> {
  /** Value to use when the message version does not include the field. */
  readonly defaultValue: T;
  readonly since: number;
  readonly until: number;
  /**
   * Tag number of a tagged field, or undefined for a regular field. Tagged fields are written after the regular
   * fields. A tagged field without a value is omitted.
   */
  readonly tag: number | undefined;
  codec(format: MessageFormat): Codec<T>;
}

export interface FieldOptions {
  /** First (`since`) and last (`until`) version that includes the field. Defaults to all versions. */
  readonly since?: number;
  readonly until?: number;
  /** First version that allows null for the field. Earlier versions encode undefined as an empty value. */
  readonly nullSince?: number;
}

export type Shape = Readonly<Record<string, Field<unknown>>>;
type FieldValue<F> = F extends Field<infer T> ? T : never;
type OptionalNames<S extends Shape> = {
  [Name in keyof S]: undefined extends FieldValue<S[Name]> ? Name : never;
}[keyof S];

/** The TypeScript type of a struct. Fields that are nullable or have a default value are optional. */
export type ValueOf<S extends Shape> = {
  readonly [Name in Exclude<keyof S, OptionalNames<S>>]: FieldValue<S[Name]>;
} & { readonly [Name in OptionalNames<S>]?: FieldValue<S[Name]> };

function field<T>(
  defaultValue: T,
  options: FieldOptions,
  codec: (format: MessageFormat) => Codec<T>,
  tag?: number,
): Field<T> {
  const { since = 0, until = Infinity } = options;
  return { defaultValue, since, until, tag, codec };
}

function scalar<T>(defaultValue: T, codec: Codec<T>) {
  return (options: FieldOptions = {}): Field<T> => field(defaultValue, options, () => codec);
}

export const int8 = scalar(0, { read: (r) => r.int8(), write: (w, value) => w.int8(value) });
export const int16 = scalar(0, { read: (r) => r.int16(), write: (w, value) => w.int16(value) });
export const int32 = scalar(0, { read: (r) => r.int32(), write: (w, value) => w.int32(value) });
/** An int64 field. Check a decoded value with `Number.isSafeInteger` before storing it. */
export const int64 = scalar(0, { read: (r) => r.int64(), write: (w, value) => w.int64(value) });
/**
 * An int64 field for an offset or timestamp to look up. The decoded value is clamped to the safe integer range, which
 * contains every stored offset and timestamp.
 */
export const saturatingInt64 = scalar(0, {
  read: (r) => Math.max(Number.MIN_SAFE_INTEGER, Math.min(r.int64(), Number.MAX_SAFE_INTEGER)),
  write: (w, value) => w.int64(value),
});
export const uint16 = scalar(0, {
  read: (r) => r.int16() & 0xffff,
  write: (w, value) => w.int16((value << 16) >> 16),
});
export const float64 = scalar(0, {
  read: (r) => r.take(8).readDoubleBE(),
  write: (w, value) => {
    const encoded = Buffer.alloc(8);
    encoded.writeDoubleBE(value);
    w.bytes(encoded);
  },
});
export const bool = scalar(false, {
  read: (r) => r.int8() !== 0,
  write: (w, value) => w.int8(value ? 1 : 0),
});

/** The quota throttle time field. Defaults to 0, which means no throttling. */
export const throttleTimeMs = scalar<number | undefined>(undefined, {
  read: (r) => r.int32(),
  write: (w, value) => w.int32(value ?? 0),
});

/** An int32 field whose default is -1. Versions without the field decode it as undefined. */
export const optionalInt32 = scalar<number | undefined>(undefined, {
  read: (r) => r.int32(),
  write: (w, value) => w.int32(value ?? -1),
});

const NO_UUID = '00000000-0000-0000-0000-000000000000';

/** A UUID field, represented as a string. The zero UUID is represented as an empty string. */
export const uuid = scalar('', {
  read: (r) => {
    const hex = r.take(16).toString('hex');
    const text = hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    return text === NO_UUID ? '' : text;
  },
  write: (w, value) => w.bytes(Buffer.from((value || NO_UUID).replaceAll('-', ''), 'hex')),
});

/**
 * Returns the codec for a length prefix. Flexible versions use an unsigned varint that holds the length plus one.
 * Other versions use int16 for strings and int32 for all other types.
 */
function lengthCodec(isText: boolean, { isFlexible }: MessageFormat) {
  return {
    /** Reads a length. Returns undefined for a null value. */
    read(reader: WireReader): number | undefined {
      const size = isFlexible ? reader.uvarint() - 1 : isText ? reader.int16() : reader.int32();
      return size < 0 ? undefined : size;
    },
    write(writer: WireWriter, size: number | undefined): void {
      if (isFlexible) writer.uvarint((size ?? -1) + 1);
      else if (isText) writer.int16(size ?? -1);
      else writer.int32(size ?? -1);
    },
  };
}

function payload<T>(
  isText: boolean,
  toBytes: (value: T) => Uint8Array,
  fromBytes: (bytes: Buffer) => T,
  { nullSince = 0 }: FieldOptions,
) {
  return (format: MessageFormat): Codec<T | undefined> => {
    const size = lengthCodec(isText, format);
    return {
      read(reader) {
        const length = size.read(reader);
        if (length === undefined) return undefined;
        if (isText && length > STRING_BYTES_MAX) throw new MalformedMessageError('string is too long');
        return fromBytes(reader.take(length));
      },
      write(writer, value) {
        if (value === undefined) {
          size.write(writer, format.version >= nullSince ? undefined : 0);
          return;
        }
        const bytes = toBytes(value);
        size.write(writer, bytes.length);
        writer.bytes(bytes);
      },
    };
  };
}

/** Wraps a nullable codec in a codec that rejects null when decoding. */
function required<T>(
  codec: (format: MessageFormat) => Codec<T | undefined>,
): (format: MessageFormat) => Codec<T> {
  return (format) => {
    const nullable = codec(format);
    const { steps } = nullable;
    if (steps === undefined) {
      return {
        read: (reader) => nonNull(nullable.read(reader)),
        write: (writer, value) => nullable.write(writer, value),
      };
    }
    return fromSteps({
      *read(reader) {
        return nonNull(yield* steps.read(reader));
      },
      write: (writer, value) => steps.write(writer, value),
    });
  };
}

function nonNull<T>(value: T | undefined): T {
  if (value === undefined) throw new MalformedMessageError('non-nullable field is null');
  return value;
}

const text = (options: FieldOptions) =>
  payload<string>(
    true,
    (value) => Buffer.from(value),
    (bytes) => bytes.toString(),
    options,
  );
const data = (options: FieldOptions) =>
  payload<Uint8Array>(
    false,
    (value) => value,
    (bytes) => bytes,
    options,
  );

export const string = (options: FieldOptions = {}): Field<string> =>
  field('', options, required(text(options)));
/** A nullable string field. Null is represented as undefined. */
export const nullableString = (options: FieldOptions = {}): Field<string | undefined> =>
  field<string | undefined>(undefined, options, text(options));
/** A bytes field. The decoded value is a view of the message buffer, not a copy. */
export const bytes = (options: FieldOptions = {}): Field<Uint8Array> =>
  field<Uint8Array>(Buffer.alloc(0), options, required(data(options)));
export const nullableBytes = (options: FieldOptions = {}): Field<Uint8Array | undefined> =>
  field<Uint8Array | undefined>(undefined, options, data(options));

/**
 * A bytes field that is written from multiple buffers, such as the record batches of a partition. The field is
 * never encoded as null, because librdkafka discards a response that contains a null here.
 */
export const pieces = (options: FieldOptions = {}): Field<readonly Uint8Array[]> =>
  field<readonly Uint8Array[]>([], options, (format) => {
    const size = lengthCodec(false, format);
    return {
      read: (reader) => [reader.take(size.read(reader) ?? 0)],
      write(writer, value) {
        size.write(
          writer,
          value.reduce((sum, { length }) => sum + length, 0),
        );
        for (const piece of value) writer.bytes(piece);
      },
    };
  });

/** The element type of an array: either a struct or a single field. A single field must exist in all versions. */
type Element = Shape | Field<unknown>;
type ElementValue<E extends Element> = E extends Field<infer T> ? T : E extends Shape ? ValueOf<E> : never;

function isField(element: Element): element is Field<unknown> {
  return typeof element['codec'] === 'function';
}

function elements<E extends Element>(element: E, { nullSince = 0 }: FieldOptions) {
  return (format: MessageFormat): Codec<readonly ElementValue<E>[] | undefined> => {
    const size = lengthCodec(false, format);
    const codec = (isField(element) ? element.codec(format) : struct(element, format)) as Codec<
      ElementValue<E>
    >;
    const { steps } = codec;
    return fromSteps<readonly ElementValue<E>[] | undefined>({
      *read(reader) {
        const count = size.read(reader);
        if (count === undefined) return undefined;
        reader.reserveElements(count);
        const values: ElementValue<E>[] = [];
        while (values.length < count) {
          values.push(steps === undefined ? codec.read(reader) : yield* steps.read(reader));
          if (reader.endsStep()) yield;
        }
        return values;
      },
      *write(writer, values) {
        size.write(writer, values?.length ?? (format.version >= nullSince ? undefined : 0));
        for (const value of values ?? []) {
          if (steps === undefined) codec.write(writer, value);
          else yield* steps.write(writer, value);
          if (writer.endsStep()) yield;
        }
      },
    });
  };
}

export const array = <E extends Element>(
  element: E,
  options: FieldOptions = {},
): Field<readonly ElementValue<E>[]> =>
  field<readonly ElementValue<E>[]>([], options, required(elements(element, options)));

/** A nullable array field. Null is represented as undefined. */
export const nullableArray = <E extends Element>(
  element: E,
  options: FieldOptions = {},
): Field<readonly ElementValue<E>[] | undefined> =>
  field<readonly ElementValue<E>[] | undefined>(undefined, options, elements(element, options));

/** A field that contains a struct. It must exist in all versions. */
export const nested = <S extends Shape>(shape: S): Field<ValueOf<S>> =>
  field(defaultsOf(shape) as ValueOf<S>, {}, (format) => struct(shape, format));

/** A nullable struct field. One byte precedes the struct: -1 for null, otherwise 1. */
export const nullableNested = <S extends Shape>(shape: S): Field<ValueOf<S> | undefined> =>
  field<ValueOf<S> | undefined>(undefined, {}, (format) => {
    const codec = struct(shape, format);
    return fromSteps<ValueOf<S> | undefined>({
      *read(reader) {
        if (reader.int8() < 0) return undefined;
        return codec.steps === undefined ? codec.read(reader) : yield* codec.steps.read(reader);
      },
      *write(writer, value) {
        writer.int8(value === undefined ? -1 : 1);
        if (value === undefined) return;
        if (codec.steps === undefined) codec.write(writer, value);
        else yield* codec.steps.write(writer, value);
      },
    });
  });

function defaultsOf(shape: Shape): Values {
  return Object.fromEntries(Object.entries(shape).map(([name, each]) => [name, each.defaultValue]));
}

/** A tagged field that contains a struct. It exists only in flexible versions and is omitted if undefined. */
export const tagged = <S extends Shape>(
  tag: number,
  shape: S,
  options: FieldOptions = {},
): Field<ValueOf<S> | undefined> =>
  field<ValueOf<S> | undefined>(
    undefined,
    options,
    (format) => struct(shape, format) as Codec<ValueOf<S> | undefined>,
    tag,
  );

/** A tagged field that contains an array. It exists only in flexible versions and is omitted if undefined. */
export const taggedArray = <E extends Element>(
  tag: number,
  element: E,
  options: FieldOptions = {},
): Field<readonly ElementValue<E>[] | undefined> =>
  field<readonly ElementValue<E>[] | undefined>(undefined, options, elements(element, options), tag);

/** Builds the codec of a struct for one message version. */
export function struct<S extends Shape>(shape: S, format: MessageFormat): Codec<ValueOf<S>> {
  const all = Object.entries(shape);
  const present = all.filter(([, { since, until }]) => since <= format.version && format.version <= until);
  const plain = present
    .filter(([, { tag }]) => tag === undefined)
    .map(([name, each]) => ({ name, codec: each.codec(format) }));
  const optional = present.flatMap(([name, each]) =>
    each.tag === undefined ? [] : [{ name, tag: each.tag, codec: each.codec(format) }],
  );
  const defaultValue = defaultsOf(shape);
  const tags = format.isFlexible ? optional : undefined;
  if (plain.every(({ codec }) => codec.steps === undefined)) {
    return {
      read(reader) {
        const value: Values = { ...defaultValue };
        for (const { name, codec } of plain) value[name] = codec.read(reader);
        if (tags !== undefined) readTags(reader, tags, value);
        return value as ValueOf<S>;
      },
      write(writer, value) {
        for (const { name, codec } of plain) codec.write(writer, (value as Values)[name]);
        if (tags !== undefined) writeTags(writer, tags, value);
      },
    };
  }
  return fromSteps<ValueOf<S>>({
    *read(reader) {
      const value: Values = { ...defaultValue };
      for (const { name, codec } of plain)
        value[name] = codec.steps === undefined ? codec.read(reader) : yield* codec.steps.read(reader);
      if (tags !== undefined) readTags(reader, tags, value);
      return value as ValueOf<S>;
    },
    *write(writer, value) {
      for (const { name, codec } of plain) {
        if (codec.steps === undefined) codec.write(writer, (value as Values)[name]);
        else yield* codec.steps.write(writer, (value as Values)[name]);
      }
      if (tags !== undefined) writeTags(writer, tags, value);
    },
  });
}

type Values = Record<string, unknown>;

interface TaggedField {
  readonly name: string;
  readonly tag: number;
  readonly codec: Codec<unknown>;
}

/** Reads a struct's tagged fields into `values`, and skips unknown tags. */
export function readTags(reader: WireReader, fields: readonly TaggedField[], values: Values): void {
  const count = reader.uvarint();
  reader.reserveElements(count);
  for (let i = 0; i < count; i++) {
    const tag = reader.uvarint();
    const size = reader.uvarint();
    const known = fields.find((each) => each.tag === tag);
    if (known === undefined) reader.skip(size);
    else values[known.name] = known.codec.read(reader.slice(size));
  }
}

function writeTags(writer: WireWriter, fields: readonly TaggedField[], values: Readonly<Values>): void {
  const given = fields.filter(({ name }) => values[name] !== undefined);
  writer.uvarint(given.length);
  for (const { name, tag, codec } of given) {
    const content = new WireWriter();
    codec.write(content, values[name]);
    writer.uvarint(tag);
    writer.uvarint(content.size);
    for (const piece of content.finish()) writer.bytes(piece);
  }
}

/** A Kafka API definition: its API key, advertised version range, and request and response schemas. */
export interface Api<Request extends Shape = Shape, Response extends Shape = Shape> {
  readonly key: number;
  readonly versions: readonly [first: number, last: number];
  /** First API version that uses the flexible encoding (compact lengths and tagged fields). */
  readonly flexible: number;
  readonly request: Request;
  readonly response: Response;
}

export function api<Request extends Shape, Response extends Shape>(
  description: Api<Request, Response>,
): Api<Request, Response> {
  return description;
}

export interface ApiCodec<Request extends Shape = Shape, Response extends Shape = Shape> {
  readonly request: Codec<ValueOf<Request>>;
  readonly response: Codec<ValueOf<Response>>;
}

const compiled = new WeakMap<Api, Map<number, ApiCodec>>();

/** Returns the request and response codecs for one version of an API. */
export function codecOf<Request extends Shape, Response extends Shape>(
  description: Api<Request, Response>,
  version: number,
): ApiCodec<Request, Response> {
  const versions = compiled.get(description) ?? new Map<number, ApiCodec>();
  compiled.set(description, versions);
  const format = { version, isFlexible: version >= description.flexible };
  const known = versions.get(version) ?? {
    request: struct(description.request, format),
    response: struct(description.response, format),
  };
  versions.set(version, known);
  return known as ApiCodec<Request, Response>;
}
