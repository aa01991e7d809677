import { type TextSpan, span as toSpan } from './spans.ts';

/** The bars end well below the top of their row, so that those of adjacent rows never touch. */
const bars = [...'▁▂▃▄▅'];

/**
 * Draws the newest `span` points as faint bars, oldest on the left, with blanks for missing samples. Points are averaged if
 * there are more points than columns. The top of the scale is the highest value shown or `floor`, whichever is greater,
 * so that a server which answers only its monitors and its peers is shown as idle.
 */
export function sparkline(points: readonly (number | null)[], span: number, columns: number, floor: number): TextSpan {
  const key = `${span} ${columns} ${floor}`;
  const linesByOptions = sparklineCache.get(points) ?? new Map<string, string>();
  sparklineCache.set(points, linesByOptions);
  const line = linesByOptions.get(key) ?? draw(points, span, columns, floor);
  linesByOptions.set(key, line);
  return toSpan(line, 'faint');
}

/** Render cache. The points array is replaced whenever a point is added, so entries never go stale. */
const sparklineCache = new WeakMap<readonly (number | null)[], Map<string, string>>();

function draw(points: readonly (number | null)[], span: number, columns: number, floor: number): string {
  const shown = downsample(points.slice(-span), Math.ceil(span / columns)).slice(-columns);
  const top = shown.reduce<number>((highest, point) => Math.max(highest, point ?? 0), floor);
  const line = shown.map((point) => {
    if (point === null) return ' ';
    const height = Math.floor((point / top) * bars.length);
    return bars[Math.min(bars.length - 1, Math.max(0, height))] ?? ' ';
  });
  return line.join('').padStart(columns);
}

/** Averages the points in groups of `size`, starting from the newest. */
function downsample(points: readonly (number | null)[], size: number): readonly (number | null)[] {
  if (size <= 1) return points;

  const groups: (number | null)[] = [];
  for (let end = points.length; end > 0; end -= size) {
    const samples = points.slice(Math.max(0, end - size), end).filter((point) => point !== null);
    groups.unshift(samples.length === 0 ? null : samples.reduce((sum, point) => sum + point, 0) / samples.length);
  }
  return groups;
}
