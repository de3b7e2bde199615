/**
 * Computes the layout of the partition grid. Each topic is a block of cells, and blocks wrap like words in a
 * paragraph, so that 10,000 partitions fit in one view.
 */

/** Height of the topic label above each block, in pixels. */
const LABEL_HEIGHT = 17;

/** Gap between blocks, in pixels. */
const BLOCK_GAP = 14;

/** Minimum block width in pixels, which leaves space for the topic name. */
const BLOCK_WIDTH_MIN = 84;

/** Number of cells in a row before a block wraps, if the grid is wide enough. */
const COLUMNS_MIN = 16;

/** Aspect ratio of the block of a large topic. Longer rows would leave no space for other blocks beside it. */
const WIDTH_TO_HEIGHT = 4;

/** Cell size and gap by total partition count. The first entry whose `partitionsMax` is not exceeded applies. */
const SIZES: readonly { readonly partitionsMax: number; readonly cell: number; readonly gap: number }[] = [
  { partitionsMax: 64, cell: 44, gap: 4 },
  { partitionsMax: 400, cell: 24, gap: 3 },
  { partitionsMax: 2_500, cell: 12, gap: 2 },
  { partitionsMax: Infinity, cell: 8, gap: 1 },
];

export interface Block {
  readonly topic: number;
  readonly partitionCount: number;
  /** Left edge of the block. `x` and `y` locate the topic label, and the cells start below it. */
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly columns: number;
}

export interface GridLayout {
  readonly cell: number;
  /** Distance between the origins of adjacent cells: the cell size plus the gap. */
  readonly pitch: number;
  readonly blocks: readonly Block[];
  readonly height: number;
}

export interface CellRef {
  readonly topic: number;
  readonly partition: number;
}

/** Lays out the topics in order, in a grid that is `width` pixels wide. */
export function layoutOf(partitionCounts: readonly number[], width: number): GridLayout {
  const total = partitionCounts.reduce((sum, count) => sum + count, 0);
  const { cell, gap } = SIZES.find(({ partitionsMax }) => total <= partitionsMax) ?? { cell: 8, gap: 1 };
  const pitch = cell + gap;
  const columnsMax = Math.max(1, Math.floor((width + gap) / pitch));
  const blocks: Block[] = [];
  let x = 0;
  let y = 0;
  let rowHeight = 0;
  for (const [topic, partitionCount] of partitionCounts.entries()) {
    const wanted = Math.max(COLUMNS_MIN, Math.ceil(Math.sqrt(partitionCount * WIDTH_TO_HEIGHT)));
    const columns = Math.min(Math.max(partitionCount, 1), wanted, columnsMax);
    const blockWidth = Math.min(width, Math.max(columns * pitch - gap, BLOCK_WIDTH_MIN));
    if (x > 0 && x + blockWidth > width) {
      x = 0;
      y += rowHeight + BLOCK_GAP;
      rowHeight = 0;
    }
    blocks.push({ topic, partitionCount, x, y, width: blockWidth, columns });
    rowHeight = Math.max(rowHeight, LABEL_HEIGHT + Math.ceil(partitionCount / columns) * pitch - gap);
    x += blockWidth + BLOCK_GAP;
  }
  return { cell, pitch, blocks, height: y + rowHeight };
}

/** Returns the coordinates of the top left corner of a cell. */
export function cornerOf(
  { pitch }: GridLayout,
  { x, y, columns }: Block,
  partition: number,
): [number, number] {
  return [x + (partition % columns) * pitch, y + LABEL_HEIGHT + Math.floor(partition / columns) * pitch];
}

/** Returns the partition at a point, or undefined if the point is outside all cells. */
export function cellAt({ blocks, pitch }: GridLayout, x: number, y: number): CellRef | undefined {
  for (const block of blocks) {
    const column = Math.floor((x - block.x) / pitch);
    const row = Math.floor((y - block.y - LABEL_HEIGHT) / pitch);
    if (column < 0 || column >= block.columns || row < 0) continue;
    const partition = row * block.columns + column;
    if (partition < block.partitionCount) return { topic: block.topic, partition };
  }
  return undefined;
}

/** Returns the blocks that overlap the vertical range from `top` to `bottom`. */
export function blocksBetween({ blocks, pitch }: GridLayout, top: number, bottom: number): Block[] {
  return blocks.filter(
    ({ y, partitionCount, columns }) =>
      y <= bottom && y + LABEL_HEIGHT + Math.ceil(partitionCount / columns) * pitch >= top,
  );
}

/**
 * Returns the cell that a navigation key moves to. Left and right move by one partition, and up and down move by
 * one row. Moving past either end of a topic continues in the adjacent topic.
 */
export function neighbourOf(layout: GridLayout, from: CellRef, key: string): CellRef | undefined {
  const { blocks } = layout;
  const block = blocks[from.topic];
  if (block === undefined) return undefined;
  const filled = blocks.filter(({ partitionCount }) => partitionCount > 0);
  const at = filled.indexOf(block);
  const first = (of: Block | undefined) => of && { topic: of.topic, partition: 0 };
  const last = (of: Block | undefined) => of && { topic: of.topic, partition: of.partitionCount - 1 };
  const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -block.columns, ArrowDown: block.columns }[key];
  if (key === 'Home') return first(filled[0]);
  if (key === 'End') return last(filled.at(-1));
  if (step === undefined) return undefined;
  const partition = from.partition + step;
  if (partition < 0) return last(filled[at - 1]);
  if (partition >= block.partitionCount) return first(filled[at + 1]);
  return { topic: from.topic, partition };
}
