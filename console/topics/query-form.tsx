/** Form that selects the records to show: the partition, the start position and the text filters. */
import { useState } from 'preact/hooks';
import { Field, textOf } from '../parts/field.js';
import type { StartPosition } from './record-text.js';

export interface QueryText {
  readonly partition: string;
  readonly from: StartPosition;
  readonly at: string;
  readonly key: string;
  readonly text: string;
}

const POSITIONS: Readonly<Record<StartPosition, string>> = {
  newest: 'Most recent',
  new: 'Live tail',
  beginning: 'Earliest offset',
  offset: 'Specific offset',
  time: 'Timestamp',
};

interface QueryFormProps {
  readonly submitted: QueryText;
  readonly partitionCount: number;
  readonly mayReadAll: boolean;
  readonly onSearch: (query: QueryText) => void;
}

export function QueryForm({ submitted, partitionCount, mayReadAll, onSearch }: QueryFormProps) {
  const [query, setQuery] = useState(submitted);
  const change = (name: keyof QueryText) => (event: Parameters<typeof textOf>[0]) => {
    setQuery({ ...query, [name]: textOf(event) });
  };
  const { partition, from, at, key, text } = query;
  return (
    <form
      class="query"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        onSearch(query);
      }}
    >
      <Field label="From">
        <select
          value={from}
          onChange={(event) => {
            const next = { ...query, from: textOf(event) as StartPosition, at: '' };
            setQuery(next);
            if (next.from !== 'offset' && next.from !== 'time') onSearch(next);
          }}
        >
          {Object.entries(POSITIONS).map(([value, title]) => (
            <option key={value} value={value}>
              {title}
            </option>
          ))}
        </select>
      </Field>
      {from === 'offset' && (
        <Field label="Offset">
          <input required type="number" min={0} value={at} onInput={change('at')} />
        </Field>
      )}
      {from === 'time' && (
        <Field label="Time">
          <input required type="datetime-local" step={1} value={at} onInput={change('at')} />
        </Field>
      )}
      <Field label="Partition">
        <input
          type="number"
          min={0}
          max={partitionCount - 1}
          required={!mayReadAll}
          placeholder="all"
          value={partition}
          onInput={change('partition')}
        />
      </Field>
      <Field label="Key contains">
        <input type="search" value={key} onInput={change('key')} />
      </Field>
      <Field label="Value or header contains">
        <input type="search" value={text} onInput={change('text')} />
      </Field>
      <button class="main">Search</button>
    </form>
  );
}
