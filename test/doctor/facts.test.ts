import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { readDoctorFacts } from '../../source/doctor/doctor-facts.ts';
import { createReadFailureCollector } from '../../source/systems/clients/read-failures.ts';
import { parseEtcdMetrics } from '../../source/systems/etcd/diagnosis/facts.ts';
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
