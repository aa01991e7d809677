import { expect, test } from 'vitest';
import type { WriteHistogram } from '../../source/model/drills/ledger.ts';
import type { Spans } from '../../source/text/spans.ts';
import { drawTimeAxis, drawWriteChart, fitTimeAxis } from '../../source/ui/frame/write-chart.ts';
import { lane } from './screens/fake-drills.ts';

const join = (spans: Spans) => spans.map((part) => part.text).join('');
const text = (of: WriteHistogram, options: Parameters<typeof fitTimeAxis>[1]) =>
  join(drawWriteChart(of, fitTimeAxis([of], options)));

test('each slice has a glyph, and the fault marker precedes the first slice after the injection', () => {
  expect(text(lane('aabfi a', 2), { columns: 9, injected: true })).toBe('██│▄✖?.█ ');
});

test('a lane starts at the left edge, and grows towards the predicted range', () => {
  const started = lane('aaff', 2);
  const axis = fitTimeAxis([started], { columns: 14, injected: true, untilMs: 2_000 });
  const predicted = { minMs: 1_500, maxMs: 2_000, boundMs: 2_000, why: '' };
  expect(join(drawWriteChart(started, axis, predicted))).toBe('██│✖✖    ~~   ');
});

test('lost writes have their own mark', () => {
  expect(text({ ...lane('aaf', 2), lost: [0, 1, 0] }, { columns: 6, injected: true })).toBe('█!│✖  ');
});

test('there is no fault marker before the injection', () => {
  expect(text(lane('aaa', 3), { columns: 5, injected: false })).toBe('███  ');
  expect(text(lane('aaa', 3), { columns: 5, injected: true })).toBe('███│ ');
});

test('a whole lane fits any width, and no glyph spans the injection', () => {
  for (const columns of [4, 5, 10, 58, 116]) {
    for (const before of [1, 7, 8]) {
      const band = text(lane('a'.repeat(before) + 'f'.repeat(160), before), { columns, injected: true });
      expect(band).toHaveLength(columns);
      expect(band).toMatch(/^█+│✖+ *$/);
    }
  }
});

test.each([40, 58, 105])('lanes of different resolutions recover in the same labelled column of %i', (columns) => {
  const database = { ...lane(`${'a'.repeat(30)}${'f'.repeat(200)}${'a'.repeat(100)}`), sliceMs: 100, fromMs: -3_000 };
  const application = lane(`${'a'.repeat(8)}${'f'.repeat(80)}${'a'.repeat(20)}`);
  const axis = fitTimeAxis([database, application], { columns, injected: true });
  const labels = join(drawTimeAxis(axis));

  for (const strip of [database, application].map((of) => join(drawWriteChart(of, axis)))) {
    expect(strip.indexOf('│')).toBe(labels.indexOf('0'));
    expect(Math.abs(strip.lastIndexOf('✖') + 1 - labels.indexOf('20 s'))).toBeLessThanOrEqual(1);
  }
});

test('a group of acknowledged and failed writes is not drawn as fully acknowledged', () => {
  expect(text(lane('aaffaa', 0), { columns: 4, injected: false }).trim()).not.toMatch(/^█+$/);
});
