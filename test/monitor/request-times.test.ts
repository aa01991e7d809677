import { expect, test } from 'vitest';
import type { EventInput } from '../../source/base/events.ts';
import { createEventLog, createRequestTimeLookup } from '../../source/monitor/event-log.ts';
import { healthySnapshot, now } from '../helpers/snapshots.ts';

const leader = (value: string | null): EventInput => ({
  ...{ at: now, source: 'patroni', subject: value, level: 'info', text: `${value ?? 'no member'} leads` },
  code: value === null ? 'patroni.leader-lost' : 'patroni.leader-changed',
  fact: { topic: 'patroni.leader', value },
});

test('a Patroni response just after a key change may be stale, so it is logged only if later responses confirm it', () => {
  const log = createEventLog();
  const poll = (ms: number, ...events: EventInput[]) => {
    const snapshot = healthySnapshot();
    const patroni = (snapshot.patroni ?? []).map((member) => ({
      ...member,
      reading: { ...member.reading, at: now + ms },
      postgres: { ...member.postgres, at: now + ms },
    }));
    log.add(events, now + ms, createRequestTimeLookup({ ...snapshot, at: now + ms, patroni }));
  };
  log.add([leader('patroni2')], now);
  poll(300, leader(null));
  poll(600, leader('patroni2'));
  poll(4_000);
  expect(log.events.map(({ text }) => text)).toEqual(['patroni2 leads']);

  poll(5_000, leader(null));
  expect(log.events.map(({ text }) => text)).toEqual(['patroni2 leads', 'no member leads']);
});
