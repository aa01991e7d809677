/** The containers are as the engine describes those of public images. test/platform/images runs some of them. */
import { describe, expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import { buildContextHashLabel } from '../../../source/platform/compose/shipped.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { discoverTopology } from '../../../source/systems/find/discovery.ts';
import { recogniseContainerRole } from '../../../source/systems/find/recognise.ts';
import { pgbouncerDiscovery } from '../../../source/systems/pgbouncer/discovery.ts';
import { libpqEnv } from '../../../source/systems/postgres/console.ts';
import { noControl } from '../../helpers/fake-control.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { containerWith } from '../../platform/containers.ts';

type Given = {
  readonly image: string;
  readonly argv: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly files?: Readonly<Record<string, string>>;
  readonly process?: string;
  readonly processEnv?: string;
  readonly listening?: readonly number[];
  readonly labels?: Readonly<Record<string, string>>;
};

const entrypoint = 'docker-entrypoint.sh';

async function discover(given: Given): Promise<{ access: MemberAccess; details: ContainerDetails }> {
  const { image, argv, env = {}, files = {}, process, processEnv, listening = [], labels = {} } = given;
  const processes = process === undefined ? [] : [{ owner: '0:0', argv: process.split(' ') }];
  const details = containerWith({ container: { image }, argv, env, workingDirectory: '/data', processes, labels });
  const engine: Platform = {
    ...(await fakeEngine([]).connect()),
    async readFile(_id, path) {
      const text = files[path];
      if (text === undefined) throw new StackError('rejected', 'no such file');
      return text;
    },
    listFolder: async () => [],
    listeningPorts: async () => listening,
    control: {
      ...noControl,
      command: async (_id, [program]) => ({
        exitCode: program === 'sh' && processEnv ? 0 : 1,
        output: processEnv ?? '',
      }),
    },
    endpoint: async (_details, port) => ({ via: 'published', host: '127.0.0.1', port }),
  };
  const [access = expect.fail('no member was found')] = (await discoverTopology(engine, [details], { project: null }))
    .access;
  return { access, details };
}

describe('PostgreSQL', () => {
  const official = { image: 'postgres:17', argv: [entrypoint, 'postgres'] };
  const bitnami = { image: 'bitnami/postgresql', argv: ['/opt/bitnami/scripts/postgresql/run.sh'] };

  test.each<[string, Given, string]>([
    ['only a password', { ...official, env: { POSTGRES_PASSWORD: 'pw' } }, 'postgres'],
    [
      "Bitnami's POSTGRES_USERNAME",
      { ...bitnami, env: { POSTGRES_USERNAME: 'shop', POSTGRES_PASSWORD: 'pw' } },
      'shop',
    ],
    [
      'variables that the official image ignores',
      {
        ...official,
        env: { PG_MAJOR: '17', POSTGRES_USERNAME: 'a', POSTGRESQL_PASSWORD: 'b', POSTGRES_PASSWORD: 'pw' },
      },
      'postgres',
    ],
    [
      'a login that a script exports',
      {
        image: 'postgres:17',
        argv: ['/start.sh'],
        process: 'postgres',
        processEnv: 'POSTGRES_USER=shop\0POSTGRES_PASSWORD=pw\0',
      },
      'shop',
    ],
  ])('with %s, the console and backups have the right login', async (_what, given, user) => {
    const { access, details } = await discover(given);
    expect(libpqEnv(access, details)).toMatchObject({ PGUSER: user, PGPASSWORD: 'pw' });
  });

  test.each([
    [5433, [5433]],
    [5432, [5432]],
    [5433, []],
  ])('with PGPORT=5433, the port is %i if the server listens on %j', async (port, listening) => {
    const { access } = await discover({ ...official, env: { PGPORT: '5433' }, listening });
    expect(access.endpoint?.port).toBe(port);
  });

  test.each(['timescale/timescaledb-ha:pg17', 'shop-db'])('%s with only options is never Patroni', (image) => {
    const ports = [5432, 8008, 8081].map((port) => ({ port, hostIp: null, hostPort: null }));
    const given = { argv: ['/docker-entrypoint.sh', '-c', 'fsync=off'], env: { PGDATA: '/pgdata' }, ports };
    const stopped = containerWith({ ...given, container: { image, state: 'exited', startedAt: null } });
    const processes = [{ owner: '0:0', argv: ['postgres', '-c', 'fsync=off'] }];
    const started = containerWith({ ...given, container: { image, startedAt: Date.now() }, processes });
    expect([stopped, started].map(recogniseContainerRole)).toEqual(['postgres', 'postgres']);
  });
});

describe('Redis', () => {
  const official = (...args: string[]) => ({
    image: 'redis:7',
    argv: [entrypoint, ...args],
    process: 'redis-server *:6379',
  });
  const conf = 'requirepass pw';

  test.each<[string, Given]>([
    ['options as the command', official('--requirepass', 'pw')],
    ['options of a stopped container', { image: 'redis:7', argv: [entrypoint, '--requirepass', 'pw'] }],
    ['a file as the command', { ...official('/conf/test.conf'), files: { '/conf/test.conf': conf } }],
    ['a relative file', { ...official('my.conf'), files: { '/data/my.conf': conf } }],
    ['a file without .conf', { ...official('redis-server', '/run/secrets/c'), files: { '/run/secrets/c': conf } }],
    ['an option and its value in one argument', official('redis-server', '--requirepass "pw"')],
    ['an ACL rule in the options', official('--user', 'default', 'on', '>pw', '~*', '+@all')],
    ['VALKEY_EXTRA_FLAGS', { ...official('valkey-server'), env: { VALKEY_EXTRA_FLAGS: '--requirepass pw' } }],
    ['REDIS_ARGS', { ...official(), argv: ['/entrypoint.sh'], env: { REDIS_ARGS: '--save 60 1 --requirepass pw' } }],
    ["Redis Stack's file", { ...official(), argv: ['/entrypoint.sh'], files: { '/redis-stack.conf': conf } }],
  ])('the password is found in %s', async (_what, given) => {
    expect((await discover(given)).access.credentials.password).toBe('pw');
  });

  test("an application's REDIS_PORT does not hide the port on which the server listens", async () => {
    const { access } = await discover({ ...official('redis-server'), env: { REDIS_PORT: '16379' }, listening: [6379] });
    expect(access.endpoint?.port).toBe(6379);
  });

  test('the process title tells the port from that of another program', async () => {
    const given = { image: 'redis/redis-stack', argv: ['/entrypoint.sh'], process: 'redis-server *:6380' };
    const files = { '/etc/redis/redis.conf': 'port 6379' };
    expect((await discover({ ...given, files, listening: [6380, 8001] })).access.endpoint?.port).toBe(6380);
  });
});

describe('Patroni', () => {
  test.each([
    ['SPILO_CONFIGURATION', { process: 'python3 /usr/bin/patroni /home/postgres/postgres.yml' }],
    ['SPILO_CONFIGURATION', {}],
    ['PATRONI_CONFIGURATION', {}],
  ])("with %s and %j, Spilo's generated file is read", async (variable, more) => {
    const generated = `restapi: { listen: ":8008", certfile: /c.pem }
postgresql: { authentication: { superuser: { username: postgres, password: zalando } } }`;
    const { access } = await discover({
      image: 'zalando/spilo-17',
      argv: ['/bin/sh', '/launch.sh', 'init'],
      env: { SCOPE: 'demo', [variable]: 'bootstrap: {}' },
      files: { '/home/postgres/postgres.yml': generated },
      ...more,
    });
    expect(access).toMatchObject({ tls: true, postgres: { credentials: { password: 'zalando' } } });
  });

  test.each([
    ['ctl: { authentication: { username: ops, password: "p:w" } }\nrestapi: { auth: "a:b" }', {}],
    ['ctl: { auth: "ops:p:w" }', {}],
    ['restapi: { auth: "ops:p:w" }', {}],
    ['restapi: { auth: "a:b" }', { PATRONI_CTL_USERNAME: 'ops', PATRONI_CTL_PASSWORD: 'p:w' }],
  ])('the REST login is that of patronictl, with %j and %j', async (text, env) => {
    const { access } = await discover({ image: 'db', argv: ['patroni', '/p.yml'], env, files: { '/p.yml': text } });
    expect(access.credentials).toEqual({ username: 'ops', password: 'p:w' });
  });
});

test.each([
  [['--config-file', '/data/etcd.yml', '--listen-client-urls=http://0.0.0.0:1'], {}],
  [['--config-file=etcd.yml'], { ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:1' }],
  [[], { ETCD_CONFIG_FILE: '/data/etcd.yml', ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:1' }],
])('etcd with a file ignores %j and %j', async (args, env) => {
  const files = { '/data/etcd.yml': 'listen-client-urls: https://0.0.0.0:2479' };
  const { access } = await discover({ image: 'etcd', argv: ['etcd', ...args], env, files });
  expect(access).toMatchObject({ tls: true, endpoint: { port: 2479 } });
});

test.each([
  ['an empty auth_file', 'auth_type = trust', '', false],
  ['only an application in auth_file', '', '"shop" "pw"', false],
  ['an administrator whose password is unknown', '', '"ops" "SCRAM-SHA-256$4096:x"', true],
  ['an unreadable auth_file', '', null, true],
  ['users from a query', 'auth_user = lookup', '', true],
  ['no authentication', 'auth_type = any', '', true],
])('with %s (%j, %j), whether PgBouncer can be queried is %s', async (_what, setting, users, canBeQueried) => {
  const ini = `[pgbouncer]\nauth_file = /users\nadmin_users = postgres, ops\n${setting}`;
  const given = { args: ['/p.ini'], env: {} };
  const file = await pgbouncerDiscovery.readConfigFile(given, async (path) => (path === '/users' ? users : ini));
  expect(pgbouncerDiscovery.listenConfig({ ...given, file }) !== null).toBe(canBeQueried);
});

test("the port of the included Patroni's start script is not taken for its API", async () => {
  const starting = { image: 'paws-top/patroni', argv: ['/etc/patroni/start'], env: { PATRONI_NAME: 'patroni2' } };
  const labels = { 'paws-top.system': 'patroni', [buildContextHashLabel]: 'abc' };
  const { access } = await discover({ ...starting, labels, listening: [8007] });
  expect(access.endpoint?.port).toBe(8008);
});
