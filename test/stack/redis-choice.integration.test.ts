/** The start order passes on the question of Redis's start scripts, and the user's answer. */
import { expect, test } from 'vitest';
import type { MemberAccess } from '../../source/model/access.ts';
import type { StartOrder, StoredMember, TaskContext } from '../../source/systems/contract/actions/start-order.ts';
import { orderIncludedStart } from '../../source/systems/redis/included/order.ts';
import { eventually } from '../helpers/stack.ts';
import { describeStoppedMember } from '../helpers/stored-member.ts';
import { accessTo } from '../systems/fake-server.ts';
import { type LocalRedis, members, nodes, openLocalRedis, password, withinMs } from './local-redis.ts';

const timeout = 240_000;

function findAccess(stack: LocalRedis, name: string): MemberAccess {
  const access = accessTo(6379);
  return {
    ...access,
    member: { ...access.member, name, container: name },
    endpoint: access.endpoint && { ...access.endpoint, host: stack.addressOf(name) },
    credentials: { username: null, password },
  };
}

function planUp(stack: LocalRedis, leader: string | null = null): Promise<StartOrder> {
  function describe(name: string): StoredMember {
    const isRunning = stack.isRunning(name);
    const facts: Partial<StoredMember> = {
      system: nodes.includes(name) ? 'redis' : 'sentinel',
      state: isRunning ? 'running' : 'stopped',
      isStarted: !isRunning,
      isAwaited: isRunning,
      findAccess: async () => findAccess(stack, name),
    };
    return describeStoppedMember(name, stack.volumeOf(name), {}, facts);
  }
  return orderIncludedStart(members.map(describe), leader);
}

async function apply(stack: LocalRedis, { stages }: StartOrder): Promise<void> {
  const access = async () => nodes.map((name) => findAccess(stack, name));
  const dependencies = { refresh: async () => {}, stackState: () => null, access };
  const context = { dependencies, log: () => {}, signal: new AbortController().signal } as unknown as TaskContext;
  for (const { containers, task } of stages) {
    stack.start(...containers);
    await task?.run(context);
  }
}

async function expectOnAll(stack: LocalRedis, value: string): Promise<void> {
  for (const node of nodes)
    await eventually(async () => expect(await stack.send(node, 'get key')).toBe(value), withinMs);
}

async function startWithData(): Promise<LocalRedis> {
  const stack = await openLocalRedis();
  await apply(stack, await planUp(stack));
  await stack.send('redis1', 'set key old');
  await expectOnAll(stack, 'old');
  await stack.waitForMaster();
  return stack;
}

test('a damaged master leads to one question, whose answer keeps the data', { timeout }, async () => {
  const stack = await startWithData();
  await stack.kill(...members);
  await stack.run('redis1', 'echo damage | tee -a appendonlydir/*.incr.aof');
  const question =
    '(redis1 cannot load its damaged files; redis2 has 1 key; redis3 has 1 key). Choose with paws-top up --leader NAME';
  await expect(apply(stack, await planUp(stack))).rejects.toThrow(question);
  for (const leader of [null, 'redis1']) {
    const dangers = [{ text: expect.stringContaining(question) }];
    expect(await planUp(stack, leader)).toMatchObject({ dangers, candidates: ['redis2', 'redis3'] });
  }

  const choice = await planUp(stack, 'redis3');
  expect(choice).toMatchObject({ dangers: [], overwritten: ['redis1', 'redis2'] });
  await apply(stack, choice);
  expect(await stack.waitForMaster()).toBe('redis3');
  await expectOnAll(stack, 'old');
  expect(await planUp(stack)).toMatchObject({ dangers: [], stages: [] });
});

test('the choice of a stopped node holds against nodes that are ahead of it', { timeout }, async () => {
  const stack = await startWithData();
  await stack.stop('redis2');
  await stack.send('redis1', 'set key new');
  expect((await planUp(stack, 'redis2')).dangers).toMatchObject([
    { text: expect.stringContaining('docker stop redis1 redis3') },
  ]);
  await stack.stop('redis3');
  await stack.stop('redis1');
  await apply(stack, await planUp(stack, 'redis2'));
  expect(await stack.waitForMaster()).toBe('redis2');
  await expectOnAll(stack, 'old');
});
