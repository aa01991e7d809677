import { expect, onTestFinished, test, vi } from 'vitest';
import type { StartContext } from '../../../../source/systems/contract/actions/start-order.ts';
import { RoleKeeper } from '../../../../source/systems/redis/start-order/roles.ts';

test('a long wait says once what it waits for, and again when that changes', async () => {
  let polls = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => polls * 6_000);
  onTestFinished(() => clock.mockRestore());
  const answer = (name: string, value: object) => ({
    name,
    container: name,
    aliases: [name],
    reading: { status: 'ok', value },
  });
  function stackState() {
    const address = polls < 5 ? 'r2:6379' : 'r1:6379';
    const master = { address, replicas: [{ address: 'r1:6379' }], configEpoch: 1, sdown: polls < 7 };
    const redis = [answer('r1', { role: 'master' }), answer('r2', { role: 'slave' })];
    return { snapshot: { containers: [], redis, sentinel: [answer('s1', { masters: [master] })] } };
  }
  const roles = new RoleKeeper({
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
  });

  const log = vi.fn();
  const context = { dependencies: { refresh: async () => polls++, stackState }, log };
  await roles.lead(['s1']).run(context as unknown as StartContext);
  expect(log.mock.calls.flat()).toEqual([
    'still waiting: a Sentinel names r2 as the master, and has yet to switch to r1',
    'still waiting: the Sentinels still take r1 for down',
  ]);
});
