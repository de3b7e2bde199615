/** Chart of a consumer group's lag since the page was opened. */
import { useEffect, useRef } from 'preact/hooks';
import type UPlot from 'uplot';
import { count } from '../base/format.js';

export interface Sample {
  readonly timeMs: number;
  readonly lag: number;
}

const HEIGHT = 140;

export function LagTrend({ samples }: { readonly samples: readonly Sample[] }) {
  const frame = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | undefined>(undefined);
  const latest = useRef(samples);
  latest.current = samples;
  useEffect(() => {
    const element = frame.current;
    if (element === null) return undefined;
    let isUnmounted = false;
    const observer = new ResizeObserver(() =>
      plot.current?.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    // Load the chart library lazily, because only this view uses it.
    void import('./plot.js').then(({ linePlot }) => {
      if (isUnmounted) return;
      plot.current = linePlot(element, HEIGHT, dataOf(latest.current));
      observer.observe(element);
    });
    return () => {
      isUnmounted = true;
      observer.disconnect();
      plot.current?.destroy();
    };
  }, []);
  useEffect(() => {
    plot.current?.setData(dataOf(samples));
  }, [samples]);
  const lags = samples.map(({ lag }) => lag);
  return (
    <div
      ref={frame}
      class="trend"
      role="img"
      aria-label={`Lag since this page was opened: from ${count(lags[0] ?? 0)} to ${count(lags.at(-1) ?? 0)} records`}
    />
  );
}

function dataOf(samples: readonly Sample[]): [number[], number[]] {
  return [samples.map(({ timeMs }) => timeMs / 1000), samples.map(({ lag }) => lag)];
}
