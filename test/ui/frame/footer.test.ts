import { expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import * as h from '../../helpers/snapshots.ts';
import { fakeActions } from '../screens/fake-actions.ts';
import { fakeDrills } from '../screens/fake-drills.ts';
import { openScreen, viewOf } from '../screens/screen.ts';

const project = { profiles: [], inactiveServices: ['tools'] };
const healthy = h.healthySnapshot({ profile: null, project });
const changed = h.withContainerFields('etcd1', { differsFromFile: true });
const services = healthy.containers.map(({ service }) => service ?? '');

function openStack(snapshot: Snapshot, columns: number) {
  const logs = () => Promise.reject(new Error('no log is opened'));
  return openScreen({
    size: [columns, 24],
    view: viewOf(snapshot),
    actions: fakeActions(),
    drills: fakeDrills(),
    logs,
  });
}
const footerOf = (text: string): string => text.split('\n').at(-1) ?? '';

const stacks = {
  'a healthy stack': healthy,
  'the included stack': h.healthySnapshot(),
  'a row with several suggestions': h.withChanges(healthy, changed, h.stopped('etcd1')),
  'a row without a container': h.withChanges(healthy, h.missing('etcd1')),
  'a stopped project': h.withChanges(healthy, ...services.map((service) => h.stopped(service, 0))),
};

test.each(Object.entries(stacks))('on %s, the keys for logs, drills and profiles are shown', async (_, snapshot) => {
  for (const columns of [80, 120]) {
    const screen = await openStack(snapshot, columns);
    expect(footerOf(screen.text())).toMatch(/l logs .*! drills .*P profile .*\? help +q quit/);
  }
});

test('they stay beside the keys of a paused display and of the topology', async () => {
  const screen = await openStack(h.withChanges(healthy, h.stopped('etcd1')), 80);
  screen.type('Tp');
  expect(footerOf(await screen.until(/p resume/))).toMatch(/l logs .*! drills .*P profile/);
});

test('a project without profiles has no key for them', async () => {
  const screen = await openStack({ ...healthy, project: { ...project, inactiveServices: [] } }, 120);
  expect(footerOf(screen.text())).toMatch(/! drills +\? help/);
});

test('a project without containers has the key for profiles, but none for logs or drills', async () => {
  const empty = { ...healthy, containers: [], etcd: null, patroni: null, redis: null, sentinel: null };
  const footer = footerOf((await openStack(empty, 80)).text());
  expect(footer).toContain('P profile');
  expect(footer).not.toMatch(/logs|drills/);
});

const keeps = ({ service }: { readonly service: string | null }): boolean =>
  service === 'backend' || service === 'redis1';
const oneDatabase: Snapshot = {
  ...healthy,
  containers: healthy.containers
    .filter(keeps)
    .map((kept) => (kept.role === 'backend' ? { ...kept, hasBuild: true } : kept)),
  etcd: null,
  patroni: null,
  sentinel: null,
  redis: healthy.redis?.slice(0, 1) ?? null,
};

test.each([80, 120])(
  'in %i columns, one database has rebuild, console and snapshots before drills',
  async (columns) => {
    const screen = await openStack(oneDatabase, columns);
    screen.type('/backend\r');
    const footer = footerOf(await screen.until(/B rebuild/));
    expect(footer).toMatch(/B rebuild .*l logs .*V snapshot .*E console .*\? help/);
    expect(footer).not.toMatch(/drills|topology/);
  },
);

test.each(['?', 'z', '\r'])('after %j, the footer shows one way back', async (key) => {
  const screen = await openStack(healthy, 60);
  screen.type(key);
  expect(footerOf(await screen.until(/Esc back/))).not.toMatch(/q (close|quit)/);
});
