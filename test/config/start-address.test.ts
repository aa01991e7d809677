// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the inputs use Compose's syntax for variables
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { resolveAdvertisedHost } from '../../source/base/members.ts';
import { parseArguments } from '../../source/commands/arguments.ts';
import { selectStartAddresses } from '../../source/commands/hosts.ts';
import { parseConnectionString } from '../../source/config/connection-string.ts';
import { parseProjectFile } from '../../source/config/project-file.ts';
import { translateRedisAddress } from '../../source/config/redis-address.ts';
import { parseStartAddress, registerStartAddress, restoreStartAddress } from '../../source/config/start-address.ts';
import { engineDirName } from '../../source/platform/state-dir.ts';
import { loadEnvFile } from '../../source/platform/static/env-addresses.ts';
import { openStartAddress } from '../../source/platform/static/static.ts';
import { readEtcdctlAddress, readLocalConfiguration } from '../../source/systems/patroni/start/configuration.ts';
import { readPasswordFile, resolveLibpqSettings, resolveStartLogins } from '../../source/systems/postgres/libpq.ts';
import { systems } from '../../source/systems/systems.ts';
import { defaultScreenFlags } from '../helpers/flags.ts';
import { createSuiteFolder } from '../helpers/temporary-folder.ts';

const folder = createSuiteFolder();
function write(name: string, text: string, mode = 0o600): string {
  writeFileSync(join(folder, name), text, { mode });
  return join(folder, name);
}
const parse = (...argv: string[]) => parseArguments(argv, () => '');

test.each([
  'postgres://me%40shop:hunter2%2F@a:5433,[::1],b/my%20db?sslmode=require',
  'postgres://a/db?password=hunter2&user=me',
  'redis://:hun@hunter2@cache:26379/shop',
  'redis://hunter2@cache',
  'redis://me:hunter2@cache',
  'postgres://me:hunter2@a?sslpassword=hunter2',
  'https://api:hunter2@pg1:8008',
])('%s is stored without its password, which only the same address gets back', (text) => {
  const env = {};
  const stored = registerStartAddress(text, env);
  expect(stored).not.toContain('hunter2');
  expect(restoreStartAddress(stored, env)).toEqual({
    ...parseStartAddress(text),
    password: expect.stringContaining('hunter2'),
  });
  expect(restoreStartAddress(`${stored}/other`, env).password).toBeNull();
});

test('an address without a host is stored with the host of the environment', () => {
  expect(registerStartAddress('postgres://', { PGHOST: 'db', PGPORT: '5433' })).toBe(
    'start:postgres://?host=db&port=5433',
  );
});

test.each([
  'redis://:hunter2/x@cache',
  'redis://:hunter2?@cache',
  'http://a:hunter2%@b',
  'http://a:hunter2@b:70000',
  'redis://a:hunter2',
])('%s is rejected without being quoted', (text) => {
  const refusal = { code: 'usage.invalid-address', message: expect.not.stringContaining('hunter2') };
  expect(() => parseStartAddress(text)).toThrow(expect.objectContaining(refusal));
});

test('security options reach the watchdog and heal, and leave the name of the state directory alone', async () => {
  const env = { PGREQUIREAUTH: 'scram-sha-256', PGSSLMODE: 'verify-ca', PGUSER: 'app' };
  const stored = registerStartAddress('postgres://:hunter2@a/db?sslmode=require&channel_binding=require', env);
  const { loginTo } = await resolveStartLogins(restoreStartAddress(stored, {}), { HOME: folder });
  expect(loginTo({ host: 'a', port: 5432 })).toMatchObject({
    user: 'app',
    sslmode: 'require',
    libpq: { channel_binding: 'require', require_auth: 'scram-sha-256' },
  });
  const released = 'start:postgres://a/db?sslmode=require';
  expect(engineDirName(stored)).toBe(engineDirName(released));
  expect(restoreStartAddress(released, env).password).toBe('hunter2');
});

test.each([
  ['redis://a?ssl=true', { sslmode: 'require', ssl_check_hostname: 'true' }],
  ['rediss://a?ssl_cert_reqs=none&socket_timeout=5', { ssl_cert_reqs: 'none' }],
  ['rediss://a?ssl_cert_reqs=required', { sslmode: 'verify-full', sslrootcert: 'system' }],
  ['rediss://a?ssl_ca_certs=/ca', { sslmode: 'verify-ca', sslrootcert: '/ca', ssl_check_hostname: 'true' }],
  ['rediss://a?ssl_ca_certs=/ca&ssl_check_hostname=true', { sslmode: 'verify-full', sslrootcert: '/ca' }],
])('the TLS options of %s are kept', (text, query) => {
  expect(restoreStartAddress(registerStartAddress(text, {}), {}).query).toEqual(query);
});

test.each([
  ['rediss://a?ssl_certfile=hunter2', 'ssl_certfile'],
  ['https://a?sslmode=verify-full', 'sslmode'],
  ['postgres://a?sslaccept=hunter2', 'sslaccept'],
])('%s is refused by the name of its option', (text, name) => {
  const message = expect.stringMatching(new RegExp(`^(?!.*hunter2).* ${name} `));
  expect(() => parseStartAddress(text)).toThrow(expect.objectContaining({ code: 'usage.unsupported-option', message }));
});

test.each(['Host=db1;Username=app;Password=hunter2', 'Server=db1;Password=hunter2', 'hots=db1 password=hunter2'])(
  '%s is refused, instead of leading to the default server',
  (text) => {
    const message = expect.not.stringContaining('hunter2');
    expect(() => parseStartAddress(text)).toThrow(expect.objectContaining({ code: 'usage.invalid-address', message }));
  },
);

test('an address in a project file cannot carry a security option that would be lost', () => {
  const read = () => parseProjectFile('postgres: ["postgres://a/db?sslmode=require"]', 'm.yaml', {});
  expect(read).toThrow(expect.objectContaining({ code: 'usage.invalid-value' }));
});

test('an address may stand anywhere among the arguments, but excludes other ways to name a stack', () => {
  const parsed = { command: 'drill', args: ['redis-switchover'], startAddresses: ['redis://a'] };
  expect(parse('redis://a', 'drill', 'redis-switchover')).toMatchObject(parsed);
  expect(parse('drill', 'redis-switchover', 'redis://a')).toMatchObject(parsed);
  for (const other of [
    ['--config', 'x'],
    ['--host', 'x'],
    ['--namespace', 'x'],
  ])
    expect(() => parse('redis://a', ...other)).toThrow(expect.objectContaining({ code: 'usage.conflicting-flags' }));
});

test.each([
  ['db1:5432', 'postgres://db1:5432'],
  ['cache1,cache2:6379', 'redis://cache1,cache2:6379'],
  ['[::1]:8008', 'http://[::1]:8008'],
  ['app:hunter2@db1:5433/shop', 'postgres://app:@db1:5433/shop'],
  ['host=db1 password=hunter2', 'postgres://?host=db1'],
  ['jdbc:postgresql://db1/shop?user=app&password=hunter2', 'postgresql://db1/shop?user=app'],
  ['postgresql+psycopg2://app:hunter2@db1/shop', 'postgresql://app:@db1/shop'],
  ['postgres://%2Frun%2Fpg:5433', 'postgres://%2Frun%2Fpg:5433'],
  ['redis+sentinel://:hunter2@a,b:1/shop/0', 'redis://a:26379,b:1/shop'],
  ['valkeys://hunter2@cache1', 'rediss://cache1'],
])('%s is an address', async (text, stored) => {
  for (const argv of [[text], ['status', text], ['record', 'x.paws', text]])
    expect(parse(...argv)).toMatchObject({ startAddresses: [text] });
  expect((await selectStartAddresses([text], defaultScreenFlags, null, {})).host).toBe(`start:${stored}`);
});

test('a file whose name looks like an address stays a file', () => {
  expect(parse('record', 'outage-21:04')).toMatchObject({ args: ['outage-21:04'] });
  expect(parse('db1:5432', 'record', '21:04')).toMatchObject({ args: ['21:04'], startAddresses: ['db1:5432'] });
});

test('each of several addresses keeps its own password', async () => {
  const env = {};
  const { host } = await selectStartAddresses(['postgres://u:one@a', 'redis://:two@b'], defaultScreenFlags, null, env);
  expect(openStartAddress(host, env).membersFile?.startAddresses).toMatchObject([
    { password: 'one' },
    { password: 'two' },
  ]);
});

test.each([
  [
    'DATABASE_URL=postgres://u:${PGPASSWORD}@a/db\nexport REDIS_URL="redis://b"',
    ['postgres://u:file@a/db', 'redis://b'],
  ],
  ['PGHOST=a\nDATABASE_URL=mysql://a\nnot a line', ['postgres://']],
])('--vars-file takes the addresses from %j, and none from the shell', async (text, addresses) => {
  const env = { PGSERVICE: 'production', PGPASSWORD: 'shell', REDIS_URL: 'redis://production' };
  expect(await loadEnvFile(write('env', `PGPASSWORD=file\nDOCKER_HOST=x\n${text}`), env)).toEqual(addresses);
  const PGHOST = text.startsWith('PGHOST') ? 'a' : undefined;
  expect(env).toEqual({ PGHOST, PGPASSWORD: 'file', REDIS_URL: 'redis://production' });
});

test.each([
  'PORT=80',
  'DATABASE_URL="postgres://u:hunter2@a',
  'REDIS_URL=redis://b\nset DATABASE_URL=postgres://u:hunter2@a',
  'REDIS_URL=redis://b\n$env:DATABASE_URL = "postgres://u:hunter2@a"',
  'DB_HOST=a\nDB_USER=u\nDB_PASSWORD="hunter2',
])('--vars-file rejects %s', async (text) => {
  const refusal = { code: 'usage.invalid-env-file', message: expect.not.stringContaining('hunter2') };
  await expect(loadEnvFile(write('env', text), {})).rejects.toMatchObject(refusal);
});

test.each([
  ['${PW:-secret}', {}, 'secret'],
  ['${PW:-secret}', { PW: '' }, 'secret'],
  ['${PW-secret}', { PW: 'set' }, 'set'],
  ['${PW:-${OTHER}}', { OTHER: 'other' }, 'other'],
  ['a${PW:+b}', { PW: 'set' }, 'ab'],
  ['$${PW:-x}', {}, '${PW:-x}'],
])('in a project file, %s with %j is %s', (text, env, password) => {
  const file = parseProjectFile(
    `postgres: { members: [a], password: '${text}' }\nnotify: { command: 'echo \${X:-y}' }`,
    'm.yaml',
    env,
  );
  expect(file.systems.postgres?.settings.password).toBe(password);
  expect(file.notify?.('command')).toBe('echo ${X:-y}');
});

test("a syntax error in Patroni's file is reported with its line", async () => {
  const path = write('patroni.yml', 'scope: shop\nrestapi:\n\tconnect_address: pg1:8008\n');
  const refusal = { kind: 'usage', message: expect.stringMatching(/line 3.*tabs/) };
  await expect(readLocalConfiguration(path, {}, systems.patroni.discovery)).rejects.toMatchObject(refusal);
});

test.each(['up', 'down', 'profile', 'init'])(
  '%s refuses an address instead of changing the local stack',
  async (command) => {
    await expect(selectStartAddresses(['http://a'], defaultScreenFlags, command, {})).rejects.toMatchObject({
      kind: 'usage',
    });
  },
);

test('an address overrides a service, which overrides the variables', async () => {
  const PGSERVICEFILE = write(
    'services',
    '# comment\r\n[a]\r\nport=1\r\n[ab]\r\n host=h \r\n\r\nuser=u\r\npassword=x=y\r\n[c]\r\nport=2',
  );
  const env = { PGSERVICEFILE, PGSERVICE: 'ab', PGHOST: 'ignored', PGPORT: '3', PGSYSCONFDIR: folder };
  expect(await resolveLibpqSettings({ user: 'me' }, env)).toMatchObject({
    host: 'h',
    port: '3',
    user: 'me',
    password: 'x=y',
  });
  await expect(resolveLibpqSettings({ service: 'd' }, env)).rejects.toMatchObject({ code: 'usage.invalid-service' });
});

test('the first matching line of a private password file counts', async () => {
  const text = [
    '#a:*:*:*:comment',
    'short:line',
    String.raw`\:\:1:5432:*:me:a\:b\\`,
    'a:5432:db:me:first:more',
    '*:*:*:me:any',
  ].join('\n');
  const find = await readPasswordFile(write('pgpass', text));
  expect(['::1', 'a', '#a'].map((host) => find(host, 5432, 'db', 'me'))).toEqual(['a:b\\', 'first', 'any']);
  expect(find('a', 5432, 'db', 'you')).toBeUndefined();
  expect((await readPasswordFile(write('public', text, 0o644)))('a', 5432, 'db', 'me')).toBeUndefined();
});

test('ETCDCTL_USER includes the password unless ETCDCTL_PASSWORD is set', () => {
  const env = { ETCDCTL_ENDPOINTS: 'https://a:1,https://b:2/', ETCDCTL_USER: 'root:x:y' };
  expect(readEtcdctlAddress(env)).toMatchObject({
    scheme: 'etcds',
    user: 'root',
    password: 'x:y',
    servers: [{ port: 1 }, { port: 2 }],
  });
  expect(readEtcdctlAddress({ ...env, ETCDCTL_PASSWORD: 'z' })).toMatchObject({ user: 'root:x:y', password: 'z' });
});

test('a loopback address that a remote server advertises does not lead to this machine', () => {
  const hosts = ['127.0.0.1', 'localhost', '::1', '192.0.2.2'];
  expect(hosts.map((host) => resolveAdvertisedHost(host, 'far'))).toEqual(['far', 'far', 'far', '192.0.2.2']);
  expect(hosts.map((host) => resolveAdvertisedHost(host, 'localhost'))).toEqual(hosts);
});

test.each(['sentinel_username', 'sentinel_password'])('a differing %s is named in the error', (option) => {
  const address = parseConnectionString(`redis+sentinel://ann:hunter2@a/shop?${option}=other`);
  expect(() => translateRedisAddress(address)).toThrow(`${option} is not supported: for separate logins`);
});

test('a password with a ? is never taken for a port', () => {
  expect(() => parseConnectionString('redis://app:12?S3cret@cache/0')).toThrow(/percent-encoded in the password/);
});
