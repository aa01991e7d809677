import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { generateProjectFile } from '../../../source/commands/stack/init.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { runStackDiscovery } from '../../../source/systems/find/stack-discovery.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { labelled } from '../../platform/containers.ts';
import { allowFile } from '../../trust/allow-file.ts';

const file = `
services:
  store: { image: registry.example/coreos/etcd, profiles: [small, large] }
  cache: { image: redis, command: redis-server, profiles: [small, large] }
  copy: { image: redis, command: redis-server --replicaof cache 6379, profiles: [large] }
`;

let folder: string;
beforeEach(() => {
  folder = createTestFolder();
  writeFileSync(join(folder, 'compose.yaml'), file);
  vi.stubEnv('XDG_STATE_HOME', folder);
});
afterEach(() => {
  vi.unstubAllEnvs();
});

function container(
  service: string,
  image: string,
  argv: string[],
  labels: Record<string, string> = {},
): ContainerDetails {
  const base = details(service);
  const number = { 'com.docker.compose.container-number': '1', 'com.docker.compose.project': 'paws' };
  const from = { 'com.docker.compose.project.config_files': join(folder, 'compose.yaml') };
  return { ...base, argv, ...labelled({ ...number, ...from, ...labels }), container: { ...base.container, image } };
}
const discover = async (...found: ContainerDetails[]) => {
  const engine = await fakeEngine(found).connect();
  return (await runStackDiscovery(engine, found, { project: null })).topology;
};
const store = (labels = {}) => container('store', 'registry.example/coreos/etcd', ['etcd'], labels);
const cache = () => container('cache', 'redis', ['redis-server']);
const copy = () => container('copy', 'redis', ['redis-server', '--replicaof', 'cache', '6379']);

test('the active profile is the smallest one that includes all existing containers', async () => {
  expect((await discover(store(), cache())).profile).toBe('small');
  expect((await discover(store(), cache(), copy())).profile).toBe('large');
});

test('a member of the active profile without a container is reported as missing', async () => {
  const { profile, containers, members } = await discover(store(), copy());
  expect(profile).toBe('large');
  expect(containers.find(({ service }) => service === 'cache')).toMatchObject({ state: 'missing', role: 'redis' });
  expect(members.map(({ name }) => name)).toEqual(['store', 'cache', 'copy']);
});

test('expects only the existing containers if the compose file cannot be read', async () => {
  const remoteLabels = { 'com.docker.compose.project.config_files': '/another/machine/compose.yaml' };
  const { profile, members } = await discover(store(remoteLabels));
  expect(profile).toBeNull();
  expect(members.map(({ name }) => name)).toEqual(['store']);
});

test('the project config file overrides auto-discovery', async () => {
  const inFolder = { 'com.docker.compose.project.working_dir': folder };
  const odd = container('odd', 'shop/odd', ['run-it'], inFolder);
  const other = container('other', 'redis', ['redis-server'], inFolder);
  expect((await discover(odd, other)).members.map(({ name }) => name)).toEqual(['other']);
  writeFileSync(
    join(folder, '.paws-top.yaml'),
    `services:
  odd: { system: redis, port: 6380, password: "\${HOME}" }
  other: none
etcd: ["203.0.113.7:2379"]
`,
  );
  await allowFile(join(folder, '.paws-top.yaml'));
  const engine = await fakeEngine([odd, other]).connect();
  const { topology, access } = await runStackDiscovery(engine, [odd, other], { project: null });
  expect(topology.members.map(({ system, name }) => `${system} ${name}`)).toEqual(['redis odd', 'etcd 203.0.113.7']);
  expect(access.find(({ member }) => member.name === 'odd')?.credentials.password).toBe(process.env.HOME);
  expect(access.at(-1)?.endpoint).toEqual({ via: 'address', host: '203.0.113.7', port: 2379 });
});

test('configuring one system of a container keeps the other discovered systems', async () => {
  const inFolder = { 'com.docker.compose.project.working_dir': folder };
  const ports = [2379, 8008, 8009].map((port) => ({ port, hostPort: port, hostIp: '' }));
  const node = { ...container('node', 'shop/node', ['supervisord'], inFolder), ports };
  const engine = await fakeEngine([node]).connect();
  engine.processes = async () => [
    { owner: '0:0', argv: ['etcd'] },
    { owner: '0:0', argv: ['patroni', '/srv/patroni.yml'] },
  ];
  const endpoints = async () =>
    (await runStackDiscovery(engine, [node], { project: null })).access.map(
      ({ member, endpoint }) => `${member.system} ${endpoint?.port}`,
    );
  expect(await endpoints()).toEqual(['etcd 2379', 'patroni 8008']);
  writeFileSync(join(folder, '.paws-top.yaml'), 'services: { node: { system: patroni, port: 8009 } }');
  expect(await endpoints()).toEqual(['etcd 2379', 'patroni 8009']);
});

test('a service without a container gets its system from the config file', async () => {
  writeFileSync(
    join(folder, 'compose.yaml'),
    'services: { odd: { image: shop/odd }, cache: { image: redis, depends_on: [odd] } }',
  );
  writeFileSync(join(folder, '.paws-top.yaml'), 'services: { odd: etcd }');
  const inFolder = { 'com.docker.compose.project.working_dir': folder };
  const { members } = await discover(container('cache', 'redis', ['redis-server'], inFolder));
  expect(members.map(({ system, name }) => `${system} ${name}`)).toEqual(['etcd odd', 'redis cache']);
});

test('init writes its file next to the compose file, and that file does not change discovery', async () => {
  const inFolder = { 'com.docker.compose.project.working_dir': folder };
  const shop = container('shop', 'shop', ['node', 'shop.js'], { ...inFolder, 'paws-top.system': 'backend' });
  const all = [shop, container('web', 'nginx', ['nginx'], inFolder), container('cache', 'redis', ['run-it'], inFolder)];
  const before = await discover(...all);
  const { path, text } = generateProjectFile(before, all);
  expect(path).toBe(join(folder, '.paws-top.yaml'));
  writeFileSync(path, text);
  expect(await discover(...all)).toEqual(before);
  expect(before.containers.map(({ role }) => role)).toEqual(['redis', 'backend', 'etcd', null]);
});

test('a member that is both listed by address and found as a container appears once', async () => {
  const inFolder = { 'com.docker.compose.project.working_dir': folder };
  writeFileSync(join(folder, '.paws-top.yaml'), 'redis: { members: { cache: "10.0.0.1", remote: "10.0.0.2" } }');
  await allowFile(join(folder, '.paws-top.yaml'));
  const { members } = await discover(container('cache', 'redis', ['redis-server'], inFolder));
  expect(members.filter(({ system }) => system === 'redis').map(({ name }) => name)).toEqual(['cache', 'remote']);
});

test('the config file can mark a service as a backend and may end in .yml', async () => {
  const shop = container('shop', 'shop', ['node', 'shop.js'], { 'com.docker.compose.project.working_dir': folder });
  writeFileSync(join(folder, '.paws-top.yml'), 'services: { shop: backend }');
  const { containers } = await discover(shop, cache());
  expect(containers.find(({ service }) => service === 'shop')?.role).toBe('backend');
});

test.each([
  ['services: { odd: mysql }', 'usage.invalid-value', /"mysql" .*etcd, patroni/],
  ['redis: { password: x }', 'usage.missing-key', /"redis.members"/],
  ['redis: { members: [a], password: $NO_SUCH_VARIABLE }', 'usage.unset-variable', /"redis.password"/],
  ['- a list', 'usage.invalid-value', /line 1: .* mapping/],
])('rejects the config %s with the code %s', async (text, code, values) => {
  writeFileSync(join(folder, '.paws-top.yaml'), text);
  await expect(discover(store({ 'com.docker.compose.project.working_dir': folder }))).rejects.toMatchObject({
    code,
    message: expect.stringMatching(values),
  });
});

test('ignores the config file of a project that is not being monitored', async () => {
  writeFileSync(join(folder, '.paws-top.yaml'), 'etcd: ["203.0.113.7:2379"]');
  const other = container('other', 'redis', ['redis-server'], { 'com.docker.compose.project.working_dir': folder });
  const supervised = ['a', 'b'].map((name) => {
    const base = details(name);
    return { ...base, argv: ['/srv/boot'], container: { ...base.container, project: 'shop' } };
  });
  const engine = await fakeEngine([]).connect();
  engine.processes = async () => [{ owner: '0:0', argv: ['redis-server'] }];
  const { topology } = await runStackDiscovery(engine, [other, ...supervised], { project: 'shop' });
  expect(topology.members.map(({ name }) => name)).toEqual(['a', 'b']);
});

test('Compose files that cannot be read, as on a remote engine, do not make the screen repeat its discovery', async () => {
  const engine = await fakeEngine([]).connect();
  rmSync(join(folder, 'compose.yaml'));
  const discoverQuickly = () => runStackDiscovery(engine, [cache()], { project: 'paws', skipSlowCompose: true });
  expect((await discoverQuickly()).topology.members).toHaveLength(1);
  // It is repeated until the attempt to read them has ended.
  await expect.poll(async () => (await discoverQuickly()).rediscoverAfterMs).toBeUndefined();
});

test('a container that may still start a member does not delay an earlier rediscovery', async () => {
  const engine = await fakeEngine([]).connect();
  const unread = { ...details('db'), argv: ['patroni', '/db.yml'] };
  const script = details('late');
  const late = { ...script, argv: ['/srv/boot'], container: { ...script.container, startedAt: Date.now() } };
  const readDelay = async (...found: ContainerDetails[]) =>
    (await runStackDiscovery(engine, found, { project: 'paws' })).rediscoverAfterMs;

  expect(await readDelay({ ...details('cache'), argv: ['redis-server'] }, late)).toBe(10_000);
  engine.readFile = () => Promise.reject(new StackError('timeout', 'no answer'));
  expect(await readDelay(unread)).toBe(2_000);
  expect(await readDelay(unread, late)).toBe(2_000);
});
