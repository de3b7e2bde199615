/** The record browser of a topic. It supports paging, live tailing, and searching by key, timestamp and text. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { TopicDescription } from '../../src/client/types/types-topic-config.js';
import { ApiError } from '../api/call.js';
import { Command } from '../parts/command.js';
import { Loading, Refusal } from '../parts/notices.js';
import { addressOf, goTo, usePlace } from '../base/router.js';
import { count, counted } from '../base/words.js';
import { QueryForm, type QueryText } from './query-form.js';
import { type Query, RecordReader } from './record-reader.js';
import { type From, type Located, viewCommand } from './record-text.js';
import { RecordView } from './record-view.js';
import { SendForm } from './send-form.js';

/** Maximum number of partitions read together. For a larger topic, the user must select one partition. */
const PARTITIONS_MAX = 64;

/** Maximum number of records retained during a live tail. The oldest are dropped first. */
const FOLLOWED_MAX = 500;

/** Delay between polls during a live tail. */
const FOLLOW_EVERY_MS = 500;

export function RecordsView({ topic: { topic, partitions } }: { readonly topic: TopicDescription }) {
  const { path, query } = usePlace();
  const mayReadAll = partitions.length <= PARTITIONS_MAX;
  const asked: QueryText = {
    partition: query['partition'] ?? (mayReadAll ? '' : '0'),
    from: (query['from'] ?? 'newest') as From,
    at: query['at'] ?? '',
    key: query['key'] ?? '',
    text: query['text'] ?? '',
  };
  const [again, setAgain] = useState<Located | undefined>();
  return (
    <>
      <QueryForm
        key={JSON.stringify(asked)}
        {...{ asked, mayReadAll }}
        partitionCount={partitions.length}
        onAsk={(next) => {
          goTo(addressOf(path, { ...next }));
        }}
      />
      <SendForm
        key={again && `${String(again.partition)}/${String(again.record.offset)}`}
        topic={topic}
        partitionCount={partitions.length}
        like={again}
      />
      <Records
        key={JSON.stringify([topic, asked])}
        query={queryOf(topic, partitions.length, asked)}
        onSendAgain={setAgain}
      />
      <Command line={viewCommand(topic, asked.partition, asked.from, asked.at)} />
    </>
  );
}

function queryOf(
  topic: string,
  partitionCount: number,
  { partition, from, at, key, text }: QueryText,
): Query {
  const partitions =
    partition === '' ? Array.from({ length: partitionCount }, (_, number) => number) : [Number(partition)];
  const position = from === 'time' ? new Date(at).getTime() : Number(at);
  return { topic, partitions, from, at: Number.isFinite(position) ? position : 0, key, text };
}

interface Shown {
  readonly records: readonly Located[];
  readonly seen: number;
  readonly isDone: boolean;
  readonly isReading: boolean;
  readonly error?: ApiError | undefined;
}

const NOTHING: Shown = { records: [], seen: 0, isDone: false, isReading: true };

interface RecordsProps {
  readonly query: Query;
  readonly onSendAgain: (record: Located) => void;
}

function Records({ query, onSendAgain }: RecordsProps) {
  const { shown, readOn } = useRecords(query);
  const { records, seen, isDone, isReading, error } = shown;
  const isFollowing = query.from === 'new';
  return (
    <section aria-label="Records" aria-busy={isReading}>
      {error !== undefined && <Refusal error={error} />}
      {isFollowing && <p class="following">Waiting for new records. The newest are shown first.</p>}
      {records.length > 0 && (
        <p class="record-heads" aria-hidden="true">
          <span>Time</span>
          <span>Partition · offset</span>
          <span>Key</span>
          <span>Value</span>
        </p>
      )}
      <ol class="records">
        {records.map((located) => (
          <RecordView
            key={`${String(located.partition)}/${String(located.record.offset)}`}
            located={located}
            onSendAgain={onSendAgain}
          />
        ))}
      </ol>
      {isReading && !isFollowing && <Loading />}
      {!isFollowing && error === undefined && (
        <p class="cut">
          {isReading && seen > 0 && `Scanned ${counted(seen, 'record')} so far.`}
          {!isReading && summaryOf(records.length, seen, isDone)}{' '}
          {!isReading && !isDone && (
            <button type="button" class="plain" onClick={readOn}>
              Load more
            </button>
          )}
        </p>
      )}
    </section>
  );
}

function summaryOf(found: number, seen: number, isDone: boolean): string {
  if (seen === 0) return 'No records found.';
  const looked =
    found === seen ? counted(found, 'record') : `${count(found)} of ${counted(seen, 'record')} matched`;
  return isDone ? `${looked}. No more records.` : `${looked} so far.`;
}

/** Reads the records that match `query`, and aborts the read when the component unmounts. */
function useRecords(query: Query): { readonly shown: Shown; readonly readOn: () => void } {
  const [shown, setShown] = useState(NOTHING);
  const reading = useMemo(() => {
    const abort = new AbortController();
    return { abort, reader: new RecordReader(query, abort.signal) };
  }, []);
  const update = (part: Partial<Shown>): void => {
    if (!reading.abort.signal.aborted) setShown((before) => ({ ...before, ...part }));
  };
  const fail = (error: unknown): void => {
    update({ isReading: false, error: error instanceof ApiError ? error : undefined });
  };
  const readOn = (): void => {
    update({ isReading: true, error: undefined });
    reading.reader
      .read((seen) => {
        update({ seen });
      })
      .then(({ records, seen, isDone }) => {
        if (reading.abort.signal.aborted) return;
        setShown((before) => ({ records: [...before.records, ...records], seen, isDone, isReading: false }));
      }, fail);
  };
  const follow = async (): Promise<void> => {
    while (!reading.abort.signal.aborted) {
      const records = document.hidden ? [] : await reading.reader.follow();
      if (records.length > 0) {
        setShown((before) => ({
          ...before,
          records: [...records, ...before.records].slice(0, FOLLOWED_MAX),
        }));
      }
      await new Promise((resolve) => {
        setTimeout(resolve, FOLLOW_EVERY_MS);
      });
    }
  };
  useEffect(() => {
    if (query.from === 'new') follow().catch(fail);
    else readOn();
    return () => {
      reading.abort.abort();
    };
  }, []);
  return { shown, readOn };
}
