import { expect, test } from 'vitest';
import type { RunSubprocess } from '../../../source/base/process/run.ts';
import { sortInRemovalOrder } from '../../../source/changes/compose/departures.ts';
import { moveLeadership } from '../../../source/changes/leaders/move-leadership.ts';
import { createActionProgress, toRunProgress } from '../../../source/changes/progress.ts';
import { toSession } from '../../../source/changes/session.ts';
import { remove } from '../../../source/changes/steps/remove.ts';
import type { StepContext } from '../../../source/changes/steps/step.ts';
import type { ComposeFile } from '../../../source/platform/compose/compose-file.ts';
import { fakeActionDependencies } from '../../actions/fake-dependencies.ts';
import { fakePatroni } from '../../actions/fake-patroni.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';
import { includedProjectWith } from '../../helpers/fake-compose.ts';
import { healthySnapshot, noLeader, withChanges } from '../../helpers/snapshots.ts';
import { errorWith } from '../../platform/error-with.ts';

const core = new Set(['etcd1', 'etcd2', 'etcd3', 'patroni1', 'redis1']);
const leadersOnThirdNode = { patroniLeader: 'patroni3', redisMaster: 'redis1' };

/** The full stack with patroni3 as leader. Successive switchover requests get the HTTP statuses in `answers`. */
async function stack(syncStandby: string, answers: readonly number[]) {
  const left = [...answers];
  let confirming = [syncStandby];
  const requests: string[] = [];
  const config: Record<string, unknown> = { ttl: 20 };
  const { access } = await fakePatroni({
    config,
    onGet(member, path) {
      if (path === '/config') return config;
      if (path === '/cluster') {
        const role = (name: string) =>
          name === 'patroni3' ? 'leader' : confirming.includes(name) ? 'sync_standby' : 'replica';
        return { members: ['patroni1', 'patroni2', 'patroni3'].map((name) => ({ name, role: role(name) })) };
      }
      const role = member === 'patroni3' ? 'primary' : 'replica';
      return { state: 'running', role, patroni: { name: member, scope: 'paws', version: '4.0.7' } };
    },
    onChange({ member, request, body }) {
      requests.push(`${member} ${request} ${JSON.stringify(body)}`);
      if (request === 'PATCH /config') {
        const count = (body as { synchronous_node_count: number | null }).synchronous_node_count;
        if (count === null) delete config.synchronous_node_count;
        else config.synchronous_node_count = count;
        confirming = count === 2 ? ['patroni1', 'patroni2'] : [syncStandby];
        return { body: config };
      }
      const status = left.shift() ?? 200;
      if (status === 200) {
        world.change(
          healthySnapshot({}, { ...leadersOnThirdNode, patroniLeader: 'patroni1', syncStandbys: ['patroni2'] }),
        );
      }
      const messages: Record<number, string> = {
        200: 'switched over',
        412: 'candidate name does not match with sync_standby',
      };
      return { status, body: messages[status] ?? 'no good candidates have been found' };
    },
  });
  const world = fakeActionDependencies(healthySnapshot({}, { ...leadersOnThirdNode, syncStandbys: [syncStandby] }), {
    access,
  });
  const steps: string[] = [];
  const move = () =>
    moveLeadership({
      dependencies: world.dependencies,
      staying: core,
      log: () => {},
      signal: new AbortController().signal,
      onStep: (step) => steps.push(step),
    });
  return { move, requests, steps, config, calls: world.calls };
}

const switchover = 'patroni3 POST /switchover {"leader":"patroni3","candidate":"patroni1"}';

test('a candidate that is not the sync standby is made one for the duration of the switchover', async () => {
  const { move, requests, steps, config, calls } = await stack('patroni2', [200]);
  expect(await move()).toMatchObject([{ system: 'patroni', from: 'patroni3', to: 'patroni1' }]);
  expect(steps).toEqual(['patroni-sync', 'patroni-switchover']);
  expect(requests.slice(0, 2)).toEqual(['patroni3 PATCH /config {"synchronous_node_count":2}', switchover]);
  expect(requests[2]).toContain('PATCH /config {"synchronous_node_count":null}');
  expect(config).toEqual({ ttl: 20 });
  expect(calls).toContainEqual(expect.stringMatching(/^keep /));
});

test('the candidate is made a sync standby again if Patroni has replaced it in the meantime', async () => {
  const { move, steps, config } = await stack('patroni1', [412, 412, 200]);
  await move();
  const again = ['patroni-sync', 'patroni-switchover'];
  expect(steps).toEqual(['patroni-switchover', ...again, ...again]);
  expect(config).toEqual({ ttl: 20 });
});

test('a rejected switchover fails the move and restores the setting', async () => {
  const { move, config } = await stack('patroni2', [409]);
  await expect(move()).rejects.toThrow(/no good candidates/);
  expect(config).toEqual({ ttl: 20 });
});

test('if the leader stays, nothing is journaled or sent', async () => {
  const { dependencies, calls } = fakeActionDependencies(
    healthySnapshot({}, { patroniLeader: 'patroni1', syncStandbys: ['patroni2'] }),
  );
  const signal = new AbortController().signal;
  expect(await moveLeadership({ dependencies, staying: core, log: () => {}, signal })).toEqual([]);
  expect(calls).toEqual([]);
});

test.each([
  { isHurried: false, code: 'precondition.cannot-remove-members' },
  { isHurried: true, code: 'precondition.no-candidate' },
] as const)('a move that stays blocked names its obstacle, with the code $code', async ({ isHurried, code }) => {
  const { dependencies } = fakeActionDependencies(withChanges(healthySnapshot(), noLeader));
  const signal = new AbortController().signal;
  const moving = moveLeadership({ dependencies, staying: core, log: () => {}, signal, isHurried });
  await expect(moving).rejects.toThrow(errorWith(code, /Patroni.*no leader/));
});

test('the removal order is clients, Sentinels, Redis, async replica, sync standby, etcd', () => {
  const leavers = [
    { name: 'e', service: 'etcd3', role: 'etcd', isSynchronous: false },
    { name: 'p2', service: 'patroni2', role: 'patroni', isSynchronous: true },
    { name: 'p3', service: 'patroni3', role: 'patroni', isSynchronous: false },
    { name: 'r', service: 'redis2', role: 'redis', isSynchronous: false },
    { name: 's', service: 'sentinel1', role: 'sentinel', isSynchronous: false },
    { name: 'b', service: 'backend', role: 'backend', isSynchronous: false },
  ] as const;
  expect(sortInRemovalOrder(leavers, ({ isSynchronous }) => isSynchronous).map(({ service }) => service)).toEqual([
    'backend',
    'sentinel1',
    'redis2',
    'patroni3',
    'patroni2',
    'etcd3',
  ]);
});

test('containers are stopped and removed one by one; a missing one is ignored and a failure ends the run', async () => {
  const ran: string[] = [];
  const cli: RunSubprocess = async (argv) => {
    ran.push(argv.join(' '));
    const stderr = argv[1] === 'gone' ? 'Error: No such container: gone' : argv[1] === 'stuck' ? 'device busy' : '';
    return { exitCode: stderr === '' ? 0 : 1, stdout: '', stderr };
  };
  const departures = ['one', 'gone', 'stuck', 'last'].map(
    (name) => ({ name, service: name, role: null, state: 'running', makesWay: false }) as const,
  );
  const { dependencies, runContext } = fakeActionDependencies(healthySnapshot());
  const session = toSession({ ...dependencies, engine: { ...dependencies.engine, cli } });
  const context = {
    ...runContext([]),
    session,
    progress: toRunProgress(createActionProgress(runContext([]))),
  } as unknown as StepContext;
  const project = includedProjectWith(parseComposeFile('services: {one: {}}', {}) as ComposeFile);
  await expect(
    remove.run({ kind: 'remove', project, departures, usesCompose: false, temporary: [] }, context),
  ).rejects.toThrow(errorWith('rejected.command-failed', /stuck.*device busy/));
  expect(ran).toEqual(['stop one', 'rm one', 'stop gone', 'rm gone', 'stop stuck']);
});
