import { expect, test } from 'vitest';
import { readClientSettings } from '../../../source/config/clients/variables.ts';
import { buildRelayVariables } from '../../../source/rehearsal/relay/variables.ts';

const postgres = {
  system: 'postgres',
  target: { server: { host: '127.0.0.1', port: 5_432 } },
  address: { host: 'relay', port: 8 },
  variables: { DATABASE_URL: 'postgres://relay:8/test', PGHOST: 'relay', PGDATABASE: 'test' },
};
const redis = {
  system: 'redis',
  target: { server: { host: 'cache', port: 6_379 } },
  address: { host: 'relay', port: 9 },
  variables: { REDIS_URL: 'redis://relay:9' },
};
const relays = [postgres, redis];
const usual = { ...postgres.variables, ...redis.variables };

test.each([
  [
    'DATABASE_URL',
    'postgresql+asyncpg://a:b@localhost/shop?schema=x',
    'postgresql+asyncpg://a:b@relay:8/shop?schema=x',
  ],
  ['REDIS_URL', 'redis://cache/3', 'redis://relay:9/3'],
  ['URL', 'db+postgresql://localhost/shop', 'db+postgresql://relay:8/shop'],
  ['URL', 'r2dbc:pool:postgresql://localhost/shop?maxSize=2', 'r2dbc:pool:postgresql://relay:8/shop?maxSize=2'],
  ['URL', 'postgis://a:b/c@localhost/shop', 'postgis://a:b%2Fc@relay:8/shop'],
  ['URL', '"ecto://a:$&@localhost/shop"', '"ecto://a:$&@relay:8/shop"'],
  [
    'DSN',
    "password='a port=1' host = localhost sslmode=require connect_timeout=2",
    "host=relay port=8 sslmode=disable password='a port=1' connect_timeout=2",
  ],
  [
    'ConnectionStrings__Shop',
    'Host=localhost;Port=5432;Password="a;Port=1";SSL Mode=Require;Database=shop;Command Timeout=2',
    'Host=relay;port=8;Password="a;Port=1";Database=shop;Command Timeout=2',
  ],
  ['DSN', 'pgsql:dbname=shop;host=localhost', 'pgsql:dbname=shop;host=relay;port=8'],
  ['ConnectionStrings__Redis', 'cache,password=a,ssl=true,syncTimeout=9', 'relay:9,password=a,syncTimeout=9'],
  ['REDIS_URI', 'cache:6379', 'relay:9'],
])('%s=%s keeps its login and its options', (name, value, expected) => {
  expect(buildRelayVariables(relays, { [name]: value })).toEqual({ ...usual, [name]: expected });
  expect(readClientSettings({ [name]: expected })).toMatchObject([{ servers: [{ host: 'relay' }] }]);
});

test.each([
  [
    { DB_HOST: 'localhost', DB_NAME: 'shop', DB_SSL: '1', DB_SSL_CA: 'ca.pem' },
    { DB_HOST: 'relay', DB_PORT: '8', DB_SSL: '0', DB_SSL_CA: undefined },
  ],
  [
    { GITEA__database__HOST: 'localhost:5432', GITEA__database__SSL_MODE: 'require' },
    { GITEA__database__HOST: 'relay:8', GITEA__database__SSL_MODE: 'disable' },
  ],
  [
    { REDIS_HOST: 'cache', REDIS_HOST_PORT: '6379', REDIS_CACHE_HOST: 'other', REDIS_CACHE_SSL_CA: 'ca.pem' },
    { REDIS_HOST: 'relay', REDIS_HOST_PORT: '9' },
  ],
  [{ db__host: 'localhost' }, { db__host: 'relay', db__port: '8' }],
  [
    { PGHOST: 'localhost', PGDATABASE: 'shop' },
    { PGPORT: '8', PGDATABASE: 'shop' },
  ],
  [{ DB_HOST: 'localhost', DB_CONNECTION: 'mysql' }, {}],
  [{ HOST: 'localhost', USER: 'me', PASSWORD: 'a' }, {}],
  [{ URL: 'postgres://localhost:5433/shop', DATABASE_URL: 'postgres://production/shop' }, {}],
])('%j gets %j', (env, changes) => {
  expect(buildRelayVariables(relays, env)).toStrictEqual({ ...usual, ...changes });
});

test.each([
  ['postgres://localhost/test', 'postgres://relay:8/test'],
  ['postgres://127.0.0.1/shop', 'postgres://relay:8/shop?schema=x'],
  ['localhost:5432', 'postgres://relay:8/shop?schema=x'],
])('with the typed address %s, DATABASE_URL is %s', (typed, expected) => {
  const env = { DATABASE_URL: 'postgres://localhost/shop?schema=x' };
  expect(buildRelayVariables(relays, env, [typed]).DATABASE_URL).toBe(expected);
});
