// @module-tag heavy
import { describe, expect, test } from 'vitest';
import { reserveAddresses } from '../helpers/addresses.ts';
import { eventually } from '../helpers/stack.ts';
import { membersOf, openPlainCompose, type PlainCompose } from './plain-compose.ts';

// Each test starts the members that must not lead first, which is the worst order that `docker compose up` can choose.

const block = await reserveAddresses();
const withinMs = 120_000;
const timeout = 420_000;

describe('Redis', { timeout }, () => {
  const nodes = membersOf('redis');
  const sentinels = membersOf('sentinel');
  const addressOf = (node: string): string => `${block.subnetPrefix}.3.${node.at(-1)}`;

  /** Returns the only master, once the other nodes have synced with it and every Sentinel is ready to replace it. */
  const waitForMaster = (stack: PlainCompose): Promise<string> =>
    eventually(async () => {
      const infos = await Promise.all(nodes.map((node) => stack.exec(node, 'redis-cli', 'info', 'replication')));
      const masters = nodes.filter((_, index) => infos[index]?.includes('role:master'));
      expect(masters).toHaveLength(1);
      const [master = ''] = masters;
      const synced = new RegExp(`master_host:${addressOf(master)}\\s.*link_status:up.*slave_priority:100`, 's');
      expect(infos.filter((info) => synced.test(info))).toHaveLength(2);
      for (const sentinel of sentinels) {
        const view = await stack.exec(sentinel, 'redis-cli', '-p', '26379', '--json', 'sentinel', 'master', 'paws');
        const expected = { ip: addressOf(master), flags: 'master', 'num-slaves': '2', 'num-other-sentinels': '2' };
        expect(JSON.parse(view)).toMatchObject({ ...expected, 'down-after-milliseconds': '2000' });
      }
      return master;
    }, withinMs);

  async function write(stack: PlainCompose, master: string, value: string, copies: readonly string[]): Promise<void> {
    expect(await stack.exec(master, 'redis-cli', 'set', 'key', value)).toBe('OK');
    for (const node of copies) await eventually(async () => (await read(stack, node)) === value || null, withinMs);
  }
  const read = (stack: PlainCompose, node: string) => stack.exec(node, 'redis-cli', 'get', 'key');

  async function startWithData(): Promise<PlainCompose> {
    const stack = openPlainCompose(block);
    await stack.up(...nodes, ...sentinels);
    expect(await waitForMaster(stack)).toBe('redis1');
    await write(stack, 'redis1', 'old', nodes);
    return stack;
  }

  async function expectMasterWithNewData(stack: PlainCompose, master: string): Promise<void> {
    await stack.up(...nodes, ...sentinels);
    expect(await waitForMaster(stack)).toBe(master);
    expect(await Promise.all(nodes.map((node) => read(stack, node)))).toEqual(['new', 'new', 'new']);
  }

  test('replicas that missed writes are not promoted ahead of their master', async () => {
    const stack = await startWithData();
    await stack.compose('stop', 'redis2', 'redis3');
    await write(stack, 'redis1', 'new', []);
    await stack.compose('kill', 'redis1');
    await stack.up('redis2', 'redis3');
    for (const node of ['redis2', 'redis3']) {
      await stack.waitForLog(node, /Ready to accept/);
      expect(await stack.exec(node, 'redis-cli', 'info', 'replication')).toContain('slave_priority:0');
    }
    await expectMasterWithNewData(stack, 'redis1');
  });

  test('the newest replica replaces a master that lost its volume', async () => {
    const stack = await startWithData();
    await stack.compose('stop', 'redis2');
    await write(stack, 'redis1', 'new', ['redis3']);
    await stack.compose('kill');
    await stack.deleteVolumes('redis1');
    await stack.up(...sentinels);
    await stack.up('redis1', 'redis2');
    await stack.waitForLog('redis1', /start: waiting/);
    await expectMasterWithNewData(stack, 'redis3');
  });

  test('an empty node that became master alone gives way to the data', async () => {
    const stack = await startWithData();
    await stack.compose('stop', 'redis3');
    await write(stack, 'redis1', 'new', ['redis2']);
    await stack.compose('kill');
    await stack.deleteVolumes('redis1', 'redis3', ...sentinels);
    await stack.up('redis1');
    await stack.waitForLog('redis1', /Ready to accept/);
    await expectMasterWithNewData(stack, 'redis2');
  });

  test('a failover outlives the volumes of all Sentinels', async () => {
    const stack = await startWithData();
    await stack.compose('stop', 'redis3');
    await stack.compose('kill', 'redis1');
    await eventually(() => write(stack, 'redis2', 'new', []), withinMs);
    await stack.compose('kill');
    await stack.deleteVolumes(...sentinels);
    await stack.up(...sentinels);
    await stack.up('redis1', 'redis3');
    await stack.waitForLog('redis1', /start: waiting/);
    await expectMasterWithNewData(stack, 'redis2');
  });

  test('a replica takes over in the end from a master that stays away', async () => {
    const stack = await startWithData();
    await stack.compose('kill');
    await stack.up('redis2', ...sentinels);
    await eventually(() => write(stack, 'redis2', 'new', []), withinMs);
    await expectMasterWithNewData(stack, 'redis2');
  });
});

describe('etcd', { timeout }, () => {
  const members = membersOf('etcd');

  async function startWithData(): Promise<PlainCompose> {
    const stack = openPlainCompose(block);
    await stack.up(...members);
    await eventually(() => stack.exec('etcd1', 'etcdctl', 'put', 'key', 'kept'), withinMs);
    await expectDataOnAll(stack);
    await stack.compose('stop');
    return stack;
  }

  async function expectDataOnAll(stack: PlainCompose): Promise<void> {
    for (const member of members) {
      const read = () => stack.exec(member, 'etcdctl', 'get', 'key', '--print-value-only');
      expect(await eventually(read, withinMs)).toBe('kept');
    }
  }

  test('a member that lost its volume rejoins', async () => {
    const stack = await startWithData();
    await stack.deleteVolumes('etcd1');
    await stack.up(...members);
    await expectDataOnAll(stack);
  });

  test('two empty members found no cluster, and join the one that is rebuilt from the third', async () => {
    const stack = await startWithData();
    await stack.deleteVolumes('etcd1', 'etcd2');
    await stack.up('etcd1', 'etcd2');
    await stack.waitForLog('etcd1', /start: waiting/);
    await stack.waitForLog('etcd2', /start: waiting/);
    const forced = await stack.compose('run', '--detach', '--env', 'ETCD_FORCE_NEW_CLUSTER=true', 'etcd3');
    try {
      await stack.waitForLog('etcd1', /start: .*joining/);
      await stack.waitForLog('etcd2', /start: .*joining/);
    } finally {
      await stack.docker('rm', '--force', forced);
    }
    await stack.up('etcd3');
    await expectDataOnAll(stack);
  });
});

test('without the keys in etcd, the Patroni member with the newest data leads', { timeout }, async () => {
  const stack = openPlainCompose(block);
  const store = membersOf('etcd');
  const members = membersOf('patroni');
  const sql = (member: string, text: string) => stack.exec(member, 'psql', '--no-psqlrc', '-Atc', text);
  const expectOn = (member: string, query: string, value: string) =>
    eventually(async () => expect(await sql(member, query)).toBe(value), withinMs);

  await stack.up(...store, ...members);
  await expectOn('patroni1', `select count(*) from pg_stat_replication where state = 'streaming'`, '2');
  await stack.compose('stop', 'patroni2');
  await sql('patroni1', `create table kept as select 'new' as value`);
  await expectOn('patroni3', 'table kept', 'new');
  await stack.compose('kill');
  await stack.deleteVolumes(...store, 'patroni1');

  await stack.up(...store, 'patroni1', 'patroni2');
  await stack.waitForLog('patroni2', /start: waiting/);
  await stack.up('patroni3');
  for (const member of members) await expectOn(member, 'table kept', 'new');
  expect(await sql('patroni3', 'select pg_is_in_recovery()')).toBe('f');
});
