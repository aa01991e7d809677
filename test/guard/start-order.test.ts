import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { orderStart } from '../../source/guard/start-order.ts';
import type { Platform } from '../../source/platform/platform.ts';
import type { StoredMember } from '../../source/systems/contract/actions/start-order.ts';

function member(name: string, more: Partial<StoredMember> = {}): StoredMember {
  const env = { ETCD_INITIAL_CLUSTER: 'etcd1=a,etcd2=b,etcd3=c', PGDATA: '/data' };
  return {
    name,
    container: name,
    project: null,
    system: name.startsWith('etcd') ? 'etcd' : 'patroni',
    aliases: [name],
    state: 'stopped',
    isStarted: true,
    startup: { argv: [name.slice(0, -1)], env, origin: {} },
    run: null,
    missingVolume: null,
    readSettings: async () => null,
    readFiles: async () => [null],
    isEmpty: async () => false,
    readLog: async () => [],
    findAccess: async () => null,
    ...more,
  };
}

const lost = (name: string) => member(name, { missingVolume: `${name}_data`, isEmpty: async () => true });

function withControlFile(name: string, timeline: number, state: 'primary' | 'standby'): StoredMember {
  const head = Buffer.alloc(296);
  head.writeUInt32LE(state === 'primary' ? 6 : 5, 16);
  head.writeUInt32LE(timeline, 48);
  return member(name, { readFiles: async () => [{ head } as never] });
}

async function order(...members: StoredMember[]) {
  const { stages, dangers, losses } = await orderStart({} as Platform, () => members);
  return {
    stages: stages.map(({ containers }) => containers.join(' ')),
    dangers: dangers.length,
    losses: losses.length,
  };
}

const unordered = { stages: [], dangers: 0, losses: 0 };
const lostStore = ['etcd1', 'etcd2', 'etcd3'].map(lost);

test('members that all have data, or all have none, start together', async () => {
  expect(await order(member('etcd1'), member('etcd2'), member('etcd3'))).toEqual(unordered);
  expect(await order(...lostStore, lost('patroni1'), lost('patroni2'))).toEqual(unordered);
});

test('an etcd member without data starts after the others', async () => {
  expect(await order(lost('etcd1'), member('etcd2'), member('etcd3'))).toEqual({
    stages: ['etcd2 etcd3', 'etcd1'],
    dangers: 0,
    losses: 1,
  });
});

test('empty etcd members do not start if they would be the majority', async () => {
  expect(await order(lost('etcd1'), lost('etcd2'), member('etcd3'))).toMatchObject({ stages: [], dangers: 1 });
});

test('empty etcd members that join the existing cluster start one at a time', async () => {
  const joining = (name: string): StoredMember => {
    const { startup, ...rest } = lost(name);
    return { ...rest, startup: { ...startup, env: { ...startup.env, ETCD_INITIAL_CLUSTER_STATE: 'existing' } } };
  };
  const { stages } = await order(joining('etcd1'), joining('etcd2'), member('etcd3'));
  expect(stages).toEqual(['etcd3', 'etcd1', 'etcd2']);
});

test('without its store, Patroni starts from the primary of the latest timeline', async () => {
  const former = withControlFile('patroni1', 1, 'primary');
  const members = [former, withControlFile('patroni2', 2, 'primary'), withControlFile('patroni3', 2, 'standby')];
  expect((await order(...lostStore, ...members)).stages).toEqual(['patroni2', 'patroni1 patroni3']);

  const demoted = withControlFile('patroni2', 2, 'standby');
  const { stages } = await order(...lostStore, former, demoted, lost('patroni3'));
  expect(stages).toEqual(['patroni2', 'patroni1 patroni3']);
});

test('a member whose files cannot be read makes the start a danger', async () => {
  const unread = member('etcd1', { isEmpty: () => Promise.reject(new StackError('timeout', 'no answer')) });
  expect(await order(unread, member('etcd2'), member('etcd3'))).toMatchObject({ stages: [], dangers: 1 });
});
