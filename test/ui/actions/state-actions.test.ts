import { expect, test } from 'vitest';
import { keyBindings } from '../../../source/keys/bindings.ts';
import type { KeyBinding } from '../../../source/keys/types.ts';
import { actionMenuItemsFor, toActionMenuItem } from '../../../source/ui/actions/action-menu-items.ts';
import { openActionMenuOrProgress, requiredConfirmationText } from '../../../source/ui/actions/state-actions.ts';
import { emptyLayout, initialUiState, type Layer, type ScreenLayout, type UiState } from '../../../source/ui/layers.ts';
import { reduceUiState } from '../../../source/ui/state.ts';
import { activeKeyScopes, isBindingAvailable, isIntentEnabled } from '../../../source/ui/state-keys.ts';
import { healthySnapshot, stopped, withChanges } from '../../helpers/snapshots.ts';
import {
  action,
  fakeActions,
  preview,
  reinitialise,
  remove,
  restart,
  rolling,
  setting,
  target,
} from '../screens/fake-actions.ts';
import { plan } from '../screens/fake-drills.ts';
import { viewOf } from '../screens/screen.ts';

const all: readonly KeyBinding[] = keyBindings;
const healthyView = viewOf();
const subjects = [target('patroni1')];
const dialog = {
  kind: 'action',
  action: restart,
  targets: subjects,
  input: '',
  skippedMessages: [],
  preview: preview(),
  index: 0,
  top: 0,
  typed: '',
  error: null,
} as const satisfies Layer;

/** One layer of each kind that a key can be pressed in. */
const layers: readonly Layer[] = [
  { kind: 'detail', pane: 'patroni', key: 'patroni2', top: 0, filter: '' },
  { kind: 'help', top: 0, filter: '' },
  { kind: 'events', top: 0, filter: '' },
  { kind: 'palette', index: 0, filter: '' },
  { kind: 'sort', index: 0, columns: [] },
  { kind: 'drills', drill: null, filter: '' },
  { kind: 'confirm', top: 0, plan: plan(), typed: '', error: null },
  { kind: 'leave' },
  { kind: 'actions', of: 'selection', subjects, index: 0, filter: '', note: null },
  { kind: 'action-input', action: setting, targets: subjects, typed: '', error: null },
  dialog,
  { kind: 'action-progress', top: null, from: null },
  { kind: 'connections', index: 0, message: null, isLoading: false },
  { kind: 'doctor', top: 0, filter: '' },
];

test('with --read-only, keys that change the stack are unavailable and disabled in every layer', () => {
  const changing = all.filter(({ changesStack }) => changesStack === true);
  expect(changing.length).toBeGreaterThan(9);
  expect(changing.filter((binding) => isBindingAvailable(initialUiState, binding))).toEqual([]);
  const able: UiState = { ...initialUiState, actions: true, drills: true, canAttach: true };
  expect(changing.filter((binding) => !isBindingAvailable(able, binding))).toEqual([]);
  // Choosing a drill requires the drill menu, which cannot be opened in read-only mode.
  const opening = changing.filter(({ intent }) => intent.ui !== 'choose');
  for (const layer of [null, ...layers]) {
    const state: UiState = { ...initialUiState, layers: layer === null ? [] : [layer] };
    expect([layer?.kind, opening.filter(({ intent }) => isIntentEnabled(state, intent))]).toEqual([layer?.kind, []]);
  }
  expect(isIntentEnabled(initialUiState, { ui: 'mark' })).toBe(false);
});

test('row keys work only in panes and in layers that show a row', () => {
  const over = (layer: Layer | null): UiState => ({
    ...initialUiState,
    actions: true,
    layers: layer === null ? [] : [layer],
  });
  const kinds = (ui: 'mark' | 'actions' | 'act') =>
    [null, ...layers]
      .filter((layer) => isIntentEnabled(over(layer), ui === 'act' ? { ui, actions: [] } : { ui }))
      .map((layer) => layer?.kind ?? null);
  expect(kinds('mark')).toEqual([null]);
  expect(kinds('act')).toEqual([null, 'detail', 'events']);
  expect(kinds('actions')).toEqual([null, 'detail', 'events', 'action-progress']);
  expect(isIntentEnabled({ ...over(null), pane: 'timeline' }, { ui: 'mark' })).toBe(false);
});

test('text input is active only in filterable menus, prompts and dialogs that require a typed name', () => {
  const inner = (layer: Layer) => activeKeyScopes({ ...initialUiState, layers: [layer] })[0];
  expect(layers.filter((layer) => inner(layer) === 'text').map(({ kind }) => kind)).toEqual([
    'palette',
    'drills',
    'confirm',
    'actions',
    'action-input',
  ]);
  expect(inner({ ...dialog, action: remove })).toBe('text');
  expect(inner({ ...dialog, action: remove, preview: null })).toBe('text');
  expect(inner({ ...dialog, action: remove, preview: preview({ refused: 'no' }) })).toBe('dialog');
});

test('actions are offered by scope and system, and for several targets only if they support that', () => {
  const ids = (names: readonly string[]) =>
    actionMenuItemsFor(fakeActions().list(), names.map(target), healthyView).map((offer) => offer.action.id);
  expect(ids(['patroni1'])).toEqual([
    'container.restart',
    'container.stop',
    'container.start',
    'patroni.setting',
    'patroni.rolling',
    'patroni.reinitialise',
    'stack.pause',
    'stack.down',
    'container.remove',
  ]);
  expect(ids(['patroni1', 'patroni2'])).not.toContain('patroni.reinitialise');
  expect(ids(['patroni1', 'patroni2'])).toContain('patroni.rolling');
  expect(ids(['patroni1', 'redis1'])).not.toContain('patroni.rolling');
  expect(ids(['sentinel1'])).toContain('sentinel.reset');
  expect(ids([])).toEqual(['stack.pause', 'stack.down']);
});

test('an action skips the targets it is unavailable for, and gives the reason if none remains', () => {
  const view = viewOf(withChanges(healthySnapshot(), stopped('etcd2')));
  const both = toActionMenuItem(restart, [target('etcd1'), target('etcd2')], view);
  expect(both).toMatchObject({
    targets: [{ name: 'etcd1' }],
    unavailableReason: null,
    skipped: [{ unavailableReason: 'the container is not running' }],
  });
  expect(toActionMenuItem(restart, [target('etcd2')], view)).toMatchObject({
    unavailableReason: 'the container is not running',
    skipped: [],
  });
  expect(toActionMenuItem(reinitialise, [target('patroni2')], healthyView)).toMatchObject({
    unavailableReason: 'the member is the leader',
  });
});

test('cluster and stack actions use the name of the cluster or stack as their target', () => {
  expect(toActionMenuItem(rolling, [target('patroni3')], healthyView)?.targets).toEqual([
    { name: 'patroni', system: 'patroni', member: null, container: null },
  ]);
  const everything = action({ id: 'stack.x', label: 'X', description: 'x', scope: 'stack' });
  expect(toActionMenuItem(everything, [], healthyView)?.targets).toEqual([
    { name: 'paws', system: null, member: null, container: null },
  ]);
});

test('action layers do not stack up', () => {
  const start: UiState = { ...initialUiState, actions: true };
  const menu = openActionMenuOrProgress(start, 'selection', subjects, null);
  const inDialog: UiState = { ...menu, layers: [...menu.layers, dialog] };
  expect(openActionMenuOrProgress(inDialog, 'profiles', [], null).layers.map(({ kind }) => kind)).toEqual(['actions']);
  const watching = openActionMenuOrProgress(inDialog, 'profiles', [], 'running');
  expect(watching.layers.map(({ kind }) => kind)).toEqual(['action-progress']);
  expect(openActionMenuOrProgress(watching, 'selection', subjects, 'running').layers).toEqual([]);
});

test('in a dialog, arrows move between choices and page keys scroll; without choices both scroll', () => {
  const shown: ScreenLayout = { ...emptyLayout, lines: 30, page: 10 };
  const two = [
    { id: 'a', label: 'a' },
    { id: 'b', label: 'b' },
  ];
  const state = (layer: Layer): UiState => ({ ...initialUiState, layers: [layer] });
  const choice = state({ ...dialog, preview: preview({ choices: two }) });
  const down = reduceUiState(reduceUiState(choice, { ui: 'move', by: 1 }, shown), { ui: 'move', by: 1 }, shown);
  expect(down.layers).toMatchObject([{ index: 1, top: 0 }]);
  expect(reduceUiState(choice, { ui: 'page', by: 1 }, shown).layers).toMatchObject([{ index: 0, top: 10 }]);
  expect(reduceUiState(state(dialog), { ui: 'move', by: 1 }, shown).layers).toMatchObject([{ index: 0, top: 1 }]);
  expect(reduceUiState(state(dialog), { ui: 'jump', to: 'last' }, shown).layers).toMatchObject([{ top: 20 }]);
});

test('confirming a destructive action on several targets requires its name and the target count', () => {
  expect(requiredConfirmationText({ action: remove, targets: subjects })).toBe('patroni1');
  expect(requiredConfirmationText({ action: remove, targets: [target('etcd1'), target('etcd2')] })).toBe('remove 2');
});
