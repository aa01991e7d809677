import { describe, expect, test } from 'vitest';
import type { StackEvent } from '../../../source/base/events.ts';
import { createDoctor } from '../../../source/doctor/doctor.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import type { StackView } from '../../../source/model/view.ts';
import { createTimeTravel } from '../../../source/monitor/time-travel.ts';
import type { MonitorStore, PlaybackControls, RecordingControls, TimeTravel } from '../../../source/monitor/types.ts';
import { deriveIncidents } from '../../../source/stack/incidents.ts';
import { eventOf } from '../../helpers/events.ts';
import { snapshotHistoryOf } from '../../helpers/snapshot-history.ts';
import { healthySnapshot, now, stopped, withChanges } from '../../helpers/snapshots.ts';
import { fakeActions } from './fake-actions.ts';
import { fakeDrills, report } from './fake-drills.ts';
import { fakeLogs } from './fake-logs.ts';
import { openScreen, type ScreenTestOptions, viewOf } from './screen.ts';

const second = 1_000;
/** The snapshots cover the last minute. redis3 was stopped 20 s ago, and again 5 s ago. */
const broken = (ago: number): boolean => (ago <= 20 && ago > 12) || ago <= 5;
const snapshots: readonly Snapshot[] = Array.from({ length: 61 }, (_, index) => {
  const ago = 60 - index;
  const snapshot = healthySnapshot({ at: now - ago * second });
  return broken(ago) ? withChanges(snapshot, stopped('redis3')) : snapshot;
});
const at = (ago: number): number => now - ago * second;
const verdict = (id: number, ago: number, level: 'ok' | 'degraded', text: string): StackEvent =>
  eventOf({
    id,
    at: at(ago),
    source: 'redis',
    level: level === 'ok' ? 'good' : 'warning',
    text,
    fact: { topic: 'verdict.redis', value: level },
  });
const killed = (id: number, ago: number, by: string | null): StackEvent =>
  eventOf({
    id,
    at: at(ago),
    subject: 'redis3',
    system: 'redis',
    mark: 'cause',
    level: 'bad',
    text: 'redis3 killed (exit 137)',
    by,
  });
const events: readonly StackEvent[] = [
  eventOf({ id: 1, at: at(40), source: 'etcd', subject: 'etcd2', text: 'etcd2 is the leader · term 4' }),
  killed(2, 20, 'drill redis-replica-kill'),
  verdict(3, 20, 'degraded', 'redis is degraded: redis3 is stopped'),
  verdict(4, 12, 'ok', 'redis is ok again'),
  killed(5, 5, null),
  verdict(6, 5, 'degraded', 'redis is degraded: redis3 is stopped'),
];
const incidents = deriveIncidents(events);

const latest: StackView = { ...viewOf(snapshots.at(-1)), events, incidents };
const open = (options: ScreenTestOptions = {}) =>
  openScreen({
    view: latest,
    timeTravel: (store) => createTimeTravel({ store, past: snapshotHistoryOf(snapshots) }),
    ...options,
  });
const isPresent = (shown: string) => !shown.includes('PAST');

describe('frame snapshots of the history view', () => {
  for (const [columns, rows] of [
    [120, 40],
    [80, 24],
    [60, 15],
  ] as const) {
    test(`an earlier state of the stack, at ${columns}×${rows}`, async () => {
      const screen = await open({ size: [columns, rows] });
      screen.type('[[...');
      const text = await screen.until(/PAST 21:03:54/);
      expect(text).toMatch(/▲ DEGRADED/);
      await expect(`${text}\n`).toMatchFileSnapshot(`past-${columns}x${rows}.txt`);
    });

    test(`events and incidents, at ${columns}×${rows}`, async () => {
      const screen = await open({ size: [columns, rows] });
      screen.type('v');
      await screen.until(/Incidents/);
      await expect(`${screen.text()}\n`).toMatchFileSnapshot(`incidents-${columns}x${rows}.txt`);
    });
  }

  test('without UTF-8 and colours, the past is marked by text and inverse video', async () => {
    const screen = await open({ env: { LANG: 'C', NO_COLOR: '1' } });
    screen.type(',');
    const text = await screen.until(/PAST 21:04:10 +1 s ago/);
    expect(text).not.toMatch(/[^\x20-\x7e\n]/);
    expect(screen.raw()).toContain('\u001b[7m PAST 21:04:10 \u001b[27m');
    await expect(`${text}\n`).toMatchFileSnapshot('past-ascii-120x40.txt');
  });
});

test('steps back and forward by seconds, and returns to the present after the newest snapshot', async () => {
  const screen = await open();
  screen.type(',,,');
  await screen.until(/PAST 21:04:08 +3 s ago/);
  screen.type('.');
  await screen.until(/PAST 21:04:09 +2 s ago/);
  screen.type('..');
  await screen.until(/PAST 21:04:11/);
  screen.type('.');
  await screen.until(isPresent);
});

test('live updates change only the age shown in the history view, and Esc shows the current state', async () => {
  const screen = await open();
  screen.type('<,');
  const before = await screen.until(/PAST 21:04:05 +6 s ago/);
  expect(before).toMatch(/redis3 +replica +up/);
  screen.show({ ...latest, ...viewOf(withChanges(healthySnapshot({ at: now + second }), stopped('etcd1'))) });
  screen.advanceTime(2_000);
  const after = await screen.until(/PAST 21:04:05 +9 s ago/);
  expect(after.replace('9 s ago', '6 s ago')).toBe(before);
  screen.type('\x1b');
  expect(await screen.until(isPresent)).toMatch(/etcd1 +follower +✖/);
});

test('jumps by event and by incident, and shows a message when there is none', async () => {
  const screen = await open();
  screen.type('[');
  await screen.until(/PAST 21:04:06/);
  screen.type('[');
  await screen.until(/PAST 21:03:51/);
  screen.type('<');
  await screen.until(/PAST 21:03:31/);
  screen.type('<');
  await screen.until(/no earlier event/);
  screen.type('>');
  const text = await screen.until(/PAST 21:03:51/);
  expect(text).not.toMatch(/no earlier event/);
  screen.type(']]');
  await screen.until(isPresent);
});

test('shows a message when the start of the retained history is reached', async () => {
  const screen = await open({
    timeTravel: (store) => createTimeTravel({ store, past: snapshotHistoryOf(snapshots.slice(-2)) }),
  });
  screen.type(',,');
  await screen.until(/PAST 21:04:10/);
  await screen.until(/history starts at 21:04:10/);
});

test('Enter on an event jumps to its time and closes the list, and on an incident jumps to its start', async () => {
  const screen = await open();
  screen.type('v');
  await screen.until(/Incidents/);
  screen.type('kkk\r');
  await screen.until((shown) => /PAST 21:03:51/.test(shown) && !/Events ──/.test(shown));
  screen.type('\x1b');
  await screen.until(isPresent);
  screen.type('vG\r');
  await screen.until((shown) => /PAST 21:04:06/.test(shown) && !/Events ──/.test(shown));
});

test('Esc clears the filter first, then leaves the past, then closes the open layer', async () => {
  const screen = await open();
  screen.type('3\r');
  await screen.until(/Reported by other members/);
  screen.type(',');
  await screen.until(/PAST/);
  screen.type('/role');
  await screen.until(/\/role▏/);
  screen.type('\r');
  await screen.until((shown) => !shown.includes('▏') && /filter role/.test(shown));
  screen.type('\x1b');
  await screen.until((shown) => !/filter role/.test(shown) && shown.includes('PAST'));
  screen.type('\x1b');
  await screen.until((shown) => isPresent(shown) && /Reported by other members/.test(shown));
  screen.type('\x1b');
  await screen.until(/1 ▲ Containers/);
});

test('stepping starts from a paused screen, and p in the past returns to the present', async () => {
  const screen = await open();
  screen.type('p');
  await screen.until(/PAUSED/);
  screen.show({ ...latest, ...viewOf(healthySnapshot({ at: now + 30 * second })) });
  await screen.until(/PAUSED +30 s/);
  screen.type(',');
  expect(await screen.until(/PAST 21:04:10 +31 s ago/)).not.toMatch(/PAUSED/);
  screen.type('p');
  expect(await screen.until(isPresent)).not.toMatch(/PAUSED/);
});

describe('commands that change the stack or need live data are refused in the past', () => {
  const doctor = createDoctor(() => Promise.reject(new Error('the doctor must not run')));

  for (const key of ['x', 'r', 'S', 'e', 'E', '!', 'H', 'P', 'D', '\x12']) {
    test(`${JSON.stringify(key)}, with the reason`, async () => {
      const drills = fakeDrills();
      const screen = await open({ drills, actions: fakeActions(), logs: fakeLogs(), doctor });
      screen.type(',');
      await screen.until(/PAST 21:04:10/);
      screen.type(key);
      await screen.until(/viewing 21:04:10; press Esc/);
      screen.type('j');
      await screen.until((shown) => !/press Esc/.test(shown) && shown.includes('PAST'));
      expect(screen.calls.refresh).toBe(0);
    });
  }

  test('they are also refused from the command palette', async () => {
    const screen = await open({ actions: fakeActions() });
    screen.type(',');
    await screen.until(/PAST/);
    screen.type(':profiles');
    await screen.until(/: profiles▏/);
    screen.type('\r');
    await screen.until(/viewing 21:04:10/);
  });

  test('an open menu is closed when jumping to the past', async () => {
    const drills = fakeDrills();
    const screen = await open({ drills });
    screen.type('!');
    await screen.until(/patroni-leader-kill/);
    screen.type('\x10events\r');
    await screen.until(/Incidents/);
    screen.type('\r');
    const text = await screen.until(/PAST/);
    expect(text).toMatch(/1 ▲ Containers/);
  });
});

test('marked rows stay marked after a visit to the past', async () => {
  const screen = await open({ actions: fakeActions() });
  screen.type(' ');
  await screen.until(/1 marked/);
  screen.type(',');
  await screen.until(/PAST/);
  screen.type('\x1b');
  await screen.until((shown) => isPresent(shown) && /1 marked/.test(shown));
});

describe('R', () => {
  const fakeRecording = (fails?: string) => {
    let state: ReturnType<RecordingControls['state']> = null;
    const listeners = new Set<(error: string | null) => void>();
    const notifyListeners = (error: string | null) => {
      for (const listener of listeners) listener(error);
    };
    const recording: RecordingControls = {
      async start() {
        if (fails !== undefined) throw new Error(fails);
        state = { path: '/home/me/2026.paws', since: now, bytes: 1_200_000 };
        notifyListeners(null);
        return state.path;
      },
      async stop() {
        state = null;
        notifyListeners(null);
      },
      state: () => state,
      subscribe(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    };
    const end = (error: string) => {
      state = null;
      notifyListeners(error);
    };
    return { recording, end };
  };

  test('starts and stops a recording, and shows its path, duration and size', async () => {
    const screen = await open({ recording: fakeRecording().recording });
    screen.type('R');
    await screen.until(/recording to \/home\/me\/2026\.paws; press R/);
    screen.advanceTime(120_000);
    await screen.until(/● REC 2m 1\.1M/);
    screen.type('R');
    const text = await screen.until(/saved to \/home\/me\/2026\.paws/);
    expect(text).not.toMatch(/REC/);
  });

  test('shows why a recording failed to start or stopped by itself', async () => {
    const refused = await open({ recording: fakeRecording('no space').recording });
    refused.type('R');
    await refused.until(/no space/);
    const { recording, end } = fakeRecording();
    const screen = await open({ recording });
    screen.type('R');
    await screen.until(/● REC/);
    end('stopped recording to 2026.paws: the disk is full');
    expect(await screen.until(/the disk is full/)).not.toMatch(/● REC/);
  });
});

describe('a recording', () => {
  const recorded = (
    options: ScreenTestOptions = {},
    playState: { error: PlaybackControls['warning'] } = { error: null },
  ) => {
    let position = { at: at(20), isAdvancing: true };
    let speed = 1;
    const play = {
      name: 'friday.paws',
      get speed() {
        return speed;
      },
      get warning() {
        return playState.error;
      },
      toggle: () => move({ ...position, isAdvancing: !position.isAdvancing }),
      changeSpeed: (by: 1 | -1) => {
        speed = by === 1 ? speed * 2 : speed / 2;
        move(position);
      },
    };
    const listeners = new Set<() => void>();
    let move = (to: typeof position): void => {
      position = to;
    };
    const timeTravel = (store: MonitorStore): TimeTravel => {
      let view = store.get();
      move = (to) => {
        position = to;
        // Subscribers detect a new view by object identity.
        if (view !== null) view = { ...view };
        for (const listener of listeners) listener();
      };
      return {
        store: {
          get: () => view,
          subscribe(listener) {
            listeners.add(listener);
            return () => listeners.delete(listener);
          },
        },
        position: () => ({ ...position, range: { from: at(60), to: at(0) } }),
        step: (_, by) => move({ at: position.at + by * second, isAdvancing: false }),
        goTo: (to) => move({ at: to, isAdvancing: false }),
        toNow: () => move({ ...position, isAdvancing: true }),
        play,
      };
    };
    return open({ timeTravel, readOnlyReason: 'cannot change the stack in a replay', ...options });
  };

  for (const [columns, rows] of [
    [120, 40],
    [80, 24],
    [60, 15],
  ] as const) {
    test(`is distinguishable from the live view, at ${columns}×${rows}`, async () => {
      const screen = await recorded({ size: [columns, rows] });
      expect(screen.text()).toMatch(/REPLAY/);
      await expect(`${screen.text()}\n`).toMatchFileSnapshot(`replay-${columns}x${rows}.txt`);
    });
  }

  test('a replay can be sped up, slowed down, paused and stepped, and Esc only closes the open layer', async () => {
    const screen = await recorded();
    await screen.until(/REPLAY friday\.paws +1x +40 s of 1m 00s .* 21:03:51/);
    screen.type('}}');
    await screen.until(/4x/);
    screen.type('{');
    await screen.until(/2x/);
    screen.type('p');
    await screen.until(/REPLAY friday\.paws +paused/);
    screen.type('p.');
    await screen.until(/paused.* 21:03:52/);
    screen.type('v');
    await screen.until(/At 21:03:52/);
    screen.type('\x1b');
    await screen.until((shown) => !/At 21:03:52/.test(shown) && /paused.* 21:03:52/.test(shown));
    screen.type('v');
    await screen.until(/At 21:03:52/);
    screen.type('\r');
    await screen.until((shown) => /21:04:06/.test(shown) && !/Events ──/.test(shown));
  });

  test('the drill key opens and closes the recorded drill report', async () => {
    const screen = await recorded({ reportAt: (moment) => report({ drill: moment < at(19) ? 'first' : 'second' }) });
    expect(screen.text()).toMatch(/! drill /);
    screen.type('p!');
    expect(await screen.until(/Drill ── first/)).toMatch(/PASSED · kill of patroni2/);
    screen.type('!..!');
    await screen.until(/Drill ── second/);
    screen.type('\x1b');
    await screen.until(/Containers ──/);
  });

  for (const [key, why] of [
    ['x', 'change the stack'],
    ['!', 'change the stack'],
    ['P', 'change the stack'],
    ['H', 'change the stack'],
    ['e', 'change the stack'],
    ['r', 'change the stack'],
    ['l', 'logs'],
    ['o', 'connection strings'],
    ['D', 'doctor'],
    ['\x12', 'poll'],
    ['R', 'cannot record'],
  ] as const) {
    test(`${JSON.stringify(key)} explains why it is unavailable`, async () => {
      const screen = await recorded();
      screen.type(key);
      await screen.until(new RegExp(`› .*${why}.* replay`));
    });
  }

  test('shows a problem with the recording when it opens, and a playback error each time it occurs', async () => {
    const playState = { error: { text: 'its last 12 bytes were ignored' } };
    const screen = await recorded({}, playState);
    await screen.until(/its last 12 bytes were ignored/);
    for (const _ of [1, 2]) {
      screen.type('j');
      await screen.until((shown) => !/its last 12 bytes|it was shortened/.test(shown));
      playState.error = { text: 'it was shortened' };
      screen.type('}');
      await screen.until(/it was shortened/);
    }
  });

  test('help lists the history keys first', async () => {
    const screen = await recorded();
    screen.type('?');
    expect(await screen.until(/History and replay/)).toMatch(/Keys ─.*\n.*History and replay/);
  });
});
