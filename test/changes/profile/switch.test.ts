/** The order of a switch between profiles whose services share a port, against a fake engine. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { stringify } from 'yaml';
import type { RunSubprocess } from '../../../source/base/process/run.ts';
import * as recovery from '../../../source/changes/compose/recovery/members.ts';
import type { ProfileChoice } from '../../../source/changes/profile/selection.ts';
import { proposeChange } from '../../../source/changes/propose.ts';
import { toSession } from '../../../source/changes/session.ts';
import { toProfilePlan } from '../../../source/commands/stack/profile-text.ts';
import { up } from '../../../source/commands/stack/up.ts';
import { loadComposeProject } from '../../../source/platform/compose/compose.ts';
import { openProjectEngine } from '../../../source/platform/compose/project/config.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { anyOrder, refuseStart } from '../../../source/systems/contract/actions/start-order.ts';
import type { ActionDependencies } from '../../../source/systems/contract/actions/types.ts';
import { fakeActionDependencies } from '../../actions/fake-dependencies.ts';
import { fakeControl } from '../../helpers/fake-control.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { containerWith } from '../../platform/containers.ts';
import { applyProposal } from '../apply.ts';

type Service = { image: string; profiles?: string[]; ports?: object[]; depends_on?: object };

const shared = { image: 'app', ports: [{ target: 80, published: '8080' }] };
const services: Readonly<Record<string, Service>> = {
  one: { ...shared, profiles: ['a'] },
  helper: { image: 'app', profiles: ['a'] },
  two: { ...shared, profiles: ['b'] },
  broken: { ...shared, profiles: ['c'] },
  stuck: { image: 'app', profiles: ['d'] },
  silent: { image: 'app', profiles: ['e'] },
  migrate: { image: 'app', profiles: ['jobs', 'tools'] },
  tool: { image: 'app', profiles: ['tools'], depends_on: { migrate: { condition: 'service_completed_successfully' } } },
};

const propose = (dependencies: ActionDependencies, profile: ProfileChoice) =>
  proposeChange(toSession(dependencies), { kind: 'profile', profile, options: {} });
const planFor = async (dependencies: ActionDependencies, profile: ProfileChoice) =>
  toProfilePlan((await propose(dependencies, profile)).plans[0], () => false);

/** `events` lists what Compose has done. It cannot start `broken`, nor remove `stuck`. It fails after removing `silent`. */
async function openProject(existing: readonly string[]) {
  const folder = createTestFolder();
  const composeFile = join(folder, 'compose.yaml');
  writeFileSync(composeFile, stringify({ services }));
  const env = { XDG_STATE_HOME: join(folder, 'state'), HOME: folder, PATH: '/usr/bin' };

  const toContainer = (service: string, state: ContainerDetails['container']['state']): ContainerDetails =>
    containerWith({
      labels: { 'com.docker.compose.project.config_files': composeFile, 'com.docker.compose.config-hash': 'same' },
      ports: services[service]?.ports ? [{ port: 80, hostPort: 8080, hostIp: null }] : [],
      container: {
        id: service,
        name: `shop-${service}-1`,
        service,
        project: 'shop',
        image: 'app',
        state,
        exitCode: 0,
        health: 'healthy',
      },
    });
  // The socket table of a server that listens on port 80.
  const output = `  sl  local_address rem_address   st
   0: 00000000:0050 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100 0 0 10 0
`;
  const { control } = fakeControl({ command: async () => ({ exitCode: 0, output }) });
  const containers = existing.map((name) => toContainer(name, name === 'migrate' ? 'exited' : 'running'));
  const fake = fakeEngine(containers, control);
  const platform = await fake.connect();
  const events: string[] = [];

  async function answer(argv: readonly string[]): Promise<string | null> {
    const present = (await platform.list()).map(({ container }) => container.service);
    const named = argv.filter((word) => word in services);
    const missing = named.filter((name) => !present.includes(name));
    if (argv.includes('--short')) return '2.26.1';
    if (argv.includes('--hash')) return present.map((name) => `${name} same\n`).join('');
    if (argv.includes('config')) return JSON.stringify({ services });
    if (argv.includes('--dry-run')) return missing.map((name) => ` Container shop-${name}-1  Creating\n`).join('');
    if (argv.includes('rm') && named.includes('stuck')) return null;
    for (const name of argv.includes('rm') ? named : []) {
      events.push(`remove ${name}`);
      fake.remove(name);
    }
    if (argv.includes('rm') && named.includes('silent')) return null;
    for (const name of argv.includes('up') ? missing : []) {
      events.push(`create ${name}`);
      fake.put(toContainer(name, name === 'broken' ? 'created' : 'running'));
    }
    return argv.includes('up') && named.includes('broken') ? null : '';
  }
  const run: RunSubprocess = async (argv) => {
    const stdout = await answer(argv);
    return { exitCode: stdout === null ? 1 : 0, stdout: stdout ?? '', stderr: '' };
  };

  const project = await loadComposeProject({ project: 'shop', composeFile, env });
  const { dependencies: others, runContext } = fakeActionDependencies(healthySnapshot());
  const dependencies: ActionDependencies = {
    ...others,
    platform,
    env,
    project: 'shop',
    engine: openProjectEngine(platform, { env, run, mayFetch: false }),
    stackState: () => null,
    containers: () => platform.list(),
    compose: async () => ({ project, containers: await platform.list(), files: 'given' }),
    composeProject: async () => project,
  };

  async function switchTo(profile: string, stoppedAfterPlan?: string): Promise<readonly string[]> {
    const steps: string[] = [];
    const change = await propose(dependencies, profile);
    if (stoppedAfterPlan !== undefined) fake.put(toContainer(stoppedAfterPlan, 'exited'));
    await applyProposal(dependencies, change, { begin: ({ kind, names }) => steps.push([kind, ...names].join(' ')) });
    return steps;
  }

  const upTo = (profile: string): Promise<number> =>
    up({
      yesRemote: true,
      profile,
      project: 'shop',
      composeFile,
      env,
      run,
      host: null,
      install: false,
      color: false,
      stderr: { write: () => {} },
      stdout: process.stdout,
      connect: fake.connect,
      openDependencies: async () => ({ dependencies, close: () => {} }),
    });
  return { dependencies, project, fake, events, switchTo, upTo, runContext };
}

test('the service that is in the way goes before the start, and the others after it', async () => {
  const { events, switchTo } = await openProject(['one', 'helper']);
  expect(await switchTo('b')).toEqual(['remove one', 'start two', 'await', 'remove helper']);
  expect(events).toEqual(['remove one', 'create two', 'remove helper']);
});

test('a service that stops after the plan is no longer in the way, and is removed with the others', async () => {
  const { events, switchTo } = await openProject(['one', 'helper']);
  await switchTo('b', 'one');
  expect(events).toEqual(['create two', 'remove one', 'remove helper']);
});

test('after a failed start, the services and the profiles are as before', async () => {
  const { dependencies, events, switchTo } = await openProject(['one', 'helper']);
  await expect(switchTo('c')).rejects.toMatchObject({ code: 'rejected.command-failed' });
  expect(events).toEqual(['remove one', 'create broken', 'remove broken', 'create one']);
  expect(await planFor(dependencies, 'a')).toMatchObject({
    profiles: { before: ['a'] },
    steps: [],
  });
});

test('a profile whose removal has failed stays on, also if its containers are removed later', async () => {
  const { dependencies, fake, switchTo } = await openProject(['stuck']);
  await expect(switchTo('b')).rejects.toMatchObject({ code: 'rejected.command-failed' });
  for (const id of ['stuck', 'two']) fake.remove(id);
  expect((await planFor(dependencies, 'a')).profiles.before).toEqual(['b', 'd']);
});

test('a profile is off if Compose has removed its containers before it failed', async () => {
  const { dependencies, fake, switchTo } = await openProject(['silent']);
  await expect(switchTo('b')).rejects.toMatchObject({ code: 'rejected.command-failed' });
  // Without any container, only the remembered profiles count.
  fake.remove('two');
  expect((await planFor(dependencies, 'a')).profiles.before).toEqual(['b']);
});

test.each([
  ['b', 0, ['remove one', 'create two', 'remove helper']],
  ['c', 1, ['remove one', 'create broken', 'remove broken', 'create one']],
])('up %s changes the containers in the same order', async (profile, code, expected) => {
  const { events, upTo } = await openProject(['one', 'helper']);
  expect([await upTo(profile), events]).toEqual([code, expected]);
});

test('a service that is in the way, and that stays, blocks the change', async () => {
  const { dependencies } = await openProject(['one', 'helper']);
  const plan = await planFor(dependencies, { add: ['b'], remove: [] });
  expect(plan.missingCodes).toEqual(['precondition.port-in-use']);
});

test('a profile repeats the finished job that its service waits for', async () => {
  const { dependencies } = await openProject(['migrate']);
  const { starts } = await planFor(dependencies, 'tools');
  expect(starts.map(({ kind, service }) => `${kind} ${service}`)).toEqual(['start migrate', 'create tool']);
});

function spyOnStartOrder() {
  const order = vi.spyOn(recovery, 'orderPlannedStart');
  onTestFinished(() => order.mockRestore());
  return order;
}

test('a loss that only the repeated plan shows stops the start, unless nobody can be asked', async () => {
  const { dependencies, events } = await openProject(['helper']);
  const change = await propose(dependencies, 'b');
  const loss = 'The volume of two is missing.';
  spyOnStartOrder().mockResolvedValue({ ...anyOrder, losses: [loss] });
  // An old plan is made again, like one that has pulled an image.
  if (change.observed.kind === 'profile') Object.assign(change.observed.start?.change ?? {}, { plannedAt: 0 });

  await expect(applyProposal(dependencies, change, { by: 'person' })).rejects.toMatchObject({
    code: 'precondition.plan-changed',
  });
  expect(events).toEqual([]);

  const log = vi.fn();
  await applyProposal(dependencies, change, { log });
  expect(log).toHaveBeenCalledWith(loss);
  expect(events).toContain('create two');
});

test('a danger of the start blocks the plan, and can be accepted', async () => {
  const { dependencies, events } = await openProject([]);
  const danger = 'two has old data';
  spyOnStartOrder().mockResolvedValue(refuseStart(danger));
  const change = await propose(dependencies, 'b');
  expect(toProfilePlan(change.plans[0], () => false).missing).toEqual([expect.stringContaining(danger)]);
  expect(toProfilePlan(change.plans[0], () => true).effects).toContain(danger);

  await expect(applyProposal(dependencies, change)).rejects.toMatchObject({ code: 'precondition.volatile-data' });
  await applyProposal(dependencies, change, { accepts: () => true });
  expect(events).toEqual(['create two']);
});
