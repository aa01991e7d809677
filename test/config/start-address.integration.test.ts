// Real servers run as plain processes, and paws-top gets the address of only one of them.

import { randomInt } from 'node:crypto';
import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseStartAddress } from '../../source/config/start-address.ts';
import type { DrillReport } from '../../source/model/drills/report.ts';
import type { Report } from '../../source/model/report.ts';
import { clustersIn } from '../../source/stack/clusters.ts';
import type { Diagnosis } from '../../source/systems/contract/diagnosis/check.ts';
import { discoverFromAddresses } from '../../source/systems/find/start-address.ts';
import { runCli } from '../helpers/cli.ts';
import { postgresBin } from '../helpers/postgres-server.ts';
import { ensureDebianPackages } from '../helpers/programs.ts';
import { cli, openTerminal } from '../helpers/pty.ts';
import { eventually } from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';
import { stopPostgres } from '../systems/versions/patroni-cluster.ts';
import { sendCommand, startRedis, startReplicationSet } from '../systems/versions/redis-servers.ts';
import { createServers, freePorts, password, startEtcd } from '../systems/versions/servers.ts';

type Env = Readonly<Record<string, string>>;

const servers = createServers();
afterAll(servers.stop);
const stateFolder = join(servers.folder, 'state');
const baseEnv = { HOME: servers.folder, XDG_STATE_HOME: stateFolder, DOCKER_HOST: 'unix:///nonexistent' };
const run = (args: readonly string[], env: Env = {}) =>
  runCli(args, { env: { ...baseEnv, ...env }, timeoutMs: 100_000 });
const json = async <T = Report>(args: readonly string[], env: Env = {}): Promise<T> => {
  const { stdout, stderr } = await run([...args, '--json'], env);
  if (stdout === '') throw new Error(stderr);
  return JSON.parse(stdout);
};
const healthy = (args: readonly string[], env: Env = {}) => json(['status', '--wait', '--timeout', '60', ...args], env);
const namesIn = (part: { members: readonly { name: string }[] } | null) => part?.members.map(({ name }) => name).sort();

function writePrivate(name: string, text: string): string {
  const path = servers.write(name, text);
  chmodSync(path, 0o600);
  return path;
}

describe('Patroni', () => {
  // Each member has a loopback address of its own, so that all can use the default port of the REST API.
  const network = `127.${randomInt(1, 255)}.${randomInt(255)}`;
  const hosts = { pg1: `${network}.1`, pg2: `${network}.2`, pg3: `${network}.3` };
  const fileOf = (name: string) => join(servers.folder, `${name}.yml`);
  let [etcdPort, port] = [0, 0];

  beforeAll(async () => {
    await ensureDebianPackages('postgresql-15', 'patroni', 'python3-etcd');
    [etcdPort = 0] = await startEtcd(servers, { from: 'bookworm', version: '3.4' }, 1);
    [port = 0] = await freePorts(1);
    const waitFor = (url: string) => eventually(async () => (await fetch(url)).ok || null, 100_000);
    await waitFor(`http://127.0.0.1:${etcdPort}/health`);
    for (const [name, host] of Object.entries(hosts)) {
      const data = join(servers.folder, name);
      const configuration = {
        ...{ scope: 'metal', name, etcd3: { hosts: `127.0.0.1:${etcdPort}` } },
        restapi: {
          listen: `${host}:8008`,
          connect_address: `${host}:8008`,
          authentication: { username: 'api', password },
        },
        bootstrap: { dcs: { loop_wait: 1, synchronous_mode: true }, initdb: ['no-sync'] },
        postgresql: {
          ...{
            listen: `${host}:${port}`,
            connect_address: `${host}:${port}`,
            data_dir: data,
            pgpass: `${data}.pgpass`,
          },
          ...{ bin_dir: postgresBin, basebackup: ['no-sync', { checkpoint: 'fast' }] },
          parameters: { unix_socket_directories: '', fsync: 'off' },
          pg_hba: ['host all all 127.0.0.0/8 md5', 'host replication all 127.0.0.0/8 md5'],
          authentication: {
            superuser: { username: 'postgres', password },
            replication: { username: 'copier', password },
          },
        },
      };
      servers.start(name, ['patroni', servers.write(`${name}.yml`, JSON.stringify(configuration))]);
      servers.afterStop(() => stopPostgres(data));
      if (name === 'pg1') await waitFor(`http://${host}:8008/primary`);
    }
    for (const host of [hosts.pg2, hosts.pg3]) await waitFor(`http://${host}:8008/replica`);
  });

  const ways: Readonly<Record<string, () => [args: string[], env: Env, hasEtcd: boolean]>> = {
    'its REST API, PGPASSWORD and ETCDCTL_ENDPOINTS': () => [
      [`http://${hosts.pg2}:8008`],
      { PGPASSWORD: password, ETCDCTL_ENDPOINTS: `http://127.0.0.1:${etcdPort}` },
      true,
    ],
    'its REST API and PATRONICTL_CONFIG_FILE': () => [
      [`http://${hosts.pg2}`],
      { PATRONICTL_CONFIG_FILE: fileOf('pg1') },
      true,
    ],
    'its PostgreSQL and a password file': () => [
      [`postgres://postgres@${network}.4:${port},${hosts.pg3}:${port}/postgres`],
      { PGPASSFILE: writePrivate('pgpass', `${hosts.pg3}:${port}:*:postgres:${password}\n`) },
      false,
    ],
    'a libpq service': () => [
      ['postgres://?service=metal'],
      { PGSERVICEFILE: writePrivate('services', `[metal]\nhost=${hosts.pg1}\nport=${port}\npassword=${password}\n`) },
      false,
    ],
    'its configuration file': () => [['--patroni-config', fileOf('pg3')], {}, true],
  };

  test.for(Object.entries(ways))('the whole cluster is found from %s', async ([, way]) => {
    const [args, env, hasEtcd] = way();
    const { stack, verdict, patroni, etcd } = await healthy(args, env);
    const reasons = hasEtcd ? [] : [expect.objectContaining({ code: 'patroni.tolerance-unknown' })];
    expect({ stack, verdict, etcd: namesIn(etcd) }).toEqual({
      ...{ stack: 'metal', verdict: { level: 'ok', reasons } },
      etcd: hasEtcd ? ['etcd1'] : undefined,
    });
    expect(patroni?.members.map(({ name, postgres }) => `${name} ${postgres.reading}`)).toEqual([
      'pg1 ok',
      'pg2 ok',
      'pg3 ok',
    ]);
  });

  test('the credentials of another cluster’s configuration are not used', async () => {
    const other = servers.write('other.yml', readFileSync(fileOf('pg1'), 'utf8').replace('metal', 'other'));
    const { patroni, etcd } = await json(['status', `http://${hosts.pg1}`], { PATRONICTL_CONFIG_FILE: other });
    expect([etcd, patroni?.members[0]?.postgres.reading]).toEqual([null, 'failed']);
    const { verdict } = await json(['status', '--patroni-config', other]);
    expect(verdict.reasons).toMatchObject([{ code: 'engine.invalid-config', text: expect.stringContaining('metal') }]);
  });

  test('a switchover without the login of the REST API is not run, and its plan says so', async () => {
    const args = ['drill', 'patroni-switchover', '--yes-remote', `http://${hosts.pg1}:8008`];
    const env = { PGPASSWORD: password };
    expect(await json([...args, '--dry-run'], env)).toMatchObject({ missingCodes: ['precondition.not-permitted'] });
    expect(await json<DrillReport>(args, env)).toMatchObject({
      verdict: 'not-run',
      codes: ['precondition.not-permitted'],
      why: expect.stringContaining('http://USER:PASSWORD@'),
    });
  });

  test('a switchover is measured without a view of the DCS, and no password is stored', async () => {
    const args = [`http://api:${password}@${hosts.pg1}:8008`];
    const env = { PGPASSWORD: password };
    const report = await json<DrillReport>(['drill', 'patroni-switchover', '--yes-remote', ...args], env);
    expect(report, report.why).toMatchObject({
      verdict: 'passed',
      systems: [{ leaderBefore: 'pg1', writes: { lost: 0 }, phases: { electedMs: expect.any(Number) } }],
    });
    expect(await json<Diagnosis>(['doctor', ...args], env)).toMatchObject({ stack: 'metal' });
    const files = readdirSync(stateFolder, { recursive: true, withFileTypes: true });
    const texts = files.map(
      (file) => `${file.name} ${file.isFile() ? readFileSync(join(file.parentPath, file.name)) : ''}`,
    );
    expect(texts.join()).toContain('patroni-switchover');
    expect(texts.join()).not.toContain(password);
  });

  test('the screen keeps working when the first member dies, and its file still leads to the others', async () => {
    const begun = performance.now();
    const env = { ...baseEnv, PGPASSWORD: password };
    const terminal = openTerminal({ command: process.execPath, args: [cli, `http://${hosts.pg1}:8008`], env });
    onTestFinished(() => terminal.close());
    await terminal.waitFor(/pg3.*streaming|pg2.*streaming/, 30_000);
    checkSpeedGoal('showing a cluster from one address', performance.now() - begun, 2_000);
    await servers.kill('pg1');
    await terminal.waitFor(/DEGRADED/, 30_000);
    await terminal.waitFor(/pg1 .*connection refused/, 30_000);
    await terminal.waitFor(/leader pg[23] · writable/, 30_000);
    const { patroni } = await json(['status', '--patroni-config', fileOf('pg1')]);
    expect(namesIn(patroni)).toEqual(expect.arrayContaining(['pg2', 'pg3']));
  });
});

describe('Redis', () => {
  const build = { title: 'Redis', build: { from: 'trixie', version: '8.0' } } as const;
  const env = { REDISCLI_AUTH: password };
  const at = (...ports: number[]) => ports.map((port) => `127.0.0.1:${port}`).sort();
  let set: Awaited<ReturnType<typeof startReplicationSet>>;
  beforeAll(async () => {
    set = await startReplicationSet(servers, build);
  });

  test.for(['master', 'replica', 'sentinel'] as const)('all nodes and Sentinels are found from a %s', async (role) => {
    const port = { master: set.master, replica: set.replicas[0], sentinel: set.sentinels[0] }[role];
    const { stack, verdict, redis, sentinel } = await healthy([`redis://127.0.0.1:${port}`], env);
    expect([stack, verdict.level, redis?.canLose]).toEqual(['shop', 'ok', 2]);
    expect([namesIn(redis), namesIn(sentinel)]).toEqual([at(set.master, ...set.replicas), at(...set.sentinels)]);
  });

  test('the forms for Sentinel and Valkey lead to the same set, which is listed once', async () => {
    const addresses = [
      `redis+sentinel://:${password}@${at(...set.sentinels)}/shop/0`,
      `valkey://127.0.0.1:${set.master}/1`,
    ];
    const { stack, verdict, redis } = await healthy(addresses, env);
    expect([stack, verdict.level, namesIn(redis)]).toEqual(['shop', 'ok', at(set.master, ...set.replicas)]);
  });

  test('two sets with the same name are both watched', async () => {
    const others = createServers();
    onTestFinished(others.stop);
    const other = await startReplicationSet(others, build);
    const addresses = [set, other].map(({ sentinels }) => `redis://127.0.0.1:${sentinels[0]}/shop`);
    const clusters = clustersIn(await healthy(addresses, env), 'redis');
    const names = clusters.flatMap(({ report }) => namesIn(report));
    expect(names.sort()).toEqual(at(set.master, ...set.replicas, other.master, ...other.replicas));
  });

  test('the read-only accounts of the manual are enough to watch, and a switchover names the refused command', async () => {
    const manual = readFileSync(join(import.meta.dirname, '../../source/manual/security.md'), 'utf8');
    const rulesFor = (system: string) => {
      const row = manual.split('\n').find((line) => line.startsWith(`| ${system} | \`ACL SETUSER`)) ?? '';
      return /paws_watch on >… ([^`]+)/.exec(row)?.[1]?.replaceAll('\\|', '|');
    };
    const nodes = [set.master, ...set.replicas];
    for (const port of nodes) await sendCommand(port, `acl setuser paws_watch on >w ${rulesFor('Redis')}`);
    for (const port of set.sentinels) await sendCommand(port, `acl setuser paws_watch on >w ${rulesFor('Sentinel')}`);
    for (const port of [set.replicas[0], set.sentinels[0]]) {
      const { verdict, redis, sentinel } = await healthy([`redis://paws_watch:w@127.0.0.1:${port}`]);
      expect([verdict, namesIn(redis), namesIn(sentinel)]).toEqual([
        { level: 'ok', reasons: [] },
        ...[at(...nodes), at(...set.sentinels)],
      ]);
    }
    const address = `redis://paws_watch:w@127.0.0.1:${set.master}`;
    const { code, stdout, stderr } = await run(['drill', 'redis-switchover', '--yes-remote', address]);
    expect(code).not.toBe(0);
    expect(stdout + stderr).toMatch(/NOPERM/);
    expect((await healthy([address])).redis?.master).toBe(at(set.master)[0]);
  });

  test('a Sentinel with several masters needs a name, and a set without Sentinels is found from its replica', async () => {
    const [master = 0, replica = 0] = await freePorts(2);
    await startRedis(servers, build, master, ['save ""', 'repl-diskless-sync-delay 0']);
    await startRedis(servers, build, replica, [`replicaof 127.0.0.1 ${master}`, `masterauth ${password}`]);
    const { redis, sentinel } = await healthy([`redis://:${password}@localhost:${replica}`]);
    expect([namesIn(redis)?.length, redis?.master, sentinel]).toEqual([2, ...at(master), null]);

    const [port = 0] = set.sentinels;
    await sendCommand(port, `sentinel monitor other 127.0.0.1 ${master} 1`);
    await sendCommand(port, `sentinel set other auth-pass ${password}`);
    const { verdict } = await json(['status', `redis://127.0.0.1:${port}`], env);
    expect(verdict.reasons).toMatchObject([{ code: 'engine.invalid-config', text: expect.stringMatching(/other/) }]);
    const named = await healthy([`redis://127.0.0.1:${port}/shop`], env);
    expect([named.verdict, namesIn(named.redis)]).toEqual([
      { level: 'ok', reasons: [] },
      at(set.master, ...set.replicas),
    ]);
  });

  test('a replica that is added later is found, and no server is listed twice', async () => {
    const [master = 0, first = 0, second = 0] = await freePorts(3);
    const addReplica = async (port: number) => {
      await startRedis(servers, build, port, [`replicaof 127.0.0.1 ${master}`, `masterauth ${password}`]);
      await eventually(async () => String(await sendCommand(master, 'info')).includes(`port=${port},`) || null, 30_000);
    };
    await startRedis(servers, build, master, ['save ""', 'repl-diskless-sync-delay 0']);
    await addReplica(first);
    const address = parseStartAddress(`redis://:${password}@localhost:${master}`);
    const discover = async () => namesIn((await discoverFromAddresses([address], null)).topology);
    expect(await discover()).toEqual([...at(first), `localhost:${master}`]);
    await addReplica(second);
    await servers.kill(String(first));
    const now = performance.now.bind(performance);
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + 30_000);
    onTestFinished(() => clock.mockRestore());
    await expect.poll(discover, { timeout: 20_000 }).toEqual([...at(first, second), `localhost:${master}`]);
  });

  test('a wrong password and a closed port are reported, without the password', async () => {
    const [closed] = await freePorts(1);
    for (const port of [set.master, closed]) {
      const { code, stdout, stderr } = await run(['status', `redis://:hunter2@127.0.0.1:${port}`]);
      expect([code, stdout]).toEqual([3, expect.stringContaining(`127.0.0.1:${port}`)]);
      expect(stdout + stderr).not.toContain('hunter2');
    }
  });
});
