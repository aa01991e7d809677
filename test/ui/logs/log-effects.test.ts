import { expect, test } from 'vitest';
import type { KeyIntent } from '../../../source/keys/types.ts';
import type { LogFinder, LogPipeline } from '../../../source/logs/types.ts';
import { emptyLayout, initialUiState, type ScreenLayout, type UiState } from '../../../source/ui/layers.ts';
import { createFilteredLogView } from '../../../source/ui/logs/filtered-log-view.ts';
import { createLogEffects } from '../../../source/ui/logs/log-effects.ts';
import { findLogLayer } from '../../../source/ui/logs/state-logs.ts';
import { insertText, reduceUiState } from '../../../source/ui/state.ts';
import { now } from '../../helpers/snapshots.ts';
import { type FakeLine, fakeLogs } from '../screens/fake-logs.ts';

const lines = (texts: readonly string[], newest = 0): FakeLine[] =>
  texts.map((text, index) => ({ ago: newest + (texts.length - index) * 10, service: 'etcd1', text }));

/** Wires the effects and the reducer together as the app does, and opens an unfiltered log of all services. */
function setUp(logs: LogPipeline) {
  let state: UiState = { ...initialUiState, logs: true };
  const written: string[] = [];
  const setState = (next: UiState): void => {
    state = effects.follow(state, next);
  };
  const effects = createLogEffects({
    logs,
    view: () => null,
    state: () => state,
    setState,
    now: () => now,
    write: (sequence) => written.push(sequence),
    env: {},
    folder: () => '/nowhere',
  });
  const shown = (): ScreenLayout => {
    const matches = (slot: number) => logs.finder.matches(slot);
    const window = createFilteredLogView(logs.buffer, { sources: null, levels: null, matches, context: null });
    const ids = Array.from({ length: Math.min(10, logs.buffer.size) }, (_, row) =>
      logs.buffer.idOf(logs.buffer.slotAt(logs.buffer.size - Math.min(10, logs.buffer.size) + row)),
    );
    return { ...emptyLayout, log: { ids, ...window.layout }, services: ['etcd1', 'redis1'] };
  };
  const press = (...intents: readonly (KeyIntent | KeyIntent['ui'])[]): void => {
    for (const each of intents) {
      const intent = (typeof each === 'string' ? { ui: each } : each) as KeyIntent;
      if (!effects.perform(intent, shown())) setState(reduceUiState(state, intent, shown()));
    }
  };
  press('logs');
  return {
    press,
    type: (text: string) => setState(insertText(state, text)),
    written,
    reach: () => effects.scrollToPendingTime(shown()),
    goal: (at: number) => setState({ ...state, pendingLogTime: at }),
    state: () => state,
    output: () => findLogLayer(state)?.message,
    log: () => findLogLayer(state),
  };
}

const copied = (written: readonly string[]) =>
  written.map((sequence) => Buffer.from(sequence.slice('\x1b]52;c;'.length, -1), 'base64').toString());

test('a copied line is masked, except in raw mode', () => {
  const { press, written, output } = setUp(fakeLogs(lines(['open redis://:hush@cache'])));
  press('log-copy', 'log-raw', 'log-copy');
  expect(copied(written)).toEqual(['open redis://:***@cache', 'open redis://:hush@cache']);
  expect(output()).toMatch(/not masked$/);
});

test('streams follow the selected services and stop when the log closes', () => {
  const logs = fakeLogs(lines(['x']), { services: ['etcd1', 'redis1'] });
  const { press } = setUp(logs);
  press('log-services', 'accept', 'log-wrap', 'log-follow', 'logs', 'logs');
  expect(logs.chosen).toEqual([null, ['etcd1'], [], null]);
});

test('opening logs from the events screen replaces a log that is already open below it', () => {
  const logs = fakeLogs(lines(['x']), { services: ['etcd1', 'redis1'] });
  const { press, state, log } = setUp(logs);
  press('log-services', 'accept', 'events', 'log-jump');
  expect(state().layers.map(({ kind }) => kind)).toEqual(['events', 'log']);
  expect([log()?.services, logs.chosen.at(-1)]).toEqual([null, null]);
  press('events', 'logs', 'events');
  expect(state().layers.map(({ kind }) => kind)).toEqual(['log', 'events']);
});

test('every keystroke updates the search, and closing the log clears it', () => {
  const searched: (string | null)[] = [];
  const fake = fakeLogs(lines(['x']));
  const finder: LogFinder = { ...fake.finder, search: (pattern) => searched.push(pattern) };
  const { press, type } = setUp({ ...fake, finder });
  press('filter');
  type('a');
  type('b');
  press('erase', 'accept', 'log-wrap', 'quit');
  expect(searched).toEqual(['a', 'ab', 'a', null]);
});

test('new lines are counted from when following was paused', () => {
  const logs = fakeLogs(lines(['a', 'b', 'c']));
  const { press, log } = setUp(logs);
  press({ ui: 'move', by: -1 });
  expect(log()?.pausedAt).toBe(3);
  logs.addLines(lines(['d'], -100));
  press({ ui: 'move', by: -1 });
  expect(log()?.pausedAt).toBe(3);
  press('log-follow', 'log-follow');
  expect(log()?.pausedAt).toBe(4);
});

test('"no match" is marked as provisional while the search is still running', () => {
  const fake = fakeLogs(lines(['a']));
  const runningSearch = { pattern: 'zz', hits: 0, tested: 0, total: 1, caughtUp: false, error: null };
  const { press, type, output } = setUp({ ...fake, finder: { ...fake.finder, state: runningSearch } });
  press('filter');
  type('zz');
  press('accept', { ui: 'log-hit', by: 1 });
  expect(output()).toMatch(/^no match.*still searching/);
});

test('marked lines are copied in log order, without their colours', () => {
  const logs = fakeLogs(lines(['one', '\x1b[31mtwo', 'three']));
  const { press, written, output } = setUp(logs);
  press('log-follow', 'log-mark', { ui: 'move', by: -2 }, 'log-mark', 'log-copy');
  expect(copied(written)).toEqual(['one\nthree']);
  expect(output()).toMatch(/^copied 2 lines/);
  press('back', { ui: 'jump', to: 'first' }, { ui: 'move', by: 1 }, 'log-copy');
  expect(copied(written).at(-1)).toBe('two');
});

test('a copy that exceeds the terminal limit is truncated, with a message', () => {
  const logs = fakeLogs(lines(Array.from({ length: 80 }, () => 'x'.repeat(999))));
  const { press, written, output } = setUp(logs);
  press({ ui: 'jump', to: 'first' });
  for (let line = 0; line < 80; line += 1) press('log-mark');
  press('log-copy');
  expect(output()).toMatch(/limit.* 55 of 80 lines.*54k/);
  expect(copied(written)[0]).toHaveLength(54_999);
});

test('evicted marks or an empty log produce a message instead of an empty copy or file', () => {
  const logs = fakeLogs(lines(['old']), { bounds: { lines: 2, bytes: 1_000_000 } });
  const { press, written, output } = setUp(logs);
  press('log-follow', 'log-mark');
  logs.addLines(lines(['a', 'b', 'c'], -1_000));
  press('log-copy');
  expect([output(), written]).toEqual([expect.stringContaining('marked lines'), []]);
  press('log-clear', 'log-save', 'accept');
  expect(output()).toMatch(/^no lines.*save/);
});

test('the requested time stays pending until the backlog has been read', () => {
  const logs = fakeLogs([], { services: ['etcd1'], states: { etcd1: 'reading' } });
  const { goal, reach, state, log } = setUp(logs);
  const at = (ago: number) => now - ago;
  goal(at(5_000));
  reach();
  expect([log()?.cursor, state().pendingLogTime]).toEqual([null, at(5_000)]);
  logs.addLines([{ ago: 1_000, service: 'etcd1', text: 'late' }]);
  reach();
  const first = log()?.cursor;
  expect([first === null, state().pendingLogTime]).toEqual([false, at(5_000)]);
  logs.addLines([
    { ago: 4_000, service: 'etcd1', text: 'nearer' },
    { ago: 6_000, service: 'etcd1', text: 'before' },
  ]);
  reach();
  expect(logs.buffer.text(log()?.cursor?.slot ?? -1)).toBe('nearer');
  expect(state().pendingLogTime).toBe(at(5_000));
});

test('once the backlog is read, the log moves to the requested time or gives up if it has no such line', () => {
  for (const [ago, found] of [
    [25, 'b'],
    [-60_000, null],
  ] as const) {
    const logs = fakeLogs(lines(['a', 'b', 'c'], 5), { services: ['etcd1'] });
    const { goal, reach, state, log } = setUp(logs);
    goal(now - ago);
    reach();
    const cursor = log()?.cursor ?? null;
    expect([cursor && logs.buffer.text(cursor.slot), state().pendingLogTime]).toEqual([found, null]);
  }
});

test('backlog lines do not count as new, and a time before the oldest line is reported', () => {
  const logs = fakeLogs(lines(['a', 'b', 'c']), { services: ['etcd1'] });
  const { goal, reach, output, log } = setUp(logs);
  goal(now - 3_600_000);
  reach();
  expect([log()?.pausedAt, output()]).toEqual([3, expect.stringMatching(/starts at \d\d:\d\d:\d\d/)]);
});

test('moving the cursor cancels the pending jump to a time', () => {
  const logs = fakeLogs(lines(['a', 'b', 'c']), { states: { etcd1: 'reading' } });
  const { goal, reach, press, state } = setUp(logs);
  goal(now - 60_000);
  reach();
  press({ ui: 'move', by: 1 });
  expect(state().pendingLogTime).toBeNull();
});
