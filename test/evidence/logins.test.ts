import { expect, test } from 'vitest';
import type { InspectionContext } from '../../source/systems/contract/diagnosis/inspection.ts';
import {
  findApplicationLogins,
  listPostgresPorts,
  parseLogins,
} from '../../source/systems/postgres/inspection/logins.ts';

const login = { role: 'shop', database: 'orders', password: 'p@ss' };

test.each([
  [
    { DATABASE_URL: 'postgresql://shop:p%40ss@a:5432,b/orders?sslmode=prefer' },
    { ...login, hosts: ['a:5432', 'b'], options: { sslmode: 'prefer' } },
  ],
  [
    { DSN: "host=a user=shop password='p@ss' dbname=orders sslmode=require", PGSSLMODE: 'allow', PGREQUIREAUTH: 'md5' },
    { ...login, hosts: ['a'], options: { sslmode: 'require', require_auth: 'md5' } },
  ],
  [
    { URL: 'jdbc:postgresql://a/orders?user=shop&password=p%40ss&ssl=true&channelBinding=require' },
    { ...login, hosts: ['a'], options: { sslmode: 'verify-full', channel_binding: 'require' } },
  ],
  [
    { DB_HOST: 'a', DB_USER: 'shop', DB_PASS: 'p@ss', DB_NAME: 'orders', DB_SSL_MODE: 'verify-ca', DB_SSL: 'true' },
    { ...login, hosts: ['a'], options: { sslmode: 'verify-ca' } },
  ],
  [{ URL: 'postgresql+psycopg://shop@a' }, { role: 'shop', database: 'shop', password: null, hosts: ['a'] }],
  [{ URL: 'postgres://shop:100%@a/orders' }, { ...login, password: '100%', hosts: ['a'] }],
  [
    { PGHOST: 'a,b', PGPORT: '6432', PGUSER: 'shop', PGPASSWORD: 'p@ss', PGDATABASE: 'orders' },
    { ...login, hosts: ['a:6432', 'b:6432'] },
  ],
  [
    { APP_DB_HOST: 'a', APP_DB_USERNAME: 'shop', APP_DB_PASS: 'p@ss', APP_DB_NAME: 'orders' },
    { ...login, hosts: ['a'] },
  ],
])('%j is a login', (env, expected) => {
  expect(parseLogins(env)).toEqual([expected]);
});

test.each([
  { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: 'p@ss', POSTGRES_DB: 'orders' },
  { REDIS_HOST: 'a', REDIS_USER: 'shop', REDIS_PASSWORD: 'p@ss', REDIS_DB: '0' },
  { URL: 'mysql://shop:pass@a/orders' },
])('%j is not a login to a known PostgreSQL host', (env) => {
  expect(parseLogins(env)).toEqual([]);
});

test.each([
  ['db1', 1],
  ['db1:5432', 1],
  ['other,db1', 1],
  ['db1:6432', 0],
  ['other', 0],
])("an application's password for %s is used on the PostgreSQL of db1 %d times", (hosts, count) => {
  const member = { system: 'patroni', name: 'db1', container: '', aliases: [] };
  const stack = {
    logins: [],
    access: [{ member, postgres: { endpoint: { via: 'address', host: '127.0.0.1', port: 5_432 } } }],
    containers: [{ container: { name: 'app', state: 'running' }, env: { URL: `postgres://shop:pass@${hosts}/shop` } }],
  } as unknown as InspectionContext;
  expect(findApplicationLogins(listPostgresPorts(stack), stack)).toHaveLength(count);
});
