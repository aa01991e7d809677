import type { GraphSpan, MetricHistory } from '../model/view.ts';
import type { MetricGraph } from '../text/graph.ts';

/** The duration of one sparkline point; 60 points cover five minutes. */
export const sparklinePointMs = 5_000;
const sparklineStepSeconds = 5;
const maxSparklinePoints = 120;

/** For each span of a graph: the seconds that one point covers, and the number of points. */
const stepBySpan = { '10m': 1, '2h': 10, '24h': 60 } as const satisfies Record<GraphSpan, number>;
const pointCountBySpan: Readonly<Record<GraphSpan, number>> = { '10m': 600, '2h': 720, '24h': 1_440 };
export type SlotSeconds = (typeof stepBySpan)[GraphSpan] | typeof sparklineStepSeconds;

type Points = readonly (number | null)[];
const empty: Points = [];
/** The cache is cleared when it holds this many graphs, which is more than fit on a screen. */
const maxCachedGraphs = 64;

export type MetricSeriesSource<Series extends object> = {
  /** Returns the current second, or null if no data has been recorded yet. */
  currentSecond(): number | null;
  /** Returns a metric's series, or undefined if it has no data. Returning a new object invalidates its cached graphs. */
  seriesOf(key: string): Series | undefined;
  /** Returns the mean of a slot, or NaN for no data. Slots are `step` seconds long and numbered from the epoch. */
  valueAt(series: Series, step: SlotSeconds, slot: number): number;
};

/**
 * Builds the sparklines and graphs as of any time in epoch ms (null: now). They end at the last complete five seconds,
 * so that the screen changes every five seconds rather than on every poll, which saves bandwidth on a slow connection.
 */
export function createHistoryView<Series extends object>(source: MetricSeriesSource<Series>) {
  const sparklineCache = new WeakMap<Series, { readonly end: number; readonly points: Points }>();
  const graphCache = new Map<string, { readonly series: Series; readonly graph: MetricGraph }>();

  function historyAsOf(at: number | null): MetricHistory {
    const getLastSecond = (): number | null => {
      const lastSecond = source.currentSecond();
      return lastSecond === null || at === null ? lastSecond : Math.min(lastSecond, Math.floor(at / 1_000));
    };

    return {
      series(key) {
        const series = source.seriesOf(key);
        const lastSecond = getLastSecond();
        if (series === undefined || lastSecond === null) return empty;

        const end = Math.floor(lastSecond / sparklineStepSeconds);
        const cached = sparklineCache.get(series);
        if (cached?.end === end) return cached.points;

        const points = pointsBetween(end - maxSparklinePoints, end, (slot) =>
          source.valueAt(series, sparklineStepSeconds, slot),
        );
        sparklineCache.set(series, { end, points });
        return points;
      },
      graph(key, span) {
        const series = source.seriesOf(key);
        const lastSecond = getLastSecond();
        const step = stepBySpan[span];
        if (series === undefined || lastSecond === null) return { stepMs: 1_000 * step, to: 0, points: empty };

        // `end` is the first slot after the graph. It advances only once per `refreshSeconds`.
        const refreshSeconds = Math.max(step, sparklineStepSeconds);
        const end = (Math.floor(lastSecond / refreshSeconds) * refreshSeconds) / step;
        const to = 1_000 * step * end;
        const cached = graphCache.get(`${span} ${key}`);
        if (cached?.series === series && cached.graph.to === to) return cached.graph;

        const points = pointsBetween(end - pointCountBySpan[span], end, (slot) => source.valueAt(series, step, slot));
        const graph = { stepMs: 1_000 * step, to, points };
        if (graphCache.size >= maxCachedGraphs) graphCache.clear();
        graphCache.set(`${span} ${key}`, { series, graph });
        return graph;
      },
      until: historyAsOf,
    };
  }
  return historyAsOf;
}

/** Returns the points for a range of slots, starting at the first slot that has data. */
function pointsBetween(from: number, to: number, valueAt: (slot: number) => number): Points {
  const points: (number | null)[] = [];
  for (let slot = from; slot < to; slot += 1) {
    const value = valueAt(slot);
    if (!Number.isNaN(value)) points.push(value);
    else if (points.length > 0) points.push(null);
  }
  return points;
}
