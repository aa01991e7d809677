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

  // redis-start.integration.test.ts has the other cases, without containers.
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

  test('a master with a damaged file waits for the logged command', async () => {
    const stack = await startWithData();
    await write(stack, 'redis1', 'new', nodes);
    await stack.exec('redis1', 'sh', '-c', 'echo damage | tee -a /data/appendonlydir/*.incr.aof');
    await stack.compose('restart', ...nodes, ...sentinels);
    const [, command = ''] = await stack.waitForLog(
      'redis2',
      /start: waiting.*cannot load.* run (\S+) in the container/,
    );
    await stack.exec('redis2', command);
    await expectMasterWithNewData(stack, 'redis2');
  });
});

describe('etcd', { timeout }, () => {
  const members = membersOf('etcd');
  /** Replaces `timeout`, and holds back the result of the start script's first probe of a peer. */
  const heldProbe = `#!/bin/sh
    /usr/bin/timeout "$@"
    code=$?
    case "$*" in */127.0.0.1/*) exit $code ;; esac
    touch /tmp/held
    until [ -e /tmp/released ]; do sleep 0.1; done
    exit $code`;

  async function startWithData(): Promise<PlainCompose> {
    const stack = openPlainCompose(block);
    await stack.up(...members);
    await eventually(() => stack.exec('etcd1', 'etcdctl', 'put', 'key', 'kept'), withinMs);
    await expectDataOnAll(stack);
    // After a crash, the last write is beyond the commit index in the log.
    await stack.compose('kill');
    return stack;
  }

  async function expectDataOnAll(stack: PlainCompose): Promise<void> {
    for (const member of members) {
      const read = () => stack.exec(member, 'etcdctl', 'get', 'key', '--print-value-only');
      expect(await eventually(read, withinMs)).toBe('kept');
      const anonymous = stack.exec(member, 'env', 'ETCDCTL_USER=', 'etcdctl', 'put', 'key', 'changed');
      await expect(anonymous).rejects.toThrow('user name is empty');
    }
  }

  test('a founder keeps its identity if the others start between two of its probes', async () => {
    const stack = openPlainCompose(block);
    await stack.compose('create', 'etcd3');
    await stack.installProgram('etcd3', 'timeout', heldProbe);
    await stack.up('etcd3');
    await eventually(() => stack.exec('etcd3', 'test', '-e', '/tmp/held'), withinMs);
    await stack.up('etcd1', 'etcd2');
    await eventually(() => stack.exec('etcd1', 'etcdctl', 'put', 'key', 'kept'), withinMs);
    const listIds = async () => (await stack.exec('etcd1', 'etcdctl', 'member', 'list')).match(/^\w+/gm);
    const foundedIds = await listIds();
    expect(foundedIds).toHaveLength(3);

    await stack.exec('etcd3', 'touch', '/tmp/released');
    await expectDataOnAll(stack);
    expect(await listIds()).toEqual(foundedIds);
  });

  test('a member that has never seen the login enabled accepts no client while it lacks a quorum', async () => {
    const stack = await startWithData();
    await stack.compose('run', '--rm', '--no-deps', 'etcd1', 'rm', '/var/lib/etcd/data/member/paws-password');
    await stack.up('etcd1');
    await stack.waitForLog('etcd1', /start: waiting: this member accepts no clients/);
    const connect = (port: number) => stack.exec('etcd1', 'bash', '-c', `: <> /dev/tcp/etcd1/${port}`);
    await eventually(() => connect(2380), withinMs);
    for (const port of [2377, 2379]) await expect(connect(port)).rejects.toThrow('Connection refused');

    await stack.up(...members);
    await expectDataOnAll(stack);
  });

  test('a member that lost its volume rejoins', async () => {
    const stack = await startWithData();
    await stack.deleteVolumes('etcd1');
    await stack.up(...members);
    await expectDataOnAll(stack);
  });

  test('two empty members found no cluster, and the third regains its quorum with its last write', async () => {
    const stack = await startWithData();
    await stack.deleteVolumes('etcd1', 'etcd2');
    await stack.up('etcd1', 'etcd2');
    await stack.waitForLog('etcd1', /start: waiting/);
    await stack.waitForLog('etcd2', /start: waiting/);
    await stack.up('etcd3');
    await stack.waitForLog('etcd2', /start: waiting.*cannot add it yet/);

    await stack.compose('stop', 'etcd1');
    const joiner = await stack.compose('run', '--detach', '--env', 'ETCD_INITIAL_CLUSTER_STATE=existing', 'etcd1');
    try {
      await eventually(() => stack.exec('etcd3', 'etcdctl', 'endpoint', 'health'), withinMs);
    } finally {
      await stack.docker('stop', joiner);
      await stack.docker('rm', joiner);
    }
    await stack.up('etcd1');
    await expectDataOnAll(stack);
  });
});

describe('Patroni without its keys in etcd', { timeout }, () => {
  const store = membersOf('etcd');
  const members = membersOf('patroni');
  const sql = (stack: PlainCompose, member: string, text: string) =>
    stack.exec(member, 'psql', '--no-psqlrc', '-Atc', text);
  const expectOn = (stack: PlainCompose, member: string, query: string, value: string) =>
    eventually(async () => expect(await sql(stack, member, query)).toBe(value), withinMs);

  async function startCluster(): Promise<PlainCompose> {
    const stack = openPlainCompose(block);
    await stack.up(...store, ...members);
    // A base backup streams too.
    const standbys = `pg_stat_replication where state = 'streaming' and application_name like 'patroni_'`;
    await expectOn(stack, 'patroni1', `select count(*) from ${standbys}`, '2');
    return stack;
  }

  /** Starts patroni1 alone, and follows the way back that the member with the table logs after that. */
  async function expectWayBack(stack: PlainCompose, holder: string): Promise<void> {
    await stack.up(...store, 'patroni1');
    await expectOn(stack, 'patroni1', 'select pg_is_in_recovery()', 'f');
    await stack.up(holder);
    const [, command = ''] = await stack.waitForLog(holder, /start: refusing.*"(etcdctl .*)"/);
    await stack.deleteVolumes('patroni1');
    await stack.exec('etcd1', 'sh', '-c', command);
  }

  async function expectTableOnAll(stack: PlainCompose, leader: string): Promise<void> {
    await stack.up(...members);
    for (const member of members) await expectOn(stack, member, 'table kept', 'new');
    expect(await sql(stack, leader, 'select pg_is_in_recovery()')).toBe('f');
  }

  test('a standby keeps its data from a new cluster, and leads if it is the newest of all', async () => {
    const stack = await startCluster();
    await stack.compose('stop', 'patroni2');
    await sql(stack, 'patroni1', `create table kept as select 'new' as value`);
    await expectOn(stack, 'patroni3', 'table kept', 'new');
    await stack.compose('kill');
    await stack.deleteVolumes(...store, 'patroni1');

    await expectWayBack(stack, 'patroni3');
    await stack.waitForLog('patroni3', /start: waiting.*in this container/);
    await expectTableOnAll(stack, 'patroni3');
  });

  test('a former primary that starts alone does not rewind its successor', async () => {
    const stack = await startCluster();
    await stack.compose('stop', 'patroni3');
    await expectOn(
      stack,
      'patroni1',
      `select application_name from pg_stat_replication where sync_state = 'sync'`,
      'patroni2',
    );
    await eventually(
      async () => expect(await stack.exec('patroni1', 'patronictl', 'list')).toMatch(/patroni2.*Sync/),
      withinMs,
    );
    await stack.compose('kill', 'patroni1');
    await eventually(() => sql(stack, 'patroni2', `create table kept as select 'new' as value`), withinMs);
    await stack.compose('kill');
    await stack.deleteVolumes(...store);

    // What it led without must outlive another loss of the keys.
    await stack.up(...store, 'patroni1');
    await eventually(() => sql(stack, 'patroni1', 'create table alone as select generate_series(1, 100000)'), withinMs);
    await stack.compose('kill');
    await stack.deleteVolumes(...store);

    await expectWayBack(stack, 'patroni2');
    await expectTableOnAll(stack, 'patroni2');
  });

  test('a standby goes on without the others by the logged command', async () => {
    const stack = await startCluster();
    await stack.compose('kill');
    await stack.deleteVolumes(...store);
    await stack.up(...store, 'patroni2');
    const [, command = ''] = await stack.waitForLog('patroni2', /start: waiting.*in this container: (.*)/);
    await stack.exec('patroni2', 'sh', '-c', command);
    await expectOn(stack, 'patroni2', 'select pg_is_in_recovery()', 'f');
  });
});
