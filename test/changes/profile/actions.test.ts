import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { profileActions } from '../../../source/actions/changes/profiles.ts';
import { fakeActionDependencies, stateFromSnapshot } from '../../actions/fake-dependencies.ts';
import { fakePatroni } from '../../actions/fake-patroni.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';
import { healthySnapshot, stopped, withChanges } from '../../helpers/snapshots.ts';
import { fullStack } from '../../platform/containers.ts';

const file = parseComposeFile(readFileSync(join(import.meta.dirname, '../../../compose/compose.yaml'), 'utf8'), {});
const actions = file === null ? [] : profileActions({ file, isShipped: true });
const stack = { name: 'paws', system: null, member: null, container: null };
const reasonFor = (id: string, state: ReturnType<typeof stateFromSnapshot>) =>
  actions.find((action) => action.id === id)?.unavailable(stack, state);

test('each profile in the file has an action, which is marked as disruptive', () => {
  expect(actions.map(({ id }) => id)).toEqual(['profile.minimal', 'profile.backend', 'profile.full', 'profile.proxy']);
  expect(new Set(actions.map(({ scope, danger }) => `${scope} ${danger}`))).toEqual(new Set(['profile disrupts']));
  expect(actions[0]?.description).toContain('5 services');
});

test('the active profile is not offered unless one of its services is not running', () => {
  const healthy = stateFromSnapshot(healthySnapshot());
  expect(reasonFor('profile.full', healthy)).toContain('active');
  expect(reasonFor('profile.minimal', healthy)).toBeNull();
  expect(reasonFor('profile.full', stateFromSnapshot(withChanges(healthySnapshot(), stopped('redis2'))))).toBeNull();
  expect(reasonFor('profile.minimal', stateFromSnapshot(healthySnapshot({ profile: 'minimal' })))).toContain('active');
});

test('no profile is offered when nothing is running', () => {
  const { containers, ...rest } = healthySnapshot();
  const allPaused = stateFromSnapshot({
    ...rest,
    containers: containers.map((container) => ({ ...container, state: 'paused' as const })),
  });
  expect(reasonFor('profile.minimal', allPaused)).toContain('not running');
});

test('a new sample of memory changes only the measurements of a preview', async () => {
  const { access } = await fakePatroni({ config: { ttl: 20 } });
  const parts = { access, composeFile: file, containers: fullStack() };
  const { runContext } = fakeActionDependencies(healthySnapshot(), parts);
  const { snapshot, report } = stateFromSnapshot(healthySnapshot());
  function previewWith(memoryBytes: number) {
    const containers = report.containers.map((row) => ({ ...row, memoryBytes }));
    return actions[0]?.preview({ ...runContext([stack]), stackState: { snapshot, report: { ...report, containers } } });
  }

  const first = await previewWith(10e6);
  const second = await previewWith(90e6);
  expect(second?.measurements).not.toEqual(first?.measurements);
  expect({ ...second, measurements: [] }).toEqual({ ...first, measurements: [] });
});
