import { expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { createMetricHistory } from '../../../source/monitor/history.ts';
import {
  createPlayer,
  maxPlaybackSpeed,
  minPlaybackSpeed,
  type PlayerOptions,
} from '../../../source/monitor/recording/player.ts';
import type { SnapshotHistory } from '../../../source/monitor/types.ts';
import { eventOf } from '../../helpers/events.ts';
import { healthySnapshot, now as start } from '../../helpers/snapshots.ts';

const second = 1_000;

/** Builds a history with one snapshot per second from `start`, omitting the seconds inside `without`. */
function past(seconds: number, without: readonly [number, number] = [0, 0]): SnapshotHistory {
  const taken = Array.from({ length: seconds + 1 }, (_, index) => index)
    .filter((index) => index <= without[0] || index >= without[1])
    .map((index) => healthySnapshot({ at: start + index * second }));
  const to = start + seconds * second;
  return {
    range: { from: start, to },
    snapshotAt: (at) => taken.findLast((snapshot) => snapshot.at <= at) ?? null,
    adjacentTime: (at, by) =>
      (by === 1 ? taken.find((snapshot) => snapshot.at > at) : taken.findLast((snapshot) => snapshot.at < at))?.at ??
      null,
  };
}

const event = (id: number, at: number, seenAt = at) => eventOf({ id, at, seenAt, text: `event ${id}` });

/** Starts a player with a manually advanced clock. */
function played(options: Partial<PlayerOptions> = {}) {
  let time = 0;
  let pending: { at: number; callback: () => void } | null = null;
  const player = createPlayer({
    name: 'a recording',
    past: past(60),
    events: [],
    historyAt: () => createMetricHistory(),
    at: null,
    speed: 1,
    clock: {
      now: () => time,
      after(ms, callback) {
        const own = { at: time + ms, callback };
        pending = own;
        return () => {
          if (pending === own) pending = null;
        };
      },
    },
    ...options,
  });
  const frames: number[] = [];
  player.store.subscribe(() => frames.push((player.store.get()?.snapshot.at ?? 0) - start));
  player.start();
  return {
    player,
    frames,
    shown: () => (player.store.get()?.snapshot.at ?? 0) - start,
    at: () => (player.position().at ?? 0) - start,
    pass(ms: number) {
      const end = time + ms;
      while (pending !== null && pending.at <= end) {
        const { at, callback } = pending;
        pending = null;
        time = at;
        callback();
      }
      time = end;
    },
  };
}

test('playback starts at the beginning and shows each snapshot when it is due', () => {
  const { shown, at, pass, frames, player } = played();
  expect(shown()).toBe(0);
  pass(2_500);
  expect(frames).toEqual([0, 1_000, 2_000]);
  expect(shown()).toBe(2_000);
  expect(at()).toBe(2_500);
  expect(player.position().isAdvancing).toBe(true);
});

test('fast playback skips snapshots to stay at ten frames per second', () => {
  const { shown, pass, frames } = played({ speed: 30 });
  pass(1_000);
  expect(shown()).toBe(30_000);
  expect(frames).toEqual(Array.from({ length: 11 }, (_, index) => index * 3_000));
});

test('playback stops on the last snapshot, and toggle restarts it from the beginning', () => {
  const { shown, at, pass, player } = played({ at: start + 58_500 });
  pass(10_000);
  expect([shown(), at(), player.position().isAdvancing]).toEqual([60_000, 60_000, false]);
  player.play?.toggle();
  expect([shown(), player.position().isAdvancing]).toEqual([0, true]);
  pass(1_500);
  expect(shown()).toBe(1_000);
});

test('toggle pauses at the current position and resumes from it', () => {
  const { at, pass, player } = played();
  pass(1_300);
  player.play?.toggle();
  pass(20_000);
  expect([at(), player.position().isAdvancing]).toEqual([1_300, false]);
  player.play?.toggle();
  pass(500);
  expect([at(), player.position().isAdvancing]).toEqual([1_800, true]);
});

test('the speed doubles or halves within its limits without changing the position', () => {
  const { at, pass, player } = played();
  pass(1_000);
  player.play?.changeSpeed(1);
  pass(1_000);
  expect([at(), player.play?.speed]).toEqual([3_000, 2]);
  for (let count = 0; count < 20; count++) player.play?.changeSpeed(-1);
  expect(player.play?.speed).toBe(minPlaybackSpeed);
  for (let count = 0; count < 20; count++) player.play?.changeSpeed(1);
  expect(player.play?.speed).toBe(maxPlaybackSpeed);
  const back = Array.from({ length: 10 }, () => {
    player.play?.changeSpeed(-1);
    return player.play?.speed;
  });
  expect(back).toEqual([512, 256, 128, 64, 32, 16, 8, 4, 2, 1]);
});

test('changing the speed while paused does not resume playback', () => {
  const { at, pass, player } = played();
  player.play?.toggle();
  player.play?.changeSpeed(1);
  pass(5_000);
  expect(at()).toBe(0);
});

test('a step goes to the adjacent whole second and pauses until playback is resumed', () => {
  const { at, pass, player } = played();
  pass(1_300);
  player.step('second', 1);
  expect([at(), player.position().isAdvancing]).toEqual([2_000, false]);
  player.step('second', -1);
  player.step('second', -1);
  expect(at()).toBe(0);
  player.step('second', -1);
  pass(5_000);
  expect(at()).toBe(0);
  player.toNow();
  pass(700);
  expect([at(), player.position().isAdvancing]).toEqual([700, true]);
});

test('goTo seeks to any time and clamps it to the recording', () => {
  const { at, shown, player } = played();
  player.goTo(start + 30_400);
  expect([at(), shown(), player.position().isAdvancing]).toEqual([31_000, 31_000, false]);
  player.goTo(start - 1);
  expect(at()).toBe(0);
  player.goTo(start + 90_000);
  expect(at()).toBe(60_000);
});

test('a step to an event shows its effect, and the timeline has only the events known by then', () => {
  const { at, player } = played({
    events: [event(1, start + 4_200, start + 5_000), event(2, start + 9_000), event(3, start + 9_000)],
  });
  const texts = () => player.store.get()?.events.map(({ text }) => text);
  expect(texts()).toEqual([]);
  player.step('event', 1);
  expect([at(), texts()]).toEqual([5_000, ['event 1']]);
  player.step('event', 1);
  expect([at(), texts()]).toEqual([9_000, ['event 1', 'event 2', 'event 3']]);
  player.step('event', 1);
  expect(at()).toBe(9_000);
  player.step('event', -1);
  expect([at(), texts()]).toEqual([5_000, ['event 1']]);
});

test('events keep their order if the clock was set back between them', () => {
  const { player } = played({ at: start + 6_000, events: [event(1, start + 5_000), event(2, start + 3_000)] });
  expect(player.store.get()?.events.map(({ id }) => id)).toEqual([1, 2]);
});

test('subscribers are notified of every move, even one that shows the same snapshot', () => {
  const { player, frames } = played();
  const before = player.store.get();
  player.play?.toggle();
  expect(frames).toHaveLength(2);
  expect(player.store.get()).not.toBe(before);
  expect(player.store.get()?.report).toBe(before?.report);
});

test('a closed player shows no more frames', () => {
  const { player, frames, pass } = played();
  player.close();
  pass(10_000);
  expect(frames).toEqual([0]);
});

test('an empty recording neither plays nor fails', () => {
  const nothing: SnapshotHistory = { range: null, snapshotAt: () => null, adjacentTime: () => null };
  const { player, pass } = played({ past: nothing });
  player.step('second', 1);
  player.step('event', -1);
  player.play?.toggle();
  pass(1_000);
  expect([player.store.get(), player.position().isAdvancing]).toEqual([null, false]);
});

test('an overnight gap takes one second to play and one step to cross', () => {
  const night = 8 * 3_600;
  const { shown, pass, player } = played({ past: past(night + 20, [10, night]), at: start + 9_000 });
  pass(1_900);
  expect(shown()).toBe(10_000);
  pass(200);
  expect([shown(), player.position().isAdvancing]).toEqual([night * second, true]);
  pass(1_000);
  expect(shown()).toBe((night + 1) * second);
  player.goTo(start + 10_000);
  player.step('second', 1);
  expect(shown()).toBe(night * second);
  player.step('second', -1);
  expect(shown()).toBe(10_000);
});

test('an unreadable snapshot pauses playback on the previous one with an error, and other snapshots stay reachable', () => {
  const whole = past(60);
  const broken: SnapshotHistory = {
    ...whole,
    snapshotAt(at) {
      if (at >= start + 5_000 && at < start + 6_000) throw new StackError('garbage', 'corrupt snapshot');
      return whole.snapshotAt(at);
    },
  };
  const { shown, at, pass, player } = played({ past: broken, warning: 'cut off' });
  expect(player.play?.warning).toEqual({ text: 'cut off' });
  pass(20_000);
  expect([shown(), at(), player.position().isAdvancing]).toEqual([4_000, 4_000, false]);
  const firstError = player.play?.warning;
  expect(firstError).toEqual({ text: 'corrupt snapshot' });
  player.step('second', 1);
  expect(shown()).toBe(4_000);
  expect(player.play?.warning).toEqual(firstError);
  expect(player.play?.warning).not.toBe(firstError);
  player.goTo(start + 7_000);
  player.step('second', -1);
  player.step('second', -1);
  expect(shown()).toBe(6_000);
});
