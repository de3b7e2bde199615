/** Creates a time-series line chart that uses the page's theme colours. */
import UPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { clockTime, count } from '../base/format.js';

/** Minimum span of the time axis, in seconds. A single data point would otherwise give a span of zero. */
const RANGE_SECONDS_MIN = 60;

export function linePlot(element: HTMLElement, height: number, data: [number[], number[]]): UPlot {
  const colour = (name: string) => () => getComputedStyle(element).getPropertyValue(name);
  const axis = {
    stroke: colour('--soft'),
    grid: { stroke: colour('--line'), width: 1 },
    ticks: { show: false },
  };
  return new UPlot(
    {
      width: element.clientWidth,
      height,
      legend: { show: false },
      cursor: { y: false },
      scales: {
        x: { range: ({ data: [times] }) => rangeOf(times) },
        y: { range: (_, __, most) => [0, Math.max(10, most * 1.1)] },
      },
      series: [
        {},
        { stroke: colour('--brass'), width: 2, points: { show: (_, __, first, last) => first === last } },
      ],
      axes: [
        {
          ...axis,
          size: 28,
          space: 90,
          values: (_, ticks) => ticks.map((tick) => clockTime(tick * 1_000).slice(0, 8)),
        },
        {
          ...axis,
          size: 64,
          values: (_, ticks) => ticks.map((tick) => (Number.isInteger(tick) ? count(tick) : '')),
        },
      ],
    },
    data,
    element,
  );
}

/**
 * Returns the range of the time axis from the data points. For a single point, uPlot's default range would span
 * years.
 */
function rangeOf(times: ArrayLike<number>): [number, number] {
  const first = times[0] ?? 0;
  return [first, Math.max(times[times.length - 1] ?? 0, first + RANGE_SECONDS_MIN)];
}
