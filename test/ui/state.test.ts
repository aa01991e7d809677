import { describe, expect, test } from 'vitest';
import type { KeyIntent } from '../../source/keys/types.ts';
import {
  activeFilterText,
  emptyLayout,
  initialState,
  type ScreenLayout,
  selectedRowKey,
  type UiState,
  withSelectionPinned,
} from '../../source/ui/layers.ts';
import { openLogLayer } from '../../source/ui/logs/state-logs.ts';
import { insertText, reduceUiState } from '../../source/ui/state.ts';
import { activeKeyScopes, isIntentEnabled } from '../../source/ui/state-keys.ts';

const shown: ScreenLayout = {
  ...emptyLayout,
  panes: ['containers', 'etcd', 'patroni', 'redis', 'timeline'],
  keys: ['a', 'b', 'c', 'd', 'e'],
  page: 2,
  sortable: [
    { column: 'name', title: 'NAME', descending: false },
    { column: 'cpu', title: 'CPU%', descending: true },
  ],
  lines: 10,
};
const press = (state: UiState, ...intents: readonly KeyIntent[]): UiState =>
  intents.reduce((before, intent) => reduceUiState(before, intent, shown), state);
const selected = (state: UiState) => selectedRowKey(state, shown.keys);

describe('moving', () => {
  test('starts at the first row and stops at the ends', () => {
    expect(selected(initialState)).toBe('a');
    expect(selected(press(initialState, { ui: 'move', by: -1 }))).toBe('a');
    expect(selected(press(initialState, { ui: 'move', by: 1 }, { ui: 'page', by: 1 }))).toBe('d');
    expect(selected(press(initialState, { ui: 'jump', to: 'last' }, { ui: 'move', by: 1 }))).toBe('e');
    expect(selected(press(initialState, { ui: 'jump', to: 'last' }, { ui: 'page', by: -0.5 }))).toBe('d');
  });

  test('keeps the selected row when rows are reordered, and the position when the row disappears', () => {
    const state = withSelectionPinned(press(initialState, { ui: 'move', by: 2 }), shown.keys);
    expect(withSelectionPinned(state, shown.keys)).toBe(state);
    expect(selectedRowKey(state, ['c', 'a'])).toBe('c');
    expect(selectedRowKey(state, ['a', 'b', 'd', 'e'])).toBe('d');
    expect(selectedRowKey(state, ['a', 'b'])).toBe('b');
    expect(selectedRowKey(state, [])).toBeUndefined();
  });

  test('pins the default selection once shown, and selects the first match if a filter hides it', () => {
    const state = withSelectionPinned(press(initialState, { ui: 'jump', to: 'last' }), shown.keys);
    expect(selectedRowKey(insertText(press(state, { ui: 'filter' }), 'x'), ['a', 'b'])).toBe('a');
    expect(selectedRowKey(withSelectionPinned(initialState, shown.keys), ['b', 'a'])).toBe('a');
    const timeline = press(initialState, { ui: 'pane', to: 'timeline' });
    expect(withSelectionPinned(timeline, shown.keys)).toBe(timeline);
  });

  test('selects the newest event in the timeline until the user moves', () => {
    const state = press(initialState, { ui: 'pane', to: 'timeline' });
    expect(selected(state)).toBe('e');
  });

  test('does nothing in an empty list', () => {
    expect(reduceUiState(initialState, { ui: 'move', by: 1 }, { ...shown, keys: [] })).toBe(initialState);
  });
});

describe('panes', () => {
  test('Tab cycles through the panes, skipping those that the stack does not have', () => {
    const some: ScreenLayout = { ...shown, panes: ['containers', 'redis', 'timeline'] };
    const next = reduceUiState(initialState, { ui: 'pane-step', by: 1 }, some);
    expect(next.pane).toBe('redis');
    expect(reduceUiState(initialState, { ui: 'pane-step', by: -1 }, some).pane).toBe('timeline');
    expect(reduceUiState(initialState, { ui: 'pane', to: 'etcd' }, some).pane).toBe('containers');
  });
});

describe('Esc steps back', () => {
  test('ends typing, then clears the filter, then closes the top layer, then leaves full screen', () => {
    let state = press(initialState, { ui: 'zoom' }, { ui: 'open' }, { ui: 'filter' });
    state = insertText(state, 'etcd');
    expect([state.typing, activeFilterText(state), state.layers.length, state.zoomed]).toEqual([true, 'etcd', 1, true]);
    state = press(state, { ui: 'back' });
    expect([state.typing, activeFilterText(state), state.layers.length, state.zoomed]).toEqual([
      false,
      'etcd',
      1,
      true,
    ]);
    state = press(state, { ui: 'back' });
    expect([activeFilterText(state), state.layers.length, state.zoomed]).toEqual(['', 1, true]);
    state = press(state, { ui: 'back' });
    expect([state.layers.length, state.zoomed]).toEqual([0, true]);
    state = press(state, { ui: 'back' });
    expect(state.zoomed).toBe(false);
    expect(press(state, { ui: 'back' }).shouldQuit).toBe(false);
  });

  test('resumes a paused screen after clearing the filter and before closing a layer', () => {
    let state = insertText(press(initialState, { ui: 'hold' }, { ui: 'help' }, { ui: 'filter' }), 'x');
    state = press(state, { ui: 'back' }, { ui: 'back' });
    expect([activeFilterText(state), state.isPaused, isIntentEnabled(state, { ui: 'back' })]).toEqual(['', true, true]);
    state = press(state, { ui: 'back' });
    expect([state.isPaused, state.layers.length]).toEqual([false, 1]);
  });

  test('closes the palette immediately', () => {
    expect(press(initialState, { ui: 'palette' }, { ui: 'back' }).layers).toEqual([]);
  });
});

describe('quitting', () => {
  test('q closes the top layer, and quits from the overview', () => {
    const state = press(initialState, { ui: 'help' }, { ui: 'quit' });
    expect([state.layers.length, state.shouldQuit]).toEqual([0, false]);
    expect(press(state, { ui: 'quit' }).shouldQuit).toBe(true);
  });

  test('^C quits from anywhere', () => {
    expect(press(initialState, { ui: 'help' }, { ui: 'filter' }, { ui: 'quit-now' }).shouldQuit).toBe(true);
  });
});

describe('filters', () => {
  test('each pane has its own filter', () => {
    const state = press(
      insertText(press(initialState, { ui: 'filter' }), 'x'),
      { ui: 'accept' },
      { ui: 'pane', to: 'etcd' },
    );
    expect(activeFilterText(state)).toBe('');
    expect(activeFilterText(press(state, { ui: 'pane', to: 'containers' }))).toBe('x');
  });

  test('typing after / replaces the existing filter; Enter keeps it and Backspace edits it', () => {
    const kept = press(insertText(press(initialState, { ui: 'filter' }), 'etcd'), { ui: 'accept' }, { ui: 'filter' });
    expect(activeFilterText(press(kept, { ui: 'accept' }))).toBe('etcd');
    expect(activeFilterText(insertText(insertText(kept, 'r'), 'e'))).toBe('re');
    expect(activeFilterText(insertText(press(kept, { ui: 'erase' }), '1'))).toBe('etc1');
  });

  test('Backspace deletes a whole character and ^U deletes everything', () => {
    const state = insertText(press(initialState, { ui: 'filter' }), 'ab😀');
    expect(activeFilterText(press(state, { ui: 'erase' }))).toBe('ab');
    expect(activeFilterText(press(state, { ui: 'erase-all' }))).toBe('');
  });
});

describe('sorting', () => {
  const choose = (state: UiState) => press(state, { ui: 'sort' }, { ui: 'accept' });

  test('choosing the same column again reverses the order each time', () => {
    const once = choose(initialState);
    expect(once.sorts.containers).toEqual({ column: 'name', descending: false });
    expect(choose(once).sorts.containers).toEqual({ column: 'name', descending: true });
    expect(choose(choose(once)).sorts.containers).toEqual({ column: 'name', descending: false });
  });

  test('a numeric column sorts descending first, and choosing it again reverses the order', () => {
    const byCpu = press(initialState, { ui: 'sort' }, { ui: 'move', by: 1 }, { ui: 'accept' });
    expect(byCpu.sorts.containers).toEqual({ column: 'cpu', descending: true });
    expect(choose(byCpu).sorts.containers).toEqual({ column: 'cpu', descending: false });
  });

  test('the menu opens at the current sort column, and s cycles through the columns', () => {
    const byCpu = press(initialState, { ui: 'sort' }, { ui: 'move', by: 1 }, { ui: 'accept' });
    expect(byCpu.sorts.containers?.column).toBe('cpu');
    expect(press(byCpu, { ui: 'sort' }).layers.at(-1)).toMatchObject({ kind: 'sort', index: 1 });
    const menu: ScreenLayout = { ...shown, lines: 2 };
    const round = [{ ui: 'sort' }, { ui: 'sort' }, { ui: 'sort' }] as const;
    expect(
      round.reduce((state, intent) => reduceUiState(state, intent, menu), initialState).layers.at(-1),
    ).toMatchObject({
      index: 0,
    });
  });
});

describe('layers', () => {
  test('scrolling stops at the ends of the content', () => {
    const help = press(initialState, { ui: 'help' }, { ui: 'jump', to: 'last' });
    expect(help.layers.at(-1)).toMatchObject({ top: 8 });
    expect(press(help, { ui: 'move', by: 1 }).layers.at(-1)).toMatchObject({ top: 8 });
    expect(press(help, { ui: 'page', by: -1 }).layers.at(-1)).toMatchObject({ top: 6 });
  });

  test('the events screen opens at its end, and Enter on the timeline opens it', () => {
    expect(press(initialState, { ui: 'events' }).layers.at(-1)).toMatchObject({ kind: 'events', top: Infinity });
    expect(press(initialState, { ui: 'pane', to: 'timeline' }, { ui: 'open' }).layers.at(-1)?.kind).toBe('events');
  });

  test("a layer's own key closes it again", () => {
    expect(press(initialState, { ui: 'help' }, { ui: 'help' }).layers).toEqual([]);
  });

  test('pane keys are disabled while a layer is open', () => {
    const help = press(initialState, { ui: 'help' });
    for (const ui of ['open', 'sort', 'stopped', 'zoom'] as const) {
      expect([ui, isIntentEnabled(help, { ui })]).toEqual([ui, false]);
      expect([ui, isIntentEnabled(initialState, { ui })]).toEqual([ui, true]);
    }
    expect(isIntentEnabled(initialState, { ui: 'back' })).toBe(false);
    expect(isIntentEnabled(help, { ui: 'back' })).toBe(true);
  });
});

test('while text is being typed, keys that would discard it or clear the log are disabled', () => {
  const log = openLogLayer({ ...initialState, logs: true }, null, null);
  for (const state of [press(initialState, { ui: 'filter' }), press(initialState, { ui: 'palette' })])
    expect(isIntentEnabled(state, { ui: 'pane-step', by: 1 })).toBe(false);
  expect(isIntentEnabled(press(initialState, { ui: 'help' }), { ui: 'pane-step', by: 1 })).toBe(true);
  expect(isIntentEnabled(press(log, { ui: 'filter' }), { ui: 'log-clear' })).toBe(false);
  expect(isIntentEnabled(log, { ui: 'log-clear' })).toBe(true);
});

test('key scopes follow the top layer', () => {
  expect(activeKeyScopes(initialState)).toEqual(['list', 'global']);
  expect(activeKeyScopes(press(initialState, { ui: 'filter' }))[0]).toBe('text');
  expect(activeKeyScopes(press(initialState, { ui: 'palette' }))[0]).toBe('text');
  expect(activeKeyScopes(press(initialState, { ui: 'sort' }))[0]).toBe('dialog');
});
