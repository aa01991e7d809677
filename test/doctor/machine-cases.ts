import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { inspections } from '../../source/doctor/member-facts.ts';
import { findKnownFix } from '../../source/evidence/advise/known-fix.ts';
import { quoteExit } from '../../source/evidence/explain/exits.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import type { EngineFacts } from '../../source/platform/diagnostics.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import type { DoctorEntry } from '../../source/systems/contract/diagnosis/check.ts';
import type { DoctorFacts, MachineFacts } from '../../source/systems/contract/diagnosis/doctor-facts.ts';
import { parseComposeFile } from '../helpers/compose-file.ts';
import { healthySnapshot, now, withChanges, withContainerFields } from '../helpers/snapshots.ts';
import { fullStack } from '../platform/containers.ts';

const compose = join(import.meta.dirname, '..', '..', 'compose', 'compose.yaml');
const file = parseComposeFile(readFileSync(compose, 'utf8'), {});
if (file === null) throw new Error(`${compose} is not a compose file`);
const GiB = 2 ** 30;

const machine: MachineFacts = {
  platform: 'linux',
  memoryBytes: 23.5 * GiB,
  availableBytes: 20 * GiB,
  inotifyInstances: 128,
  inotifyWatches: 192_536,
};

const engine: EngineFacts = {
  version: 'Docker 20.10.24',
  local: true,
  compose: '2.26.1-4',
  cgroup: '1',
  dataFolder: '/var/lib/docker',
  diskFreeBytes: 72 * GiB,
  diskTotalBytes: 252 * GiB,
  skewMs: 0,
  networks: [
    { name: 'bridge', project: null, subnets: ['172.17.0.0/16'] },
    { name: 'paws', project: 'paws', subnets: ['172.28.0.0/16'] },
    { name: 'host', project: null, subnets: [] },
  ],
  routes: [{ device: 'eth0', cidr: '192.0.2.0/24' }],
  portsHeld: [],
  staleImages: [],
  drifted: [],
  staleNatRules: [],
  outOfMemoryKills: {},
};

const stateOf = (snapshot: Snapshot): DoctorFacts['stackState'] => ({ snapshot, report: assessSnapshot(snapshot) });

/** The fixture's containers, with a start time shortly before the snapshot. */
const containers = fullStack().map(
  (each): ContainerDetails => ({ ...each, container: { ...each.container, startedAt: now - 120_000 } }),
);

/** The machine and engine facts of a healthy stack. */
export const healthyMachine: DoctorFacts = {
  stackState: stateOf(healthySnapshot()),
  machine,
  engine,
  containers,
  compose: { file },
  memberFacts: {},
  readFailures: [],
};

const onMachine = (change: Partial<MachineFacts>): DoctorFacts => ({
  ...healthyMachine,
  machine: { ...machine, ...change },
});
const onEngine = (change: Partial<EngineFacts>): DoctorFacts => ({
  ...healthyMachine,
  engine: { ...engine, ...change },
});
const withSnapshotChanges = (
  ...change: Parameters<typeof withChanges> extends [Snapshot, ...infer M] ? M : never
): DoctorFacts => ({
  ...healthyMachine,
  stackState: stateOf(withChanges(healthySnapshot(), ...change)),
});

/** Returns the healthy facts with one container's details changed. */
function withContainer(service: string, change: (each: ContainerDetails) => Partial<ContainerDetails>): DoctorFacts {
  const changed = containers.map((each) => (each.container.service === service ? { ...each, ...change(each) } : each));
  return { ...healthyMachine, containers: changed };
}

/** Changes a container both as the monitor and as the doctor see it. */
export const inState = (
  service: string,
  container: Partial<Snapshot['containers'][number]>,
  more = {},
): DoctorFacts => ({
  ...withContainer(service, (each) => ({
    ...(container.state === undefined || container.state === 'paused' ? {} : { pid: null }),
    ...more,
    container: { ...each.container, ...container },
  })),
  stackState: withSnapshotChanges(withContainerFields(service, container)).stackState,
});

/** Adds what an inspection makes of the engine's error about a member. */
async function withEngineError(...[name, ...changes]: Parameters<typeof inState>): Promise<DoctorFacts> {
  const facts = inState(name, ...changes);
  const { snapshot, report } = facts.stackState ?? expect.unreachable();
  const details = facts.containers.find(({ container }) => container.service === name) ?? expect.unreachable();
  const finding = report.verdict.reasons.find(({ member }) => member === name) ?? expect.unreachable();
  const source = { name, system: finding.system, member: null, details };
  const input = { snapshot, report, inspections, findKnownFix, access: [], containers: facts.containers };
  const quotes = await quoteExit(source as never, { finding } as never, input as never);
  const explanations = [quotes?.explanation ?? expect.unreachable()];
  const evidence = { at: now, entryPoints: [], limits: [], recurringLogLines: [], unchecked: [], reasons: [] };
  return { ...facts, stackState: stateOf({ ...snapshot, evidence: { ...evidence, explanations } }) };
}

const withEnv = (env: Readonly<Record<string, string>>, argv?: readonly string[]): DoctorFacts =>
  withContainer('patroni1', (each) => ({ env: { ...each.env, ...env }, ...(argv === undefined ? {} : { argv }) }));

type ExpectedFinding = Pick<DoctorEntry, 'level' | 'subject'> & { readonly text: RegExp };

/** A test case: facts that trigger a check, and the expected findings. */
export type CheckProblemCase = {
  readonly check: string;
  readonly when: string;
  readonly facts: DoctorFacts;
  readonly expected: readonly ExpectedFinding[];
};

const problemCase = (
  check: string,
  when: string,
  facts: DoctorFacts,
  level: ExpectedFinding['level'],
  subject: string | null,
  text: RegExp,
) => ({
  check,
  when,
  facts,
  expected: [{ level, subject, text }],
});

const unlimited = containers.map((each) => ({ ...each, container: { ...each.container, memoryLimitBytes: null } }));

/** At least one case for each machine and container check. */
export const machineProblemCases: readonly CheckProblemCase[] = [
  problemCase(
    'machine.engine',
    'no engine responds',
    {
      ...onMachine({}),
      engine: null,
      containers: [],
      noEngine: { message: 'connection refused', advice: 'sudo dockerd' },
    },
    'bad',
    null,
    /^connection refused$/,
  ),
  problemCase(
    'machine.engine-version',
    'Docker is older than 20.10',
    onEngine({ version: 'Docker 19.03.15' }),
    'warning',
    null,
    /Docker 19\.03\.15/,
  ),
  problemCase(
    'machine.engine-version',
    'Podman is older than 4',
    onEngine({ version: 'Podman 3.4.4' }),
    'warning',
    null,
    /Podman 3\.4\.4/,
  ),
  problemCase(
    'machine.compose',
    'Compose is not installed',
    onEngine({ compose: null }),
    'warning',
    null,
    /Compose v2/,
  ),
  problemCase(
    'machine.memory',
    'memory is nearly exhausted',
    onMachine({ availableBytes: 100 * 2 ** 20 }),
    'bad',
    null,
    /100M of 24G/,
  ),
  problemCase(
    'machine.memory',
    'the stopped services would not fit',
    {
      ...onMachine({ availableBytes: 0.3 * GiB }),
      containers: containers.filter(({ container }) => container.service === 'etcd1'),
    },
    'bad',
    null,
    /etcd2, etcd3, patroni1 and 9 more .* \d+M .* 307M/,
  ),
  problemCase(
    'machine.disk',
    'the disk is almost full',
    onEngine({ diskFreeBytes: 1.5 * GiB }),
    'warning',
    '/var/lib/docker',
    /1\.5G of 252G/,
  ),
  problemCase(
    'machine.disk',
    'less than 5 % is free',
    onEngine({ diskFreeBytes: 10 * GiB }),
    'warning',
    '/var/lib/docker',
    /10G of 252G/,
  ),
  problemCase(
    'machine.disk',
    'the disk is full',
    onEngine({ diskFreeBytes: 2 ** 20 }),
    'bad',
    '/var/lib/docker',
    /1\.0M of 252G/,
  ),
  problemCase(
    'machine.inotify',
    'the instance limit is low',
    onMachine({ inotifyInstances: 64 }),
    'warning',
    'fs.inotify.max_user_instances',
    /\b64\b.*\b128\b/,
  ),
  problemCase(
    'machine.inotify',
    'the watch limit is low',
    onMachine({ inotifyWatches: 1_024 }),
    'warning',
    'fs.inotify.max_user_watches',
    /\b1024\b.*\b8192\b/,
  ),
  problemCase(
    'machine.unverified-connection',
    'a password is sent to another machine',
    {
      ...healthyMachine,
      unverified: [{ member: 'db', target: 'PostgreSQL of db', address: 'db:5432', mode: null, hasPassword: true }],
    },
    'warning',
    'db',
    /PostgreSQL of db .* password/,
  ),
  problemCase(
    'machine.listed-member',
    'a member without a container refuses the connection',
    {
      ...healthyMachine,
      stackState: stateOf({
        ...healthySnapshot(),
        redis: (healthySnapshot().redis ?? []).slice(0, 1).map((member) => ({
          ...member,
          name: 'remote',
          container: '',
          aliases: [],
          reading: {
            status: 'failed',
            value: null,
            at: null,
            tookMs: null,
            problem: { kind: 'refused', message: 'connection refused', cause: null, tookMs: 1 },
          },
        })),
      }),
    },
    'bad',
    'remote',
    /cannot query/,
  ),
  problemCase(
    'machine.clock',
    'the engine’s clock is slightly behind',
    onEngine({ skewMs: -4_200 }),
    'warning',
    null,
    /4 s behind$/,
  ),
  problemCase(
    'machine.clock',
    'the engine’s clock is far behind after a sleep',
    onEngine({ skewMs: -5_400_000 }),
    'bad',
    null,
    /1h behind$/,
  ),
  problemCase(
    'machine.subnet',
    'another container network overlaps',
    onEngine({ networks: [...engine.networks, { name: 'other', project: 'other', subnets: ['172.28.3.0/24'] }] }),
    'bad',
    '172.28.0.0/16',
    /172\.28\.3\.0\/24.* "other"/,
  ),
  problemCase(
    'machine.subnet',
    'a host route overlaps',
    onEngine({ routes: [{ device: 'tun0', cidr: '172.28.0.0/16' }] }),
    'bad',
    '172.28.0.0/16',
    /172\.28\.0\.0\/16.* tun0/,
  ),
  problemCase(
    'machine.subnet',
    'a wider host route overlaps, but has lower precedence',
    onEngine({ routes: [{ device: 'tun0', cidr: '172.16.0.0/12' }] }),
    'warning',
    '172.28.0.0/16',
    /172\.16\.0\.0\/12.* tun0/,
  ),
  problemCase(
    'machine.ports',
    'another process holds a port',
    onEngine({ portsHeld: [{ port: 6379, service: 'redis1', heldBy: 'redis-server (pid 812)' }] }),
    'bad',
    'redis1',
    /6379 .* redis-server \(pid 812\)$/,
  ),
  problemCase(
    'machine.address-rules',
    'a killed engine left NAT rules behind',
    onEngine({ staleNatRules: ['POSTROUTING -s 172.28.0.0/16 ! -o br-0123456789ab -j MASQUERADE'] }),
    'warning',
    null,
    /\b1 NAT rule\b/,
  ),
  problemCase(
    'machine.cgroup',
    'container metrics cannot be read',
    withSnapshotChanges(
      withContainerFields('redis1', {
        usage: { status: 'failed', value: null, at: null, tookMs: null, problem: null },
      }),
    ),
    'warning',
    null,
    /paws-redis1-1 \(cgroup v1\)$/,
  ),
  problemCase(
    'containers.ended',
    'a container was killed',
    inState('redis2', { state: 'exited', exitCode: 137 }),
    'bad',
    'redis2',
    /stopped \(exit 137\)/,
  ),
  problemCase(
    'containers.ended',
    'a container was stopped',
    inState('redis2', { state: 'exited', exitCode: 0 }),
    'bad',
    'redis2',
    /stopped \(exit 0\)/,
  ),
  problemCase(
    'containers.ended',
    'a container exited with an error',
    inState('backend', { state: 'exited', exitCode: 3 }),
    'bad',
    'backend',
    /exit 3/,
  ),
  problemCase(
    'containers.ended',
    'a container failed to start',
    await withEngineError('redis2', { state: 'created' }, { startError: 'port is already allocated' }),
    'bad',
    'redis2',
    /not been started/,
  ),
  problemCase(
    'containers.paused',
    'a container is paused',
    inState('etcd1', { state: 'paused' }),
    'bad',
    'etcd1',
    /paused/,
  ),
  problemCase(
    'containers.unhealthy',
    'a health check fails',
    inState('etcd1', { health: 'unhealthy' }),
    'bad',
    'etcd1',
    /health check/,
  ),
  problemCase(
    'containers.unhealthy',
    'a container never finishes starting',
    inState('etcd1', { health: 'starting', startedAt: now - 600_000 }),
    'warning',
    'paws-etcd1-1',
    /starting .* 10m$/,
  ),
  problemCase(
    'containers.out-of-memory',
    'the kernel killed a container',
    await withEngineError('patroni2', { state: 'exited', exitCode: 137 }, { oomKilled: true }),
    'bad',
    'patroni2',
    /exit 137.* memory/,
  ),
  problemCase(
    'containers.out-of-memory',
    'the kernel killed a process in a running container',
    onEngine({ outOfMemoryKills: { 'paws-patroni3-1': 1 } }),
    'warning',
    'paws-patroni3-1',
    /\b1 out-of-memory kill\b.*384M/,
  ),
  problemCase(
    'containers.memory',
    'a container is near its limit',
    withSnapshotChanges(
      withContainerFields('redis1', {
        usage: {
          status: 'ok',
          value: { cpuPercent: 1, memoryBytes: 180 * 2 ** 20, receivedBytesPerSecond: 0, sentBytesPerSecond: 0 },
          at: now,
          tookMs: 1,
          problem: null,
        },
      }),
    ),
    'warning',
    'paws-redis1-1',
    /180M .*192M.*94 %/,
  ),
  problemCase(
    'containers.memory-limit',
    'a stack without limits uses most of the memory',
    { ...onMachine({ memoryBytes: 300 * 2 ** 20 }), containers: unlimited },
    'warning',
    null,
    /300M .* paws-/,
  ),
  problemCase(
    'containers.networks',
    'a container was disconnected',
    withContainer('redis3', () => ({ networks: [] })),
    'bad',
    'paws-redis3-1',
    /disconnected from the network paws$/,
  ),
  problemCase(
    'containers.networks',
    'a container was reconnected without its alias',
    withContainer('redis3', () => ({ networks: [{ name: 'paws', address: '172.28.0.2', aliases: ['0123456789ab'] }] })),
    'bad',
    'paws-redis3-1',
    /DNS name .* paws$/,
  ),
  problemCase(
    'containers.open-ports',
    'Redis is published on all interfaces',
    withContainer('redis1', () => ({ ports: [{ port: 6379, hostIp: '0.0.0.0', hostPort: 6379 }] })),
    'warning',
    'paws-redis1-1',
    /^0\.0\.0\.0:6379 \(.* 6379\)/,
  ),
  problemCase(
    'containers.open-ports',
    'etcd is published without authentication',
    withContainer('etcd1', () => ({ ports: [{ port: 2379, hostIp: '::', hostPort: 2379 }] })),
    'bad',
    'paws-etcd1-1',
    /^:::2379/,
  ),
  problemCase(
    'containers.open-ports',
    'etcd is published and requires client certificates',
    withContainer('etcd1', ({ argv }) => ({
      argv: [...argv, '--client-cert-auth'],
      ports: [{ port: 2379, hostIp: '0.0.0.0', hostPort: 2379 }],
    })),
    'warning',
    'paws-etcd1-1',
    /^0\.0\.0\.0:2379/,
  ),
  problemCase(
    'containers.default-passwords',
    'a variable holds a common password',
    withEnv({ PATRONI_SUPERUSER_PASSWORD: 'postgres' }),
    'warning',
    'paws-patroni1-1',
    /^PATRONI_SUPERUSER_PASSWORD is /,
  ),
  problemCase(
    'containers.default-passwords',
    'empty passwords are allowed',
    withEnv({ ALLOW_EMPTY_PASSWORD: 'yes' }),
    'warning',
    'paws-patroni1-1',
    /^ALLOW_EMPTY_PASSWORD .* without/,
  ),
  problemCase(
    'containers.default-passwords',
    'the password in a URL equals the user name',
    withEnv({ DATABASE_URL: 'postgres://app:app@patroni1/app' }),
    'warning',
    'paws-patroni1-1',
    /^DATABASE_URL contains /,
  ),
  problemCase(
    'containers.default-passwords',
    'trust authentication is on',
    withEnv({ POSTGRES_HOST_AUTH_METHOD: 'trust' }),
    'warning',
    'paws-patroni1-1',
    /^POSTGRES_HOST_AUTH_METHOD .* without/,
  ),
  problemCase(
    'containers.default-passwords',
    'the command line has a common password',
    withEnv({}, ['redis-server', '--requirepass', 'redis']),
    'warning',
    'paws-patroni1-1',
    /^--requirepass is /,
  ),
  problemCase(
    'containers.drift',
    'the compose file was changed',
    onEngine({ drifted: [{ container: 'paws-redis1-1', service: 'redis1' }] }),
    'warning',
    null,
    /\bredis1\b/,
  ),
  problemCase(
    'containers.stale-images',
    'a Dockerfile was changed',
    onEngine({ staleImages: [{ image: 'paws-top/redis:latest', why: 'its source files changed' }] }),
    'warning',
    'paws-top/redis:latest',
    /^its source files changed$/,
  ),
];
