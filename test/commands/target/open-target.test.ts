import { afterEach, expect, test, vi } from 'vitest';
import type { CommandDependencies } from '../../../source/commands/command-dependencies.ts';
import { openTarget } from '../../../source/commands/target/open-target.ts';
import * as engineStacks from '../../../source/commands/target/select.ts';
import { listSubjects } from '../../../source/drills/plan/subjects.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { details } from '../../helpers/fake-engine.ts';
import { defaultScreenFlags } from '../../helpers/flags.ts';
import { healthySnapshot, stopped } from '../../helpers/snapshots.ts';

// Test files share their modules, so `vi.mock` would miss those that another file has loaded.
const stubListing = () => vi.spyOn(engineStacks, 'listEngine');
afterEach(() => vi.restoreAllMocks());

/** `here` is the stack that the folder selects. */
function open(drill: string, here: Snapshot) {
  vi.spyOn(engineStacks, 'selectStackName').mockResolvedValue(here.stack);
  function openDrillMonitor(name = here.stack) {
    const snapshot = name === here.stack ? here : healthySnapshot({ stack: name });
    const state = { snapshot, report: assessSnapshot(snapshot) };
    return { latest: () => state, until: async () => state, refresh: vi.fn(), stop: vi.fn() };
  }

  const dependencies = { flags: defaultScreenFlags, env: {}, stderr: { write: vi.fn() }, openDrillMonitor };
  const subjects = listSubjects([{ kind: 'drill', drill, limits: {} }]);
  return openTarget(dependencies as unknown as CommandDependencies, subjects, new AbortController().signal);
}

test('a drill stays in a project that lacks its system, also beside the included stack', async () => {
  const all = ['patroni', 'redis'].map((system) => ({ ...details(system), origin: { system, isShipped: true } }));
  stubListing().mockResolvedValue({ all, engineHost: null });
  const { project } = await open('patroni-leader-kill', healthySnapshot({ stack: 'shop', patroni: null }));
  expect(project).toBe('shop');
});

test.each([
  ['patroni-leader-kill', 'patroni3', /^(etcd|patroni)$/],
  ['slow-network:redis2', 'redis3', /^(redis|sentinel)$/],
])('among plain containers, %s covers its whole cluster, including the stopped %s', async (drill, member, roles) => {
  const snapshot = stopped(member)(healthySnapshot());
  const plain = snapshot.containers.map((container) => ({ ...container, project: null, network: 'shop' }));
  const { containers } = await open(drill, { ...snapshot, containers: plain });
  const expected = plain.filter(({ role }) => roles.test(role ?? '')).map(({ name }) => name);
  expect(containers?.toSorted()).toEqual(expected.toSorted());
});

test.each([
  ['db', 'shop'],
  ['/db', 'other'],
])("with another project's container_name db, the target %s selects %s", async (target, expected) => {
  const base = details('db');
  const container = { ...base.container, name: 'db', project: 'other' };
  stubListing().mockResolvedValue({
    all: [{ ...base, container, origin: { system: 'redis' } }],
    engineHost: null,
  });
  const { project } = await open(`slow-network:${target}`, healthySnapshot({ stack: 'shop' }));
  expect(project).toBe(expected);
});
