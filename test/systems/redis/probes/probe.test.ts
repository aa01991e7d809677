import { expect, test, vi } from 'vitest';
import { openRedisProbe, parseRedisInfo } from '../../../../source/systems/redis/probes/probe.ts';
import { errorWithCode } from '../../../helpers/code-matchers.ts';
import { startRedis } from '../../fake-redis.ts';
import { accessTo } from '../../fake-server.ts';
import { fixture } from '../../fixture.ts';

const read = (situation: string) => fixture<{ info: string[] }>('redis', situation).info.join('\r\n');

test('a master lists its replicas and their offsets', () => {
  const status = parseRedisInfo(read('master'));
  expect(status).toMatchObject({ role: 'master', version: '8.0.2', masterAddress: null, link: null, loading: false });
  expect(status.runId).toMatch(/^[0-9a-f]{40}$/);
  expect(status.replicas).toContainEqual(
    expect.objectContaining({ address: expect.stringMatching(/^172\.28\.3\.\d:6379$/), state: 'online' }),
  );
  expect(status.replicas[0]?.offset).toBeGreaterThan(0);
  expect(status.offset).toBeGreaterThan(0);
  expect(status.memoryBytes).toBeGreaterThan(100_000);
  expect(status.maxMemoryBytes).toBe(67_108_864);
  expect(status.keys).toBeGreaterThan(0);
  expect(status.clients).toBeGreaterThan(0);
});

test("parses Valkey's own version, and the other fields as for Redis", () => {
  expect(parseRedisInfo(read('valkey-replica'))).toMatchObject({
    version: 'Valkey 8.1.1',
    role: 'slave',
    link: 'up',
    masterAddress: expect.stringMatching(/^[\d.]+:6379$/),
  });
});

test("parses KeyDB's active replica as a master that replicates from another", () => {
  const info = read('valkey-replica').replace('role:slave', 'role:active-replica');
  expect(parseRedisInfo(info)).toMatchObject({ role: 'master', active: true, link: 'up' });
});

test('reports whether a master refuses writes because of memory (noeviction) or its disk', () => {
  const info = read('master').replace(/^used_memory:.*$/m, 'used_memory:70000000');
  expect(read('master')).toMatch(/^maxmemory_policy:noeviction\r?$/m);
  expect(parseRedisInfo(read('master')).full).toBeUndefined();
  expect(parseRedisInfo(info).full).toBe('memory');
  expect(parseRedisInfo(`${info}\r\nmem_not_counted_for_evict:9000000`).full).toBeUndefined();
  expect(parseRedisInfo(info.replace('noeviction', 'allkeys-lru')).full).toBeUndefined();
  const diskError = read('master').replace('aof_last_write_status:ok', 'aof_last_write_status:err');
  expect(parseRedisInfo(diskError).full).toBe('disk');
});

test('checks whether a master refuses writes if its last snapshot failed or it has too few replicas', async () => {
  const notInCluster = new Error('ERR This instance has cluster support disabled');
  const misconf = new Error('MISCONF Redis is configured to save RDB snapshots, but it is unable to persist to disk.');
  const failed = read('master').replace('rdb_last_bgsave_status:ok', 'rdb_last_bgsave_status:err');
  expect(failed).not.toBe(read('master'));
  const few = `${read('master')}\r\nmin_slaves_good_slaves:1`;
  const table: [info: string, ping: string | Error, wanted: string, full: string | undefined, isPinged: boolean][] = [
    [read('master'), 'PONG', '0', undefined, false],
    [failed, misconf, '0', 'snapshot', true],
    [failed, 'PONG', '0', undefined, true], // stop-writes-on-bgsave-error no
    [few, 'PONG', '2', 'replicas', true],
    [few, 'PONG', '1', undefined, true],
    [`${read('master')}\r\nredis_mode:cluster`, 'PONG', '0', 'cluster', true],
  ];
  for (const [info, ping, wanted, full, isPinged] of table) {
    const received: string[] = [];
    const server = await startRedis(([name = '', ...args]) => {
      received.push(name);
      if (name === 'info') return info;
      if (name === 'ping') return ping;
      if (name === 'cluster') return info.includes('redis_mode:cluster') ? 'cluster_state:fail\r\n' : notInCluster;
      return name === 'config' ? [args[1] ?? '', wanted] : 'OK';
    });
    const probe = openRedisProbe(accessTo(server.port), 1_000);
    expect([(await probe.query()).full, received.includes('ping')]).toEqual([full, isPinged]);
    probe.close();
  }
});

test('a replica names its master, and its link is up', () => {
  const status = parseRedisInfo(read('replica'));
  expect(status).toMatchObject({ role: 'slave', link: 'up', replicas: [] });
  expect(status.masterAddress).toMatch(/^172\.28\.3\.\d:6379$/);
  expect(status.offset).toBeGreaterThan(0);
});

test('a disconnected replica keeps its own offset, and an unset memory limit is null', () => {
  const status = parseRedisInfo(read('link-down'));
  expect(status).toMatchObject({
    link: 'down',
    hasNeverLinked: true,
    masterAddress: '127.0.0.1:6391',
    offset: 1,
    maxMemoryBytes: null,
    keys: 0,
  });
});

test('reports that Redis is loading its data', () => {
  expect(parseRedisInfo(read('after-source-loading')).loading).toBe(true);
});

test('sums the keys of all databases', () => {
  const info = 'role:master\r\ndb0:keys=12,expires=3,avg_ttl=0\r\ndb7:keys=30,expires=0,avg_ttl=0,subexpiry=0\r\n';
  expect(parseRedisInfo(info).keys).toBe(42);
});

test('rejects INFO output without a role as an invalid response', () => {
  expect(() => parseRedisInfo('redis_version:8.0.2\r\n', 'redis1')).toThrow(
    expect.objectContaining(errorWithCode('garbage', 'redis1')),
  );
});

test('each poll is a single socket write over a persistent connection', async () => {
  const server = await startRedis(([name]) => (name === 'info' ? read('master') : 'OK'));
  const probe = openRedisProbe(accessTo(server.port), 1000);
  await probe.query();
  const before = server.writes();
  await probe.query();
  await probe.query();
  expect(server.writes() - before).toBe(2);
  expect(server.connects()).toBe(1);
  probe.close();
  await expect.poll(server.open).toBe(0);
});

test.each([
  ['NOAUTH Authentication required.', 'unauthorized.no-password', 'redis1'],
  ["NOPERM User x has no permissions to run the 'info' command", 'unauthorized'],
  ['LOADING Redis is loading the dataset in memory', 'rejected'],
  ['ERR max number of clients reached', 'rejected'],
] as const)('%s is %s', async (text, code, message: string = text) => {
  const server = await startRedis(() => new Error(text));
  const probe = openRedisProbe(accessTo(server.port), 1000);
  await expect(probe.query()).rejects.toMatchObject(errorWithCode(code, message));
  probe.close();
});

test('sends the password first, and reports a wrong one as unauthorized', async () => {
  const commands: string[][] = [];
  const server = await startRedis((command) => {
    commands.push([...command]);
    return command[0] === 'auth' ? new Error('WRONGPASS invalid username-password pair or user is disabled.') : 'OK';
  });
  const credentials = { username: null, password: 'wrong' };
  const probe = openRedisProbe(accessTo(server.port, 'redis', { credentials }), 1000);
  await expect(probe.query()).rejects.toMatchObject({ kind: 'unauthorized' });
  expect(commands[0]).toEqual(['auth', 'wrong']);
  probe.close();
});

test('ignores a password that Redis does not require, without writing to the console', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  const server = await startRedis(([name]) => {
    if (name === 'info') return read('master');
    return name === 'auth'
      ? new Error('ERR AUTH <password> called without any password configured for the default user. Are you sure?')
      : 'OK';
  });
  const credentials = { username: null, password: 'needless' };
  const probe = openRedisProbe(accessTo(server.port, 'redis', { credentials }), 1000);
  expect((await probe.query()).role).toBe('master');
  expect(warn).not.toHaveBeenCalled();
  warn.mockRestore();
  probe.close();
});

test.each([
  ['Redis 6.2, which accepts only one', '6.2.6', false, [0, 0, 0]],
  ['Redis 7.0', '7.0.0', true, [0, 8, 8]],
  ['a server that reports Redis 7 but accepts only one', '7.2.0', false, [0, 8, 0, 0]],
])('selects the sections of INFO for %s', async (_, version, acceptsSeveral, expected) => {
  const sectionCounts: number[] = [];
  const server = await startRedis((command) => {
    if (command[0] !== 'info') return 'OK';
    sectionCounts.push(command.length - 1);
    if (command.length > 2 && !acceptsSeveral) return new Error('ERR syntax error');
    return read('replica').replace(/redis_version:[\d.]+/, `redis_version:${version}`);
  });
  const probe = openRedisProbe(accessTo(server.port), 1000);
  for (let poll = 0; poll < 3; poll++) expect((await probe.query()).role).toBe('slave');
  expect(sectionCounts).toEqual(expected);
  probe.close();
});

test('reconnects if the server closed the connection between two polls', async () => {
  const server = await startRedis(([name]) => (name === 'info' ? read('master') : 'OK'));
  const probe = openRedisProbe(accessTo(server.port), 1000);
  await probe.query();
  server.drop();
  await expect.poll(server.open).toBe(0);
  await expect.poll(async () => (await probe.query()).role).toBe('master');
  expect(server.connects()).toBe(2);
  probe.close();
});
