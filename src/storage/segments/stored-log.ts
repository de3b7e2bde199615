/**
 * The part of one group's log that stands in segments: which there are, and how their entries are read.
 *
 * Reads are generators of requests, so that one piece of code serves blocking and asynchronous readers:
 * they yield what is to be read and are given the bytes.
 */
import {
  checkedPayload,
  decodeFrameHeader,
  emptyFrameHeader,
  FRAME_HEADER_BYTES,
  FRAME_TYPE,
  frameBytes,
  type FrameHeader,
  unknownFrame,
} from '../format/journal-frame.js';
import type { SampleCache } from './sample-cache.js';
import {
  cleanedIndex,
  decodeSample,
  type FramePlace,
  groupDirectory,
  indexPath,
  nextWideGap,
  type Sample,
  SAMPLE_BYTES,
  SAMPLE_NUMBER_MAX,
  type Segment,
  segmentPath,
} from '../format/segment.js';
import { segmentSeed } from '../format/frame-seeds.js';
import { ofAnotherRelease } from '../fs/storage-errors.js';
import { invariant } from '../../base/invariant.js';
import {
  asLogIndex,
  asTerm,
  type Entry,
  type EntryKind,
  type GroupId,
  type LogIndex,
} from '../../raft/types.js';
import { DamagedSegmentError } from '../format/damaged-segment-error.js';

/** One read spans at most this much, unless a single frame is larger. */
const READ_BYTES_MAX = 2 * 1024 * 1024;
/** What is read beyond the payloads asked for: headers, and entries between a sample and the first wanted. */
const READ_SLACK_BYTES = 16 * 1024;

/** A stretch of a file that is needed. Fewer bytes are given only when the file ends there. */
export interface SegmentRequest {
  readonly segment: Segment;
  /** What begins there; undefined for samples. */
  readonly place: FramePlace | undefined;
  readonly path: string;
  readonly position: number;
  readonly bytes: number;
}

/** The record with this offset, or the first one with at least this timestamp. */
export type RecordTarget = { readonly offset: number } | { readonly timestampMs: number };

/** Some entries of a log in their order. Those that lack before `next` were cleaned away. */
export interface Stretch {
  readonly entries: readonly Entry[];
  readonly next: LogIndex;
}

export type Reading<T> = Generator<SegmentRequest, T, Buffer>;

export class StoredLog {
  readonly group: GroupId;
  /** Folder of the group's segments. */
  readonly directory: string;
  readonly seed: number;
  /** Ascending; each begins where the one before ends. */
  #segments: Segment[] = [];
  /** How far they were cleaned when the last checkpoint was made: a crash brings back what was replaced since. */
  #cleanedIndex = asLogIndex(0);

  constructor(group: GroupId, segmentsDirectory: string, incarnation: string) {
    this.group = group;
    this.directory = groupDirectory(segmentsDirectory, group);
    this.seed = segmentSeed(group, incarnation);
  }

  get segments(): readonly Segment[] {
    return this.#segments;
  }

  /** Adds a segment that begins behind the last one. */
  push(segment: Segment): void {
    const last = this.#segments.at(-1)?.last;
    invariant(last === undefined || segment.first === last + 1, 'segments have no gaps', { last });
    this.#segments.push(segment);
  }

  /** Ends before `index`. Returns the segments that are gone. */
  cutFrom(index: LogIndex): Segment[] {
    const gone = this.#segments.filter(({ first }) => first >= index);
    this.#segments = this.#segments.filter(({ first }) => first < index);
    const last = this.#segments.at(-1);
    if (last !== undefined && last.last >= index) last.last = asLogIndex(index - 1);
    return markRemoved(gone);
  }

  /** Lets whole segments go that hold nothing behind `index`. Returns them. */
  forgetTo(index: LogIndex): Segment[] {
    const gone = this.#segments.filter(({ last }) => last <= index);
    this.#segments = this.#segments.filter(({ last }) => last > index);
    return markRemoved(gone);
  }

  /** The segment that holds `index`. */
  holding(index: LogIndex): Segment | undefined {
    let low = 0;
    let high = this.#segments.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#segments[middle]?.last ?? Infinity) >= index) high = middle;
      else low = middle + 1;
    }
    const found = this.#segments[low];
    return found !== undefined && found.first <= index ? found : undefined;
  }

  /** No record up to this entry has the key of a later one up to there, not after a crash either; 0 for none. */
  get cleanedIndex(): LogIndex {
    return asLogIndex(Math.min(this.#cleanedIndex, cleanedIndex(this.#segments)));
  }

  /** A durable checkpoint names the segments as they are. */
  checkpointed(): void {
    this.#cleanedIndex = cleanedIndex(this.#segments);
  }

  /** True when entries may lack that were cleaned away. */
  get isCleaned(): boolean {
    return this.#segments.some(({ cleaned }) => cleaned !== undefined);
  }

  /**
   * Puts a segment in the place of others, which follow each other and end where it does. False when one of them is gone, or
   * was cut, since.
   */
  replace(old: readonly Segment[], by: Segment): boolean {
    const [first] = old;
    const at = first === undefined ? -1 : this.#segments.indexOf(first);
    const isThere = old.every((segment, nth) => this.#segments[at + nth] === segment && !segment.isRemoved);
    if (at < 0 || !isThere || old.at(-1)?.last !== by.last) return false;
    this.#segments = [...this.#segments.slice(0, at), by, ...this.#segments.slice(at + old.length)];
    markRemoved([...old]);
    return true;
  }

  /** The entries that there are from `from` on, up to `to` or the end of a segment, within `bytesMax`; more may fit. */
  *entries(from: LogIndex, to: LogIndex, bytesMax: number, cache: SampleCache): Reading<Stretch> {
    const segment = this.holding(from);
    invariant(segment !== undefined, 'what is read stands in a segment', { group: this.group, from });
    const end = asLogIndex(Math.min(to, segment.last + 1));
    const isCleaned = segment.cleaned !== undefined;
    if (isCleaned && segment.bytes === 0) return { entries: [], next: end };
    const samples = yield* this.#samples(segment, cache);
    // An entry is never before the first sample, which is that of the segment's first entry.
    let { position, index } = this.#lastSample(segment, samples, (sample) => sample.index <= from);
    const stop = isCleaned ? this.#placeOf(segment, samples, end) : segment.bytes;
    const found: Entry[] = [];
    let budget = bytesMax;
    let frameWanted = 0;
    while (index < end && !(isCleaned && position >= stop)) {
      const place = { index: asLogIndex(index), position };
      // The next entry is probably as large as the last one.
      if (budget < (found.at(-1)?.payload.length ?? -Infinity)) return { entries: found, next: place.index };
      const wanted = Math.max(frameWanted, this.#worthReading(segment, samples, position, budget));
      const bytes = yield* this.#bytes(segment, place, Math.min(wanted, stop - position));
      let at = 0;
      while (index < end && at <= bytes.length && !(isCleaned && position + at >= stop)) {
        const here = { index: asLogIndex(index), position: position + at };
        const entry = this.frameAt(segment, bytes, at, here);
        if (entry === undefined) {
          const next = this.behindOthers(segment, samples, bytes, here, at);
          if (next === undefined) throw this.#notThere(segment, here);
          at = next - position;
          continue;
        }
        if (typeof entry === 'number') {
          if (found.length > 0 && entry > Math.max(FRAME_HEADER_BYTES, budget)) {
            return { entries: found, next: asLogIndex(index) };
          }
          frameWanted = entry;
          break;
        }
        if (entry.index >= end) return { entries: found, next: end };
        at += frameBytes(entry.payload.length);
        index = entry.index + 1;
        if (entry.index < from) continue;
        budget -= entry.payload.length;
        if (found.length > 0 && budget < 0) return { entries: found, next: entry.index };
        found.push(entry);
      }
      position += at;
    }
    return { entries: found, next: end };
  }

  /**
   * Log index at which to begin to read for a record: of the batch that holds it, or of an earlier entry.
   *
   * @param from Index of an entry that is not behind that batch, in the same segment.
   */
  *locate(from: LogIndex, target: RecordTarget, cache: SampleCache): Reading<LogIndex> {
    const segment = this.holding(from);
    if (segment === undefined || segment.indexBytes === 0) return from;
    const samples = yield* this.#samples(segment, cache);
    const { index } = this.#lastSample(segment, samples, (sample) => isNotBehind(sample, target));
    return asLogIndex(Math.min(Math.max(index, from), segment.last));
  }

  /** Bytes to read from `position` on for payloads of `budget` bytes. Of a wide gap only the first header, which shows that it is one. */
  #worthReading(segment: Segment, samples: Buffer, position: number, budget: number): number {
    const bytes = Math.min(READ_BYTES_MAX, Math.max(0, budget) + READ_SLACK_BYTES);
    if (segment.journal === undefined) return bytes;
    const nth = this.#countSamples(segment, samples, (sample) => sample.position <= position);
    return Math.max(0, nextWideGap(samples, nth, position + bytes) - position) + FRAME_HEADER_BYTES;
  }

  *#bytes(segment: Segment, place: FramePlace, bytes: number): Reading<Buffer> {
    const path = segmentPath(this.directory, segment);
    const found = yield { segment, place, path, position: place.position, bytes };
    if (found.length < bytes) throw new DamagedSegmentError(path, 'the file ends too early', segment, place);
    return found;
  }

  *#samples(segment: Segment, cache: SampleCache): Reading<Buffer> {
    const held = cache.get(segment);
    if (held !== undefined) return held;
    const path = indexPath(this.directory, segment);
    const bytes = segment.indexBytes;
    const samples = yield { segment, place: undefined, path, position: 0, bytes };
    if (samples.length < bytes) throw new DamagedSegmentError(path, 'the file ends too early', segment);
    if (!segment.isRemoved) cache.put(segment, samples);
    return samples;
  }

  /** The last sample for which `fits` holds, or the first. */
  #lastSample(segment: Segment, samples: Buffer, fits: (sample: Sample) => boolean): Sample {
    return this.#sampleAt(segment, samples, Math.max(0, this.#countSamples(segment, samples, fits) - 1));
  }

  /** A byte of the .log before which all entries before `index` end. */
  #placeOf(segment: Segment, samples: Buffer, index: LogIndex): number {
    const nth = this.#countSamples(segment, samples, (sample) => sample.index < index);
    return nth * SAMPLE_BYTES < samples.length
      ? this.#sampleAt(segment, samples, nth).position
      : segment.bytes;
  }

  /** How many samples there are for which `fits` holds, all of them at the front. */
  #countSamples(segment: Segment, samples: Buffer, fits: (sample: Sample) => boolean): number {
    let low = 0;
    let high = samples.length / SAMPLE_BYTES;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (fits(this.#sampleAt(segment, samples, middle))) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #sampleAt(segment: Segment, samples: Buffer, nth: number): Sample {
    const sample = decodeSample(samples, nth * SAMPLE_BYTES, this.seed);
    if (sample !== undefined) return sample;
    throw new DamagedSegmentError(indexPath(this.directory, segment), `sample ${nth} is bad`, segment);
  }

  #notThere(segment: Segment, place: FramePlace): DamagedSegmentError {
    const text = `entry ${String(place.index)} of group ${String(this.group)} is not there any more`;
    return new DamagedSegmentError(segmentPath(this.directory, segment), text, segment, place);
  }

  /**
   * Byte of a segment at which to look on for an entry that is not at `place`, since others have frames there: in a file of the
   * journal. Undefined when it should be there, and is damaged.
   *
   * @param samples Undefined: frame by frame, which damage ends.
   * @param at Byte of `bytes` that is `place`.
   */
  behindOthers(
    segment: Segment,
    samples: Buffer | undefined,
    bytes: Buffer,
    { index, position }: FramePlace,
    at: number,
  ): number | undefined {
    if (segment.journal === undefined) return undefined;
    const sample = samples && this.#lastSample(segment, samples, (each) => each.index <= index);
    if (sample?.index === index && sample.position > position) return sample.position;
    const header = emptyFrameHeader();
    if (!decodeFrameHeader(bytes, at, header, segment.journal.seed)) return undefined;
    return this.#isOf(index, header) ? undefined : position + frameBytes(header.payloadBytes);
  }

  /** Whether the header of the frame at byte `at` is whole, and that of the entry: then only the payload can be damaged. */
  hasHeaderOf(index: LogIndex, segment: Segment, bytes: Buffer, at: number): boolean {
    const header = emptyFrameHeader();
    return decodeFrameHeader(bytes, at, header, this.seedOf(segment)) && this.#isOf(index, header);
  }

  #isOf(index: LogIndex, { type, group, index: found }: FrameHeader): boolean {
    return type === FRAME_TYPE.ENTRY && group === this.group && found === index;
  }

  /** Seed of the frames of a segment. */
  seedOf({ journal }: Segment): number {
    return journal?.seed ?? this.seed;
  }

  /**
   * The entry whose frame begins at byte `at` of a stretch of a segment, which is `place`: the one with that index, or the next
   * that there is. How many bytes it has when the stretch ends inside it; undefined when it is damaged.
   *
   * @throws DATA_DIRECTORY_UNUSABLE when it is of a form that this release does not know.
   */
  frameAt(
    segment: Segment,
    bytes: Buffer,
    at: number,
    { index, position }: FramePlace,
  ): Entry | number | undefined {
    const header = emptyFrameHeader();
    const here = bytes.length - at;
    const left = segment.bytes - position;
    if (here < FRAME_HEADER_BYTES && left >= FRAME_HEADER_BYTES) return FRAME_HEADER_BYTES;
    if (!decodeFrameHeader(bytes, at, header, this.seedOf(segment))) return undefined;
    const unknown = unknownFrame(header);
    if (unknown !== undefined) throw ofAnotherRelease(segmentPath(this.directory, segment), unknown);
    const isNext =
      segment.cleaned === undefined
        ? header.index === index
        : header.index >= index && header.index <= segment.last;
    if (header.type !== FRAME_TYPE.ENTRY || header.group !== this.group || !isNext) return undefined;
    const size = frameBytes(header.payloadBytes);
    if (size > here && size <= left) return size;
    const payload = checkedPayload(bytes, at, header);
    const found = { index: asLogIndex(header.index), term: asTerm(header.term) };
    return payload && { ...found, kind: header.kind as EntryKind, payload };
  }
}

function isNotBehind(sample: Sample, target: RecordTarget): boolean {
  if ('offset' in target) return sample.offset <= target.offset;
  return sample.maxTimestampMs < Math.min(target.timestampMs, SAMPLE_NUMBER_MAX);
}

function markRemoved(segments: Segment[]): Segment[] {
  for (const segment of segments) segment.isRemoved = true;
  return segments;
}
