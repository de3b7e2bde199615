/** Paints the partition grid on a canvas, coloured by leader. A cell glows briefly when its leader changes. */
import { escapeInvisible } from '../base/visible-text.js';
import { type ClusterMap, type MappedTopic, NO_BROKER } from '../base/cluster-map.js';
import { type Block, blocksBetween, cornerOf, type GridLayout } from './grid-layout.js';

/** Duration of the glow animation after a leader change. */
const GLOW_MS = 1_400;

/** Minimum cell size, in pixels, at which a cell is labelled with its leader's ID. */
const LABELLED_CELL = 40;

/** Number of broker colours defined in the style sheet. */
const BROKER_COLOURS = 7;

const FONT = 'system-ui, sans-serif';

export interface GridView {
  readonly map: ClusterMap;
  readonly layout: GridLayout;
  /** Vertical scroll offset of the viewport, in pixels. */
  readonly top: number;
  readonly width: number;
  readonly height: number;
  /** Index of the highlighted broker. The cells of all other brokers are dimmed. */
  readonly highlighted: number | undefined;
}

/** Partitions whose leaders changed in the same repaint, keyed by topic. */
interface Glow {
  readonly sinceMs: number;
  readonly partitions: ReadonlyMap<string, readonly number[]>;
}

export class GridPainter {
  readonly #canvas: HTMLCanvasElement;
  /** Offscreen canvas that caches the grid without the glow, which is drawn over it on each animation frame. */
  readonly #offscreen = document.createElement('canvas');
  /** Leaders at the time of the last repaint, keyed by topic. */
  #painted = new Map<string, readonly number[]>();
  #glows: Glow[] = [];
  #frame = 0;

  constructor(canvas: HTMLCanvasElement) {
    this.#canvas = canvas;
  }

  paint(view: GridView): void {
    this.#detectChanges(view.map.topics);
    const blocks = blocksBetween(view.layout, view.top, view.top + view.height);
    const styles = getComputedStyle(this.#canvas);
    const colour = (name: string): string => styles.getPropertyValue(name);
    const context = clearCanvas(this.#offscreen, view);
    if (context === null) return;
    drawNames(context, blocks, view.map.topics, colour('--soft'));
    for (let brokerIndex = NO_BROKER; brokerIndex < view.map.brokers.length; brokerIndex++) {
      const faint = view.highlighted !== undefined && view.highlighted !== brokerIndex;
      context.globalAlpha = faint ? 0.18 : 1;
      const fill = colour(
        brokerIndex === NO_BROKER ? '--nobody' : `--broker-${String(brokerIndex % BROKER_COLOURS)}`,
      );
      drawCells(context, view, blocks, brokerIndex, fill, colour('--paper'));
    }
    this.#show(view, blocks, colour('--glow'));
  }

  stop(): void {
    cancelAnimationFrame(this.#frame);
  }

  #detectChanges(topics: readonly MappedTopic[]): void {
    const changed = new Map<string, readonly number[]>();
    for (const { name, leaders } of topics) {
      const before = this.#painted.get(name);
      if (before === undefined) continue;
      const partitions = leaders.flatMap((leader, partition) =>
        before[partition] === leader ? [] : [partition],
      );
      if (partitions.length > 0) changed.set(name, partitions);
    }
    this.#painted = new Map(topics.map(({ name, leaders }) => [name, [...leaders]]));
    if (changed.size === 0 || matchMedia('(prefers-reduced-motion: reduce)').matches) return;
    this.#glows.push({ sinceMs: performance.now(), partitions: changed });
  }

  /**
   * Copies the cached grid to the visible canvas and draws the glow. Repeats on each animation frame until the glow
   * has faded.
   */
  #show(view: GridView, blocks: readonly Block[], glow: string): void {
    cancelAnimationFrame(this.#frame);
    const { layout, map, width, height, top } = view;
    const context = clearCanvas(this.#canvas, view);
    if (context === null || this.#offscreen.width === 0 || this.#offscreen.height === 0) return;
    context.drawImage(this.#offscreen, 0, top, width, height);
    const now = performance.now();
    this.#glows = this.#glows.filter(({ sinceMs }) => now - sinceMs < GLOW_MS);
    context.fillStyle = glow;
    for (const { sinceMs, partitions } of this.#glows) {
      context.globalAlpha = (1 - (now - sinceMs) / GLOW_MS) ** 2;
      for (const block of blocks) {
        for (const partition of partitions.get(map.topics[block.topic]?.name ?? '') ?? []) {
          const [x, y] = cornerOf(layout, block, partition);
          context.fillRect(x, y, layout.cell, layout.cell);
        }
      }
    }
    if (this.#glows.length > 0) this.#frame = requestAnimationFrame(() => this.#show(view, blocks, glow));
  }
}

/** Resizes and clears a canvas, and returns a drawing context that uses layout coordinates. */
function clearCanvas(
  canvas: HTMLCanvasElement,
  { width, height, top }: GridView,
): CanvasRenderingContext2D | null {
  const ratio = devicePixelRatio;
  const [wide, high] = [Math.round(width * ratio), Math.round(height * ratio)];
  if (canvas.width !== wide) canvas.width = wide;
  if (canvas.height !== high) canvas.height = high;
  const context = canvas.getContext('2d');
  context?.setTransform(ratio, 0, 0, ratio, 0, -top * ratio);
  context?.clearRect(0, top, width, height);
  if (context !== null) context.globalAlpha = 1;
  return context;
}

function drawNames(
  context: CanvasRenderingContext2D,
  blocks: readonly Block[],
  topics: readonly MappedTopic[],
  colour: string,
): void {
  context.fillStyle = colour;
  context.font = `12px ${FONT}`;
  context.textBaseline = 'top';
  context.textAlign = 'left';
  for (const { topic, x, y, width } of blocks) {
    context.fillText(truncateToFit(context, escapeInvisible(topics[topic]?.name ?? ''), width), x, y);
  }
}

/** Truncates text to fit `width`, adding an ellipsis if it was shortened. */
function truncateToFit(context: CanvasRenderingContext2D, text: string, width: number): string {
  if (context.measureText(text).width <= width) return text;
  let end = Math.min(text.length, Math.floor(width / 4));
  while (end > 1 && context.measureText(`${text.slice(0, end)}…`).width > width) end--;
  return `${text.slice(0, end)}…`;
}

/**
 * Draws all cells of one leader. Cells are batched by leader because changing the fill colour for each cell is
 * slow.
 */
function drawCells(
  context: CanvasRenderingContext2D,
  { layout, map, top, height }: GridView,
  blocks: readonly Block[],
  brokerIndex: number,
  fill: string,
  paper: string,
): void {
  const { cell, pitch } = layout;
  const marks: [number, number][] = [];
  const labelled = cell >= LABELLED_CELL;
  const textColour = isDark(fill) ? '#fff' : '#14171a';
  context.fillStyle = fill;
  for (const block of blocks) {
    const { leaders = [], preferred = [] } = map.topics[block.topic] ?? {};
    const firstRow = Math.max(0, Math.floor((top - block.y) / pitch) - 3);
    const end = Math.min(leaders.length, (firstRow + Math.ceil(height / pitch) + 6) * block.columns);
    for (let partition = firstRow * block.columns; partition < end; partition++) {
      if (leaders[partition] !== brokerIndex) continue;
      const [x, y] = cornerOf(layout, block, partition);
      if (cell < 20) context.fillRect(x, y, cell, cell);
      else fillRounded(context, x, y, cell);
      if (labelled)
        drawLabel(context, map.brokers[brokerIndex] ?? 'none', partition, [x, y, cell], textColour);
      context.fillStyle = fill;
      if (brokerIndex !== NO_BROKER && preferred[partition] !== brokerIndex) marks.push([x, y]);
    }
  }
  // Clip the corner of each partition that is not led by its preferred leader.
  context.fillStyle = paper;
  const cut = Math.max(3, cell * 0.28);
  context.beginPath();
  for (const [x, y] of marks) {
    context.moveTo(x + cell - cut, y);
    context.lineTo(x + cell, y);
    context.lineTo(x + cell, y + cut);
  }
  context.fill();
}

function fillRounded(context: CanvasRenderingContext2D, x: number, y: number, cell: number): void {
  context.beginPath();
  context.roundRect(x, y, cell, cell, 4);
  context.fill();
}

function drawLabel(
  context: CanvasRenderingContext2D,
  leader: string,
  partition: number,
  [x, y, cell]: readonly [number, number, number],
  colour: string,
): void {
  context.fillStyle = colour;
  context.textAlign = 'center';
  context.textBaseline = 'alphabetic';
  context.font = `600 13px ${FONT}`;
  context.fillText(truncateToFit(context, escapeInvisible(leader), cell - 6), x + cell / 2, y + cell * 0.5);
  context.font = `11px ${FONT}`;
  context.fillText(String(partition), x + cell / 2, y + cell * 0.82);
}

/** Returns whether a #rrggbb colour is dark enough for white text. */
function isDark(colour: string): boolean {
  const value = Number.parseInt(colour.trim().slice(1), 16);
  const [red, green, blue] = [value >> 16, (value >> 8) & 255, value & 255];
  return red * 0.299 + green * 0.587 + blue * 0.114 < 140;
}
