import { describe, expect, test } from 'vitest';
import type { KeyIntent } from '../../../source/keys/types.ts';
import type { LogLineId } from '../../../source/logs/types.ts';
import { emptyLayout, initialUiState, type ScreenLayout, type UiState } from '../../../source/ui/layers.ts';
import type { LogLayer, LogLayout } from '../../../source/ui/logs/log-types.ts';
import { findLogLayer, openLogLayer, withLogMessage } from '../../../source/ui/logs/state-logs.ts';
import { insertText, reduceUiState } from '../../../source/ui/state.ts';
import { activeKeyScopes, isIntentEnabled } from '../../../source/ui/state-keys.ts';

const id = (position: number): LogLineId => ({ slot: position, seq: position + 1 });
const at = ({ slot }: LogLineId) => slot;

/** Lines `from` to `to`, one second apart. The ten ending at `bottom` are on screen, and those in `hits` match. */
type Lines = { from?: number; to?: number; bottom?: number; hits?: readonly number[] };
function linesShown({ from = 0, to = 99, bottom = to, hits = [] }: Lines = {}): LogLayout {
  const within = (position: number) => Math.max(from, Math.min(to, position));
  const where = (line: LogLineId | null) => (line === null ? to : within(at(line)));
  return {
    ids: Array.from({ length: 10 }, (_, row) => id(bottom - 9 + row)),
    step: (line, by) => id(within(where(line) + by)),
    first: () => id(from),
    slots: () => Int32Array.from({ length: to - from + 1 }, (_, index) => id(from + index).slot),
    last: () => id(to),
    nextError: () => null,
    nextMatch(line, direction) {
      const beyond = line === null ? to + 1 : at(line);
      const found = direction > 0 ? hits.find((hit) => hit > beyond) : hits.findLast((hit) => hit < beyond);
      return found === undefined ? null : id(found);
    },
    at: (ms) => (ms > to * 1000 ? null : id(within(Math.ceil(ms / 1000)))),
    ms: (line) => (at(line) < from ? null : at(line) * 1000),
  };
}

const shown: ScreenLayout = {
  ...emptyLayout,
  panes: ['etcd'],
  log: linesShown(),
  services: ['etcd1', 'redis1', 'redis2'],
  lines: 6,
};
const hits: ScreenLayout = { ...shown, log: linesShown({ hits: [10, 50, 95] }) };
const open = openLogLayer({ ...initialUiState, logs: true }, null, null);
const intentOf = (intent: KeyIntent | string): KeyIntent =>
  typeof intent === 'string' ? ({ ui: intent } as KeyIntent) : intent;
const pressOn = (on: ScreenLayout, state: UiState, ...intents: readonly (KeyIntent | string)[]): UiState =>
  intents.reduce<UiState>((before, intent) => reduceUiState(before, intentOf(intent), on), state);
const press = (state: UiState, ...intents: readonly (KeyIntent | string)[]) => pressOn(shown, state, ...intents);
const log = (state: UiState): LogLayer => {
  const found = findLogLayer(state);
  if (found === null) throw new Error('no log is open');
  return found;
};
const cursor = (state: UiState) => {
  const line = log(state).cursor;
  return line === null ? null : at(line);
};
const top = (state: UiState) => {
  const line = log(state).top;
  return line === null ? null : at(line);
};
const up: KeyIntent = { ui: 'move', by: -1 };
const down: KeyIntent = { ui: 'move', by: 1 };

describe('following', () => {
  test('pauses on moving up, without scrolling the view', () => {
    const state = press(open, up);
    expect([cursor(state), top(state)]).toEqual([98, 90]);
    expect(cursor(press(open, down))).toBeNull();
  });

  test('resumes with G, with f, or by moving past the newest line', () => {
    const away = press(open, up);
    expect(cursor(press(away, { ui: 'jump', to: 'last' }))).toBeNull();
    expect(cursor(press(away, 'log-follow'))).toBeNull();
    expect(cursor(press(away, down))).toBe(99);
    expect(cursor(press(away, down, down))).toBeNull();
    expect(top(press(away, down, down))).toBeNull();
  });

  test('pauses at the visible lines on f or when the display is paused', () => {
    for (const key of ['log-follow', 'hold']) {
      const state = press(open, key);
      expect([key, cursor(state), top(state)]).toEqual([key, 99, 90]);
    }
    expect(cursor(press(open, 'hold', 'hold'))).toBe(99);
  });

  test('paging scrolls the view together with the cursor', () => {
    const state = press(open, { ui: 'page', by: -1 });
    expect([cursor(state), top(state)]).toEqual([90, 81]);
    const half = press(open, { ui: 'page', by: -0.5 });
    expect([cursor(half), top(half)]).toEqual([95, 86]);
    const first = press(open, { ui: 'jump', to: 'first' });
    expect([cursor(first), top(first)]).toEqual([0, 0]);
  });

  test('moving from an evicted line continues at the oldest line', () => {
    const old = press(open, { ui: 'jump', to: 'first' });
    const later: ScreenLayout = { ...shown, log: linesShown({ from: 40, to: 140, bottom: 49 }) };
    expect(cursor(pressOn(later, old, down))).toBe(41);
    expect(cursor(pressOn(later, old, up))).toBe(40);
  });
});

describe('a search', () => {
  const typed = insertText(press(open, 'filter'), 'ERR');

  test('is kept by Enter; Esc clears it first, then the marks, then closes the log', () => {
    expect([typed.typing, log(typed).filter, activeKeyScopes(typed)]).toEqual([
      true,
      'ERR',
      ['text', 'log', 'list', 'global'],
    ]);
    let state = press(typed, 'accept');
    expect([state.typing, log(state).filter, activeKeyScopes(state)]).toEqual([
      false,
      'ERR',
      ['log', 'list', 'global'],
    ]);
    state = press(state, 'log-mark', 'log-only', 'filter', 'back');
    expect([state.typing, log(state).filter, log(state).onlyMatches]).toEqual([false, 'ERR', true]);
    state = press(state, 'back');
    expect([log(state).filter, log(state).onlyMatches, log(state).marked]).toEqual(['', false, [id(99)]]);
    state = press(state, 'back');
    expect(log(state).marked).toEqual([]);
    expect(press(state, 'back').layers).toEqual([]);
  });

  test('q closes the log immediately', () => {
    expect(press(press(typed, 'accept'), 'quit').layers).toEqual([]);
  });

  test('n and N move between matches, start at the newest in follow mode, and report when there are no more', () => {
    const newest = pressOn(hits, typed, 'accept', { ui: 'log-hit', by: 1 });
    expect(cursor(newest)).toBe(95);
    expect(top(newest)).toBe(90);
    const before = pressOn(hits, newest, { ui: 'log-hit', by: -1 });
    // An off-screen match is shown with a few lines above it.
    expect([cursor(before), top(before)]).toEqual([50, 47]);
    expect(cursor(pressOn(hits, before, { ui: 'log-hit', by: 1 }))).toBe(95);
    const none = pressOn(hits, newest, { ui: 'log-hit', by: 1 });
    expect([cursor(none), log(none).message]).toEqual([95, expect.stringMatching(/^no newer match.* N /)]);
    expect(log(press(typed, { ui: 'log-hit', by: -1 })).message).toBe('no match');
  });

  test.each([1, -1] as const)('moving by %i from the only match reports that there is no other', (by) => {
    const oneHit = { ...shown, log: linesShown({ hits: [95] }) };
    const state = pressOn(oneHit, typed, 'accept', { ui: 'log-hit', by }, { ui: 'log-hit', by });
    expect([cursor(state), log(state).message]).toEqual([95, 'no other match']);
  });

  test('scrolls to a match on Enter if the log is paused, and keeps following otherwise', () => {
    expect(cursor(pressOn(hits, typed, 'accept'))).toBeNull();
    const stopped = pressOn(hits, open, { ui: 'jump', to: 'first' }, 'filter');
    expect(cursor(pressOn(hits, insertText(stopped, 'ERR'), 'accept'))).toBe(10);
  });

  test('has its keys enabled only while there is a pattern', () => {
    for (const ui of ['log-hit', 'log-only'] as const) {
      expect([ui, isIntentEnabled(open, { ui, by: 1 } as KeyIntent)]).toEqual([ui, false]);
      expect([ui, isIntentEnabled(typed, { ui, by: 1 } as KeyIntent)]).toEqual([ui, true]);
    }
    expect(isIntentEnabled(typed, { ui: 'log-context', by: 1 })).toBe(false);
    const only = press(typed, 'log-only');
    expect(isIntentEnabled(only, { ui: 'log-context', by: 1 })).toBe(true);
    expect(log(press(only, 'erase-all')).onlyMatches).toBe(false);
  });

  test('lets the context grow and shrink, down to zero', () => {
    const [more, less]: readonly [KeyIntent, KeyIntent] = [
      { ui: 'log-context', by: 1 },
      { ui: 'log-context', by: -1 },
    ];
    expect(press(typed, more, more, less).logDisplay.context).toBe(1);
    expect(press(typed, less).logDisplay.context).toBe(0);
  });
});

describe('display options', () => {
  test('timestamp styles cycle', () => {
    const styles = [1, 2, 3, 4].map((times) => press(open, ...Array(times).fill('log-stamps')).logDisplay.timestamps);
    expect(styles).toEqual(['full', 'relative', 'none', 'time']);
  });

  test('persist when the log is closed and reopened', () => {
    const state = press(open, 'log-wrap', 'log-raw', 'log-ansi', 'quit');
    expect(openLogLayer(state, null, null).logDisplay).toMatchObject({ wrap: true, raw: true, ansi: false });
  });

  test('horizontal scrolling is disabled while lines are wrapped', () => {
    const right: KeyIntent = { ui: 'log-shift', by: 1 };
    const left: KeyIntent = { ui: 'log-shift', by: -1 };
    expect(log(press(open, right, right)).scrollX).toBe(32);
    expect(log(press(open, right, left, left)).scrollX).toBe(0);
    const wrapped = press(open, right, 'log-wrap');
    expect([log(wrapped).scrollX, isIntentEnabled(wrapped, right), isIntentEnabled(open, right)]).toEqual([
      0,
      false,
      true,
    ]);
  });
});

describe('checkbox menus', () => {
  test('a selected service that is no longer listed does not count towards all', () => {
    const layout = { ...shown, services: ['redis1', 'redis2'] };
    const state = pressOn(layout, press(open, 'log-services', 'accept'), 'log-services', 'toggle');
    expect(log(state).services).toEqual(['redis1', 'etcd1']);
    expect(log(pressOn(layout, state, down, 'toggle')).services).toBeNull();
  });

  test('Space toggles an item, and Enter keeps the selection', () => {
    const state = press(open, 'log-services', 'toggle', down, down, 'toggle', 'accept');
    expect([log(state).services, state.layers.length]).toEqual([['redis1'], 1]);
    expect(log(press(state, 'log-services', up, 'toggle')).services).toEqual(['etcd1', 'redis1']);
  });

  test('Enter without toggling selects only this service, or this level and above', () => {
    expect(log(press(open, 'log-services', down, 'accept')).services).toEqual(['redis1']);
    expect(log(press(open, 'log-levels', down, down, down, 'accept')).levels).toEqual(['warning', 'error', 'fatal']);
    expect(log(press(open, 'log-levels', 'accept')).levels).toBeNull();
  });

  test('open at the current selection, so that Enter changes nothing', () => {
    const one = press(open, 'log-services', down, down, 'accept');
    expect(log(press(one, 'log-services', 'accept')).services).toEqual(['redis2']);
    const worse = press(open, 'log-levels', down, down, down, 'accept');
    expect(log(press(worse, 'log-levels', 'accept')).levels).toEqual(log(worse).levels);
  });

  test('selecting everything removes the filter, so that new services are shown too', () => {
    const some = press(open, 'log-services', 'toggle');
    expect(log(some).services).toEqual(['redis1', 'redis2']);
    expect(log(press(some, 'toggle')).services).toBeNull();
    expect(log(press(some, 'all')).services).toBeNull();
    expect(log(press(open, 'log-levels', 'toggle', 'toggle')).levels).toBeNull();
  });

  test('a selected service that is not listed stays selected', () => {
    const unlisted = openLogLayer({ ...initialUiState, logs: true }, ['gone'], null);
    expect(log(press(unlisted, 'log-services', 'toggle')).services).toEqual(['etcd1', 'gone']);
  });

  test('only the menu keys are enabled in a menu, and they are disabled outside it', () => {
    expect([isIntentEnabled(open, { ui: 'toggle' }), isIntentEnabled(open, { ui: 'all' })]).toEqual([false, false]);
    const menu = press(open, 'log-levels');
    expect([
      isIntentEnabled(menu, { ui: 'toggle' }),
      isIntentEnabled(menu, { ui: 'log-copy' }),
      activeKeyScopes(menu)[0],
    ]).toEqual([true, false, 'dialog']);
  });
});

test('Space marks consecutive lines and unmarks a marked one', () => {
  const state = press(open, up, up, 'log-mark', 'log-mark');
  expect([log(state).marked, cursor(state)]).toEqual([[id(97), id(98)], 99]);
  expect(log(press(state, up, 'log-mark')).marked).toEqual([id(97)]);
});

test('display options that may have no visible effect are confirmed with a message', () => {
  const messages = (...keys: Parameters<typeof press>[1][]) =>
    keys.map((key, index) => log(press(open, ...keys.slice(0, index + 1))).message ?? String(key));
  expect(messages('log-raw', 'log-raw')).toMatchSnapshot();
  expect(messages('log-ansi', 'log-ansi')).toMatchSnapshot();
});

test('the next key press or typed text clears the message', () => {
  const messages = withLogMessage(open, 'copied the line');
  expect(log(press(messages, 'log-wrap')).message).toBeNull();
  expect(log(insertText(messages, 'x')).message).toBeNull();
});

test('log keys are disabled when logs are unavailable', () => {
  const timeline: UiState = { ...initialUiState, pane: 'timeline' };
  for (const ui of ['logs', 'log-jump', 'log-copy', 'log-follow'] as const) {
    expect([ui, isIntentEnabled(timeline, { ui })]).toEqual([ui, false]);
  }
  expect(isIntentEnabled({ ...timeline, logs: true }, { ui: 'log-jump' })).toBe(true);
  expect(isIntentEnabled({ ...initialUiState, logs: true }, { ui: 'log-jump' })).toBe(false);
  expect(isIntentEnabled({ ...initialUiState, logs: true }, { ui: 'logs' })).toBe(true);
});

test('the time prompt accepts text and disables the movement keys', () => {
  const prompt = insertText(press(open, 'log-time'), '-1x');
  expect(prompt.layers.at(-1)).toEqual({ kind: 'log-time', typed: '-1x', error: null });
  expect(press(prompt, 'erase').layers.at(-1)).toMatchObject({ typed: '-1' });
  expect([activeKeyScopes(prompt)[0], isIntentEnabled(prompt, up), isIntentEnabled(prompt, { ui: 'accept' })]).toEqual([
    'text',
    false,
    true,
  ]);
  expect(press(prompt, 'back').layers).toEqual(open.layers);
});

test('switching panes closes the log', () => {
  expect(press(open, { ui: 'pane', to: 'etcd' }).layers).toEqual([]);
});
