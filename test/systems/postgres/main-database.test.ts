import { expect, test } from 'vitest';
import type { MemberAccess } from '../../../source/model/access.ts';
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
  ['POSTGRES_DB', { POSTGRES_DB: 'app', POSTGRES_USER: 'shop' }, [url('keycloak')], 'app'],
  ['only POSTGRES_USER', { POSTGRES_USER: 'shop' }, [], 'shop'],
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
