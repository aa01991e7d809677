import { expect, test } from 'vitest';
import { type StackEvent, sortEventsByTime } from '../../source/base/events.ts';
import { eventOf } from '../helpers/events.ts';

const eventsAt = (...times: readonly number[]) => times.map((at, id) => eventOf({ id, at }));
const ids = (events: readonly StackEvent[]) => sortEventsByTime(events).map(({ id }) => id);

test('late events are sorted by when they happened, and simultaneous ones keep their arrival order', () => {
  expect(ids(eventsAt(1_000, 5_000, 3_000, 3_000, 6_000))).toEqual([0, 2, 3, 1, 4]);
});

test('events are not reordered after the clock is set back', () => {
  expect(ids(eventsAt(3_600_000, 3_601_000, 1_000, 2_000))).toEqual([0, 1, 2, 3]);
});

test('the sorted list is cached per log', () => {
  const log = eventsAt(2, 1);
  expect(sortEventsByTime(log)).toBe(sortEventsByTime(log));
});
