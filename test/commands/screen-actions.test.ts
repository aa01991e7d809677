import { expect, test } from 'vitest';
import { loadActionCatalogue } from '../../source/actions/catalogue.ts';
import { followActionCatalogue } from '../../source/commands/screen-dependencies.ts';
import type { StackView } from '../../source/model/view.ts';
import { createStore } from '../../source/monitor/store.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';

test("a system's actions load when it appears, and keep their place in the menu", async () => {
  const all = await loadActionCatalogue();
  const listIdsFor = (...names: readonly string[]) =>
    all.filter(({ system }) => system === null || names.includes(system)).map(({ id }) => id);
  const store = createStore();
  const listCatalogue = followActionCatalogue(store);
  const listIds = () => listCatalogue().map(({ id }) => id);

  const empty = healthySnapshot({ containers: [], etcd: null, patroni: null, redis: null, sentinel: null });
  store.publish({ snapshot: empty } as StackView);
  await expect.poll(listIds).toEqual(listIdsFor());

  store.publish({ snapshot: healthySnapshot() } as StackView);
  store.publish({ snapshot: empty } as StackView);
  await expect.poll(listIds).toEqual(listIdsFor('etcd', 'patroni', 'redis', 'sentinel'));
});
