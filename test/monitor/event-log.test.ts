import { describe, expect, test } from 'vitest';
import type { EventInput } from '../../source/base/events.ts';
import { createEventLog } from '../../source/monitor/event-log.ts';

const topic = 'patroni.leader';
const leaderEvent = (value: string | null, more: Partial<EventInput> = {}): EventInput => ({
  at: 0,
  source: 'patroni',
  subject: value,
  level: 'info',
  code: value === null ? 'patroni.leader-lost' : 'patroni.leader-changed',
  text: value === null ? 'no leader' : `${value} leads`,
  fact: { topic, value },
  ...more,
});
/** An event that only implies the topic's value, and has no fact of its own that another source could duplicate. */
const keyGone = (more: Partial<EventInput> = {}): EventInput =>
  leaderEvent(null, { text: 'leader key gone', fact: null, implies: [{ topic, value: null }], ...more });

/** Creates an event log with helpers to add polled and pushed events and to read the resulting texts. */
function logging() {
  const log = createEventLog();
  return {
    push: (now: number, ...events: EventInput[]) => log.add(events, now),
    /** Adds events observed at `now` in responses that were requested at `requestedAt`. */
    poll: (now: number, requestedAt: number, ...events: EventInput[]) => log.add(events, now, () => requestedAt),
    texts: () => log.events.map(({ text }) => text),
    log,
  };
}

describe('deduplication across sources', () => {
  test('a change that is pushed and then polled is logged once', () => {
    const { push, poll, texts } = logging();
    push(1_000, leaderEvent('patroni2'));
    poll(2_000, 1_900, leaderEvent('patroni2'));
    expect(texts()).toEqual(['patroni2 leads']);
  });

  test('a change that is polled and then pushed is logged once', () => {
    const { push, poll, texts } = logging();
    poll(1_000, 900, leaderEvent('patroni2'));
    push(1_001, leaderEvent('patroni2'));
    expect(texts()).toEqual(['patroni2 leads']);
  });

  test('the same leader is logged again after each period without a leader', () => {
    const { push, texts } = logging();
    for (const value of ['patroni1', null, 'patroni1', null, 'patroni1']) push(1_000, leaderEvent(value));
    expect(texts()).toEqual(['patroni1 leads', 'no leader', 'patroni1 leads', 'no leader', 'patroni1 leads']);
  });

  test('a fact implied by another event is not logged again', () => {
    const { push, poll, texts } = logging();
    push(1_000, keyGone());
    poll(1_500, 1_400, leaderEvent(null));
    push(1_600, leaderEvent('patroni2'));
    push(1_700, keyGone());
    expect(texts()).toEqual(['leader key gone', 'patroni2 leads', 'leader key gone']);
  });

  test('a repeatable event with the same value is logged unless it was just pushed', () => {
    const { push, poll, texts } = logging();
    const again = leaderEvent('patroni2', { text: 'patroni2 leads again', isRepeatable: true });
    push(1_000, leaderEvent('patroni2'));
    poll(1_200, 950, again);
    poll(2_200, 2_150);
    expect(texts()).toEqual(['patroni2 leads']);
    poll(60_000, 59_900, again);
    expect(texts()).toEqual(['patroni2 leads', 'patroni2 leads again']);
  });

  test('an event without a fact is always logged', () => {
    const { push, texts } = logging();
    push(1_000, leaderEvent('x', { fact: null }), leaderEvent('x', { fact: null }));
    expect(texts()).toEqual(['x leads', 'x leads']);
  });
});

describe('a polled response older than the last push', () => {
  test('is not logged, and does not cause the pushed value to be logged again', () => {
    const { push, poll, texts } = logging();
    push(1_000, leaderEvent('patroni1'), leaderEvent(null), leaderEvent('patroni2'));
    poll(1_200, 950, leaderEvent(null)); // requested while there was no leader
    poll(2_200, 2_150, leaderEvent('patroni2'));
    expect(texts()).toEqual(['patroni1 leads', 'no leader', 'patroni2 leads']);
  });

  test('is logged later if newer responses confirm it', () => {
    const { push, poll, texts } = logging();
    push(1_000, leaderEvent('patroni2'));
    poll(1_200, 950, leaderEvent(null));
    expect(texts()).toEqual(['patroni2 leads']);
    poll(2_200, 2_150); // no change since, which confirms it
    expect(texts()).toEqual(['patroni2 leads', 'no leader']);
    poll(3_200, 3_150);
    expect(texts()).toHaveLength(2);
  });

  test('is discarded if a push reports the same value meanwhile', () => {
    const { push, poll, texts } = logging();
    push(1_000, leaderEvent('patroni2'));
    poll(1_200, 950, leaderEvent(null));
    push(1_300, leaderEvent(null));
    poll(2_200, 2_150);
    expect(texts()).toEqual(['patroni2 leads', 'no leader']);
  });

  test('is logged without delay if the clock was set back', () => {
    const { push, poll, texts } = logging();
    push(3_600_000, leaderEvent('patroni2'));
    poll(1_000, 950, leaderEvent(null));
    expect(texts()).toEqual(['patroni2 leads', 'no leader']);
  });
});

describe('events that arrive late', () => {
  const late = (value: string | null) =>
    value === null ? keyGone({ at: 9_000, lateSince: 5_000 }) : leaderEvent(value, { at: 9_000, lateSince: 5_000 });

  test('are logged with the right time unless polling has already observed them', () => {
    const { push, poll, log } = logging();
    push(1_000, leaderEvent('patroni1'));
    poll(6_000, 5_900, leaderEvent(null, { at: 6_000 }));
    poll(7_000, 6_900, leaderEvent('patroni2', { at: 7_000 }));
    poll(8_000, 7_900, leaderEvent('patroni3', { at: 8_000 }));
    push(9_000, late(null), late('patroni2'), late(null), late('patroni3'));
    expect(log.events.map(({ at, text }) => `${at} ${text}`)).toEqual([
      '0 patroni1 leads',
      '6000 no leader',
      '7000 patroni2 leads',
      '8000 patroni3 leads',
      expect.stringMatching(/^8000 leader key gone · /),
    ]);
    // The last late event is the known state, so an equal response is not logged.
    poll(10_000, 9_900, leaderEvent('patroni3'));
    expect(log.events).toHaveLength(5);
  });

  test('are all logged if polling observed none of them', () => {
    const { push, texts } = logging();
    push(1_000, leaderEvent('patroni1'));
    push(9_000, late(null), late('patroni2'));
    expect(texts()).toEqual(['patroni1 leads', 'leader key gone', 'patroni2 leads']);
  });

  test('end with the newest event even if polling observed only the first', () => {
    const { push, poll, texts } = logging();
    push(1_000, leaderEvent('patroni1'));
    poll(6_000, 5_900, leaderEvent(null));
    push(9_000, late(null), late('patroni2'));
    expect(texts()).toEqual(['patroni1 leads', 'no leader', 'patroni2 leads']);
  });
});
