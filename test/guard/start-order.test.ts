import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { orderStart } from '../../source/guard/start-order.ts';
import type { Platform } from '../../source/platform/platform.ts';
import type { StoredMember } from '../../source/systems/contract/actions/start-order.ts';
import { describeStoppedMember } from '../helpers/stored-member.ts';

function member(name: string, more: Partial<StoredMember> = {}): StoredMember {
  const env = { ETCD_INITIAL_CLUSTER: 'etcd1=a,etcd2=b,etcd3=c' };
  return describeStoppedMember(
    name,
    '',
    { env },
    {
      readFiles: async (paths) => paths.map(() => ({ isEmpty: false }) as never),
      ...more,
    },
  );
}

const lost = (name: string) =>
  member(name, { missingVolume: `${name}_data`, readFiles: async (paths) => paths.map(() => null) });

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

function withEtcdFile(stored: StoredMember, text: string | null): StoredMember {
  const startup = { ...stored.startup, argv: ['etcd', '--config-file', '/etcd.yml'], env: {} };
  return { ...stored, startup, readSettings: async () => text };
}

test('etcd members with a configuration file that have lost their data do not start as a majority', async () => {
  const survivor = member('etcd3', {
    readFiles: async ([path]) => [path === '/store/member/wal' ? ({ isEmpty: false } as never) : null],
  });
  const text = 'data-dir: /store\ninitial-cluster: etcd1=a,etcd2=b,etcd3=c';
  const members = [lost('etcd1'), lost('etcd2'), survivor].map((stored) => withEtcdFile(stored, text));
  expect(await order(...members)).toMatchObject({ stages: [], dangers: 1 });
});

test('a member whose files cannot be read makes the start a danger', async () => {
  const unread = member('etcd1', { readFiles: () => Promise.reject(new StackError('timeout', 'no answer')) });
  expect(await order(unread, member('etcd2'), member('etcd3'))).toMatchObject({ stages: [], dangers: 1 });
});
