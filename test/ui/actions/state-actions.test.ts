import { expect, test } from 'vitest';
import { bindings } from '../../../source/keys/table.ts';
import type { Binding } from '../../../source/keys/types.ts';
import { offerOf, offersOn } from '../../../source/ui/actions/action-offers.ts';
import { confirmationText, openActionMenu } from '../../../source/ui/actions/state-actions.ts';
import { emptyLayout, initialState, type Layer, type ScreenLayout, type UiState } from '../../../source/ui/layers.ts';
import { reduce } from '../../../source/ui/state.ts';
import { isBindingAvailable, isIntentEnabled, scopesOf } from '../../../source/ui/state-keys.ts';
import { having, healthySnapshot, stopped } from '../../helpers/snapshots.ts';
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
} from '../../screens/fake-actions.ts';
import { plan } from '../../screens/fake-drills.ts';
import { viewOf } from '../../screens/screen.ts';

const all: readonly Binding[] = bindings;
const healthyView = viewOf();
const subjects = [target('patroni1')];
const dialog = {
  kind: 'action',
  action: restart,
  targets: subjects,
  input: '',
  left: [],
  preview: preview(),
  index: 0,
  top: 0,
  typed: '',
  trouble: null,
} as const satisfies Layer;

/** One layer of each kind that a key can be pressed in. */
const layers: readonly Layer[] = [
  { kind: 'detail', pane: 'patroni', key: 'patroni2', top: 0, filter: '' },
  { kind: 'help', top: 0, filter: '' },
  { kind: 'events', top: 0, filter: '' },
  { kind: 'palette', index: 0, filter: '' },
  { kind: 'sort', index: 0 },
  { kind: 'drills', drill: null, filter: '' },
  { kind: 'confirm', plan: plan(), typed: '', trouble: null },
  { kind: 'leave' },
  { kind: 'actions', of: 'selection', subjects, index: 0, filter: '', note: null },
  { kind: 'action-input', action: setting, targets: subjects, typed: '', trouble: null },
  dialog,
  { kind: 'action-progress', top: null, from: null },
  { kind: 'connections', index: 0, said: null, looking: false },
  { kind: 'doctor', top: 0, filter: '' },
];

test('with --read-only, keys that change the stack are unavailable and disabled in every layer', () => {
  const changing = all.filter(({ changes }) => changes === true);
  expect(changing.length).toBeGreaterThan(9);
  expect(changing.filter((binding) => isBindingAvailable(initialState, binding))).toEqual([]);
  const able: UiState = { ...initialState, actions: true, drills: true };
  expect(changing.filter((binding) => !isBindingAvailable(able, binding))).toEqual([]);
  // Choosing a drill requires the drill menu, which cannot be opened in read-only mode.
  const opening = changing.filter(({ intent }) => intent.ui !== 'choose');
  for (const layer of [null, ...layers]) {
    const state: UiState = { ...initialState, layers: layer === null ? [] : [layer] };
    expect([layer?.kind, opening.filter(({ intent }) => isIntentEnabled(state, intent))]).toEqual([layer?.kind, []]);
  }
  expect(isIntentEnabled(initialState, { ui: 'mark' })).toBe(false);
});

test('row keys work only in panes and in layers that show a row', () => {
  const over = (layer: Layer | null): UiState => ({
    ...initialState,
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
  const inner = (layer: Layer) => scopesOf({ ...initialState, layers: [layer] })[0];
  expect(layers.filter((layer) => inner(layer) === 'text').map(({ kind }) => kind)).toEqual([
    'palette',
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
    offersOn(fakeActions().list(), names.map(target), healthyView).map((offer) => offer.action.id);
  expect(ids(['patroni1'])).toEqual([
    'container.restart',
    'container.stop',
    'container.remove',
    'container.start',
    'patroni.reinitialise',
    'patroni.setting',
    'patroni.rolling',
    'stack.pause',
    'stack.down',
  ]);
  expect(ids(['patroni1', 'patroni2'])).not.toContain('patroni.reinitialise');
  expect(ids(['patroni1', 'patroni2'])).toContain('patroni.rolling');
  expect(ids(['patroni1', 'redis1'])).not.toContain('patroni.rolling');
  expect(ids(['sentinel1'])).toContain('sentinel.reset');
  expect(ids([])).toEqual(['stack.pause', 'stack.down']);
});

test('an action skips the targets it is unavailable for, and gives the reason if none remains', () => {
  const view = viewOf(having(healthySnapshot(), stopped('etcd2')));
  const both = offerOf(restart, [target('etcd1'), target('etcd2')], view);
  expect(both).toMatchObject({
    targets: [{ name: 'etcd1' }],
    why: null,
    without: [{ why: 'the container is not running' }],
  });
  expect(offerOf(restart, [target('etcd2')], view)).toMatchObject({ why: 'the container is not running', without: [] });
  expect(offerOf(reinitialise, [target('patroni2')], healthyView)).toMatchObject({ why: 'the member is the leader' });
});

test('cluster and stack actions use the name of the cluster or stack as their target', () => {
  expect(offerOf(rolling, [target('patroni3')], healthyView)?.targets).toEqual([
    { name: 'patroni', system: 'patroni', member: null, container: null },
  ]);
  const everything = action({ id: 'stack.x', label: 'X', does: 'x', scope: 'stack' });
  expect(offerOf(everything, [], healthyView)?.targets).toEqual([
    { name: 'paws', system: null, member: null, container: null },
  ]);
});

test('action layers do not stack up', () => {
  const start: UiState = { ...initialState, actions: true };
  const menu = openActionMenu(start, 'selection', subjects, null);
  const inDialog: UiState = { ...menu, layers: [...menu.layers, dialog] };
  expect(openActionMenu(inDialog, 'profiles', [], null).layers.map(({ kind }) => kind)).toEqual(['actions']);
  const watching = openActionMenu(inDialog, 'profiles', [], 'running');
  expect(watching.layers.map(({ kind }) => kind)).toEqual(['action-progress']);
  expect(openActionMenu(watching, 'selection', subjects, 'running').layers).toEqual([]);
});

test('in a dialog, arrows move between choices and page keys scroll; without choices both scroll', () => {
  const shown: ScreenLayout = { ...emptyLayout, lines: 30, page: 10 };
  const two = [
    { id: 'a', label: 'a' },
    { id: 'b', label: 'b' },
  ];
  const state = (layer: Layer): UiState => ({ ...initialState, layers: [layer] });
  const choice = state({ ...dialog, preview: preview({ choices: two }) });
  const down = reduce(reduce(choice, { ui: 'move', by: 1 }, shown), { ui: 'move', by: 1 }, shown);
  expect(down.layers).toMatchObject([{ index: 1, top: 0 }]);
  expect(reduce(choice, { ui: 'page', by: 1 }, shown).layers).toMatchObject([{ index: 0, top: 10 }]);
  expect(reduce(state(dialog), { ui: 'move', by: 1 }, shown).layers).toMatchObject([{ index: 0, top: 1 }]);
  expect(reduce(state(dialog), { ui: 'jump', to: 'last' }, shown).layers).toMatchObject([{ top: 20 }]);
});

test('confirming a destructive action on several targets requires its name and the target count', () => {
  expect(confirmationText({ action: remove, targets: subjects })).toBe('patroni1');
  expect(confirmationText({ action: remove, targets: [target('etcd1'), target('etcd2')] })).toBe('remove 2');
});
