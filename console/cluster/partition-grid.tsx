/**
 * Interactive grid of all partitions. The pointer or the arrow keys move between cells, and a click or Enter
 * selects one.
 */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { count } from '../base/format.js';
import { type ClusterMap, NO_BROKER } from '../base/cluster-map.js';
import { cellAt, type CellRef, cornerOf, type GridLayout, layoutOf, neighbourOf } from './grid-layout.js';
import { GridPainter } from './grid-painter.js';

interface PartitionGridProps {
  readonly map: ClusterMap;
  /** Index of the highlighted broker. The cells of all other brokers are dimmed. */
  readonly highlighted: number | undefined;
  readonly selected: CellRef | undefined;
  readonly onSelect: (place: CellRef) => void;
}

export function PartitionGrid({ map, highlighted, selected, onSelect }: PartitionGridProps) {
  const frame = useRef<HTMLDivElement>(null);
  const [current, setCurrent] = useState<CellRef | undefined>();
  const { width, height, top } = useViewport(frame);
  const sizes = map.topics.map(({ leaders }) => leaders.length).join();
  const layout = useMemo(
    () => layoutOf(sizes === '' || width === 0 ? [] : sizes.split(',').map(Number), width),
    [sizes, width],
  );
  const canvas = usePainter({ map, layout, width, height, top, highlighted });
  const cellUnderPointer = (event: MouseEvent): CellRef | undefined => {
    const corner = canvas.current?.getBoundingClientRect();
    return corner && cellAt(layout, event.clientX - corner.left, event.clientY - corner.top + top);
  };
  const handleKeyDown = (event: KeyboardEvent): void => {
    const at = current ?? selected ?? { topic: 0, partition: 0 };
    if (event.key === 'Enter' || event.key === ' ') onSelect(at);
    else {
      const next = current === undefined ? at : neighbourOf(layout, at, event.key);
      if (next === undefined || !/^(Arrow|Home|End)/.test(event.key)) return;
      setCurrent(next);
      scrollTo(frame.current, layout, next);
    }
    event.preventDefault();
  };
  return (
    <div
      class="grid"
      role="listbox"
      tabIndex={0}
      aria-label="Partitions, coloured by leader"
      aria-activedescendant={current && idOf(current)}
      onKeyDown={handleKeyDown}
      onMouseMove={(event) => {
        setCurrent((before) => same(before, cellUnderPointer(event)));
      }}
      onMouseLeave={() => {
        setCurrent(undefined);
      }}
      onBlur={() => {
        setCurrent(undefined);
      }}
      onClick={(event) => {
        const place = cellUnderPointer(event);
        if (place !== undefined) onSelect(place);
      }}
    >
      <div ref={frame} class="grid-frame" tabIndex={-1}>
        <div class="cells" style={{ height: `${String(layout.height)}px` }}>
          <canvas ref={canvas} style={{ width: `${String(width)}px`, height: `${String(height)}px` }} />
          <Outline kind="chosen" layout={layout} place={selected} />
          <Outline kind="pointed-at" layout={layout} place={current} />
        </div>
      </div>
      {current && <CurrentCell {...{ map, layout, selected, width, top }} place={current} />}
    </div>
  );
}

/** Tracks the size and scroll offset of the grid's viewport. */
function useViewport(frame: { readonly current: HTMLDivElement | null }) {
  const [view, setView] = useState({ width: 0, height: 0, top: 0 });
  useLayoutEffect(() => {
    const element = frame.current;
    if (element === null) return undefined;
    const measure = (): void => {
      const width = element.firstElementChild?.clientWidth ?? 0;
      setView({ width, height: element.clientHeight, top: element.scrollTop });
    };
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    element.addEventListener('scroll', measure, { passive: true });
    measure();
    return () => {
      observer.disconnect();
      element.removeEventListener('scroll', measure);
    };
  }, [frame]);
  return view;
}

function usePainter(picture: Parameters<GridPainter['paint']>[0]) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const painter = useRef<GridPainter | undefined>(undefined);
  const latest = useRef(picture);
  latest.current = picture;
  const { map, layout, width, height, top, highlighted } = picture;
  // The map is mutated in place, so `map.sequence` is the dependency that signals a leader change.
  useLayoutEffect(() => {
    if (canvas.current === null || width === 0) return;
    painter.current ??= new GridPainter(canvas.current);
    painter.current.paint(picture);
  }, [map, map.sequence, layout, width, height, top, highlighted]);
  useEffect(() => {
    const dark = matchMedia('(prefers-color-scheme: dark)');
    const repaint = (): void => {
      painter.current?.paint(latest.current);
    };
    dark.addEventListener('change', repaint);
    return () => {
      dark.removeEventListener('change', repaint);
      painter.current?.stop();
    };
  }, []);
  return canvas;
}

interface OutlineProps {
  readonly kind: 'chosen' | 'pointed-at';
  readonly layout: GridLayout;
  readonly place: CellRef | undefined;
}

/** Draws a cell's outline as an element above the canvas, so that pointer movement does not repaint the canvas. */
function Outline({ kind, layout, place }: OutlineProps) {
  const block = place && layout.blocks[place.topic];
  if (place === undefined || block === undefined) return null;
  const [x, y] = cornerOf(layout, block, place.partition);
  const edge = `${String(layout.cell)}px`;
  return (
    <i class={kind} style={{ left: `${String(x)}px`, top: `${String(y)}px`, width: edge, height: edge }} />
  );
}

interface CurrentCellProps {
  readonly map: ClusterMap;
  readonly layout: GridLayout;
  readonly place: CellRef;
  readonly selected: CellRef | undefined;
  readonly width: number;
  readonly top: number;
}

/**
 * Renders the tooltip of the cell under the pointer or keyboard cursor. Screen readers announce it as the active
 * listbox option.
 */
function CurrentCell({ map, layout, place, selected, width, top }: CurrentCellProps) {
  const { topic, partition } = place;
  const block = layout.blocks[topic];
  const mapped = map.topics[topic];
  if (block === undefined || mapped === undefined) return null;
  const [x, y] = cornerOf(layout, block, partition);
  const leader = mapped.leaders[partition] ?? NO_BROKER;
  const preferred = mapped.preferred[partition] ?? NO_BROKER;
  const side = x > width / 2 ? { right: `${String(width - x - layout.cell)}px` } : { left: `${String(x)}px` };
  return (
    <div
      id={idOf(place)}
      role="option"
      aria-selected={selected?.topic === topic && selected.partition === partition}
      aria-posinset={partition + 1}
      aria-setsize={mapped.leaders.length}
      class="tip"
      style={{ ...side, top: `${String(y - top + layout.cell + 6)}px` }}
    >
      <strong>
        {mapped.name} / {partition}
      </strong>{' '}
      {leader === NO_BROKER ? 'has no leader' : `is led by ${String(map.brokers[leader])}`}
      {leader !== preferred &&
        preferred !== NO_BROKER &&
        `; the preferred leader is ${String(map.brokers[preferred])}`}
    </div>
  );
}

function scrollTo(frame: HTMLDivElement | null, layout: GridLayout, { topic, partition }: CellRef): void {
  const block = layout.blocks[topic];
  if (frame === null || block === undefined) return;
  const [, y] = cornerOf(layout, block, partition);
  const margin = 40;
  if (y < frame.scrollTop + margin) frame.scrollTop = y - margin;
  const bottom = y + layout.cell + margin;
  if (bottom > frame.scrollTop + frame.clientHeight) frame.scrollTop = bottom - frame.clientHeight;
}

function idOf({ topic, partition }: CellRef): string {
  return `partition-${String(topic)}-${String(partition)}`;
}

/** Returns `before` if both arguments refer to the same cell, which avoids a re-render. */
function same(before: CellRef | undefined, after: CellRef | undefined): CellRef | undefined {
  return before?.topic === after?.topic && before?.partition === after?.partition ? before : after;
}

/** Formats the partition and topic counts for the heading above the grid. */
export function gridSummary({ topics }: ClusterMap, partitions: number): string {
  return `${count(partitions)} in ${count(topics.length)} ${topics.length === 1 ? 'topic' : 'topics'}`;
}
