import { expect, onTestFinished, test, vi } from 'vitest';
import type { StartContext } from '../../../../source/systems/contract/actions/start-order.ts';
import { RoleKeeper, type StartedGroup } from '../../../../source/systems/redis/start-order/roles.ts';

const answer = (name: string, value: object, status = 'ok') => ({
  name,
  container: name,
  aliases: [name],
  reading: { status, value },
});

const group: StartedGroup = {
  project: null,
  stored: new Map(),
  nodes: ['r1', 'r2'],
  sentinels: ['s1'],
  source: { name: 'r1', container: 'r1' },
  successors: [],
  declaredMaster: null,
  isRoutine: false,
  isChosen: false,
  findsOwnRoles: false,
  canSentinelsDecide: false,
};

test('a long wait says once what it waits for, and again when that changes', async () => {
  let polls = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => polls * 6_000);
  onTestFinished(() => clock.mockRestore());
  function stackState() {
    const address = polls < 5 ? 'r2:6379' : 'r1:6379';
    const master = { address, replicas: [{ address: 'r1:6379' }], configEpoch: 1, sdown: polls < 7 };
    const redis = [answer('r1', { role: 'master' }), answer('r2', { role: 'slave' })];
    return { snapshot: { containers: [], redis, sentinel: [answer('s1', { masters: [master] })] } };
  }
  const roles = new RoleKeeper(group);

  const log = vi.fn();
  const context = { dependencies: { refresh: async () => polls++, stackState }, log };
  await roles.lead(['s1']).run(context as unknown as StartContext);
  expect(log.mock.calls.flat()).toEqual([
    'still waiting: a Sentinel names r2 as the master, and has yet to switch to r1',
    'still waiting: the Sentinels still take r1 for down',
  ]);
});

test.each([
  ['the declared master', { sentinels: [], declaredMaster: 'r2' }, 'r2'],
  ['the node that the Sentinels name', {}, 'r2'],
  ['the Sentinels', {}, 's1'],
])('a missed poll of %s does not cancel the swap of roles', async (_, more, missed) => {
  let polls = 0;
  const statusOf = (name: string): string => (name === missed && polls === 1 ? 'failed' : 'ok');
  function stackState() {
    const replica = { role: 'slave', masterAddress: 'r1:6379', link: 'up', offset: 5 };
    const master = { address: 'r2:6379', replicas: [], configEpoch: 0 };
    const redis = [answer('r1', { role: 'master', offset: 5 }), answer('r2', replica, statusOf('r2'))];
    const sentinel = [answer('s1', { masters: [master] }, statusOf('s1'))];
    return { snapshot: { containers: [{ name: 's1', state: 'running' }], redis, sentinel } };
  }

  // The swap begins by asking for the members' addresses.
  const swapBegun = new Error('the swap has begun');
  const access = () => Promise.reject(swapBegun);
  const context = { dependencies: { refresh: async () => polls++, stackState, access }, log: vi.fn() };
  const aligning = new RoleKeeper({ ...group, ...more }).align([]).run(context as unknown as StartContext);
  await expect(aligning).rejects.toBe(swapBegun);
});

test('a returned node that answers with an error is watched until its role is known', async () => {
  let polls = 0;
  function stackState() {
    const problem = { kind: 'unauthorized', message: 'WRONGPASS' };
    const rejected = { ...answer('r2', {}), reading: { status: 'failed', value: null, problem } };
    const redis = [answer('r1', { role: 'master' }), polls < 2 ? rejected : answer('r2', { role: 'slave' })];
    const master = { address: 'r1:6379', replicas: [], configEpoch: 1 };
    return { snapshot: { containers: [], redis, sentinel: [answer('s1', { masters: [master] })] } };
  }

  const context = { dependencies: { refresh: async () => polls++, stackState }, log: vi.fn() };
  await new RoleKeeper(group).demote(['r2']).run(context as unknown as StartContext);
  expect(polls).toBe(2);
});
