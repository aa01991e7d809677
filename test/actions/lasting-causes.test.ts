import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { toDiagnosis } from '../../source/changes/wait/diagnosis.ts';
import { waitForHealthyServices } from '../../source/changes/wait/services.ts';
import { waitForOkVerdict, waitForStackHealthy } from '../../source/changes/wait/stack-healthy.ts';
import { createProgressReporter } from '../../source/commands/stack/progress.ts';
import { problemsOf } from '../../source/model/finding.ts';
import type { StackState } from '../../source/model/view.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import type { ActionDependencies } from '../../source/systems/contract/actions/types.ts';
import { haproxyMember } from '../helpers/proxies.ts';
import * as h from '../helpers/snapshots.ts';

function stateOf(...changes: readonly h.Modifier[]): StackState {
  const snapshot = h.withChanges(h.healthySnapshot(), ...changes);
  return { snapshot, report: assessSnapshot(snapshot) };
}

const diagnose = (state: StackState) => toDiagnosis(problemsOf(state.report.verdict), state);

const patronis = ['patroni1', 'patroni2', 'patroni3'];
const maintenance = patronis.map((name) => h.withMemberStatus('patroni', name, () => ({ paused: true })));
const stopPostgres = (name: string): readonly h.Modifier[] => [
  h.withMemberStatus('patroni', name, () => ({ state: 'stopped', replicationState: null })),
  h.postgresRefusing(name),
  h.withContainerFields(name, { health: 'unhealthy' }),
];
const afterPowerCut = [...maintenance, h.noLeader, ...patronis.flatMap(stopPostgres)];
const unlisted = h.withMemberStatus('etcd', 'etcd3', () => ({ memberId: 'f00' }));

/** Adds an HAProxy whose servers have this status, except for `active`. */
const haproxy =
  (status: string, active: string | null = null): h.Modifier =>
  (snapshot) => ({
    ...snapshot,
    containers: [...snapshot.containers, h.container('haproxy', 'haproxy')],
    haproxy: [haproxyMember(active, {}, { status })],
  });

test.each<[string, readonly h.Modifier[], readonly string[]]>([
  ['maintenance mode', maintenance, ['patroni.maintenance']],
  ['a stopped member', [h.stopped('redis2')], ['redis.member-down']],
  ['a paused member', [h.paused('etcd1')], ['etcd.member-down']],
  ['a disconnected member', [h.disconnected('redis2')], ['redis.network-lost']],
  ['a stopped application', [h.stopped('backend')], ['containers.not-running']],
  ['a member that etcd does not list', [unlisted], ['etcd.not-a-member']],
  ['servers that an operator has disabled', [haproxy('MAINT')], ['haproxy.all-servers-disabled']],
  ['servers whose names do not resolve yet', [haproxy('MAINT (resolution)')], []],
  ['standbys whose names do not resolve yet', [haproxy('MAINT (resolution)', 'patroni2')], []],
  ['servers that an agent has drained', [haproxy('DRAIN (agent)')], []],
  ['members that start', patronis.map((name) => h.starting(name)), []],
  ['an election', [h.noLeader], []],
  ['a silent member', [h.silent('redis2')], []],
  ['a member that restarts', [h.stopped('etcd1', 1), h.withContainerFields('etcd1', { state: 'restarting' })], []],
  ['a member with a controller', [h.stopped('etcd1'), h.withContainerFields('etcd1', { hasController: true })], []],
  ['two masters that the Sentinels know', [h.twoMasters()], []],
])('the lasting causes of %s', (_, changes, codes) => {
  expect(diagnose(stateOf(...changes)).lastingCauses.map(({ code }) => code)).toEqual(codes);
});

test.each([
  ['every member', afterPowerCut, 'down'],
  ['the leader', [...maintenance, ...stopPostgres('patroni2')], 'down'],
  ['a replica', [...maintenance, ...stopPostgres('patroni3')], 'degraded'],
])('maintenance mode is the one cause while PostgreSQL is stopped on %s', (_, changes, level) => {
  const fix = expect.stringMatching(/\ndocker exec paws-patroni1-1 patronictl resume --wait paws$/);
  expect(diagnose(stateOf(...changes)).causes).toMatchObject([{ code: 'patroni.maintenance', level, fix }]);
});

test('an orchestrator is left to replace a stopped member, but not to end maintenance mode', () => {
  const state = stateOf(h.stopped('redis2'), ...maintenance);
  const { lastingCauses } = toDiagnosis(problemsOf(state.report.verdict), state, 'orchestrator');
  expect(lastingCauses.map(({ code }) => code)).toEqual(['patroni.maintenance']);
});

/** Runs the wait of `up`, in which the stack is ready at the third check. */
async function waitAsUp(state: StackState, timeoutMs: number) {
  let checks = 0;
  const output = { write: () => {} };
  const error = await waitForHealthyServices({
    platform: { list: async () => [], logs: () => Promise.reject(new Error('no log is to be read')) },
    project: { name: 'paws' },
    services: [],
    progress: createProgressReporter({ output, env: {}, color: false }),
    ready: async () => ({ done: ++checks === 3, lines: [], isSuspect: true }),
    diagnose: async () => diagnose(state),
    intervalMs: 1,
    timeoutMs,
  }).catch((failure: unknown) => failure);
  return { checks, error };
}

test('up stops at a lasting cause, and prints its fix', async () => {
  const error = { code: 'precondition.lasting-cause', message: expect.stringContaining('patronictl resume') };
  expect(await waitAsUp(stateOf(...afterPowerCut), Infinity)).toMatchObject({ checks: 1, error });
});

test('up waits for a slow start, and prints its cause and fix on timeout', async () => {
  const starting = stateOf(h.starting('patroni2'));
  expect(await waitAsUp(starting, Infinity)).toEqual({ checks: 3, error: undefined });
  const error = { code: 'timeout.condition', message: expect.stringMatching(/cause: patroni2 .*\n {2}fix: /) };
  expect(await waitAsUp(starting, -1)).toMatchObject({ error });
});

test("the screen's start stops at a lasting cause", async () => {
  const state = stateOf(...afterPowerCut);
  const dependencies = { stackState: () => state, refresh: async () => {}, waitUntil: () => new Promise(() => {}) };
  const context = { dependencies: dependencies as unknown as ActionDependencies, signal: new AbortController().signal };
  await expect(waitForStackHealthy(context, 0)).rejects.toMatchObject({
    code: 'precondition.lasting-cause',
    message: expect.stringContaining('patronictl resume'),
  });
});

test("the screen's start also stops at a cause that only an inspection finds", async () => {
  let state = stateOf(h.noLeader);
  let elapsedMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => elapsedMs);
  onTestFinished(() => clock.mockRestore());
  const dependencies = {
    stackState() {
      elapsedMs += 30_000;
      return state;
    },
    async inspect() {
      state = stateOf(...afterPowerCut);
    },
    refresh: async () => {},
    waitUntil: () => new Promise(() => {}),
  };
  const context = { dependencies: dependencies as unknown as ActionDependencies, signal: new AbortController().signal };
  await expect(waitForStackHealthy(context, 0)).rejects.toMatchObject({ code: 'precondition.lasting-cause' });
});

test('a wait for an ok verdict stops at an untrusted file, which the wait of `up PROFILE` ignores', async () => {
  const state = stateOf((snapshot) => ({ ...snapshot, untrustedFiles: ['/shop/.paws-top.yaml'] }));
  const dependencies = {
    stackState: () => state,
    async waitUntil(isDone: (state: StackState) => boolean) {
      if (!isDone(state)) throw new StackError('timeout.condition', 'timed out');
      return state;
    },
  };
  const context = { dependencies: dependencies as unknown as ActionDependencies, signal: new AbortController().signal };
  await expect(waitForOkVerdict(context, 0)).rejects.toMatchObject({
    code: 'precondition.lasting-cause',
    message: expect.stringContaining('paws-top trust allow /shop/.paws-top.yaml'),
  });
  expect(diagnose(state).lastingCauses).toEqual([]);
});
