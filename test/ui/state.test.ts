import { describe, expect, test } from 'vitest';
import type { KeyIntent } from '../../source/keys/types.ts';
import {
  activeFilterText,
  emptyLayout,
  initialUiState,
  pinRowSelection,
  type ScreenLayout,
  selectedRowKey,
  type UiState,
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
    expect(selected(initialUiState)).toBe('a');
    expect(selected(press(initialUiState, { ui: 'move', by: -1 }))).toBe('a');
    expect(selected(press(initialUiState, { ui: 'move', by: 1 }, { ui: 'page', by: 1 }))).toBe('d');
    expect(selected(press(initialUiState, { ui: 'jump', to: 'last' }, { ui: 'move', by: 1 }))).toBe('e');
    expect(selected(press(initialUiState, { ui: 'jump', to: 'last' }, { ui: 'page', by: -0.5 }))).toBe('d');
  });

  test('keeps the selected row when rows are reordered, and the position when the row disappears', () => {
    const state = pinRowSelection(press(initialUiState, { ui: 'move', by: 2 }), shown.keys);
    expect(pinRowSelection(state, shown.keys)).toBe(state);
    expect(selectedRowKey(state, ['c', 'a'])).toBe('c');
    expect(selectedRowKey(state, ['a', 'b', 'd', 'e'])).toBe('d');
    expect(selectedRowKey(state, ['a', 'b'])).toBe('b');
    expect(selectedRowKey(state, [])).toBeUndefined();
  });

  test('pins the default selection once shown, and selects the first match if a filter hides it', () => {
    const state = pinRowSelection(press(initialUiState, { ui: 'jump', to: 'last' }), shown.keys);
    expect(selectedRowKey(insertText(press(state, { ui: 'filter' }), 'x'), ['a', 'b'])).toBe('a');
    expect(selectedRowKey(pinRowSelection(initialUiState, shown.keys), ['b', 'a'])).toBe('a');
    const timeline = press(initialUiState, { ui: 'pane', to: 'timeline' });
    expect(pinRowSelection(timeline, shown.keys)).toBe(timeline);
  });

  test('selects the newest event in the timeline until the user moves', () => {
    const state = press(initialUiState, { ui: 'pane', to: 'timeline' });
    expect(selected(state)).toBe('e');
  });

  test('does nothing in an empty list', () => {
    expect(reduceUiState(initialUiState, { ui: 'move', by: 1 }, { ...shown, keys: [] })).toBe(initialUiState);
  });
});

describe('panes', () => {
  test('Tab cycles through the panes, skipping those that the stack does not have', () => {
    const some: ScreenLayout = { ...shown, panes: ['containers', 'redis', 'timeline'] };
    const next = reduceUiState(initialUiState, { ui: 'pane-step', by: 1 }, some);
    expect(next.pane).toBe('redis');
    expect(reduceUiState(initialUiState, { ui: 'pane-step', by: -1 }, some).pane).toBe('timeline');
    expect(reduceUiState(initialUiState, { ui: 'pane', to: 'etcd' }, some).pane).toBe('containers');
  });
});

describe('Esc steps back', () => {
  test('ends typing, then clears the filter, then closes the top layer, then leaves full screen', () => {
    let state = press(initialUiState, { ui: 'zoom' }, { ui: 'open' }, { ui: 'filter' });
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
    let state = insertText(press(initialUiState, { ui: 'hold' }, { ui: 'help' }, { ui: 'filter' }), 'x');
    state = press(state, { ui: 'back' }, { ui: 'back' });
    expect([activeFilterText(state), state.isPaused, isIntentEnabled(state, { ui: 'back' })]).toEqual(['', true, true]);
    state = press(state, { ui: 'back' });
    expect([state.isPaused, state.layers.length]).toEqual([false, 1]);
  });

  test('closes the palette immediately', () => {
    expect(press(initialUiState, { ui: 'palette' }, { ui: 'back' }).layers).toEqual([]);
  });
});

describe('quitting', () => {
  test('q closes the top layer, and quits from the overview', () => {
    const state = press(initialUiState, { ui: 'help' }, { ui: 'quit' });
    expect([state.layers.length, state.shouldQuit]).toEqual([0, false]);
    expect(press(state, { ui: 'quit' }).shouldQuit).toBe(true);
  });

  test('^C quits from anywhere', () => {
    expect(press(initialUiState, { ui: 'help' }, { ui: 'filter' }, { ui: 'quit-now' }).shouldQuit).toBe(true);
  });
});

describe('filters', () => {
  test('each pane has its own filter', () => {
    const state = press(
      insertText(press(initialUiState, { ui: 'filter' }), 'x'),
      { ui: 'accept' },
      { ui: 'pane', to: 'etcd' },
    );
    expect(activeFilterText(state)).toBe('');
    expect(activeFilterText(press(state, { ui: 'pane', to: 'containers' }))).toBe('x');
  });

  test('typing after / replaces the existing filter; Enter keeps it and Backspace edits it', () => {
    const kept = press(insertText(press(initialUiState, { ui: 'filter' }), 'etcd'), { ui: 'accept' }, { ui: 'filter' });
    expect(activeFilterText(press(kept, { ui: 'accept' }))).toBe('etcd');
    expect(activeFilterText(insertText(insertText(kept, 'r'), 'e'))).toBe('re');
    expect(activeFilterText(insertText(press(kept, { ui: 'erase' }), '1'))).toBe('etc1');
  });

  test('Backspace deletes a whole character and ^U deletes everything', () => {
    const state = insertText(press(initialUiState, { ui: 'filter' }), 'ab😀');
    expect(activeFilterText(press(state, { ui: 'erase' }))).toBe('ab');
    expect(activeFilterText(press(state, { ui: 'erase-all' }))).toBe('');
  });
});

describe('sorting', () => {
  const choose = (state: UiState) => press(state, { ui: 'sort' }, { ui: 'accept' });

  test('choosing the same column again reverses the order each time', () => {
    const once = choose(initialUiState);
    expect(once.sorts.containers).toEqual({ column: 'name', descending: false });
    expect(choose(once).sorts.containers).toEqual({ column: 'name', descending: true });
    expect(choose(choose(once)).sorts.containers).toEqual({ column: 'name', descending: false });
  });

  test('a numeric column sorts descending first, and choosing it again reverses the order', () => {
    const byCpu = press(initialUiState, { ui: 'sort' }, { ui: 'move', by: 1 }, { ui: 'accept' });
    expect(byCpu.sorts.containers).toEqual({ column: 'cpu', descending: true });
    expect(choose(byCpu).sorts.containers).toEqual({ column: 'cpu', descending: false });
  });

  test('the menu opens at the current sort column, and s cycles through the columns', () => {
    const byCpu = press(initialUiState, { ui: 'sort' }, { ui: 'move', by: 1 }, { ui: 'accept' });
    expect(byCpu.sorts.containers?.column).toBe('cpu');
    expect(press(byCpu, { ui: 'sort' }).layers.at(-1)).toMatchObject({ kind: 'sort', index: 1 });
    const menu: ScreenLayout = { ...shown, lines: 2 };
    const round = [{ ui: 'sort' }, { ui: 'sort' }, { ui: 'sort' }] as const;
    expect(
      round.reduce((state, intent) => reduceUiState(state, intent, menu), initialUiState).layers.at(-1),
    ).toMatchObject({
      index: 0,
    });
  });
});

describe('layers', () => {
  test('scrolling stops at the ends of the content', () => {
    const help = press(initialUiState, { ui: 'help' }, { ui: 'jump', to: 'last' });
    expect(help.layers.at(-1)).toMatchObject({ top: 8 });
    expect(press(help, { ui: 'move', by: 1 }).layers.at(-1)).toMatchObject({ top: 8 });
    expect(press(help, { ui: 'page', by: -1 }).layers.at(-1)).toMatchObject({ top: 6 });
  });

  test('the events screen opens at its end, and Enter on the timeline opens it', () => {
    expect(press(initialUiState, { ui: 'events' }).layers.at(-1)).toMatchObject({ kind: 'events', top: Infinity });
    expect(press(initialUiState, { ui: 'pane', to: 'timeline' }, { ui: 'open' }).layers.at(-1)?.kind).toBe('events');
  });

  test("a layer's own key closes it again", () => {
    expect(press(initialUiState, { ui: 'help' }, { ui: 'help' }).layers).toEqual([]);
  });

  test('pane keys are disabled while a layer is open', () => {
    const help = press(initialUiState, { ui: 'help' });
    for (const ui of ['open', 'sort', 'stopped', 'zoom'] as const) {
      expect([ui, isIntentEnabled(help, { ui })]).toEqual([ui, false]);
      expect([ui, isIntentEnabled(initialUiState, { ui })]).toEqual([ui, true]);
    }
    expect(isIntentEnabled(initialUiState, { ui: 'back' })).toBe(false);
    expect(isIntentEnabled(help, { ui: 'back' })).toBe(true);
  });
});

test('while text is being typed, keys that would discard it or clear the log are disabled', () => {
  const log = openLogLayer({ ...initialUiState, logs: true }, null, null);
  for (const state of [press(initialUiState, { ui: 'filter' }), press(initialUiState, { ui: 'palette' })])
    expect(isIntentEnabled(state, { ui: 'pane-step', by: 1 })).toBe(false);
  expect(isIntentEnabled(press(initialUiState, { ui: 'help' }), { ui: 'pane-step', by: 1 })).toBe(true);
  expect(isIntentEnabled(press(log, { ui: 'filter' }), { ui: 'log-clear' })).toBe(false);
  expect(isIntentEnabled(log, { ui: 'log-clear' })).toBe(true);
});

test('key scopes follow the top layer', () => {
  expect(activeKeyScopes(initialUiState)).toEqual(['list', 'global']);
  expect(activeKeyScopes(press(initialUiState, { ui: 'filter' }))[0]).toBe('text');
  expect(activeKeyScopes(press(initialUiState, { ui: 'palette' }))[0]).toBe('text');
  expect(activeKeyScopes(press(initialUiState, { ui: 'sort' }))[0]).toBe('dialog');
});
