import { expect, test } from 'vitest';
import { runningActionOn } from '../../source/stack/incident-signals.ts';
import { eventOf } from '../helpers/events.ts';

const started = eventOf({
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
  text: 'done',
  ends: 'restart redis2',
});

test('an event on a member is attributed to an action that has started on that member', () => {
  expect(runningActionOn([started], 'redis2', 2_000)).toBe('action restart redis2');
  expect(runningActionOn([started], 'redis3', 2_000)).toBeNull();
  expect(runningActionOn([{ ...started, subject: null }], 'redis3', 2_000)).toBe('action restart redis2');
});

test('an event is not attributed to a finished action, unless it arrives just after the end', () => {
  expect(runningActionOn([started, ended], 'redis2', 4_500)).toBe('action restart redis2');
  expect(runningActionOn([started, ended], 'redis2', 9_000)).toBeNull();
  const again = { ...started, id: 3, at: 8_000, seenAt: 8_000, by: 'action stop redis2', text: 'stop redis2' };
  expect(runningActionOn([started, ended, again], 'redis2', 9_000)).toBe('action stop redis2');
});

test('a profile change by another process also ends with its own end event', () => {
  const text = 'change of profile to backend';
  const change = { ...started, subject: null, by: `action ${text}`, text };
  const over = { ...ended, subject: null, level: 'info', ends: text } as const;
  expect(runningActionOn([change, over], 'redis2', 3_000)).toBe(`action ${text}`);
  expect(runningActionOn([change, over], 'redis2', 9_000)).toBeNull();
});

test('an event is not attributed to an old action or to a drill', () => {
  expect(runningActionOn([started], 'redis2', 3_600_000)).toBeNull();
  expect(runningActionOn([started, ended], 'redis2', -3_600_000), 'the clock was set back').toBeNull();
  expect(runningActionOn([{ ...started, by: 'drill redis-master-kill' }], 'redis2', 2_000)).toBeNull();
});
