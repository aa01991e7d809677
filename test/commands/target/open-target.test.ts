import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { redirectWarnings } from '../../../source/base/warnings.ts';
import type { CommandDependencies } from '../../../source/commands/command-dependencies.ts';
import { defaultFlags } from '../../../source/commands/flags.ts';
import * as engineStacks from '../../../source/commands/target/engine-stacks.ts';
import { openTarget } from '../../../source/commands/target/open-target.ts';
import { warnIfOtherProject } from '../../../source/commands/target/other-project.ts';
import { listSubjects } from '../../../source/drills/plan/subjects.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { createTemporaryFolder } from '../../drills/measure/harness.ts';
import { details } from '../../helpers/fake-engine.ts';
import { healthySnapshot, stopped } from '../../helpers/snapshots.ts';

// Test files share their modules, so `vi.mock` would miss those that another file has loaded.
const stubListing = () => vi.spyOn(engineStacks, 'listEngine');
afterEach(() => stubListing().mockRestore());

/** `here` is the stack that the folder selects. */
function open(drill: string, here: Snapshot, project?: string) {
  function openDrillMonitor(name = here.stack) {
    const snapshot = name === here.stack ? here : healthySnapshot({ stack: name });
    const state = { snapshot, report: assessSnapshot(snapshot) };
    return { latest: () => state, until: async () => state, refresh: vi.fn(), stop: vi.fn() };
  }

  const dependencies = { flags: { ...defaultFlags, project }, env: {}, stderr: { write: vi.fn() }, openDrillMonitor };
  const subjects = listSubjects([{ kind: 'drill', drill, limits: {} }]);
  return openTarget(dependencies as unknown as CommandDependencies, subjects, new AbortController().signal);
}

test.each([
  { drill: 'patroni-leader-kill', isShipped: true, expected: 'paws' },
  { drill: 'patroni-leader-kill', isShipped: true, flag: 'shop', expected: 'shop' },
  { drill: 'patroni-leader-kill', isShipped: false, expected: 'shop' },
  { drill: 'redis-master-kill', isShipped: true, expected: 'shop' },
  { drill: 'suite', isShipped: true, expected: 'shop' },
])('in a project without Patroni: %j', async ({ drill, isShipped, flag, expected }) => {
  const all = ['patroni', 'redis'].map((system) => ({ ...details(system), origin: { system, isShipped } }));
  stubListing().mockResolvedValue({ all, engineHost: null });
  const { project } = await open(drill, healthySnapshot({ stack: 'shop', patroni: null }), flag);
  expect(project).toBe(expected);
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

test.each([
  { name: 'removed', warnings: 1 },
  { name: 'big', warnings: 0 },
  { name: 'removed', project: 'big', warnings: 0 },
  { name: 'removed', env: { COMPOSE_PROJECT_NAME: 'big' }, warnings: 0 },
  { name: 'removed', isNamespaced: true, warnings: 0 },
])('big is selected below a Compose file: %j', async ({ name, project, env = {}, isNamespaced = false, warnings }) => {
  const folder = createTemporaryFolder();
  writeFileSync(join(folder, 'compose.yaml'), `name: ${name}\nservices: { db: { image: redis } }`);
  const cwd = vi.spyOn(process, 'cwd').mockReturnValue(join(folder, 'api'));
  onTestFinished(() => cwd.mockRestore());
  const base = details('db');
  const member = {
    ...base,
    origin: { system: 'redis', isNamespaced },
    container: { ...base.container, project: 'big' },
  };
  const listing = vi.spyOn(engineStacks, 'listForSelection').mockResolvedValue([member]);
  onTestFinished(() => listing.mockRestore());
  const warn = vi.fn();
  redirectWarnings(warn);
  warn.mockClear();

  await warnIfOtherProject({ flags: { ...defaultFlags, project }, env }, 'big');

  expect(warn).toHaveBeenCalledTimes(warnings);
});
