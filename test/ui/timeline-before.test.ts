import { expect, test } from 'vitest';
import { eventSpans } from '../../source/ui/overview/timeline.ts';
import { eventOf } from '../helpers/events.ts';

test('events from before startup are dimmed and marked, and use the same columns', () => {
  const killed = { level: 'bad', text: 'redis1 killed', subject: 'redis1' } as const;
  const [before, since] = [eventOf({ ...killed, id: -1 }), eventOf({ ...killed, id: 1 })].map((event) =>
    eventSpans(event, 80),
  );
  const textOf = (spans = before) => (spans ?? []).map(({ text }) => text).join('');
  expect(textOf(before)).toMatch(/^\d\d:\d\d:\d\d\.\d{3}‹✖ docker {3}redis1 killed$/);
  expect(textOf(since)).toBe(textOf(before).replace('‹', ' '));
  expect(new Set(before?.filter(({ text }) => text.trim() !== '').map(({ style }) => style))).toEqual(
    new Set(['faint']),
  );
});
