import stringWidth from 'string-width';
import { describe, expect, test } from 'vitest';
import { chooseAxisScale, type MetricGraph, type PlotOptions, plotGraph } from '../../source/text/graph.ts';
import { widthOf } from '../../source/text/text.ts';
import { createTheme } from '../../source/text/theme.ts';

const now = Date.UTC(2026, 0, 15, 21, 0, 0);
const options: PlotOptions = {
  columns: 10,
  lines: 2,
  spanMs: 20_000,
  braille: true,
  minRange: 8,
  startsNearMin: false,
  binary: false,
};
const graphOf = (points: MetricGraph['points'], to = now): MetricGraph => ({ stepMs: 1_000, to, points });
const rowsOf = (points: MetricGraph['points'], more: Partial<PlotOptions> = {}, to = now): readonly string[] =>
  plotGraph(graphOf(points, to), { ...options, ...more })?.rows ?? [];

describe('a graph', () => {
  test('plots rising values as a line of dots from the bottom of the scale to the top', () => {
    const rising = [...Array(20).keys()].map((value) => (value * 8) / 19);
    expect(rowsOf(rising)).toEqual(['     ⣀⡠⠔⠒⠉', '⣀⠤⠔⠊⠉     ']);
  });

  test('leaves gaps for missing values and before the first point', () => {
    const points = [...Array(4).fill(0), ...Array(4).fill(null), ...Array(4).fill(0)];
    expect(rowsOf(points)).toEqual([' '.repeat(10), '    ⣀⣀  ⣀⣀']);
    expect(rowsOf(points, { braille: false, columns: 20 })).toEqual([' '.repeat(20), '        ▁▁▁▁    ▁▁▁▁']);
  });

  test('keeps a one-second spike or dip visible in an hour of data', () => {
    const hour = Array<number>(3_600).fill(4);
    const [spike, dip] = [hour.with(1_800, 8), hour.with(1_800, 0)];
    const flat = rowsOf(hour, { spanMs: 3_600_000 });
    expect(rowsOf(spike, { spanMs: 3_600_000 })[0]).not.toBe(flat[0]);
    expect(rowsOf(dip, { spanMs: 3_600_000 })[1]).not.toBe(flat[1]);
    expect(plotGraph(graphOf(spike), options)).toMatchObject({
      lowest: 4,
      highest: 8,
      scale: { bottom: 0, top: 8 },
    });
  });

  test('has exactly the requested width and height, in braille and in bars', () => {
    const points = Array.from({ length: 600 }, (_, index) => (index % 90 === 3 ? null : 20 + 10 * Math.sin(index / 7)));
    for (const braille of [true, false]) {
      for (let columns = 1; columns < 130; columns += 3) {
        for (const lines of [1, 2, 5]) {
          const rows = rowsOf(points, { columns, lines, braille, spanMs: 600_000 });
          expect(rows).toHaveLength(lines);
          for (const row of rows) expect([stringWidth(row), widthOf(row)]).toEqual([columns, columns]);
        }
      }
    }
  });

  test('does not move while its last cell fills, then shifts by one cell', () => {
    const points = Array.from({ length: 600 }, (_, index) => 4 + 4 * Math.sin(index / 20));
    // 20 cells of 30 s.
    const at = (seconds: number) =>
      rowsOf(
        [...points, ...Array<number>(seconds).fill(4)].slice(-600),
        { columns: 20, spanMs: 600_000 },
        now + seconds * 1_000,
      );
    const before = at(0);
    for (const seconds of [35, 45, 60]) {
      expect(at(seconds).map((row) => row.slice(0, 17))).toEqual(at(31).map((row) => row.slice(0, 17)));
    }
    expect(at(60).map((row) => row.slice(0, 18))).toEqual(before.map((row) => row.slice(2)));
  });

  test('is null without data, and is cached for identical input', () => {
    expect(plotGraph(graphOf([]), options)).toBeNull();
    expect(plotGraph(graphOf([null, null]), options)).toBeNull();
    const graph = graphOf([1, 2, 3]);
    expect(plotGraph(graph, options)).toBe(plotGraph({ ...graph }, { ...options }));
    expect(plotGraph(graph, { ...options, columns: 11 })).not.toBe(plotGraph(graph, options));
  });

  test('uses bars if the terminal has no braille', () => {
    expect(createTheme({ LANG: 'C.UTF-8', TERM: 'xterm-256color' }).braille).toBe(true);
    expect(createTheme({ LANG: 'C.UTF-8', TERM: 'linux' }).braille).toBe(false);
    expect(createTheme({ LANG: 'C', TERM: 'xterm-256color' }).braille).toBe(false);
    expect(rowsOf([0, 1, 4, 8], { braille: false, columns: 4, spanMs: 4_000 })).toEqual(['   █', '▁▂██']);
  });
});

describe('a scale', () => {
  const metric = { minRange: 10, startsNearMin: false, binary: false };
  test('starts at zero and ends at a round number no lower than the floor', () => {
    const tops = [0, 3, 10, 11, 53, 99, 101, 1_200].map((highest) => chooseAxisScale(0, highest, metric).top);
    expect(tops).toEqual([10, 10, 10, 15, 60, 100, 150, 1_500]);
    expect(chooseAxisScale(5, 9, metric).bottom).toBe(0);
    expect([5_000, 1_025, 900].map((highest) => chooseAxisScale(0, highest, { ...metric, binary: true }).top)).toEqual([
      6_144, 1_536, 1_024,
    ]);
  });

  test('for a level metric, brackets the values without magnifying small noise', () => {
    const MiB = 2 ** 20;
    const size = { minRange: MiB, startsNearMin: true, binary: true };
    expect(chooseAxisScale(24.1 * MiB, 27.9 * MiB, size)).toEqual({ bottom: 24 * MiB, top: 28 * MiB });
    expect(chooseAxisScale(30.2 * MiB, 30.21 * MiB, size)).toEqual({ bottom: 30 * MiB, top: 31 * MiB });
    expect(chooseAxisScale(0, 0, size)).toEqual({ bottom: 0, top: MiB });
  });
});
