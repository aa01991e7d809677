import { expect, test } from 'vitest';
import { drawWriteChart, slicesPerGlyph } from '../../source/ui/frame/write-chart.ts';
import { lane } from '../screens/fake-drills.ts';

const text = (...[of, options]: Parameters<typeof drawWriteChart>) =>
  drawWriteChart(of, options)
    .map((part) => part.text)
    .join('');

test('each slice has a glyph, and the fault marker precedes the first slice after the injection', () => {
  expect(text(lane('aabfi a', 2), { columns: 8, injected: true, whole: false })).toBe('██│▄✖?·█');
});

test('the newest slice is at the right edge, and the oldest are dropped if space is short', () => {
  expect(text(lane('af', 0), { columns: 5, injected: false, whole: false })).toBe('   █✖');
  expect(text(lane(`${'a'.repeat(20)}ff`, 18), { columns: 5, injected: true, whole: false })).toBe('│██✖✖');
  expect(text(lane(`${'a'.repeat(20)}ff`, 2), { columns: 5, injected: true, whole: false })).toBe('███✖✖');
});

test('there is no fault marker before the injection', () => {
  expect(text(lane('aaa', 3), { columns: 3, injected: false, whole: false })).toBe('███');
  expect(text(lane('aaa', 3), { columns: 4, injected: true, whole: false })).toBe('███│');
});

test('a whole lane fits any width, and no glyph spans the injection', () => {
  for (const columns of [4, 5, 10, 58, 116]) {
    for (const before of [1, 7, 8]) {
      const band = text(lane('a'.repeat(before) + 'f'.repeat(160), before), { columns, injected: true, whole: true });
      expect(band).toHaveLength(columns);
      expect(band).toMatch(/^█+│✖+ *$/);
    }
  }
  expect(slicesPerGlyph(lane('a'.repeat(116)), 116)).toBe(2);
  expect(slicesPerGlyph(lane('a'.repeat(115)), 116)).toBe(1);
});

test('a group of acknowledged and failed writes is not drawn as fully acknowledged', () => {
  expect(text(lane('aaffaa', 0), { columns: 4, injected: false, whole: true }).trim()).not.toMatch(/^█+$/);
});
