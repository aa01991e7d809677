import { expect, test } from 'vitest';
import type { StackEvent } from '../../../source/base/events.ts';
import type { StackView } from '../../../source/model/view.ts';
import type { PaneId } from '../../../source/systems/contract/pane.ts';
import { markedOrSelectedTargets } from '../../../source/ui/detail/targets.ts';
import { emptyLayout, initialUiState, type ScreenLayout, type UiState } from '../../../source/ui/layers.ts';
import { openLogLayer } from '../../../source/ui/logs/state-logs.ts';
import { eventOf } from '../../helpers/events.ts';
import { container, healthySnapshot, missing, now, withChanges } from '../../helpers/snapshots.ts';
import { viewOf } from '../screens/screen.ts';

const events: readonly StackEvent[] = [
  eventOf({ id: 1, at: now - 2_000, source: 'docker', subject: 'sentinel2', level: 'bad', text: 'sentinel2 stopped' }),
  eventOf({ id: 2, at: now - 1_000, source: 'docker', subject: null, level: 'info', text: 'engine lost' }),
];
const base = healthySnapshot();
const view = viewOf(base, events);
const patroni2 = { name: 'patroni2', system: 'patroni', member: 'patroni2', container: 'paws-patroni2-1' };

const at = (
  pane: PaneId,
  keys: readonly string[],
  change: Partial<UiState> = {},
  currentView: StackView | null = view,
) => {
  const shown: ScreenLayout = { ...emptyLayout, keys };
  return markedOrSelectedTargets({ ...initialUiState, pane, ...change }, shown, currentView);
};

test('a row in any pane resolves to its container, and to a member if it is one', () => {
  expect(at('patroni', ['patroni:patroni2'])).toEqual([patroni2]);
  expect(at('containers', ['paws-patroni2-1'])).toEqual([patroni2]);
  expect(at('etcd', ['etcd:etcd3'])).toEqual([
    { name: 'etcd3', system: 'etcd', member: 'etcd3', container: 'paws-etcd3-1' },
  ]);
  expect(at('redis', ['redis:redis1'])).toMatchObject([{ system: 'redis', member: 'redis1' }]);
  expect(at('redis', ['sentinel:sentinel1'])).toMatchObject([{ system: 'sentinel', container: 'paws-sentinel1-1' }]);
  expect(at('containers', ['paws-backend-1'])).toEqual([
    { name: 'backend', system: null, member: null, container: 'paws-backend-1' },
  ]);
});

test('an event resolves to its subject, in the timeline and on the events screen', () => {
  const sentinel2 = [{ name: 'sentinel2', system: 'sentinel', member: 'sentinel2', container: 'paws-sentinel2-1' }];
  const picked = { selected: { timeline: '1' } };
  expect(at('timeline', ['1', '2'], picked)).toEqual(sentinel2);
  expect(at('timeline', ['1', '2'])).toEqual([]);
  expect(at('etcd', ['1', '2'], { ...picked, layers: [{ kind: 'events', top: 0, filter: '' }] })).toEqual(sentinel2);
});

test('an open layer takes precedence over the pane and its marks', () => {
  const marks = { marks: { etcd: ['etcd:etcd1', 'etcd:etcd2'] } };
  const detail = { kind: 'detail', pane: 'patroni', key: 'patroni:patroni2', top: 0, filter: '' } as const;
  expect(at('etcd', [], { ...marks, layers: [detail] })).toEqual([patroni2]);
  const log = (services: readonly string[] | null) =>
    markedOrSelectedTargets(openLogLayer({ ...initialUiState, ...marks }, services, null), emptyLayout, view);
  expect(log(['patroni2'])).toEqual([patroni2]);
  expect(log(['patroni2', 'etcd1'])).toEqual([]);
  expect(log(null)).toEqual([]);
});

test('marked rows take precedence over the selection, even if filtered out, and removed rows are skipped', () => {
  const marks = { marks: { etcd: ['etcd:etcd2', 'etcd:etcd9', 'etcd:etcd1'] } };
  expect(at('etcd', ['etcd:etcd3'], marks).map(({ name }) => name)).toEqual(['etcd2', 'etcd1']);
  expect(at('patroni', ['patroni:patroni2'], marks)).toEqual([patroni2]);
});

test('there is no subject without a view, without a row, or for a removed row', () => {
  expect(at('etcd', ['etcd:etcd1'], {}, null)).toEqual([]);
  expect(at('etcd', [])).toEqual([]);
  expect(at('etcd', ['etcd:etcd9'])).toEqual([]);
});

test('a member keeps its names when its container is gone, and a scaled service uses container names', () => {
  const gone = viewOf(withChanges(base, missing('patroni2')));
  expect(at('containers', ['paws-patroni2-1'], {}, gone)).toEqual([patroni2]);
  const twice = viewOf({
    ...base,
    containers: [...base.containers, { ...container('backend', 'backend'), name: 'paws-backend-2' }],
  });
  expect(at('containers', ['paws-backend-2'], {}, twice)).toMatchObject([{ name: 'paws-backend-2' }]);
});
