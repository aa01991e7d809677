import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { createLogRedactor } from '../../../source/base/redact/log-redactor.ts';
import { parseProjectFile } from '../../../source/config/project-file.ts';
import { findWeakPasswords } from '../../../source/doctor/checks-containers.ts';
import { findUnverifiedConnections } from '../../../source/doctor/checks-tls.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { thisMachine } from '../../../source/platform/docker/machine.ts';
import { resolveContainerEndpoint } from '../../../source/platform/endpoints.ts';
import type { ContainerPlatform, Endpoint, Platform } from '../../../source/platform/platform.ts';
import { discoverTopology } from '../../../source/systems/find/discovery.ts';
import { discoverListedMembers } from '../../../source/systems/find/listed-members.ts';
import { withProxySslPolicy } from '../../../source/systems/find/ssl-policy.ts';
import { redisDiscovery } from '../../../source/systems/redis/discovery.ts';
import { certificatesFor } from '../../helpers/certificates.ts';
import { containerWith } from '../../platform/containers.ts';
import { accessTo } from '../fake-server.ts';

const { 'ca.pem': ca = '', 'node.pem': cert = '' } = certificatesFor();
const { 'ca.pem': clientCa = '' } = certificatesFor();
const folder = mkdtempSync(join(tmpdir(), 'paws-top-policy-'));
const caFile = join(folder, 'ca.pem');
writeFileSync(caFile, ca);
writeFileSync(join(folder, 'empty.pem'), '');
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

type Env = Readonly<Record<string, string>>;
const describePort = (endpoint: Endpoint | null | undefined): string =>
  `${endpoint?.ssl?.mode ?? 'default'}${endpoint?.ssl?.ca?.length ? '+ca' : ''}`;
/** Formats an access as `<sslmode of the member's port> <tls or plain> / <sslmode of PostgreSQL>`. */
const describeAccess = (access: MemberAccess | undefined): string =>
  `${describePort(access?.endpoint)} ${access?.tls ? 'tls' : 'plain'}${access?.postgres ? ` / ${describePort(access.postgres.endpoint)}` : ''}`;

async function listed(text: string, env: Env = {}): Promise<MemberAccess | undefined> {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  return (await discoverListedMembers(await parseProjectFile(text, join(folder, 'stack.yaml'), {}))).access[0];
}

const patroni = (more = '') => `patroni: { members: [10.0.0.1]${more} }`;
test.each<[string, Env, string]>([
  [patroni(), {}, 'default plain / default'],
  [patroni(', sslrootcert: ca.pem'), {}, 'verify-ca+ca tls / verify-ca+ca'],
  [patroni(', sslrootcert: ca.pem, sslmode: require'), {}, 'verify-ca+ca tls / verify-ca+ca'],
  [patroni(', sslrootcert: ca.pem, sslmode: verify-full, tls: false'), {}, 'disable plain / verify-full+ca'],
  [patroni(', postgres: { sslrootcert: ca.pem }'), {}, 'default plain / verify-ca+ca'],
  [patroni(', sslrootcert: system'), {}, 'verify-full+ca tls / verify-full+ca'],
  [`sslrootcert: ca.pem\n${patroni()}`, {}, 'prefer+ca plain / verify-ca+ca'],
  [`sslrootcert: ca.pem\n${patroni(', user: a, password: b')}`, {}, 'verify-ca+ca tls / verify-ca+ca'],
  [`sslrootcert: ca.pem\n${patroni(', user: a, password: b, tls: false')}`, {}, 'disable plain / verify-ca+ca'],
  [`sslmode: require\n${patroni(', postgres: { sslmode: disable }')}`, {}, 'require tls / disable'],
  [patroni(), { PGSSLMODE: 'verify-full', PGSSLROOTCERT: caFile }, 'default plain / verify-full+ca'],
  [patroni(', sslmode: prefer'), { PGSSLMODE: 'require' }, 'prefer plain / prefer'],
  [patroni(', sslmode: disable'), { PAWS_TOP_SSLMODE: 'require' }, 'require tls / require'],
  ['pgbouncer: [10.0.0.1]', { PGSSLROOTCERT: caFile }, 'verify-ca+ca tls'],
  ['redis: ["rediss://10.0.0.1"]', { PGSSLROOTCERT: caFile }, 'default tls'],
  ['redis: ["rediss://10.0.0.1"]', { PAWS_TOP_SSLROOTCERT: caFile }, 'verify-ca+ca tls'],
])('the config %j with the environment %j resolves to %s', async (text, env, expected) => {
  expect(describeAccess(await listed(text, env))).toBe(expected);
});

test.each<[string, Env, string]>([
  [patroni(', sslrootcert: missing.pem'), {}, 'usage.unreadable-ca-file'],
  [patroni(', sslrootcert: empty.pem'), {}, 'usage.invalid-ca-file'],
  [patroni(', sslrootcert: system, sslmode: verify-ca'), {}, 'usage.weak-sslmode'],
  [patroni(), { PGSSLMODE: 'verify' }, 'usage.invalid-sslmode'],
])('the config %j with the environment %j fails with %s', async (text, env, code) => {
  await expect(listed(text, env)).rejects.toMatchObject({ code });
});

function engineWith(files: Env | null, more: Partial<Platform> = {}): Platform {
  const readFile = async (_: string, path: string) => {
    if (files === null) throw new StackError('timeout', 'the engine did not answer');
    return files[path] ?? Promise.reject(new StackError('rejected', 'no such file'));
  };
  const platform: ContainerPlatform = {
    address: 'unix:///x',
    local: true,
    machine: thisMachine(),
    listeningPorts: async () => [],
    readFile,
    endpoint: (details, port) => resolveContainerEndpoint(platform, details, port),
    ...more,
  } as ContainerPlatform;
  return platform;
}

async function discovered(command: string, files: Env | null, more: Partial<ContainerDetails> = {}) {
  const networks = [{ name: 'net', address: '172.30.0.2', aliases: ['db'] }];
  const details = containerWith({ argv: command.split(' '), networks, ...more });
  const engine = engineWith(files && { '/ca': ca, '/client-ca': clientCa, '/cert': cert, ...files });
  return (await discoverTopology(engine, [details], { project: null })).access[0];
}

const redis = 'redis-server --tls-port 6380 --tls-cert-file /cert --tls-ca-cert-file';
const etcd = 'etcd --listen-client-urls https://0.0.0.0:2379 --cert-file /cert';
const postgres = (more: string) => ({ '/p.yml': `postgresql: { data_dir: /data, ${more} }` });
const bootstrap = {
  '/p.yml': `postgresql: { data_dir: /data }
bootstrap: { dcs: { postgresql: { parameters: { ssl: on, ssl_cert_file: /cert, ssl_ca_file: /ca } } } }`,
};
const pgbouncer = '[pgbouncer]\nclient_tls_sslmode = require\nclient_tls_cert_file = /cert\nclient_tls_ca_file = /ca';
test.each<[string, string, Env | null, string]>([
  ['Redis', `${redis} /ca --port 0`, {}, 'verify-ca+ca tls'],
  ['Redis with a CA for clients only', `${redis} /client-ca --port 0`, {}, 'default tls'],
  ['Redis whose files cannot be read', `${redis} /ca --port 0`, null, 'verify-ca tls'],
  ['Redis with a plaintext port too', `${redis} /ca`, {}, 'prefer+ca plain'],
  ['Sentinel', `${redis} /ca --port 0 --sentinel`, {}, 'verify-ca+ca tls'],
  ['etcd', `${etcd} --trusted-ca-file /ca`, {}, 'verify-ca+ca tls'],
  ['etcd without a CA', etcd, {}, 'default tls'],
  [
    'Patroni',
    'patroni /p.yml',
    { '/p.yml': 'restapi: { certfile: /cert, cafile: /ca }' },
    'verify-ca+ca tls / default',
  ],
  [
    'Patroni with a CA for its own client',
    'patroni /p.yml',
    { '/p.yml': 'restapi: { certfile: /cert }\nctl: { cacert: /client-ca }' },
    'verify-ca+ca tls / default',
  ],
  [
    'PostgreSQL with files in its data directory',
    'patroni /p.yml',
    { ...postgres('parameters: { ssl: on, ssl_ca_file: root.crt }'), '/data/root.crt': ca, '/data/server.crt': cert },
    'default plain / verify-ca+ca',
  ],
  ['PostgreSQL by its bootstrap section', 'patroni /p.yml', bootstrap, 'default plain / verify-ca+ca'],
  [
    'PostgreSQL whose TLS was turned off later',
    'patroni /p.yml',
    { ...bootstrap, '/data/postgresql.conf': "ssl = 'False'\n" },
    'default plain / default',
  ],
  ['PgBouncer', 'pgbouncer /b.ini', { '/b.ini': pgbouncer }, 'verify-ca+ca tls'],
  [
    'HAProxy',
    'haproxy -f /h.cfg',
    { '/h.cfg': 'listen stats\n bind :8404 ssl crt /cert ca-file /ca\n stats enable' },
    'verify-ca+ca tls',
  ],
])("the TLS policy is derived from the member's own configuration for %s", async (_, command, files, expected) => {
  expect(describeAccess(await discovered(command, files))).toBe(expected);
});

test.each<[string, boolean, Env | null, Env, string | null]>([
  ['withheld from a remote member whose files cannot be read', false, null, {}, null],
  ['used with a CA for the stack, which verifies', false, null, { PAWS_TOP_SSLROOTCERT: caFile }, 'hush'],
  ['used once the files are read', false, { '/p.yml': 'scope: shop' }, {}, 'hush'],
  ['used with a mode that verifies', false, null, { PAWS_TOP_SSLMODE: 'verify-ca' }, 'hush'],
  ['used with verification turned off', false, null, { PAWS_TOP_SSLMODE: 'prefer' }, 'hush'],
  ['used on this machine', true, null, {}, 'hush'],
])('a password from the environment is %s', async (_, local, files, variables, expected) => {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const details = containerWith({
    argv: ['patroni', '/p.yml'],
    env: { PATRONI_SUPERUSER_PASSWORD: 'hush', PATRONI_RESTAPI_USERNAME: 'api', PATRONI_RESTAPI_PASSWORD: 'hush' },
    ports: [8008, 5432].map((port) => ({ port, hostIp: '127.0.0.1', hostPort: port })),
  });
  const found = await discoverTopology(engineWith(files, { local }), [details], { project: null });
  const [access] = found.access;
  expect(found.rediscoverAfterMs !== undefined).toBe(files === null && !local);
  expect([access?.credentials.password, access?.postgres?.credentials.password]).toEqual([expected, expected]);
});

test.each([
  ['redis-server --requirepass hush', 'verify-ca+ca tls'],
  ['patroni /p.yml', 'verify-ca+ca tls / verify-ca+ca'],
])('a CA for the stack requires TLS of a container that is not known to use it: %s', async (command, expected) => {
  vi.stubEnv('PAWS_TOP_SSLROOTCERT', caFile);
  expect(describeAccess(await discovered(command, { '/p.yml': 'scope: shop' }))).toBe(expected);
});

test("a mode that requires TLS moves to the TLS port and accepts the container's names", async () => {
  vi.stubEnv('PAWS_TOP_SSLMODE', 'verify-full');
  expect((await discovered(`${redis} /ca`, {}))?.endpoint).toMatchObject({
    port: 6380,
    ssl: { mode: 'verify-full', ca: [ca], hostNames: expect.arrayContaining(['db', '172.30.0.2']) },
  });
});

test("a connection through a proxy is verified with its servers' CAs", async () => {
  const server = await listed(patroni(', sslrootcert: ca.pem, sslmode: verify-full'));
  const proxy = accessTo(5000, 'haproxy');
  expect(withProxySslPolicy(proxy.endpoint, proxy, server ? [server] : [])?.ssl).toEqual({
    mode: 'verify-full',
    ca: [ca],
    hostNames: ['10.0.0.1', 'haproxy1'],
  });
});

test.each<[string, readonly string[]]>([
  ['patroni: { members: { a: 203.0.113.1 } }', ['203.0.113.1:8008', '203.0.113.1:5432']],
  ['patroni: { members: { a: 203.0.113.1 }, sslmode: require }', ['203.0.113.1:8008', '203.0.113.1:5432']],
  ['patroni: { members: { a: 203.0.113.1 }, postgres: { sslrootcert: ca.pem } }', ['203.0.113.1:8008']],
  ['patroni: { members: { a: 203.0.113.1 }, sslrootcert: ca.pem }', []],
  ['patroni: { members: { a: 127.0.0.2 } }', []],
  ['patroni: { members: { a: localhost } }', []],
])('with the config %j, the doctor warns about unverified connections to %j', async (text, expected) => {
  const access = await listed(text);
  expect(findUnverifiedConnections(engineWith({}), access ? [access] : [], []).map(({ address }) => address)).toEqual(
    expected,
  );
});

test.each<[string, Endpoint['via'], string, number]>([
  ['unix:///x', 'address', '172.30.0.2', 0],
  ['tcp://203.0.113.1:2375', 'published', '203.0.113.1', 1],
  ['tcp://203.0.113.1:2375', 'exec', '127.0.0.1', 1],
  ['https://203.0.113.1:2376', 'exec', '127.0.0.1', 0],
  ['ssh://remote', 'ssh', '127.0.0.1', 0],
])('a container on %s, reached by %s at %s, causes %i warnings', (address, via, host, count) => {
  const access = accessTo(1, 'redis', { endpoint: { via, host, port: 1 }, postgres: null });
  const engine = engineWith({}, { address, local: address.startsWith('unix') });
  expect(findUnverifiedConnections(engine, [access], [])).toHaveLength(count);
});

test("Valkey's primaryauth and primaryuser are discovered, and the password is redacted and checked for default values", () => {
  const file = { replicaof: 'cache1 6379', primaryauth: 'hidden', primaryuser: 'copier' };
  expect(redisDiscovery.peerCredentials?.({ args: [], env: {}, file })).toEqual([
    { system: 'redis', addresses: ['cache1:6379'], credentials: { username: 'copier', password: 'hidden' } },
  ]);
  expect(createLogRedactor({})(">>> 'primaryauth hidden extra'")).not.toContain('hidden');
  expect(findWeakPasswords(containerWith({ argv: ['valkey-server', '--primaryauth', 'changeme'] }))).toHaveLength(1);
});
