import { expect, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { orderStart } from '../../source/guard/start-order.ts';
import type { StackState } from '../../source/model/view.ts';
import type { Platform } from '../../source/platform/platform.ts';
import type { StartContext, StoredMember } from '../../source/systems/contract/actions/start-order.ts';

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

function withEtcdFile(stored: StoredMember, text: string | null): StoredMember {
  const startup = { ...stored.startup, argv: ['etcd', '--config-file', '/etcd.yml'], env: {} };
  return { ...stored, startup, readSettings: async () => text };
}

test.each([
  ['volumes', lost],
  ['files', member],
])('etcd members with a configuration file that have lost their %s do not start as a majority', async (_, emptied) => {
  const survivor = member('etcd3', {
    readFiles: async ([path]) => [path === '/store/member/wal' ? ({ isEmpty: false } as never) : null],
  });
  const text = 'data-dir: /store\ninitial-cluster: etcd1=a,etcd2=b,etcd3=c';
  const members = [emptied('etcd1'), emptied('etcd2'), survivor].map((stored) => withEtcdFile(stored, text));
  expect(await order(...members)).toMatchObject({ stages: [], dangers: 1 });
});

test('an etcd member whose configuration file cannot be read gets a warning', async () => {
  const members = [withEtcdFile(lost('etcd1'), null), member('etcd2'), member('etcd3')];
  const { doubts } = await orderStart({} as Platform, () => members);
  expect(doubts).toEqual([{ name: 'etcd1', why: expect.stringContaining('/etcd.yml') }]);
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

function withConfigFile(stored: StoredMember, text: string | null): StoredMember {
  return { ...stored, startup: { ...stored.startup, argv: ['patroni', '/db.yml'] }, readSettings: async () => text };
}

test.each([
  ['scope', 'scope: a', 'scope: b'],
  ['Citus group', 'scope: a\ncitus: { group: 0 }', 'scope: a\ncitus: { group: 1 }'],
])('Patroni clusters whose files differ in the %s each start from their own newest member', async (_, a, b) => {
  const { stages } = await order(
    ...lostStore,
    withConfigFile(withControlFile('patroni1', 5, 'primary'), a),
    withConfigFile(withControlFile('patroni2', 5, 'standby'), a),
    withConfigFile(withControlFile('patroni3', 1, 'primary'), b),
    withConfigFile(lost('patroni4'), b),
  );
  expect(stages).toEqual(['patroni1 patroni3', 'patroni2 patroni4']);
});

test('a Patroni member whose file names no cluster still waits for the others', async () => {
  const holder = withConfigFile(withControlFile('patroni1', 1, 'primary'), 'scope: a');
  const { stages } = await order(...lostStore, holder, withConfigFile(lost('patroni2'), null));
  expect(stages).toEqual(['patroni1', 'patroni2']);
});

test("an empty Patroni member waits for its own cluster's leader", async () => {
  const members = [...lostStore, withControlFile('patroni1', 1, 'primary'), lost('patroni2')];
  const { stages } = await orderStart({} as Platform, () => members);
  const withLeaders = (...leaders: readonly string[]) => ({
    snapshot: { patroni: leaders.map((name) => ({ name, container: name })) },
    report: { patroni: { leader: leaders[0] }, clusters: leaders.map((leader) => ({ system: 'patroni', leader })) },
  });
  const states = [withLeaders('other'), withLeaders('other', 'patroni1')] as unknown as readonly StackState[];
  const waitUntil = vi.fn(async (isReady: (state: StackState) => boolean) => states.map(isReady));

  await stages[0]?.task?.run({ dependencies: { refresh: async () => {}, waitUntil } } as unknown as StartContext);
  expect(waitUntil).toHaveResolvedWith([false, true]);
});
