import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { readDoctorFacts } from '../../source/doctor/doctor-facts.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { toContainerDetails } from '../../source/platform/docker/details.ts';
import { readCrashedContainerLogs } from '../../source/systems/advice/facts-logs.ts';
import { createReadFailureCollector } from '../../source/systems/clients/read-failures.ts';
import { parseEtcdMetrics } from '../../source/systems/etcd/diagnosis/facts.ts';
import { noControl } from '../helpers/fake-control.ts';
import { fakeEngine } from '../helpers/fake-engine.ts';

const now = Date.UTC(2026, 0, 15);

/** Metrics in etcd's format: cumulative buckets, in seconds. */
const metrics = (counts: Readonly<Record<string, number>>): string =>
  [
    '# TYPE etcd_disk_wal_fsync_duration_seconds histogram',
    ...Object.entries(counts).map(([le, count]) => `etcd_disk_wal_fsync_duration_seconds_bucket{le="${le}"} ${count}`),
    'etcd_disk_wal_fsync_duration_seconds_sum 0.24102968100000005',
    `process_start_time_seconds ${((now - 90_000) / 1000).toExponential()}`,
    'etcd_server_leader_changes_seen_total 3',
  ].join('\n');

test('etcd metrics yield the leader changes, uptime and p99 fsync latency', () => {
  expect(
    parseEtcdMetrics(metrics({ '0.016': 980, '0.032': 989, '0.064': 990, '0.128': 1000, '+Inf': 1000 }), now),
  ).toEqual({
    quotaBytes: null,
    leaderChanges: 3,
    uptimeMs: 90_000,
    fsyncP99Ms: 64,
  });
});

test('p99 fsync latency is unknown with too few samples, and unbounded beyond the last bucket', () => {
  expect(parseEtcdMetrics(metrics({ '8.192': 0, '+Inf': 99 }), now).fsyncP99Ms).toBeNull();
  expect(parseEtcdMetrics(metrics({ '8.192': 90, '+Inf': 100 }), now).fsyncP99Ms).toBe(Number.MAX_SAFE_INTEGER);
  const nothing = { quotaBytes: null, leaderChanges: null, uptimeMs: null, fsyncP99Ms: null };
  expect(parseEtcdMetrics('', now)).toEqual(nothing);
});

const container = (name: string, State: object, RestartCount = 0, Env: string[] = []): ContainerDetails =>
  toContainerDetails({ Id: name, Name: `/${name}`, RestartCount, State, Config: { Env } });
const at = (agoMs: number) => new Date(now - agoMs).toISOString();

async function linesOf(logText: string, ...details: readonly ContainerDetails[]) {
  const frame = Buffer.alloc(8);
  frame.writeUInt8(1, 0);
  frame.writeUInt32BE(Buffer.byteLength(logText), 4);
  const logs = async () => ({
    stream: Readable.from([Buffer.concat([frame, Buffer.from(logText)])]),
    framed: true,
    timestampsEachPart: false,
  });
  const unread = createReadFailureCollector();
  const engine = await fakeEngine(details, noControl, logs).connect();
  return readCrashedContainerLogs(engine, details, now, unread);
}

test('last log lines are read for containers in a restart loop and for those that exited with an error', async () => {
  const lines = await linesOf(
    '2026-01-15T00:00:00.1Z why\n',
    container('between', { Status: 'restarting' }),
    container('again', { Status: 'running', StartedAt: at(5_000) }, 3),
    container('failed', { Status: 'exited', ExitCode: 1 }),
    container('stopped', { Status: 'exited', ExitCode: 0 }),
    container('killed', { Status: 'exited', ExitCode: 137 }),
    container('long-ago', { Status: 'running', StartedAt: at(3_600_000) }, 9),
    container('fine', { Status: 'running', StartedAt: at(5_000) }, 0),
  );
  expect(lines).toEqual({ between: ['why'], again: ['why'], failed: ['why'] });
});

test('last log lines have secrets redacted and escape sequences removed', async () => {
  const logText = [
    'connecting as postgres with correct-horse',
    '\x1b[31m\'requirepass "battery"\'\x1b[0m',
    'FATAL postgres://paws:staple@172.28.2.1:5432/paws',
    'sentinel auth-pass paws hunter2',
    'password: swordfish',
    ">>> 'user default on ~* >sesame +@all'",
  ]
    .map((line) => `${at(0)} ${line}`)
    .join('\n');
  const env = ['PATRONI_SUPERUSER_PASSWORD=correct-horse', 'PATRONI_SCOPE=paws'];
  const { loop } = await linesOf(logText, container('loop', { Status: 'restarting' }, 4, env));
  expect(loop).toEqual([
    'connecting as postgres with ***',
    "'requirepass ***",
    'FATAL postgres://paws:***@172.28.2.1:5432/paws',
    'sentinel auth-pass paws ***',
    'password: ***',
    ">>> 'user default on ~* >*** +@all'",
  ]);
});

test('an engine that stops responding is treated as missing, and the machine facts are still read', async () => {
  const engine = await fakeEngine([]).connect();
  const list = () => Promise.reject(new StackError('timeout', 'the engine has not answered within 5 s'));
  const facts = await readDoctorFacts({
    host: null,
    env: process.env,
    project: null,
    connect: async () => ({ ...engine, list }),
    stackState: async () => null,
    compose: () => expect.fail('the compose file must not be requested'),
  });
  expect(facts).toMatchObject({ containers: [], noEngine: { message: 'the engine has not answered within 5 s' } });
  expect(facts.machine).not.toBeNull();
});

test('each unreadable fact is reported once, with the reason', async () => {
  const unread = createReadFailureCollector(50);
  const refused = () => Promise.reject(new StackError('refused', 'connection refused'));
  expect(await unread.attempt('The status of etcd1', refused)).toBeNull();
  expect(await unread.attempt('The status of etcd1', refused)).toBeNull();
  expect(await unread.attempt('The status of etcd2', () => new Promise(() => {}))).toBeNull();
  expect(await unread.attempt('The status of etcd3', async () => 7)).toBe(7);
  expect(unread.messages()).toEqual([
    'The status of etcd1: connection refused',
    expect.stringMatching(/^The status of etcd2 did not answer.* 0\.2 s$/),
  ]);
});
