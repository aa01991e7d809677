import { expect, test } from 'vitest';
import { containerActions, removeAction } from '../../source/actions/changes/containers.ts';
import { serviceActions } from '../../source/actions/changes/project.ts';
import type { ContainerControl } from '../../source/platform/platform.ts';
import { cancelledMessage } from '../../source/systems/contract/actions/preview.ts';
import type { Action } from '../../source/systems/contract/actions/types.ts';
import { healthySnapshot, missing, postgres, stopped, withChanges, withContainerFields } from '../helpers/snapshots.ts';
import { errorWith } from '../platform/error-with.ts';
import { fakeActionDependencies, serviceTarget, stateFromSnapshot } from './fake-dependencies.ts';

const all = [...containerActions, ...serviceActions, removeAction];
const findAction = (id: string): Action => {
  const found = all.find((action) => action.id === id);
  if (found === undefined) throw new Error(`no ${id}`);
  return found;
};

/** A healthy stack whose members respond again as soon as they are restarted. */
function setUp(control: Partial<ContainerControl> = {}) {
  const fake: ReturnType<typeof fakeActionDependencies> = fakeActionDependencies(healthySnapshot(), {
    control: { restart: async () => fake.change(healthySnapshot()), ...control },
  });
  return fake;
}

test('several containers restart one by one, with the sync standby last among the replicas', async () => {
  const { calls, runContext } = setUp();
  const given = runContext([serviceTarget('patroni1'), serviceTarget('patroni3')]);
  expect(await findAction('container.restart').run(given)).toContain('patroni3 and patroni1');
  expect(calls).toEqual(['restart paws-patroni3-1', 'restart paws-patroni1-1']);
  expect(given.logged).toMatchSnapshot();
});

test('an application restarts after its database, as the preview shows', async () => {
  const { calls, runContext } = setUp();
  const given = runContext([serviceTarget('backend'), serviceTarget('patroni3')]);
  const { table } = await findAction('container.restart').preview(given);
  await findAction('container.restart').run(given);
  expect(table?.rows.map(({ service }) => service)).toEqual(['patroni3', 'backend']);
  expect(calls).toEqual(['restart paws-patroni3-1', 'restart paws-backend-1']);
});

test('the next restart waits until the previous container is healthy again', async () => {
  const restarted = Promise.withResolvers<void>();
  const fake = setUp({ restart: async () => restarted.resolve() });
  const done = findAction('container.restart').run(fake.runContext([serviceTarget('redis2'), serviceTarget('redis3')]));
  await restarted.promise;
  fake.change(withChanges(healthySnapshot(), withContainerFields('redis2', { health: 'starting' })));
  expect(fake.calls).toEqual(['restart paws-redis2-1']);
  fake.change(healthySnapshot());
  await expect.poll(() => fake.calls).toEqual(['restart paws-redis2-1', 'restart paws-redis3-1']);
  fake.change(healthySnapshot());
  expect(await done).toContain('redis2 and redis3');
});

test('a restart does not wait for the end of a problem that the member had before, but names it', async () => {
  const snapshot = withChanges(
    healthySnapshot(),
    postgres('patroni1', { held: { full: true, crowded: { of: 97, by: [] } } }),
  );
  const fake: ReturnType<typeof fakeActionDependencies> = fakeActionDependencies(snapshot, {
    control: { restart: async () => fake.change(snapshot) },
  });
  const given = fake.runContext([serviceTarget('patroni1')]);
  expect(await findAction('container.restart').run(given)).toBe('patroni1 restarted');
  expect(given.logged).toContainEqual(expect.stringMatching(/^as before: .*connection/));
});

test('an aborted restart reports which containers were restarted and which were not', async () => {
  const stop = new AbortController();
  const fake = setUp({ restart: async () => stop.abort(new Error('enough')) });
  const { signal } = stop;
  const given = fake.runContext([serviceTarget('redis2'), serviceTarget('redis3')], { signal });
  await expect(findAction('container.restart').run(given)).rejects.toThrow(
    errorWith('precondition.interrupted', /done: restart redis2; not done: restart redis3/),
  );
  expect(fake.calls).toEqual(['restart paws-redis2-1']);
});

test('a container that does not recover is reported with the timeout', async () => {
  const fake = setUp({ restart: async () => fake.change(withChanges(healthySnapshot(), stopped('redis2'))) });
  await expect(findAction('container.restart').run(fake.runContext([serviceTarget('redis2')]))).rejects.toThrow(
    errorWith('timeout.condition', /120 s.*redis2/),
  );
});

test('choosing to cancel sends nothing', async () => {
  const { calls, runContext } = setUp();
  const left = await findAction('container.stop').run(runContext([serviceTarget('etcd1')], { choice: 'leave' }));
  expect([left, calls]).toEqual([cancelledMessage, []]);
});

test('remove stops the container first and keeps its volumes', async () => {
  const { calls, runContext } = setUp();
  await findAction('container.remove').run(runContext([serviceTarget('sentinel3')]));
  expect(calls).toEqual(['stop paws-sentinel3-1', 'cli rm paws-sentinel3-1']);
});

test('restart is the first action offered for a running container', () => {
  const state = stateFromSnapshot(healthySnapshot());
  expect(all.find((action) => action.unavailable(serviceTarget('redis2'), state) === null)?.id).toBe(
    'container.restart',
  );
});

test.each([
  ['start', 'running', null, 'missing'],
  ['stop', null, 'stopped', 'missing'],
  ['restart', null, 'stopped', 'missing'],
  ['pause', null, 'stopped', 'missing'],
  ['unpause', 'running', 'stopped', 'missing'],
  ['recreate', null, null, null],
  ['remove', null, null, 'missing'],
])('%s is available depending on whether the container is running, stopped or missing', (verb, ...expected) => {
  const worlds = [
    healthySnapshot(),
    withChanges(healthySnapshot(), stopped('redis2')),
    withChanges(healthySnapshot(), missing('redis2')),
  ];
  const why = worlds.map((snapshot) =>
    findAction(`container.${verb}`).unavailable(serviceTarget('redis2'), stateFromSnapshot(snapshot)),
  );
  expect(why).toEqual(expected.map((state) => state && expect.stringContaining(state)));
});

test('a stop that is aborted during the switchover reports that the leader was not stopped', async () => {
  const stop = new AbortController();
  const fake = setUp();
  const waitUntil = async (): Promise<never> => {
    stop.abort();
    throw stop.signal.reason;
  };
  const dependencies = { ...fake.dependencies, waitUntil };
  const given = fake.runContext([serviceTarget('patroni2')], { choice: 'handover', signal: stop.signal, dependencies });
  await expect(findAction('container.stop').run(given)).rejects.toThrow('not done: stop patroni2');
  expect(fake.calls).toEqual([]);
});

test.each([
  ['restart', 'patroni3', []],
  ['restart', 'backend', []],
  ['restart', 'sentinel1', []],
  ['stop', 'sentinel1', [/redundancy/]],
  ['restart', 'patroni1', [/sync/]],
  ['restart', 'patroni2', [/leader/]],
  ['stop', 'patroni3', [/patroni3/]],
  ['remove', 'backend', [/deleted/]],
])('the plan to %s %s warns only of what is lost', async (verb, name, losses) => {
  const preview = await findAction(`container.${verb}`).preview(setUp().runContext([serviceTarget(name)]));
  expect(preview.losses).toEqual(losses.map((pattern) => expect.stringMatching(pattern)));
  expect(preview.table?.rows).toMatchObject([{ service: name, action: verb }]);
});
