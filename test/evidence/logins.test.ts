import { expect, test } from 'vitest';
import { parseLogins } from '../../source/systems/patroni/inspection/logins.ts';

const login = { role: 'shop', database: 'orders', password: 'p@ss' };

test.each([
  [{ DATABASE_URL: 'postgresql://shop:p%40ss@a:5432,b/orders?sslmode=prefer' }, { ...login, hosts: ['a:5432', 'b'] }],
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
