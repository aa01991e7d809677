import { expect, test } from 'vitest';
import { memberAt } from '../../source/base/members.ts';
import { parseProjectFile } from '../../source/engine/project-file.ts';
import { listedStack } from '../../source/systems/find/listed.ts';

const parse = (text: string) =>
  parseProjectFile(text, '/srv/.paws-top.yaml', { PASSWORD: 'pa$$word', HOST: '10.0.0.9' });
const found = async (text: string) =>
  (await listedStack(parse(text))).access.map(({ member, endpoint, tls }) => [
    member.name,
    endpoint?.host,
    endpoint?.port,
    ...(tls === false ? [] : ['tls']),
  ]);

test('what is wrong is told without a part of a password', () => {
  const text = 'redis: { members: [a], password: "s3cr$et9" }';
  expect(() => parse(text)).toThrow(/redis.password names a variable that is not set; a \$ of its own is written \$\$/);
  expect(() => parse(text)).not.toThrow(/et9/);
});

test('nor of what a variable has put into the address of an application', () => {
  expect(() => parse('app: "shop:$PASSWORD@10.0.0.1"')).toThrow(/^(?!.*word).*http:\/\//);
});

test('a $ is written twice, and one in a variable stays as it is', () => {
  const settings = parse('redis: { members: [a], user: a$$b, password: $PASSWORD }').systems.redis?.settings;
  expect(settings).toEqual({ user: 'a$b', password: 'pa$$word' });
});

test('what has no value is not said', async () => {
  const said = parse('redis:\n  members: [10.0.0.1]\n  password:\n  user:\nservices:\n');
  expect((await listedStack(said)).access[0]?.credentials).toEqual({ username: null, password: null });
  expect(said.services).toEqual({});
});

test.each([
  ['services: [cache]', /services are names with a system each/],
  ['services: { cache: { system: redis, port: six } }', /services.cache.port is no port/],
  ['services: { cache: { system: redis, passwort: x } }', /services.cache.passwort is none of port, tls, user/],
  ['services: { cache: { system: redis, tls: maybe } }', /services.cache.tls is true or false/],
  ['services: { db: { system: patroni, postgres: 5433 } }', /services.db.postgres has settings of its own/],
  ['services:\n\tcache: redis', /line 2 begins with a tab/],
])('%s is refused in words', (text, why) => {
  expect(() => parse(text)).toThrow(why);
});

test('yes is true, as Python has it', () => {
  expect(parse('redis: { members: [a], tls: yes }').systems.redis?.settings).toEqual({ tls: true });
});

test('members at one address are told apart by their ports', async () => {
  expect(await found('redis: ["10.0.0.1:7001", "10.0.0.1:7002", "10.0.0.2:7001"]')).toEqual([
    ['10.0.0.1:7001', '10.0.0.1', 7001],
    ['10.0.0.1:7002', '10.0.0.1', 7002],
    ['10.0.0.2', '10.0.0.2', 7001],
  ]);
});

test('an address is taken in every form that it is written in', async () => {
  expect(
    await found('etcd: { members: { a: "fe80::1", b: "[fe80::2]:2479", c: "https://10.0.0.3:2379/", d: "$HOST" } }'),
  ).toEqual([
    ['a', 'fe80::1', 2379],
    ['b', 'fe80::2', 2479],
    ['c', '10.0.0.3', 2379, 'tls'],
    ['d', '10.0.0.9', 2379],
  ]);
});

test.each([
  ['127.0.0.1:7101', '127.0.0.1:7102', '127.0.0.1:7102', 'b'],
  ['127.0.0.1:7101', '127.0.0.1:7102', 'localhost:7101', 'a'],
  ['localhost:7101', 'localhost:7102', '127.0.0.1:7102', 'b'],
  ['[::1]:7101', '[::1]:7102', '[::1]:7102', 'b'],
  ['127.0.0.2:6379', '127.0.0.3:6379', '127.0.0.3:6379', 'b'],
  ['10.0.0.1:7101', '10.0.0.1:7102', '127.0.0.1:7101', 'a'],
  ['127.0.0.1:7101', '127.0.0.1:7102', '127.0.0.1:7103', undefined],
  ['10.0.0.1:7101', '10.0.0.2:7102', '127.0.0.1:7101', undefined],
])('of the members a at %s and b at %s, the address %s means %s', async (a, b, address, name) => {
  const { topology } = await listedStack(parse(`redis: { members: { a: "${a}", b: "${b}" } }`));
  expect(memberAt(topology.members, address)?.name).toBe(name);
});

test('sslmode and sslrootcert are read at every level, with paths relative to the file', () => {
  const file = parse(`sslmode: verify-ca
sslrootcert: ca.pem
patroni: { members: [a], sslrootcert: system, postgres: { sslmode: verify-full, sslrootcert: ../pg.pem } }
services: { cache: { sslmode: require } }`);
  expect(file.ssl).toEqual({ sslmode: 'verify-ca', sslrootcert: '/srv/ca.pem' });
  expect(file.systems.patroni?.settings).toEqual({
    sslrootcert: 'system',
    postgres: { sslmode: 'verify-full', sslrootcert: '/pg.pem' },
  });
  expect(file.services.cache?.settings).toEqual({ sslmode: 'require' });
  expect(() => parse('sslmode: verify')).toThrow(/verify-full/);
});
