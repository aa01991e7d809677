import { expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { toContainerDetails } from '../../../source/platform/docker/details.ts';
import { thisMachine } from '../../../source/platform/docker/machine.ts';
import { resolveContainerEndpoint } from '../../../source/platform/endpoints.ts';
import type { ContainerPlatform } from '../../../source/platform/platform.ts';
import { discoverTopology } from '../../../source/systems/find/discovery.ts';
import { noControl } from '../../helpers/fake-control.ts';
import { containerWith, fullStack, loadCapturedInspects } from '../../platform/containers.ts';

/** A fake engine that only serves files, and records which paths are read. */
function engineWith(
  files: Record<string, string> = {},
  parts: Partial<ContainerPlatform> = {},
): ContainerPlatform & { reads: string[] } {
  const reads: string[] = [];
  const unused = () => expect.fail('discovery must not call this');
  const platform: ContainerPlatform & { reads: string[] } = {
    reads,
    address: 'unix:///var/run/docker.sock',
    local: true,
    machine: thisMachine(),
    clientEnvironment: async () => ({}),
    version: unused,
    skew: unused,
    ping: unused,
    list: unused,
    inspect: unused,
    events: unused,
    pastEvents: unused,
    exec: unused,
    processes: async () => [],
    listeningPorts: async () => [],
    peers: async () => [],
    logs: unused,
    usage: unused,
    control: noControl,
    close: () => {},
    readFile: async (id, path) => {
      reads.push(path);
      const text = files[`${id} ${path}`] ?? files[path];
      if (text === undefined) throw new StackError('rejected', 'no such file');
      return text;
    },
    listFolder: async () => [],
    endpoint: (details, port) => resolveContainerEndpoint(platform, details, port),
    ...parts,
  };
  return platform;
}

const running = (all: ContainerDetails[]) =>
  all.map((details) => ({ ...details, container: { ...details.container, startedAt: 1_000 } }));
const sentinelConf = { '/data/sentinel.conf': 'port 26379\nrequirepass "from file"\n' };

test('the full stack has 13 containers and 12 members, each with an endpoint and credentials', async () => {
  const { topology, access } = await discoverTopology(engineWith(sentinelConf), running(fullStack()), {
    project: null,
  });
  expect(topology.stack).toBe('paws');
  expect(topology.containers).toHaveLength(13);
  expect(topology.members.map(({ system, name }) => `${system} ${name}`)).toEqual(
    ['etcd etcd', 'patroni patroni', 'redis redis', 'sentinel sentinel'].flatMap((prefix) =>
      [1, 2, 3].map((n) => `${prefix}${n}`),
    ),
  );
  const brief = Object.fromEntries(
    access.map(({ member, endpoint, credentials, postgres }) => [
      member.name,
      [endpoint?.via, endpoint?.host, endpoint?.port, credentials.password, postgres?.endpoint?.port],
    ]),
  );
  const on = ['published', '127.0.0.1'];
  expect(brief).toMatchObject({
    etcd3: [...on, 2579, null, undefined],
    patroni2: [...on, 8009, 'secret-of-patroni-restapi-password', 5433],
    redis1: [...on, 6379, 'secret-of-redis-password', undefined],
    sentinel3: [...on, 26381, 'from file', undefined],
  });
  expect(access.find(({ member }) => member.name === 'patroni1')?.postgres).toMatchObject({
    credentials: { username: 'postgres', password: 'secret-of-patroni-superuser-password' },
    database: 'postgres',
  });
});

test("a member's aliases include its name, its address and its configured name", async () => {
  const { topology } = await discoverTopology(engineWith(), running(fullStack()), { project: 'paws' });
  expect(topology.members.find(({ name }) => name === 'etcd2')?.aliases).toEqual(
    expect.arrayContaining(['etcd2', 'paws-etcd2-1', '172.28.1.2']),
  );
});

test('configuration is cached until the container restarts', async () => {
  const engine = engineWith(sentinelConf);
  const stack = running(fullStack());
  const first = await discoverTopology(engine, stack, { project: null });
  const reads = engine.reads.length;
  expect(reads).toBeGreaterThan(0);
  expect(await discoverTopology(engine, stack, { project: null })).toEqual(first);
  expect(engine.reads).toHaveLength(reads);
  const restarted = stack.map((each) =>
    each.container.service === 'sentinel1' ? { ...each, container: { ...each.container, startedAt: 2_000 } } : each,
  );
  await discoverTopology(engine, restarted, { project: null });
  expect(engine.reads).toHaveLength(reads + 1);
});

test('a temporarily unreadable file leaves the member without a password, and is read again next time', async () => {
  const stuck = engineWith({}, { readFile: () => Promise.reject(new StackError('timeout', 'no answer')) });
  const { access } = await discoverTopology(stuck, running(fullStack()), { project: null });
  expect(access).toHaveLength(12);
  let readCount = 0;
  stuck.readFile = async () => `requirepass again${readCount++}`;
  await discoverTopology(stuck, running(fullStack()), { project: null });
  expect(readCount).toBe(3);
});

test('files are still read when the engine rejects commands in containers', async () => {
  const refuse = () => Promise.reject(new StackError('rejected', 'no ps, no cat, or a read-only socket proxy'));
  const files = { '/p.yml': 'restapi: { listen: "0.0.0.0:8010" }' };
  const engine = engineWith(files, { processes: refuse, control: { ...noControl, command: refuse } });
  const patroni = member('p', 'pg', {
    argv: ['/entrypoint.sh'],
    env: { PATRONI_CONFIG_FILE: '/p.yml', PATRONI_NAME: 'pg', PATRONI_SUPERUSER_PASSWORD_FILE: '/run/secrets/gone' },
    networks: [{ name: 'p', address: '10.0.0.1', aliases: [] }],
  });
  const { access } = await discoverTopology(engine, [patroni], { project: 'p' });
  expect(access[0]?.endpoint).toMatchObject({ host: '10.0.0.1', port: 8010 });
});

test('Redis inherits its password from the Sentinel that monitors it, and Patroni from its peers', async () => {
  const on = (address: string) => ({ networks: [{ name: 'p', address, aliases: [] }] });
  const sentinel = { argv: ['redis-sentinel', '/s.conf'], ...on('10.0.0.9') };
  const all = [
    member('p', 'main', on('10.0.0.1')),
    member('p', 'copy', on('10.0.0.2')),
    member('p', 'other', on('10.0.0.3')),
    member('p', 'watcher', sentinel),
    member('p', 'pg1', { argv: ['patroni'], env: { PATRONI_SUPERUSER_PASSWORD: 'boss' } }),
    member('p', 'pg2', { argv: ['patroni'] }),
  ];
  const conf = ['monitor mymaster 10.0.0.1 6379 2', 'known-replica mymaster 10.0.0.2 6379', 'auth-pass mymaster "a b"'];
  const engine = engineWith({ '/s.conf': conf.map((line) => `sentinel ${line}`).join('\n') });
  const { access } = await discoverTopology(engine, all, { project: 'p' });
  const passwords = access.map((connection) => [
    connection.member.name,
    (connection.postgres ?? connection).credentials.password,
  ]);
  expect(Object.fromEntries(passwords)).toEqual({
    ...{ main: 'a b', copy: 'a b', other: null, watcher: null },
    ...{ pg1: 'boss', pg2: 'boss' },
  });
});

test('the superuser password of one Patroni cluster is not used for another', async () => {
  const patroni = (service: string, env: Record<string, string>) => member('p', service, { argv: ['patroni'], env });
  const all = [
    patroni('a1', { PATRONI_SCOPE: 'a', PATRONI_SUPERUSER_PASSWORD: 'of a' }),
    patroni('a2', { PATRONI_SCOPE: 'a' }),
    patroni('b1', { PATRONI_SCOPE: 'b' }),
    patroni('c1', {}),
  ];
  const { access } = await discoverTopology(engineWith(), all, { project: 'p' });
  expect(access.map(({ postgres }) => postgres?.credentials.password)).toEqual(['of a', 'of a', null, null]);
});

test.each([
  ['names no server', { env: { POSTGRES_DB: 'postgres' } }, null],
  ['has a primary in a variable', { env: { PRIMARY_HOST: 'postgres' } }, 'secret'],
  ['copies it', { argv: ['sh', '-c', 'pg_basebackup -h postgres -R; exec postgres'] }, 'secret'],
  ['follows a standby of it', { env: { REPLICATE_FROM: 'standby' } }, 'secret'],
  ['has it in primary_conninfo', { env: { PGDATA: '/data' } }, 'secret'],
])("a PostgreSQL server that %s gets another's password only if that is its primary", async (_, details, expected) => {
  const all = [
    member('p', 'postgres', { argv: ['postgres'], env: { POSTGRES_PASSWORD: 'secret' } }),
    member('p', 'standby', { argv: ['postgres'], env: { PGHOST: 'postgres' } }),
    member('p', 'other', { argv: ['postgres'], ...details }),
  ];
  const engine = engineWith({
    '/data/postgresql.auto.conf': "primary_conninfo = 'user=r host=''postgres'' port=5432'\n",
  });
  const { access } = await discoverTopology(engine, all, { project: 'p' });
  expect(access.find(({ member }) => member.name === 'other')?.credentials.password).toBe(expected);
});

test("on the host network, other programs' ports are not mistaken for the member's port", async () => {
  const onHost = member('p', 'cache', { networks: [{ name: 'host', address: null, aliases: [] }] });
  const machine = engineWith({}, { listeningPorts: async () => [22, 631] });
  const { access } = await discoverTopology(machine, [onHost], { project: 'p' });
  expect(access[0]?.endpoint?.port).toBe(6379);
});

test('a member with TLS enabled in the project file is sent the client certificate that it requires', async () => {
  const store = member('p', 'store', {
    argv: ['etcd'],
    labels: { 'com.docker.compose.project.working_dir': '/p' },
    env: { ETCD_CLIENT_CERT_AUTH: 'true', ETCD_CERT_FILE: '/a', ETCD_KEY_FILE: '/b' },
  });
  const services = { store: { system: null, settings: { tls: true } } };
  const projectFile = { path: '/p/.paws-top.yaml', stack: 'p', systems: {}, services, apps: [] };
  const { access } = await discoverTopology(engineWith({ '/a': 'A', '/b': 'B' }), [store], {
    project: 'p',
    projectFile,
  });
  expect(access[0]?.tls).toMatchObject({ cert: 'A', key: 'B' });
});

test('a killed container is still a member', async () => {
  const [killed] = loadCapturedInspects('killed').map(toContainerDetails);
  const stack = running(fullStack()).filter(({ container }) => container.service !== 'redis1');
  const { topology, access } = await discoverTopology(engineWith(), [...stack, killed as ContainerDetails], {
    project: null,
  });
  expect(topology.containers.find(({ service }) => service === 'redis1')).toMatchObject({
    state: 'exited',
    exitCode: 137,
    role: 'redis',
  });
  expect(access.find(({ member }) => member.name === 'redis1')?.endpoint).toMatchObject({ port: 6379 });
});

test('an expected service without a container is reported as missing', async () => {
  const stack = running(fullStack()).filter(
    ({ container }) => !['redis2', 'backend'].includes(container.service ?? ''),
  );
  const expected = [
    { service: 'redis1', role: 'redis' as const },
    { service: 'redis2', role: 'redis' as const },
    { service: 'backend', role: 'backend' as const },
  ];
  const { topology, access } = await discoverTopology(engineWith(), stack, {
    project: 'paws',
    expectedServices: { profile: 'full', expected },
  });
  expect(topology.profile).toBe('full');
  expect(topology.containers.filter(({ state }) => state === 'missing')).toMatchObject([
    { name: 'paws-backend-1', id: '', role: 'backend' },
    { name: 'paws-redis2-1', id: '', role: 'redis', service: 'redis2', project: 'paws' },
  ]);
  expect(topology.members.filter(({ system }) => system === 'redis').map(({ name }) => name)).toEqual([
    'redis1',
    'redis2',
    'redis3',
  ]);
  expect(access.find(({ member }) => member.name === 'redis2')).toMatchObject({ endpoint: null, postgres: null });
});

const member = (project: string | null, service: string, rest: Parameters<typeof containerWith>[0] = {}) =>
  containerWith({
    argv: ['redis-server'],
    ...rest,
    container: { id: `${project}-${service}`, name: `${project}-${service}-1`, project, service, ...rest.container },
  });
const stackOf = async (all: ContainerDetails[], project: string | null = null) =>
  (await discoverTopology(engineWith(), all, { project })).topology;

test('of several projects, only the named one is discovered', async () => {
  const containers = [member('zoo', 'a'), member('zoo', 'b'), member('paws', 'a')];
  expect((await stackOf(containers)).members).toEqual([]);
  expect((await stackOf(containers, 'paws')).members).toHaveLength(1);
});

test('the topology is empty when there is nothing to monitor', async () => {
  expect(await stackOf([])).toEqual({ stack: '', profile: null, containers: [], members: [] });
  expect(await stackOf([member('web', 'nginx', { argv: ['nginx'] })])).toMatchObject({ stack: '', members: [] });
  expect(await stackOf([member('paws', 'a')], 'other')).toMatchObject({ stack: 'other', containers: [] });
});

test('containers without a project form a group with the containers on their network', async () => {
  const on = (name: string) => [{ name, address: '10.0.0.1', aliases: [] }];
  const standalone = [
    member(null, 'r1', { networks: on('demo'), container: { service: null, name: 'r1' } }),
    member(null, 'proxy', { argv: ['envoy'], networks: on('demo'), container: { service: null, name: 'proxy' } }),
    member(null, 'web', { argv: ['nginx'], networks: on('bridge'), container: { service: null, name: 'web' } }),
  ];
  const topology = await stackOf(standalone);
  expect(topology.stack).toBe('demo');
  expect(topology.containers.map(({ name, role }) => [name, role])).toEqual([
    ['proxy', null],
    ['r1', 'redis'],
  ]);
  expect(topology.members.map(({ name }) => name)).toEqual(['r1']);
});

test("a container started by hand on a stack's network does not hide that stack", async () => {
  const networks = [{ name: 'demo', address: '10.0.0.1', aliases: [] }];
  const standalone = member(null, 'r1', { networks, container: { service: null, name: 'r1' } });
  const topology = await stackOf([standalone, member('demo', 'a', { networks })], 'demo');
  expect(topology.containers.map(({ name }) => name)).toEqual(['demo-a-1']);
});

test('containers of `compose run` are left out', async () => {
  const console = member('p', 'a', {
    labels: { 'com.docker.compose.oneoff': 'True' },
    container: { id: 'run', name: 'p-a-run' },
  });
  expect((await stackOf([member('p', 'a'), console])).containers.map(({ name }) => name)).toEqual(['p-a-1']);
});

test('the replicas of a scaled service are named after their containers, and none gets the service name as an alias', async () => {
  const scaled = [1, 2].map((n) =>
    member('p', 'cache', { container: { id: `${n}`, name: `p-cache-${n}` }, hostname: `h${n}` }),
  );
  const { members } = await stackOf(scaled);
  expect(members.map(({ name, aliases }) => [name, aliases])).toEqual([
    ['p-cache-1', ['p-cache-1', 'h1']],
    ['p-cache-2', ['p-cache-2', 'h2']],
  ]);
});

test('of a container and its replacement, only the newer one is listed', async () => {
  const labels = { 'com.docker.compose.container-number': '1' };
  const old = member('p', 'a', {
    labels,
    container: { id: 'old', name: 'abc_p-a-1', state: 'exited', startedAt: null },
  });
  const replacement = member('p', 'a', { labels, container: { id: 'new', name: 'p-a-1', startedAt: 5 } });
  expect((await stackOf([replacement, old])).containers.map(({ id }) => id)).toEqual(['new']);
});

test('names are sorted in natural numeric order', async () => {
  const { members } = await stackOf([10, 9, 1].map((n) => member('p', `redis${n}`)));
  expect(members.map(({ name }) => name)).toEqual(['redis1', 'redis9', 'redis10']);
});

test('a proxy without a stats page is listed as a container but not as a member', async () => {
  const proxy = member('shop', 'proxy', { argv: ['haproxy', '-f', '/haproxy.cfg'] });
  const cfg = (stats: string) =>
    engineWith({ '/haproxy.cfg': `listen db\n  bind :5000\n  server a 10.0.0.1:5432\n${stats}` });
  const withoutStats = await discoverTopology(cfg(''), [member('shop', 'cache'), proxy], { project: null });
  expect(withoutStats.topology.members.map(({ name }) => name)).toEqual(['cache']);
  expect(withoutStats.topology.containers.map(({ role }) => role)).toEqual(['redis', 'haproxy']);
  const open = await discoverTopology(cfg('listen s\n  bind :7000\n  stats enable'), [member('shop', 'cache'), proxy], {
    project: null,
  });
  expect(open.topology.members.map(({ name }) => name)).toEqual(['proxy', 'cache']);
});
