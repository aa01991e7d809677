import { expect, test } from 'vitest';
import type { EventInput } from '../../source/base/events.ts';
import { createEventLog } from '../../source/monitor/event-log.ts';
import { deriveIncidents } from '../../source/stack/incidents.ts';
import { eventOf } from '../helpers/events.ts';

const eventAt = (at: number, text: string, rest: Partial<EventInput> = {}): EventInput => ({
  at,
  source: 'docker',
  subject: text.split(' ')[0] ?? null,
  level: 'info',
  code: `container.${text.split(' ')[1]}`,
  text,
  ...rest,
});

test('historical events precede observed ones, sorted by time and with negative IDs', () => {
  const log = createEventLog();
  log.add([eventAt(10_000, 'watching')], 10_000);
  log.addPastEvents([eventAt(9_000, 'redis2 started'), eventAt(8_000, 'redis2 killed')], 11_000);
  expect(log.events.map(({ id, at, seenAt, text }) => [id, at, seenAt, text])).toEqual([
    [-2, 8_000, 11_000, 'redis2 killed'],
    [-1, 9_000, 11_000, 'redis2 started'],
    [1, 10_000, 10_000, 'watching'],
  ]);
});

test('historical incidents come first and refer to the IDs of the historical events', () => {
  const log = createEventLog();
  log.add([eventAt(10_000, 'watching')], 10_000);
  const [incident] = deriveIncidents([
    eventOf({ at: 8_000, source: 'paws-top', fact: { topic: 'verdict.redis', value: 'down' } }),
  ]);
  if (incident === undefined) return expect.fail('the verdict must open an incident');
  log.addPastEvents([eventAt(8_000, 'redis2 killed')], 11_000, (events) =>
    events.map(({ id }) => ({ ...incident, id })),
  );
  expect(log.incidents.map(({ id }) => id)).toEqual([-1]);
});

test('a historical event that duplicates an observed one by code or by fact is dropped', () => {
  const log = createEventLog();
  const leads = { source: 'patroni', fact: { topic: 'patroni.leader', value: 'patroni2' } } as const;
  log.add(
    [eventAt(10_000, 'watching'), eventAt(10_100, 'redis2 paused'), eventAt(12_000, 'patroni2 leads', leads)],
    10_100,
  );
  log.addPastEvents(
    [
      eventAt(5_000, 'redis2 paused'),
      eventAt(10_099, 'redis2 paused (in other words)'),
      eventAt(10_098, 'redis2 started'),
      eventAt(10_099, 'redis3 paused'),
      eventAt(9_000, 'patroni2 leads · TL 6→7', leads),
      eventAt(9_500, 'patroni3 leads · TL 5→6', { ...leads, fact: { topic: 'patroni.leader', value: 'patroni3' } }),
    ],
    12_000,
  );
  expect(log.events.map(({ at, text }) => [at, text])).toEqual([
    [5_000, 'redis2 paused'],
    [9_500, 'patroni3 leads · TL 5→6'],
    [10_098, 'redis2 started'],
    [10_099, 'redis3 paused'],
    [10_000, 'watching'],
    [10_100, 'redis2 paused'],
    [12_000, 'patroni2 leads'],
  ]);
});

test('a historical fact does not suppress a later live event with the same fact', () => {
  const log = createEventLog();
  const fact = { topic: 'redis.master', value: 'redis2' };
  log.addPastEvents([eventAt(1, 'redis2 is master', { fact })], 5);
  log.add([eventAt(100_000, 'redis2 is master', { fact })], 100_000);
  expect(log.events).toHaveLength(2);
});

test('historical events are evicted first when the log is full', () => {
  const log = createEventLog(3);
  log.add([eventAt(10, 'a'), eventAt(11, 'b')], 11);
  log.addPastEvents([eventAt(1, 'old'), eventAt(2, 'newer')], 11);
  expect(log.events.map(({ text }) => text)).toEqual(['newer', 'a', 'b']);
  log.add([eventAt(12, 'c')], 12);
  expect(log.events.map(({ text }) => text)).toEqual(['a', 'b', 'c']);
  const full = createEventLog(1);
  full.add([eventAt(10, 'a')], 10);
  full.addPastEvents([eventAt(1, 'old')], 11);
  expect(full.events.map(({ text }) => text)).toEqual(['a']);
});
