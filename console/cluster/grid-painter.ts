/** Paints the partitions onto a canvas, coloured by leader; what has just changed glows for a moment. */
import { visible } from '../base/visible-text.js';
import { type ClusterMap, type MappedTopic, NOBODY } from '../base/cluster-map.js';
import { type Block, blocksBetween, cornerOf, type GridLayout } from './grid-layout.js';

/** How long a change of leadership glows. */
const GLOW_MS = 1_400;

/** From here on a cell has room for the name of its leader. */
const LABELLED_CELL = 40;

/** Colours that the style sheet gives brokers. */
const BROKER_COLOURS = 7;

const FONT = 'system-ui, sans-serif';

export interface Picture {
  readonly map: ClusterMap;
  readonly layout: GridLayout;
  /** First visible pixel of the layout. */
  readonly top: number;
  readonly width: number;
  readonly height: number;
  /** All other brokers are faint. */
  readonly highlighted: number | undefined;
}

/** Partitions that changed together, by topic. */
interface Glow {
  readonly sinceMs: number;
  readonly partitions: ReadonlyMap<string, readonly number[]>;
}

export class GridPainter {
  readonly #canvas: HTMLCanvasElement;
  /** All but the glow, which is drawn over it frame by frame. */
  readonly #still = document.createElement('canvas');
  /** Leaders as they were painted last, by topic. */
  #painted = new Map<string, readonly number[]>();
  #glows: Glow[] = [];
  #frame = 0;

  constructor(canvas: HTMLCanvasElement) {
    this.#canvas = canvas;
  }

  paint(picture: Picture): void {
    this.#noticeChanges(picture.map.topics);
    const blocks = blocksBetween(picture.layout, picture.top, picture.top + picture.height);
    const styles = getComputedStyle(this.#canvas);
    const colour = (name: string): string => styles.getPropertyValue(name);
    const context = cleared(this.#still, picture);
    if (context === null) return;
    drawNames(context, blocks, picture.map.topics, colour('--soft'));
    for (let place = NOBODY; place < picture.map.brokers.length; place++) {
      const faint = picture.highlighted !== undefined && picture.highlighted !== place;
      context.globalAlpha = faint ? 0.18 : 1;
      const fill = colour(place === NOBODY ? '--nobody' : `--broker-${String(place % BROKER_COLOURS)}`);
      drawCells(context, picture, blocks, place, fill, colour('--paper'));
    }
    this.#show(picture, blocks, colour('--glow'));
  }

  stop(): void {
    cancelAnimationFrame(this.#frame);
  }

  #noticeChanges(topics: readonly MappedTopic[]): void {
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

  /** Shows what was painted, and again while something glows. */
  #show(picture: Picture, blocks: readonly Block[], glow: string): void {
    cancelAnimationFrame(this.#frame);
    const { layout, map, width, height, top } = picture;
    const context = cleared(this.#canvas, picture);
    if (context === null || this.#still.width === 0 || this.#still.height === 0) return;
    context.drawImage(this.#still, 0, top, width, height);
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
    if (this.#glows.length > 0) this.#frame = requestAnimationFrame(() => this.#show(picture, blocks, glow));
  }
}

/** An empty canvas of the size of the picture, on which one draws in pixels of the layout. */
function cleared(
  canvas: HTMLCanvasElement,
  { width, height, top }: Picture,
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
    context.fillText(fitted(context, visible(topics[topic]?.name ?? ''), width), x, y);
  }
}

/** As much of a text as fits, with an ellipsis where it was cut. */
function fitted(context: CanvasRenderingContext2D, text: string, width: number): string {
  if (context.measureText(text).width <= width) return text;
  let end = Math.min(text.length, Math.floor(width / 4));
  while (end > 1 && context.measureText(`${text.slice(0, end)}…`).width > width) end--;
  return `${text.slice(0, end)}…`;
}

/** The cells of one leader: changing the colour for each cell would be slow. */
function drawCells(
  context: CanvasRenderingContext2D,
  { layout, map, top, height }: Picture,
  blocks: readonly Block[],
  place: number,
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
      if (leaders[partition] !== place) continue;
      const [x, y] = cornerOf(layout, block, partition);
      if (cell < 20) context.fillRect(x, y, cell, cell);
      else fillRounded(context, x, y, cell);
      if (labelled) drawLabel(context, map.brokers[place] ?? 'none', partition, [x, y, cell], textColour);
      context.fillStyle = fill;
      if (place !== NOBODY && preferred[partition] !== place) marks.push([x, y]);
    }
  }
  // A cut corner: not led by its preferred leader.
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
  context.fillText(fitted(context, visible(leader), cell - 6), x + cell / 2, y + cell * 0.5);
  context.font = `11px ${FONT}`;
  context.fillText(String(partition), x + cell / 2, y + cell * 0.82);
}

/** Whether white text reads well on a colour written as #rrggbb. */
function isDark(colour: string): boolean {
  const value = Number.parseInt(colour.trim().slice(1), 16);
  const [red, green, blue] = [value >> 16, (value >> 8) & 255, value & 255];
  return red * 0.299 + green * 0.587 + blue * 0.114 < 140;
}
