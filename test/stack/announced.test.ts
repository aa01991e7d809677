import { expect, test } from 'vitest';
import { announcedBy } from '../../source/stack/announced.ts';
import { eventOf } from '../helpers/events.ts';

const begun = eventOf({
  at: 1_000,
  source: 'paws-top',
  subject: 'redis2',
  mark: 'cause',
  level: 'warning',
  by: 'action restart redis2',
  text: 'restart redis2',
});
const ended = eventOf({
  id: 2,
  at: 4_000,
  source: 'paws-top',
  subject: 'redis2',
  level: 'good',
  text: 'restart redis2: done',
});

test('an event on a member is attributed to an action that has started on that member', () => {
  expect(announcedBy([begun], 'redis2', 2_000)).toBe('action restart redis2');
  expect(announcedBy([begun], 'redis3', 2_000)).toBeNull();
  expect(announcedBy([{ ...begun, subject: null }], 'redis3', 2_000)).toBe('action restart redis2');
});

test('an event is not attributed to a finished action, unless it arrives just after the end', () => {
  expect(announcedBy([begun, ended], 'redis2', 4_500)).toBe('action restart redis2');
  expect(announcedBy([begun, ended], 'redis2', 9_000)).toBeNull();
  const again = { ...begun, id: 3, at: 8_000, seenAt: 8_000, by: 'action stop redis2', text: 'stop redis2' };
  expect(announcedBy([begun, ended, again], 'redis2', 9_000)).toBe('action stop redis2');
});

test('a profile change by another process also ends with its own end event', () => {
  const text = 'change of profile to backend';
  const change = { ...begun, subject: null, by: `action ${text}`, text };
  const over = { ...ended, subject: null, level: 'info', text: `${text} is over` } as const;
  expect(announcedBy([change, over], 'redis2', 3_000)).toBe(`action ${text}`);
  expect(announcedBy([change, over], 'redis2', 9_000)).toBeNull();
});

test('an event is not attributed to an old action or to a drill', () => {
  expect(announcedBy([begun], 'redis2', 3_600_000)).toBeNull();
  expect(announcedBy([begun, ended], 'redis2', -3_600_000), 'the clock was put back').toBeNull();
  expect(announcedBy([{ ...begun, by: 'drill redis-master-kill' }], 'redis2', 2_000)).toBeNull();
});
