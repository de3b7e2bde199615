/**
 * Form that produces a record, either to an explicit partition or to the one that the default partitioner selects
 * for its key.
 */
import { useState } from 'preact/hooks';
import { partitionForKey } from '../../src/records/murmur2.js';
import { type Bytes, produceRecord } from '../api/call.js';
import { Field, withValue } from '../parts/field.js';
import { ErrorNotice } from '../parts/notices.js';
import { useAction } from '../base/polling.js';
import { urlOf } from '../base/router.js';
import { useSession } from '../base/session.js';
import { count } from '../base/format.js';
import { headersOf, headersText } from './header-lines.js';
import type { PartitionRecord } from './record-text.js';

interface SendFormProps {
  readonly topic: string;
  readonly partitionCount: number;
  /** Record whose key, value and headers prefill the form. */
  readonly template: PartitionRecord | undefined;
}

export function SendForm({ topic, partitionCount, template }: SendFormProps) {
  const { mayManage } = useSession();
  const [key, setKey] = useState(asText(template?.record.key));
  const [value, setValue] = useState(asText(template?.record.value));
  const [headers, setHeaders] = useState(headersText(template?.record.headers ?? []));
  const [partition, setPartition] = useState('');
  const send = useAction(async () => {
    const bytes = key === '' ? null : { text: key };
    const target = partition === '' ? partitionOf(key, partitionCount) : Number(partition);
    return produceRecord(
      { topic, partition: target },
      { key: bytes, value: { text: value }, headers: headersOf(headers) },
    );
  });
  if (!mayManage) return null;
  return (
    <details class="form" open={template !== undefined}>
      <summary>Produce a record</summary>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void send.run();
        }}
      >
        <Field label="Key" hint="Leave empty for a null key">
          <input value={key} onInput={withValue(setKey)} />
        </Field>
        <Field label="Partition" hint="Leave empty to partition by key">
          <input
            type="number"
            min={0}
            max={partitionCount - 1}
            value={partition}
            onInput={withValue(setPartition)}
          />
        </Field>
        <Field label="Value" wide>
          <textarea rows={5} value={value} onInput={withValue(setValue)} />
        </Field>
        <Field label="Headers" hint="One NAME=VALUE pair per line" wide>
          <textarea rows={2} value={headers} onInput={withValue(setHeaders)} />
        </Field>
        <button class="main" disabled={send.busy}>
          Produce
        </button>
      </form>
      {send.error && <ErrorNotice error={send.error} change />}
      {send.result && (
        <p role="status">
          Appended to{' '}
          <a
            href={urlOf(['topics', topic, 'records'], {
              partition: String(send.result.partition),
              from: 'offset',
              at: String(send.result.baseOffset),
            })}
          >
            partition {send.result.partition} at offset {count(send.result.baseOffset)}
          </a>
          .
        </p>
      )}
    </details>
  );
}

/** Returns the partition for a key, or a random partition if the key is empty. */
function partitionOf(key: string, partitionCount: number): number {
  if (key === '') return Math.floor(Math.random() * partitionCount);
  return partitionForKey(new TextEncoder().encode(key), partitionCount);
}

function asText(bytes: Bytes | null | undefined): string {
  return bytes !== null && bytes !== undefined && 'text' in bytes ? bytes.text : '';
}
