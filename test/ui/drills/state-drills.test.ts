import { describe, expect, test } from 'vitest';
import type { KeyIntent } from '../../../source/keys/types.ts';
import {
  formatDrillTargets,
  setHealDialogStage,
  submitDrillConfirmation,
} from '../../../source/ui/drills/state-drills.ts';
import { emptyLayout, initialUiState, type ScreenLayout, type UiState } from '../../../source/ui/layers.ts';
import { reduceUiState } from '../../../source/ui/state.ts';
import { activeKeyScopes, isIntentEnabled } from '../../../source/ui/state-keys.ts';
import { cascade, notReady, plan, redisKill } from '../screens/fake-drills.ts';

const shown: ScreenLayout = { ...emptyLayout, plans: [plan(), notReady, redisKill], lines: 30, page: 10 };
const running: ScreenLayout = { ...shown, drill: 'running' };
const finished: ScreenLayout = { ...shown, drill: 'done' };
const start: UiState = { ...initialUiState, drills: true };
const press = (state: UiState, on: ScreenLayout, ...intents: readonly KeyIntent['ui'][]): UiState =>
  intents.reduce((before, ui) => reduceUiState(before, { ui } as KeyIntent, on), state);
const kinds = (state: UiState) => state.layers.map(({ kind }) => kind);

describe('!', () => {
  test('opens and closes the drill menu', () => {
    expect(kinds(press(start, shown, 'break'))).toEqual(['drills']);
    expect(kinds(press(start, shown, 'break', 'break'))).toEqual([]);
  });

  test('opens the running drill from any layer, without stacking drill layers', () => {
    expect(kinds(press(start, running, 'break'))).toEqual(['drill']);
    expect(kinds(press(start, running, 'break', 'break'))).toEqual([]);
    const menu = press(start, shown, 'break', 'help');
    expect(kinds(press(menu, running, 'break'))).toEqual(['help', 'drill']);
  });

  test("shows a finished drill's result first and then the menu", () => {
    expect(kinds(press(start, finished, 'break'))).toEqual(['drill']);
    for (const leaving of ['back', 'quit', 'break'] as const) {
      expect([leaving, kinds(press(start, finished, 'break', leaving))]).toEqual([leaving, ['drills']]);
    }
  });
});

test('drill keys are enabled only when drills are available', () => {
  for (const ui of ['break', 'heal'] as const) {
    expect([ui, isIntentEnabled(initialUiState, { ui })]).toEqual([ui, false]);
    expect([ui, isIntentEnabled(start, { ui })]).toEqual([ui, true]);
  }
  expect(isIntentEnabled(start, { ui: 'choose' })).toBe(false);
  expect(isIntentEnabled(press(start, shown, 'break'), { ui: 'choose' })).toBe(true);
});

test('key scopes follow the top layer, and text input is active only where text is typed', () => {
  const menu = press(start, shown, 'break');
  expect(activeKeyScopes(menu)).toEqual(['text', 'drill', 'dialog', 'list', 'global']);
  expect(activeKeyScopes(press(menu, shown, 'choose'))).toEqual(['text', 'dialog', 'list', 'global']);
  const second = reduceUiState(menu, { ui: 'move', by: 1 }, shown);
  expect(activeKeyScopes(press(second, shown, 'choose'))).toEqual(['dialog', 'list', 'global']);
  expect(activeKeyScopes(press(start, shown, 'heal'))).toEqual(['dialog', 'list', 'global']);
  expect(activeKeyScopes(press(start, running, 'quit'))).toEqual(['dialog', 'global']);
});

test('the menu keeps its selected drill when plans change, and falls back to the first if it disappears', () => {
  const menu = reduceUiState(press(start, shown, 'break'), { ui: 'jump', to: 'last' }, shown);
  expect(menu.layers.at(-1)).toMatchObject({ drill: 'redis-master-kill' });
  const fewer: ScreenLayout = { ...shown, plans: [redisKill, plan()] };
  expect(reduceUiState(menu, { ui: 'move', by: 1 }, fewer).layers.at(-1)).toMatchObject({
    drill: 'patroni-leader-kill',
  });
  expect(press(menu, { ...shown, plans: [plan()] }, 'choose').layers.at(-1)).toMatchObject({
    plan: { drill: { id: 'patroni-leader-kill' } },
  });
  expect(kinds(press(menu, { ...shown, plans: [] }, 'choose'))).toEqual(['drills']);
});

describe('Enter in the confirmation dialog', () => {
  const withConfirmDialog = (typed: string): UiState => ({
    ...start,
    layers: [
      { kind: 'drills', drill: null, filter: '' },
      { kind: 'confirm', top: 0, plan: plan(), typed, error: null },
    ],
  });

  test('starts the confirmed drill with its current plan', () => {
    const now = plan({ tolerance: {} });
    const { state, start: started } = submitDrillConfirmation(withConfirmDialog('patroni2'), now);
    expect(started).toBe(now);
    expect(kinds(state)).toEqual(['drill']);
  });

  test('starts nothing after wrong text, a role change, a newly missing prerequisite or without a current plan', () => {
    for (const [typed, now, expected] of [
      ['patroni', plan(), { error: { kind: 'wrong' } }],
      ['', plan(), { error: { kind: 'wrong' } }],
      ['PATRONI2', plan(), { error: { kind: 'wrong' } }],
      ['patroni2', plan({ on: 'patroni1' }), { typed: '', error: { kind: 'moved', from: 'patroni2' } }],
      ['patroni2', plan({ missing: ['no'] }), { plan: { missing: ['no'] } }],
      ['patroni2', undefined, { error: { kind: 'refused' } }],
    ] as const) {
      const { state, start: started } = submitDrillConfirmation(withConfirmDialog(typed), now);
      expect(started).toBeNull();
      expect(state.layers.at(-1)).toMatchObject({ kind: 'confirm', ...expected });
    }
  });

  test('treats a recreated container with the same name as a different target', () => {
    const { breaks } = plan();
    const recreated = breaks.map((each) => ({
      ...each,
      targets: each.targets.map((t) => ({ ...t, containerId: 'new' })),
    }));
    expect(submitDrillConfirmation(withConfirmDialog('patroni2'), plan({ breaks: recreated })).start).toBeNull();
  });
});

test('q on the overview asks for confirmation during a drill; q again quits and Esc cancels', () => {
  const prompted = press(start, running, 'quit');
  expect([kinds(prompted), prompted.shouldQuit]).toEqual([['leave'], false]);
  expect(press(prompted, running, 'quit').shouldQuit).toBe(true);
  expect([kinds(press(prompted, running, 'back')), press(prompted, running, 'back').shouldQuit]).toEqual([[], false]);
  expect(press(start, finished, 'quit').shouldQuit).toBe(true);
  expect(isIntentEnabled(prompted, { ui: 'accept' })).toBe(false);
});

test('a heal result is ignored if its dialog was already closed', () => {
  expect(setHealDialogStage(start, 'done', ['x'])).toEqual(start);
  expect(setHealDialogStage(press(start, shown, 'heal'), 'done', ['x']).layers).toEqual([
    { kind: 'heal', top: 0, stage: 'done', message: ['x'] },
  ]);
});

test('each target of a drill is listed once', () => {
  expect(formatDrillTargets(cascade)).toBe('etcd1, patroni2 and redis1');
  expect(formatDrillTargets(plan({ breaks: [...plan().breaks, ...plan().breaks] }))).toBe('patroni2');
});
