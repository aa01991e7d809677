import { expect, test } from 'vitest';
import type { MemberAccess } from '../../../source/model/access.ts';
import { findApplicationLogin } from '../../../source/systems/clients/application-database.ts';
import { findMainDatabase } from '../../../source/systems/postgres/main-database.ts';
import { containerWith } from '../../platform/containers.ts';

type Variables = Readonly<Record<string, string>>;

const credentials = { username: null, password: null };
const server: MemberAccess = {
  member: { name: 'db', system: 'postgres', container: 'shop-db-1', aliases: ['db'] },
  endpoint: null,
  credentials,
  postgres: { endpoint: null, credentials, database: 'postgres' },
  tls: false,
};
const container = (name: string, env: Variables, project = 'shop') =>
  containerWith({ container: { name, project }, env });
const url = (database: string, host = 'db'): Variables => ({ DATABASE_URL: `postgres://app@${host}:5432/${database}` });

test.each<[string, Variables, Variables[], string]>([
  ['nothing names one', {}, [], 'postgres'],
  ['POSTGRES_DB', { POSTGRES_DB: 'app', POSTGRES_USER: 'shop' }, [url('app'), url('keycloak')], 'app'],
  ["the application's own name", { POSTGRES_DB: 'chat' }, [{ POSTGRES_HOST: 'db', POSTGRES_DATABASE: 'live' }], 'live'],
  ['only POSTGRES_USER', { POSTGRES_USER: 'shop' }, [], 'shop'],
  ['POSTGRES_USER beside POSTGRES_DB=postgres', { POSTGRES_USER: 'shop', POSTGRES_DB: 'postgres' }, [], 'postgres'],
  ["Bitnami's user", { POSTGRES_USER: 'shop', BITNAMI_APP_NAME: 'postgresql' }, [], 'postgres'],
  ["the applications' URL", { POSTGRES_USER: 'shop' }, [url('shop_dev'), url('shop_dev')], 'shop_dev'],
  ['a group of variables', {}, [{ DB_HOST: 'db', DB_NAME: 'kutt', DB_USER: 'kutt' }], 'kutt'],
  ['an address for tests too', {}, [{ ...url('dev'), TEST_DATABASE_URL: 'postgres://db/test' }], 'dev'],
  ['applications that disagree', {}, [url('one'), url('two')], 'postgres'],
  ['another server', {}, [url('production', 'db.example.com')], 'postgres'],
])('%s', (_, variables, applications, expected) => {
  const containers = [
    container('shop-db-1', variables),
    ...applications.map((env, index) => container(`shop-web-${index}`, env)),
    container('other-web-1', url('other'), 'other'),
  ];
  expect(findMainDatabase([server], { access: [server], containers })).toBe(expected);
});

test.each([
  [['chat_production'], 'chat_production'],
  [['chat_production', 'chat_test'], 'chat'],
  [[], 'chat'],
])('an application that names no database, and is connected to %j', (databases, expected) => {
  const containers = [
    container('shop-db-1', { POSTGRES_DB: 'chat' }),
    container('shop-web-1', { POSTGRES_HOST: 'db' }),
  ];
  const usedDatabases = [
    ...databases.map((database) => ({ container: 'shop-db-1', database })),
    { container: 'shop-reports-1', database: 'reports' },
  ];
  expect(findMainDatabase([server], { access: [server], containers, usedDatabases })).toBe(expected);
});

test("an exporter's login is not the application's", () => {
  const findLogin = (service: string) => {
    const env = { DATA_SOURCE_NAME: 'postgresql://monitor:secret@db/postgres' };
    const client = containerWith({ container: { name: 'client', service, project: 'shop' }, env });
    return findApplicationLogin([server], { access: [server], containers: [container('shop-db-1', {}), client] });
  };
  expect([findLogin('web')?.username, findLogin('postgres-exporter')]).toEqual(['monitor', null]);
});
