import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readClientSettings } from '../../../source/config/clients/variables.ts';
import { loadEnvFile } from '../../../source/platform/static/env-addresses.ts';

function load(env: object): Promise<readonly string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-variables-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const lines = Object.entries(env).map(([name, value]) => `${name}='${value}'\n`);
  writeFileSync(join(folder, '.env'), lines.join(''));
  return loadEnvFile(join(folder, '.env'), {});
}

test.each([
  { POSTGRES_URL: 'postgres://me:p%40ss@db:5433/shop' },
  {
    DB_CONNECTION: 'pgsql',
    DB_HOST: 'db',
    DB_PORT: '5433',
    DB_USERNAME: 'me',
    DB_PASSWORD: 'p@ss',
    DB_DATABASE: 'shop',
  },
  { SQL_HOST: 'db', SQL_PORT: '5433', SQL_USER: 'me', SQL_PASSWORD: 'p@ss', SQL_DATABASE: 'shop' },
  { A__database__HOST: 'db:5433', A__database__USER: 'me', A__database__PASSWD: 'p@ss', A__database__NAME: 'shop' },
  {
    SPRING_DATASOURCE_URL: 'jdbc:postgresql://db:5433/shop',
    SPRING_DATASOURCE_USERNAME: 'me',
    SPRING_DATASOURCE_PASSWORD: 'p@ss',
  },
  { ConnectionStrings__Default: 'Host=db;Port=5433;User ID=me;Password="p@ss";Database=shop' },
])('%j is understood in a container and in a file', async (env) => {
  const servers = [{ host: 'db', port: 5_433 }];
  expect(readClientSettings(env)).toMatchObject([{ servers, user: 'me', password: 'p@ss', database: 'shop' }]);
  expect(await load(env)).toEqual(['postgres://me:p%40ss@db:5433/shop']);
});

test.each([
  [{ REDIS_HOST: 'cache', REDIS_PASSWORD: 'null' }, 'redis://cache/'],
  [{ BROKER: 'rediss://:pw@cache/1?ssl_cert_reqs=required' }, 'rediss://:pw@cache/1?ssl_cert_reqs=required'],
  [{ ConnectionStrings__Redis: 'cache:6380,password=pw,ssl=true' }, 'redis://:pw@cache:6380/?ssl=true'],
  [{ REDIS_SENTINEL_NODES: 'a:1,b:2', REDIS_SENTINEL_MASTER: 'main' }, 'redis+sentinel://a:1,b:2/main'],
  [{ REDIS_HOST: 'a', REDIS_INSECURE_SKIP_TLS_VERIFY: 'false' }, 'redis://a/'],
  [{ REDIS_HOST: 'a', REDIS_AUTH: 'pw', REDIS_TLS_ENABLED: 'false', REDIS_TLS_CA: '/ca' }, 'redis://:pw@a/'],
  [{ REDIS_HOST: 'a', REDIS_AUTH: 'false', REDIS_USE_TLS: 'true', REDIS_SSL: 'no' }, 'redis://a/?ssl=true'],
  [{ REDIS_HOST: 'a', REDIS_CACHE_HOST: 'a', REDIS_CACHE_SSL: 'true' }, 'redis://a/'],
  [{ REDIS_HOST: 'a', REDIS_HOST_PORT: '7', REDIS_HOST_PASSWORD: 'pw' }, 'redis://:pw@a:7/'],
  [{ REDIS_URL: 'redis://default@a', REDIS_PASSWORD: 'p$&' }, 'redis://default:p%24%26@a'],
  [{ REDIS_URI: 'redis://default@a', REDIS_PASSWORD: 'pw' }, 'redis://default:pw@a'],
  [{ REDIS_URL: 'redis://old@a', REDIS_PASSWORD: 'pw' }, 'redis://old@a'],
  [{ REDIS_URI: 'redis:6379' }, 'redis://redis:6379/'],
  [{ BROKER: 'sentinel://:pw@a:1/0;sentinel://:pw@b:2/0' }, 'redis+sentinel://a:1,b:2/'],
  [{ DB_HOST: 'a', DB_AUTH_SCHEMA: 'auth', DB_ENCRYPTION_KEY: 'k' }, 'postgres://a/'],
  [{ POOLER_URL: 'ecto://me:pw@a/shop' }, 'postgres://me:pw@a/shop'],
  [{ HOST: 'a', USER: 'me', PASSWORD: 'pw', SSL_CERT_FILE: '/ca' }, 'postgres://me:pw@a/'],
  [{ HOST: 'web', USER: 'me', PASSWORD: 'pw', DB_HOST: 'a' }, 'postgres://a/'],
  [
    { KC_DB_URL_HOST: 'a', KC_DB_URL_DATABASE: 'k', KC_DB_USERNAME: 'me', KC_DB_PASSWORD: 'pw' },
    'postgres://me:pw@a/k',
  ],
  [{ DB_SERVER_HOST: 'a', POSTGRES_USER: 'me', POSTGRES_PASSWORD: 'pw', POSTGRES_DB: 'z' }, 'postgres://me:pw@a/z'],
])('%j is the address %s', async (env, address) => {
  expect(await load(env)).toEqual([address]);
});

test.each(['a@b', 'a/b', 'a#b', 'a?b', '12/a@b', '100%', 'a?b=c'])(
  'the unescaped password %s stays out of the address',
  (password) => {
    const expected = { password, servers: [{ host: 'db' }], database: 'shop', flaw: 'unescaped-password' };
    expect(readClientSettings({ URL: `postgres://me:${password}@db/shop?sslmode=disable` })).toMatchObject([expected]);
  },
);

test.each([
  [{ DB_SSL_CA: '/ca' }, 'ssl_ca'],
  [{ DB_SSL_DISABLED: 'false' }, 'ssl_disabled'],
  [{ DB_SSL: 'true', DB_SKIP_TLS_VERIFY: 'false' }, 'skip_tls_verify'],
  [{ DB_SSL: 'true', DB_SSL_HOSTNAME: 'db' }, 'ssl_hostname'],
])('%j may be a restriction, and is kept', (env, option) => {
  expect(readClientSettings({ DB_HOST: 'a', ...env })[0]?.options).toHaveProperty(option);
});

test('an @ in the query is no password', () => {
  expect(readClientSettings({ URL: 'jdbc:postgresql://db:5432/shop?user=a@b' })).toMatchObject([
    { user: 'a@b', password: null },
  ]);
});

test.each([
  { DB_CONNECTION: 'mysql', DB_HOST: 'db' },
  { KC_DB: 'mariadb', KC_DB_URL_HOST: 'db' },
  { HOST: '0.0.0.0', USER: 'me', PASSWORD: 'pw' },
  { MONGODB_HOST: 'db' },
  { REDIS_SERVICE_HOST: '10.0.0.1' },
  { QUEUE_REDIS_CONNECTION: 'default' },
  { ALLOWED_HOSTS: 'localhost', SMTP_HOST: 'mail', HOSTNAME: 'web' },
])('%j names no server', (env) => {
  expect(readClientSettings(env)).toEqual([]);
});

test('a file with several servers is refused, unless a standard variable chooses one', async () => {
  const env = { LIVE_URL: 'postgres://live/shop', TEST_URL: 'postgres://test/shop' };
  await expect(load(env)).rejects.toMatchObject({ code: 'usage.invalid-env-file' });
  expect(await load({ ...env, DATABASE_URL: env.TEST_URL })).toEqual([env.TEST_URL]);
});

test.each(['REDIS_SENTINEL_NAME', 'REDIS_SENTINEL_MASTER'])('%s is the master name for REDIS_SENTINELS', (name) => {
  expect(readClientSettings({ REDIS_SENTINELS: 's1:26379', [name]: 'cache' })).toMatchObject([{ database: 'cache' }]);
});
