import { describe, expect, test } from 'vitest';
import type { StackEvent } from '../../source/base/events.ts';
import type { Incident } from '../../source/model/incident.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { StackView } from '../../source/model/view.ts';
import { createMetricHistory } from '../../source/monitor/history.ts';
import { createStore } from '../../source/monitor/store.ts';
import { createTimeTravel } from '../../source/monitor/time-travel.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { eventOf } from '../helpers/events.ts';
import { snapshotHistoryOf } from '../helpers/snapshot-history.ts';
import { healthySnapshot, now as start, stopped, withChanges } from '../helpers/snapshots.ts';

const second = 1_000;
const taken = (at: number): Snapshot => healthySnapshot({ at: start + at * second });
const everySecond = (seconds: number): Snapshot[] => Array.from({ length: seconds + 1 }, (_, at) => taken(at));

const incident = (id: number, from: number, to: number | null): Incident => ({
  id,
  system: 'patroni',
  from: start + from * second,
  to: to === null ? null : start + to * second,
  cause: null,
  symptom: '',
  affected: [],
  phases: { detectedMs: null, electedMs: null, writableMs: null, redundantMs: null },
  outageMs: null,
  outageSince: null,
  open: [],
  events: [id],
});

/** Sets up time travel over these snapshots and counts its notifications. */
function travelling(
  snapshots: Snapshot[],
  { events = [], incidents = [] }: { events?: readonly StackEvent[]; incidents?: readonly Incident[] } = {},
) {
  const store = createStore();
  const publish = (snapshot: Snapshot): void => {
    const view: StackView = {
      snapshot,
      report: assessSnapshot(snapshot),
      events,
      incidents,
      history: createMetricHistory(),
    };
    store.publish(view);
  };
  const travel = createTimeTravel({ store, past: snapshotHistoryOf(snapshots) });
  let notifications = 0;
  const unsubscribe = travel.store.subscribe(() => {
    notifications += 1;
  });
  const latest = snapshots.at(-1);
  if (latest !== undefined) publish(latest);
  return {
    travel,
    store,
    unsubscribe,
    notifications: () => notifications,
    /** The position in seconds after the first snapshot; null in the live view. */
    at: () => {
      const { at } = travel.position();
      return at === null ? null : (at - start) / second;
    },
    shown: () => ((travel.store.get()?.snapshot.at ?? Number.NaN) - start) / second,
    take(snapshot: Snapshot): void {
      snapshots.push(snapshot);
      publish(snapshot);
    },
  };
}

test("the live view shows the monitor's current state and notifies on every update", () => {
  const { travel, take, notifications, at, store } = travelling(everySecond(3));
  expect([at(), notifications(), travel.position().isAdvancing]).toEqual([null, 1, true]);
  take(taken(4));
  expect(travel.store.get()).toBe(store.get());
  expect(notifications()).toBe(2);
});

describe('by second', () => {
  test('steps back and forward, and returns to the live view after the newest snapshot', () => {
    const { travel, at, shown } = travelling(everySecond(5));
    travel.step('second', -1);
    travel.step('second', -1);
    expect([at(), shown(), travel.position().isAdvancing]).toEqual([3, 3, false]);
    travel.step('second', 1);
    travel.step('second', 1);
    expect(at()).toBe(5);
    travel.step('second', 1);
    expect([at(), travel.position().isAdvancing]).toEqual([null, true]);
    travel.step('second', 1);
    expect(at()).toBeNull();
  });

  test('does not step back past the first snapshot', () => {
    const { travel, at, notifications } = travelling(everySecond(1));
    travel.step('second', -1);
    expect([at(), notifications()]).toEqual([0, 2]);
    travel.step('second', -1);
    expect([at(), notifications()]).toEqual([0, 2]);
  });

  test('steps ten seconds where only every tenth snapshot is kept', () => {
    const { travel, at } = travelling([taken(0), taken(10), taken(20), taken(21)]);
    const visited = Array.from({ length: 3 }, () => {
      travel.step('second', -1);
      return at();
    });
    expect(visited).toEqual([20, 10, 0]);
    travel.step('second', 1);
    expect(at()).toBe(10);
  });

  test('does not move when there are no snapshots', () => {
    const { travel, at } = travelling([]);
    travel.step('second', -1);
    travel.goTo(start);
    expect(at()).toBeNull();
  });
});

test('live updates cause no notifications while viewing the past, and appear on return to the live view', () => {
  const { travel, take, notifications, shown } = travelling(everySecond(3));
  travel.step('second', -1);
  const [before, view] = [notifications(), travel.store.get()];
  take(taken(4));
  take(taken(5));
  expect([notifications(), travel.store.get()]).toEqual([before, view]);
  travel.toNow();
  expect([notifications(), shown()]).toEqual([before + 1, 5]);
});

test('stepping by event or incident lands on the first snapshot that shows its effect', () => {
  const events = [
    eventOf({ id: 1, at: start + 2_000, seenAt: start + 2_100 }),
    eventOf({ id: 2, at: start + 5_000 }),
    eventOf({ id: 3, at: start + 7_000 }),
  ];
  const { travel, at } = travelling(everySecond(9), { events, incidents: [incident(1, 2, 3), incident(3, 7, null)] });
  const walk = (unit: 'event' | 'incident', by: 1 | -1, steps: number) =>
    Array.from({ length: steps }, () => {
      travel.step(unit, by);
      return at();
    });
  expect(walk('event', -1, 4)).toEqual([7, 5, 3, 3]);
  expect(walk('event', 1, 3)).toEqual([5, 7, null]);
  expect(walk('incident', -1, 3)).toEqual([7, 3, 3]);
  expect(walk('incident', 1, 2)).toEqual([7, null]);
});

test("a past view has that moment's snapshot and report, the events up to then and the incidents as known then", () => {
  const snapshots = everySecond(9).map((snapshot, at) =>
    at < 5 ? snapshot : withChanges(snapshot, stopped('patroni1')),
  );
  const events = [eventOf({ id: 1, at: start + 1_000 }), eventOf({ id: 2, at: start + 5_000 })];
  const incidents = [incident(1, 1, 2), incident(2, 5, 8)];
  const { travel } = travelling(snapshots, { events, incidents });
  travel.goTo(start + 3_500);
  const before = travel.store.get();
  expect(before?.snapshot).toBe(snapshots[4]);
  expect(before?.report.verdict.level).toBe('ok');
  expect(before?.events).toEqual([events[0]]);
  expect(before?.incidents).toEqual([incidents[0]]);
  travel.goTo(start + 6_000);
  const after = travel.store.get();
  expect(after?.report.verdict.level).not.toBe('ok');
  expect(after?.events).toEqual(events);
  // The incident's end was not known at that time. Rebuilt from these events alone, there is no incident at all.
  expect(after?.incidents.every(({ to }) => to === null || to <= start + 6_000)).toBe(true);
});

test('a time outside the stored range goes to the nearest snapshot', () => {
  const { travel, at } = travelling(everySecond(5));
  travel.goTo(0);
  expect(at()).toBe(0);
  travel.goTo(start + 60_000);
  expect(at()).toBe(5);
});

test('an unsubscribed listener is not notified', () => {
  const { travel, notifications, unsubscribe, take } = travelling(everySecond(2));
  const before = notifications();
  unsubscribe();
  take(taken(3));
  travel.step('second', -1);
  expect(notifications()).toBe(before);
});
