import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { RunSubprocess } from '../../source/base/process/run.ts';
import { readMachineFacts } from '../../source/doctor/doctor-facts.ts';
import type { ComposeProject } from '../../source/platform/compose/compose.ts';
import { listPortsToPublish } from '../../source/platform/compose/preflight.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { findDriftedContainers } from '../../source/platform/docker/deploy/drift.ts';
import { readEngineFacts } from '../../source/platform/docker/diagnostics.ts';
import { findStaleNatRules } from '../../source/platform/docker/stale-nat-rules.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { parseComposeFile } from '../helpers/compose-file.ts';
import { fakeEngine } from '../helpers/fake-engine.ts';
import { containerWith } from '../platform/containers.ts';

/** A fake `RunSubprocess` that returns the given output for matching commands, and "not found" for all others. */
const fakeRun =
  (outputs: Readonly<Record<string, string>>): RunSubprocess =>
  async (argv) => {
    const command = argv.filter((arg) => !arg.startsWith('--env') && !arg.startsWith('/')).join(' ');
    const found = Object.entries(outputs).find(([key]) => command.includes(key));
    return found === undefined
      ? { exitCode: 127, stdout: '', stderr: `${argv[0]}: not found` }
      : { exitCode: 0, stdout: found[1], stderr: '' };
  };

function projectOf(text: string): ComposeProject {
  const file = parseComposeFile(text, {});
  if (file === null) throw new Error('not a compose file');
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-facts-'));
  const files = { path: join(folder, 'compose.yaml'), overrides: [], folder, envFiles: [] };
  writeFileSync(files.path, text);
  return { name: 'theirs', ...files, isShipped: false, file, variables: {} };
}

const project = projectOf(`
services:
  redis1: { image: redis, ports: ['127.0.0.1:1:6379'] }
  redis2: { image: redis }
networks: { default: { ipam: { config: [{ subnet: 172.30.0.0/16 }] } } }
`);

const composeContainer = (
  service: string,
  hash: string,
  more: Readonly<Record<string, string>> = {},
): ContainerDetails =>
  containerWith({
    container: { name: `theirs-${service}-1`, service, project: 'theirs', image: 'redis' },
    labels: { 'com.docker.compose.config-hash': hash, 'com.docker.compose.version': '2.26.1', ...more },
    networks: [{ name: 'theirs_default', address: '172.30.0.2', aliases: [service] }],
  });

const outputs = {
  'compose version': '2.26.1-4\n',
  '--hash': 'redis1 aaa\nredis2 bbb\n',
  'config --no-consistency': JSON.stringify({ services: { redis1: { image: 'redis' }, redis2: { image: 'redis' } } }),
  'info --format': JSON.stringify({ CgroupVersion: '2', DockerRootDir: '/var/lib/docker' }),
  'network ls': 'one two\n',
  'network inspect': JSON.stringify([
    { Name: 'bridge', IPAM: { Config: [{ Subnet: '172.17.0.0/16' }] } },
    { Name: 'theirs_default', IPAM: { Config: [{ Subnet: '172.30.0.0/16' }] } },
  ]),
  'image inspect': JSON.stringify([{ Id: 'sha256:new', RepoTags: ['redis:latest'] }]),
};

async function engineOf(change: Partial<Platform> = {}): Promise<Platform> {
  return { ...(await fakeEngine([]).connect()), ...change };
}

const readFactsWith = async (change: Partial<Parameters<typeof readEngineFacts>[0]> = {}) => {
  const all = change.all ?? [composeContainer('redis1', 'aaa'), composeContainer('redis2', 'bbb')];
  const run = fakeRun(outputs);
  const engine = await engineOf();
  return readEngineFacts({
    platform: engine,
    run,
    cli: run,
    env: {},
    profile: null,
    all,
    containers: all,
    project,
    ...change,
  });
};

test('for a remote engine, its info, networks and clock are read, but nothing about this machine', async () => {
  const engine = await engineOf({
    skew: async () => ({ ms: -60_000.4, halfTripMs: 3 }),
    version: async () => 'Docker 26.1.5',
  });
  const { engine: facts, readFailures } = await readFactsWith({ platform: engine });
  expect(readFailures).toEqual([]);
  expect(facts).toMatchObject({ version: 'Docker 26.1.5', compose: '2.26.1-4', cgroup: '2', drifted: [], routes: [] });
  expect(facts).toMatchObject({ dataFolder: '/var/lib/docker', diskFreeBytes: null, staleImages: [], portsHeld: [] });
  expect(facts.skewMs).toBe(-60_000);
  expect(facts.networks.map(({ subnets }) => subnets)).toEqual([['172.17.0.0/16'], ['172.30.0.0/16']]);
});

test('the same facts are read from Podman’s info format', async () => {
  const podman = { host: { cgroupVersion: 'v2' }, store: { graphRoot: '/home/me/.local/share/containers/storage' } };
  const run = fakeRun({ ...outputs, 'info --format': JSON.stringify(podman) });
  const { engine } = await readFactsWith({ run, cli: run });
  expect(engine).toMatchObject({ cgroup: '2', dataFolder: '/home/me/.local/share/containers/storage' });
});

test('each unreadable fact is reported on its own line, and the other facts are still read', async () => {
  const engine = await engineOf({ skew: () => Promise.reject(new Error('no clock')) });
  const { engine: facts, readFailures } = await readFactsWith({ platform: engine, cli: fakeRun({}) });
  expect(readFailures.toSorted()).toEqual([
    expect.stringMatching(/clock: no clock$/),
    expect.stringMatching(/networks: network ls failed: network: not found$/),
    expect.stringMatching(/information: info: not found$/),
  ]);
  expect(facts).toMatchObject({ version: 'Docker 99', cgroup: null, skewMs: null, networks: [] });
});

test('the partial output of a command that timed out is ignored', async () => {
  const timingOut: RunSubprocess = async () => ({ exitCode: 124, stdout: '{"ID":"5NAY","Name":"myhost"', stderr: '' });
  const { engine: facts, readFailures } = await readFactsWith({ run: timingOut, cli: timingOut });
  const topics = ['Compose', 'images', 'networks', 'information', 'compose file'];
  expect(readFailures.toSorted()).toEqual(topics.map((topic) => expect.stringMatching(`${topic}: no answer .*5 s$`)));
  expect(facts).toMatchObject({ compose: undefined, drifted: [], staleImages: [] });
});

test('a container that Compose would recreate has drifted, but one that is not in the file has not', async () => {
  const all = [composeContainer('redis1', 'zzz'), composeContainer('redis2', 'bbb'), composeContainer('stray', 'ccc')];
  const { engine } = await readFactsWith({ all, containers: all });
  expect(engine.drifted).toEqual([{ container: 'theirs-redis1-1', service: 'redis1' }]);
});

test('drift is not checked if another Compose version created the containers, because the hashes differ', async () => {
  const all = [composeContainer('redis1', 'zzz', { 'com.docker.compose.version': '2.20.2' })];
  const { engine, readFailures } = await readFactsWith({ all, containers: all });
  expect(engine.drifted).toEqual([]);
  expect(readFailures).toEqual([expect.stringMatching(/compose file: .*2\.20\.2.*2\.26\.1-4/)]);
});

test('drift of the included stack is not checked without its original passwords', async () => {
  const own = { ...project, isShipped: true, file: { ...project.file, requiredVariables: ['PAWS_REDIS_PASSWORD'] } };
  const compose = { command: ['docker', 'compose'], version: '2.26.1' };
  const env = { XDG_STATE_HOME: mkdtempSync(join(tmpdir(), 'paws-no-secrets-')) };
  const drift = findDriftedContainers({
    platform: await engineOf(),
    cli: fakeRun(outputs),
    run: fakeRun(outputs),
    env,
    compose,
    project: own,
    containers: [composeContainer('redis1', 'zzz')],
  });
  await expect(drift).rejects.toMatchObject({ code: 'precondition.secrets-missing' });
});

test('an image that was replaced after its container was created is stale', async () => {
  const all = [composeContainer('redis1', 'aaa', { 'com.docker.compose.image': 'sha256:old' })];
  const { engine } = await readFactsWith({ all, containers: all });
  expect(engine.staleImages).toEqual([{ image: 'redis', why: expect.stringContaining('theirs-redis1-1') }]);
  const same = [composeContainer('redis1', 'aaa', { 'com.docker.compose.image': 'new' })];
  expect((await readFactsWith({ all: same, containers: same })).engine.staleImages).toEqual([]);
});

test.each([
  ['the same index', 'sha256:new', 'sha256:amd64', 0],
  ['a new index with the same manifest', 'sha256:old', 'sha256:amd64', 0],
  ['a new manifest', 'sha256:old', 'sha256:rebuilt', 1],
])('staleness with the containerd store and a manifest digest as the label: %s', async (_, Image, digest, stale) => {
  const all = [composeContainer('redis1', 'aaa', { 'com.docker.compose.image': 'sha256:amd64' })];
  const ImageManifestDescriptor = { digest: 'sha256:amd64', platform: { os: 'linux', architecture: 'amd64' } };
  const cli = fakeRun({
    'container inspect c0ffee': JSON.stringify([{ Id: 'c0ffee', Image, ImageManifestDescriptor }]),
    'image inspect --platform linux/amd64 redis': JSON.stringify([{ Descriptor: { digest } }]),
    ...outputs,
  });
  expect((await readFactsWith({ all, containers: all, cli })).engine.staleImages).toHaveLength(stale);
});

test('a stopped service’s port is reported if another container or a local process holds it', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await new Promise((resolve) => server.once('listening', resolve));
  const address = server.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const ours = projectOf(`
services:
  redis1: { ports: ['127.0.0.1:${port}:6379'] }
  redis2: { ports: ['127.0.0.1:2:6379'] }
  redis3: { ports: ['127.0.0.1:3:6379'] }
`);
  const other = containerWith({
    container: { name: 'other-1' },
    ports: [{ port: 80, hostIp: '0.0.0.0', hostPort: 2 }],
  });
  const running = composeContainer('redis3', 'ccc');
  const engine = await engineOf({ local: true });
  const { engine: facts } = await readFactsWith({
    platform: engine,
    project: ours,
    all: [other, running],
    containers: [running],
  });
  expect(facts.portsHeld).toEqual([
    { port, service: 'redis1', heldBy: expect.stringContaining(`(pid ${process.pid})`) },
    { port: 2, service: 'redis2', heldBy: 'container other-1' },
  ]);
});

test('a port that is published for both TCP and UDP does not conflict with itself', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const address = server.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const project = projectOf(`services: { web: { ports: ['127.0.0.1:${port}:443', '127.0.0.1:${port}:443/udp'] } }`);
  const read = async () => (await readFactsWith({ platform: await engineOf({ local: true }), project })).engine;
  expect((await read()).portsHeld).toHaveLength(1);

  await new Promise((resolve) => server.close(resolve));
  expect((await read()).portsHeld).toEqual([]);
});

test.for(["'127.0.0.1:2:53/udp'", '{ published: 2, target: 53, protocol: udp }'])(
  'the UDP port %s does not conflict with a TCP port of the same number',
  async (port) => {
    const project = projectOf(`services: { dns: { ports: [${port}] } }`);
    const other = { ...composeContainer('other', 'aaa'), ports: [{ port: 80, hostIp: '127.0.0.1', hostPort: 2 }] };
    const { engine } = await readFactsWith({ project, all: [other] });
    expect(engine.portsHeld).toEqual([]);
    expect(
      listPortsToPublish({ project, services: project.file.services, containers: [], hasLocalPorts: true }),
    ).toEqual([]);
  },
);

test('a restarting container’s own port is not reported as a conflict', async () => {
  const ours = projectOf("services: { redis1: { ports: ['127.0.0.1:2:6379'] } }");
  const loop = composeContainer('redis1', 'aaa');
  const ports = [{ port: 6379, hostIp: '127.0.0.1', hostPort: 2 }];
  const between = { ...loop, ports, pid: null, container: { ...loop.container, state: 'restarting' as const } };
  const engine = await engineOf({ local: true });
  const { engine: facts } = await readFactsWith({
    platform: engine,
    project: ours,
    all: [between],
    containers: [between],
  });
  expect(facts.portsHeld).toEqual([]);
});

test('only Docker-style NAT rules for the stack’s subnet and a removed bridge are stale', () => {
  const root = mkdtempSync(join(tmpdir(), 'paws-rules-'));
  mkdirSync(join(root, 'proc/self/net'), { recursive: true });
  writeFileSync(join(root, 'proc/self/net/dev'), '    lo:  1 1\nbr-aaaaaaaaaaaa: 7 7\n');
  const saved = [
    '*nat',
    '-A POSTROUTING -s 172.28.0.0/16 ! -o br-aaaaaaaaaaaa -j MASQUERADE',
    '-A POSTROUTING -s 172.28.0.0/16 ! -o br-bbbbbbbbbbbb -j MASQUERADE',
    '-A POSTROUTING -s 172.31.0.0/16 ! -o br-bbbbbbbbbbbb -j MASQUERADE',
    '-A POSTROUTING -s 172.28.0.0/16 ! -o eth7 -j MASQUERADE',
    '-A POSTROUTING -s 172.28.0.0/16 -o br-bbbbbbbbbbbb -j MASQUERADE',
  ].join('\n');
  expect(findStaleNatRules(saved, ['172.28.0.0/16'], root)).toEqual([
    'POSTROUTING -s 172.28.0.0/16 ! -o br-bbbbbbbbbbbb -j MASQUERADE',
  ]);
});

test('machine facts include memory and the inotify limits from /proc, which are null without /proc', () => {
  const root = mkdtempSync(join(tmpdir(), 'paws-machine-'));
  expect(readMachineFacts(root)).toMatchObject({ inotifyInstances: null, inotifyWatches: null });
  const path = join(root, 'proc/sys/fs/inotify/max_user_instances');
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, '64\n');
  const facts = readMachineFacts(root);
  expect(facts).toMatchObject({ platform: process.platform, inotifyInstances: 64, inotifyWatches: null });
  expect(facts.memoryBytes).toBeGreaterThan(facts.availableBytes ?? 0);
});
