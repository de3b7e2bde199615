/**
 * Kafka's messages as tables of fields, from which both their types and their codecs follow. A table says in which versions a field
 * exists, and in which it may be null; how lengths are written, and that each structure ends with tagged fields from the first
 * flexible version on, is decided here alone. Codecs are made for each version when it is first used.
 */
import { MalformedMessageError, type WireReader, WireWriter } from './wire.js';

/** A version of a message. */
export interface Form {
  readonly version: number;
  readonly isFlexible: boolean;
}

export interface Codec<T> {
  read(reader: WireReader): T;
  write(writer: WireWriter, value: T): void;
}

export interface Field<T> {
  /** What the field is where its version has none. */
  readonly absent: T;
  readonly since: number;
  readonly until: number;
  /** Optional fields have one: they stand behind the others, and only where they are given. */
  readonly tag: number | undefined;
  codec(form: Form): Codec<T>;
}

export interface FieldOptions {
  /** First and last version with the field; all where they are left out. */
  readonly since?: number;
  readonly until?: number;
  /** First version in which it may be null; before, an absent value is written as an empty one. */
  readonly nullSince?: number;
}

export type Shape = Readonly<Record<string, Field<unknown>>>;
type FieldValue<F> = F extends Field<infer T> ? T : never;
type OptionalNames<S extends Shape> = {
  [Name in keyof S]: undefined extends FieldValue<S[Name]> ? Name : never;
}[keyof S];

/** What may be null, or has a usual value, may be left out. */
export type ValueOf<S extends Shape> = {
  readonly [Name in Exclude<keyof S, OptionalNames<S>>]: FieldValue<S[Name]>;
} & { readonly [Name in OptionalNames<S>]?: FieldValue<S[Name]> };

function field<T>(absent: T, options: FieldOptions, codec: (form: Form) => Codec<T>, tag?: number): Field<T> {
  const { since = 0, until = Infinity } = options;
  return { absent, since, until, tag, codec };
}

function scalar<T>(absent: T, codec: Codec<T>) {
  return (options: FieldOptions = {}): Field<T> => field(absent, options, () => codec);
}

export const int8 = scalar(0, { read: (r) => r.int8(), write: (w, value) => w.int8(value) });
export const int16 = scalar(0, { read: (r) => r.int16(), write: (w, value) => w.int16(value) });
export const int32 = scalar(0, { read: (r) => r.int32(), write: (w, value) => w.int32(value) });
export const int64 = scalar(0, { read: (r) => r.int64(), write: (w, value) => w.int64(value) });
export const bool = scalar(false, {
  read: (r) => r.int8() !== 0,
  write: (w, value) => w.int8(value ? 1 : 0),
});

/** How long the client is asked to pause; not at all where it is left out. */
export const throttleTimeMs = scalar<number | undefined>(undefined, {
  read: (r) => r.int32(),
  write: (w, value) => w.int32(value ?? 0),
});

const NO_UUID = '00000000-0000-0000-0000-000000000000';

/** As text; empty for none. */
export const uuid = scalar('', {
  read: (r) => {
    const hex = r.take(16).toString('hex');
    const text = hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    return text === NO_UUID ? '' : text;
  },
  write: (w, value) => w.bytes(Buffer.from((value || NO_UUID).replaceAll('-', ''), 'hex')),
});

/** Lengths are 16 bits for texts, 32 for everything else, and a varint of one more in flexible versions. */
function sized(isText: boolean, { isFlexible }: Form) {
  return {
    /** Undefined for null. */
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
  return (form: Form): Codec<T | undefined> => {
    const size = sized(isText, form);
    return {
      read(reader) {
        const length = size.read(reader);
        return length === undefined ? undefined : fromBytes(reader.take(length));
      },
      write(writer, value) {
        if (value === undefined) {
          size.write(writer, form.version >= nullSince ? undefined : 0);
          return;
        }
        const bytes = toBytes(value);
        size.write(writer, bytes.length);
        writer.bytes(bytes);
      },
    };
  };
}

/** A field that must not be null. */
function required<T>(codec: (form: Form) => Codec<T | undefined>): (form: Form) => Codec<T> {
  return (form) => {
    const nullable = codec(form);
    return {
      read(reader) {
        const value = nullable.read(reader);
        if (value === undefined) throw new MalformedMessageError('a field is null that must not be');
        return value;
      },
      write: (writer, value) => nullable.write(writer, value),
    };
  };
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
/** Undefined for null. */
export const nullableString = (options: FieldOptions = {}): Field<string | undefined> =>
  field<string | undefined>(undefined, options, text(options));
/** Read as a view. */
export const bytes = (options: FieldOptions = {}): Field<Uint8Array> =>
  field<Uint8Array>(Buffer.alloc(0), options, required(data(options)));
export const nullableBytes = (options: FieldOptions = {}): Field<Uint8Array | undefined> =>
  field<Uint8Array | undefined>(undefined, options, data(options));

/** Bytes that stand in pieces, such as the batches of a partition. Never null: librdkafka would drop the whole answer. */
export const pieces = (options: FieldOptions = {}): Field<readonly Uint8Array[]> =>
  field<readonly Uint8Array[]>([], options, (form) => {
    const size = sized(false, form);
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

/** Elements of an array: structures, or one field that is always there. */
type Element = Shape | Field<unknown>;
type ElementValue<E extends Element> = E extends Field<infer T> ? T : E extends Shape ? ValueOf<E> : never;

function isField(element: Element): element is Field<unknown> {
  return typeof element['codec'] === 'function';
}

function elements<E extends Element>(element: E, { nullSince = 0 }: FieldOptions) {
  return (form: Form): Codec<readonly ElementValue<E>[] | undefined> => {
    const size = sized(false, form);
    const codec = (isField(element) ? element.codec(form) : struct(element, form)) as Codec<ElementValue<E>>;
    return {
      read(reader) {
        const count = size.read(reader);
        if (count === undefined) return undefined;
        reader.allowElements(count);
        return Array.from({ length: count }, () => codec.read(reader));
      },
      write(writer, values) {
        size.write(writer, values?.length ?? (form.version >= nullSince ? undefined : 0));
        for (const value of values ?? []) codec.write(writer, value);
      },
    };
  };
}

export const array = <E extends Element>(
  element: E,
  options: FieldOptions = {},
): Field<readonly ElementValue<E>[]> =>
  field<readonly ElementValue<E>[]>([], options, required(elements(element, options)));

/** Undefined for null. */
export const nullableArray = <E extends Element>(
  element: E,
  options: FieldOptions = {},
): Field<readonly ElementValue<E>[] | undefined> =>
  field<readonly ElementValue<E>[] | undefined>(undefined, options, elements(element, options));

/** A structure behind all other fields, in flexible versions, and only where it is given. */
export const tagged = <S extends Shape>(
  tag: number,
  shape: S,
  options: FieldOptions = {},
): Field<ValueOf<S> | undefined> =>
  field<ValueOf<S> | undefined>(
    undefined,
    options,
    (form) => struct(shape, form) as Codec<ValueOf<S> | undefined>,
    tag,
  );

/** The same for an array. */
export const taggedArray = <E extends Element>(
  tag: number,
  element: E,
  options: FieldOptions = {},
): Field<readonly ElementValue<E>[] | undefined> =>
  field<readonly ElementValue<E>[] | undefined>(undefined, options, elements(element, options), tag);

/** The codec of a structure in one version. */
export function struct<S extends Shape>(shape: S, form: Form): Codec<ValueOf<S>> {
  const all = Object.entries(shape);
  const present = all.filter(([, { since, until }]) => since <= form.version && form.version <= until);
  const plain = present
    .filter(([, { tag }]) => tag === undefined)
    .map(([name, each]) => ({ name, codec: each.codec(form) }));
  const optional = present.flatMap(([name, each]) =>
    each.tag === undefined ? [] : [{ name, tag: each.tag, codec: each.codec(form) }],
  );
  const absent = Object.fromEntries(all.map(([name, each]) => [name, each.absent]));
  return {
    read(reader) {
      const value: Record<string, unknown> = { ...absent };
      for (const { name, codec } of plain) value[name] = codec.read(reader);
      if (!form.isFlexible) return value as ValueOf<S>;
      const tagCount = reader.uvarint();
      reader.allowElements(tagCount);
      for (let i = 0; i < tagCount; i++) {
        const tag = reader.uvarint();
        const content = reader.part(reader.uvarint());
        const known = optional.find((each) => each.tag === tag);
        if (known !== undefined) value[known.name] = known.codec.read(content);
      }
      return value as ValueOf<S>;
    },
    write(writer, value) {
      const values = value as Readonly<Record<string, unknown>>;
      for (const { name, codec } of plain) codec.write(writer, values[name]);
      if (!form.isFlexible) return;
      const given = optional.filter(({ name }) => values[name] !== undefined);
      writer.uvarint(given.length);
      for (const { name, tag, codec } of given) {
        const content = new WireWriter();
        codec.write(content, values[name]);
        writer.uvarint(tag);
        writer.uvarint(content.size);
        for (const piece of content.finish()) writer.bytes(piece);
      }
    },
  };
}

/** One API: its number, the versions that are advertised, and its two messages. */
export interface Api<Request extends Shape = Shape, Response extends Shape = Shape> {
  readonly key: number;
  readonly versions: readonly [first: number, last: number];
  /** First flexible version. */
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

/** The codecs of an API in one version. */
export function codecOf<Request extends Shape, Response extends Shape>(
  description: Api<Request, Response>,
  version: number,
): ApiCodec<Request, Response> {
  const versions = compiled.get(description) ?? new Map<number, ApiCodec>();
  compiled.set(description, versions);
  const form = { version, isFlexible: version >= description.flexible };
  const known = versions.get(version) ?? {
    request: struct(description.request, form),
    response: struct(description.response, form),
  };
  versions.set(version, known);
  return known as ApiCodec<Request, Response>;
}
