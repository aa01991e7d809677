import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { findMemberByAddress } from '../../source/base/members.ts';
import { parseProjectFile } from '../../source/config/project-file.ts';
import { discoverListedMembers } from '../../source/systems/find/listed-members.ts';
import { errorWith } from './error-with.ts';

const parse = (text: string) =>
  parseProjectFile(text, '/srv/.paws-top.yaml', { PASSWORD: 'pa$$word', HOST: '10.0.0.9' });
const found = async (text: string) =>
  (await discoverListedMembers(parse(text))).access.map(({ member, endpoint, tls }) => [
    member.name,
    endpoint?.host,
    endpoint?.port,
    ...(tls === false ? [] : ['tls']),
  ]);

test('the error about an unset variable reveals no part of the password', () => {
  const text = 'redis: { members: [a], password: "s3cr$et9" }';
  expect(() => parse(text)).toThrow(errorWith('usage.unset-variable', /"redis.password".*\$\$/));
  expect(() => parse(text)).not.toThrow(/et9/);
});

test("the error about an application URL does not reveal a variable's value", () => {
  expect(() => parse('app: "shop:$PASSWORD@10.0.0.1"')).toThrow(/^(?!.*word).*http:\/\//);
});

test("$$ is a literal $, and a $ inside a variable's value is not expanded", () => {
  const settings = parse('redis: { members: [a], user: a$$b, password: $PASSWORD }').systems.redis?.settings;
  expect(settings).toEqual({ user: 'a$b', password: 'pa$$word' });
});

test('a setting without a value is treated as absent', async () => {
  const configured = parse('redis:\n  members: [10.0.0.1]\n  password:\n  user:\nservices:\n');
  expect((await discoverListedMembers(configured)).access[0]?.credentials).toEqual({ username: null, password: null });
  expect(configured.services).toEqual({});
});

const nestedAliases = (innermost: string): string =>
  `app: [&0 ${innermost}, ${Array.from({ length: 20 }, (_, n) => `&${n + 1} [*${n}, *${n}, *${n}]`)}]`;

test.each([
  ['# mine\nservice:\n  cache: redis', 2, 'unknown-key', /"service".*"services"\?/],
  ['stack: a\nreddis: [a]', 2, 'unknown-key', /"reddis".*"redis"\?/],
  ['redis:\n  member: [a]', 2, 'unknown-key', /"member".*"members"\?/],
  ['services:\n  cache:\n    system: redis\n    passwort: x', 4, 'unknown-key', /"passwort".*"password"\?/],
  ['patroni:\n  members: [a]\n  postgres:\n    usre: x', 4, 'unknown-key', /"usre".*"user"\?/],
  ['app:\n  - http://a\n  - urll: http://b', 3, 'unknown-key', /"urll".*"url"\?/],
  ['services:\n  a: redis\n  b: patorni', 3, 'invalid-value', /"patorni".*"patroni"\?/],
  ['services:\n  a: &a { system: redis, prot: 1 }\n  b: { <<: *a }', 2, 'unknown-key', /"prot".*"port"\?/],
  ['services: [cache]', 1, 'invalid-value', /"services".*mapping/],
  ['services: { cache: { system: redis, port: six } }', 1, 'invalid-value', /"services.cache.port".*65535/],
  ['services: { cache: { system: redis, tls: maybe } }', 1, 'invalid-value', /"services.cache.tls".*true or false/],
  ['services: { db: { system: patroni, postgres: 5433 } }', 1, 'invalid-value', /"services.db.postgres".*mapping/],
  ['redis:\n  - a:1\n  - b:99999', 3, 'invalid-value', /port/],
  ['redis: []', 1, 'invalid-value', /"redis".*address/],
  ['redis: { user: a }', 1, 'missing-key', /"redis.members"/],
  ['services:\n\tcache: redis', 2, 'invalid-yaml', /tabs/],
  ['stack: a\nservices: { cache: redis\n\n\napp: http://a', 5, 'invalid-yaml', /end with a \}/],
  ['stack: a\nredis: [a, b\n\napp: http://a', 4, 'invalid-yaml', /end with a \]/],
  ['stack: "a\nredis: [a]\napp: http://a', 3, 'invalid-yaml', /closing "quote/],
  ['```yaml\nstack: a\n```', 1, 'invalid-yaml', /key: value/],
  ['stack: a\n---\nstack: b', 2, 'invalid-yaml', /second/],
  ['services:\n \u00A0cache: redis', 2, 'invalid-yaml', /no-break spaces/],
  ['redis: &r { members: [a] }\nsentinel:\n  <<: r', 3, 'invalid-yaml', /<<: \*name/],
  [`stack: ${'['.repeat(20_000)}`, 1, 'invalid-yaml', /nested too deeply/],
  [`stack:\n${'- '.repeat(20_000)}a\nproject: b`, 3, 'invalid-yaml', /nested too deeply/],
  [`redis: [${'a,'.repeat(100_000)}]`, 1, 'file-too-large', /50000/],
  ['app: &a [*a]', 1, 'invalid-yaml', /aliases/],
  [nestedAliases('[a]'), 1, 'invalid-yaml', /aliases/],
  [nestedAliases('[]'), 1, 'invalid-yaml', /aliases/],
  [`app: [&a ${'x'.repeat(100_000)}${', *a'.repeat(1_000)}]`, 1, 'invalid-yaml', /aliases/],
])('invalid file %#: line $1, $2', (text, line, code, values) => {
  const message = new RegExp(`^/srv/.paws-top.yaml, line ${line}: .*${values.source}`);
  expect(() => parse(text)).toThrow(errorWith(`usage.${code}`, message));
});

test.each([
  'redis: { members: [a], password: x,hunter2 }',
  'redis: { members: [a], password:hunter2 }',
  'redis: { members: [a], password: *hunter2 }',
  'redis: { members: [a], password: [hunter2] }',
  'redis:\n  members: [a]\n  password: !hunter2',
  'redis:\n  members: [a]\n  password: &hunter2',
  'redis:\n  members: [a]\n  password: {{ hunter2 }}',
  'redis:\n  members: [a]\n  password:\u00A0hunter2',
  'redis:\n  members: [a]\n  password: "hunter2',
  'redis:\n  members: [a]\n  password: |hunter2',
  'redis:\n  members: [a]\n  password: "\\xhunter2"',
  'redis: ["redis://default:hunter2@a:6379"]',
])('the error about %j does not show the password', (text) => {
  expect(() => parse(text)).toThrow(/^(?!.*unter2).*line \d/);
});

test('values are kept as typed, anchors and merges work, and the last duplicate key wins', () => {
  const { systems, apps } = parse(`redis: &r { members: [a], password: 0123, user: first, user: null }
sentinel: { password: 1e3, <<: *r }
app: { url: "http://$HOST/", status: 204, body: { n: 1, none: null } }`);
  expect(systems.redis?.settings).toEqual({ password: '0123', user: 'null' });
  expect(systems.sentinel?.settings).toEqual({ password: '1e3', user: 'null' });
  expect(apps).toEqual([{ url: 'http://10.0.0.9/', status: 204, body: '{"n":1,"none":null}' }]);
});

test('hundreds of services may share one anchor, and a name that looks like a number stays as typed', () => {
  const others = Array.from({ length: 300 }, (_, n) => `  0${n}: { <<: *shared, port: ${n + 1} }`);
  const { services } = parse(`services:\n  first: &shared { password: 0123 }\n${others.join('\n')}`);
  expect(services['0299']?.settings).toEqual({ password: '0123', port: 300 });
});

test.each(['', '# nothing yet\n', '---\n'])('%j is an empty file', (text) => {
  expect(parse(text)).toMatchObject({ systems: {}, services: {}, apps: [] });
});

test('any text is either accepted or rejected with a line number', async () => {
  const keys = 'redis services app notify hosts members postgres port url stack << __proto__ constructor'.split(' ');
  const pieces = [...keys.map((key) => `${key}: `), ...'{|}|[|]|, |\n|\n  |- |&a |*a |"|$X|a|1|? |!!set |~'.split('|')];
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...pieces), { maxLength: 12, size: 'max' }), (chosen) => {
      try {
        parse(chosen.join(''));
      } catch (error) {
        expect(error).toMatchObject({ kind: 'usage', message: expect.stringMatching(/, line \d+: (?!.*undefined)/) });
      }
    }),
    { seed: 1, numRuns: 2_000 },
  );
});

test('`yes` is parsed as true, as in Python', () => {
  expect(parse('redis: { members: [a], tls: yes }').systems.redis?.settings).toEqual({ tls: true });
});

test('members on the same host are distinguished by port', async () => {
  expect(await found('redis: ["10.0.0.1:7001", "10.0.0.1:7002", "10.0.0.2:7001"]')).toEqual([
    ['10.0.0.1:7001', '10.0.0.1', 7001],
    ['10.0.0.1:7002', '10.0.0.1', 7002],
    ['10.0.0.2', '10.0.0.2', 7001],
  ]);
});

test('addresses are accepted in every supported format', async () => {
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
])('with member a at %s and b at %s, the address %s resolves to %s', async (a, b, address, name) => {
  const { topology } = await discoverListedMembers(parse(`redis: { members: { a: "${a}", b: "${b}" } }`));
  expect(findMemberByAddress(topology.members, address)?.name).toBe(name);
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

test('a setting without a value is absent, even in a service named `members`', () => {
  expect(parse('services:\n  members:\n    port:\n    user: a').services.members?.settings).toEqual({ user: 'a' });
});

test.each(['user: , database: shop', 'user: shop, database: '])(
  'a login with an empty value is rejected: %s',
  (fields) => {
    expect(() => parseProjectFile(`logins: [{ address: db, ${fields} }]`, 'project.yaml', {})).toThrow(
      expect.objectContaining({ kind: 'usage', message: expect.stringMatching(/line 1: "(user|database)"/) }),
    );
  },
);
