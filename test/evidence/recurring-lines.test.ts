import { expect, test } from 'vitest';
import { findRecurrences, recurringLineReasons } from '../../source/evidence/judge/recurring-lines.ts';
import type { SystemInspection } from '../../source/systems/contract/diagnosis/inspection.ts';
import { etcdInspection } from '../../source/systems/etcd/inspection.ts';
import { patroniInspection } from '../../source/systems/patroni/inspection/inspection.ts';
import { redisInspection } from '../../source/systems/redis/inspection/inspection.ts';
import { sentinelInspection } from '../../source/systems/redis/inspection/sentinel.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';

const now = 1_000_000;
const everyTwoSeconds = [20, 18, 16, 14, 12, 10, 8, 6, 4, 2, 0];

/** Logs a line at each of these seconds before now. `%` becomes a number that differs each time. */
const find = (inspection: SystemInspection, text: string, secondsAgo = everyTwoSeconds, env = {}) => {
  const lines = secondsAgo.map((ago) => ({ at: now - ago * 1_000, text: text.replaceAll('%', `${4_000 + ago}`) }));
  return findRecurrences(lines, [inspection.log], env, now);
};
const postgres = (text: string): string => `2026-01-15 21:04:11.000 UTC [%] ${text}`;
const patroni = (text: string): string => `2026-01-15 21:04:11 ${text}`;
const redis = (text: string): string => `%:M 15 Jan 2026 21:04:11.000 ${text}`;

test('an error that no rule knows is reported with its count and start, whatever numbers it has', () => {
  expect(find(patroniInspection, patroni('ERROR: the flux capacitor % is cold'))).toEqual([
    { line: 'the flux capacitor 4000 is cold', count: 11, since: now - 20_000, affectsVerdict: false },
  ]);
});

test.each<[SystemInspection, string, boolean]>([
  [patroniInspection, patroni('ERROR: Error communicating with DCS'), true],
  [patroniInspection, postgres('FATAL:  could not connect to the primary server: timeout expired'), true],
  [patroniInspection, postgres('LOG:  archive command failed with exit code 1'), true],
  [patroniInspection, postgres('shop@shop ERROR:  could not extend file "base/%": No space left on device'), true],
  [patroniInspection, postgres('shop@shop FATAL:  password authentication failed for user "shop"'), false],
  [
    patroniInspection,
    postgres(
      'shop@shop ERROR:  cannot update table "stats" because it does not have a replica identity and publishes updates',
    ),
    true,
  ],
  [patroniInspection, postgres('shop@shop ERROR:  nextval: reached maximum value of sequence "ids" (%)'), true],
  [redisInspection, redis('# Background saving error'), true],
  [sentinelInspection, redis('# -failover-abort-no-good-slave master shop 10.0.0.1 6379'), true],
  [
    etcdInspection,
    '{"level":"warn","caller":"rafthttp/probing_status.go:82","msg":"prober found high clock drift"}',
    true,
  ],
])('%#: a recurring problem is reported', (inspection, text, affectsVerdict) => {
  expect(find(inspection, text)).toMatchObject([{ affectsVerdict }]);
});

test.each<[SystemInspection, string]>([
  [patroniInspection, postgres('shop@shop ERROR:  duplicate key value violates unique constraint "replication_key"')],
  [patroniInspection, postgres('shop@shop WARNING:  there is no transaction in progress')],
  [patroniInspection, postgres('LOG:  could not receive data from client: Connection reset by peer')],
  [patroniInspection, patroni('WARNING: Exception happened during processing of request from 10.0.0.1:%')],
  [patroniInspection, 'ConnectionResetError: [Errno 104] Connection reset by peer'],
  [patroniInspection, patroni('INFO: no action. I am (pg1), the leader with the lock')],
  [sentinelInspection, redis('# +set master shop 10.0.0.1 6379 down-after-milliseconds %')],
  [etcdInspection, '{"level":"warn","msg":"apply request took too long","took":"%ms"}'],
])('%#: the noise of a healthy stack is ignored', (inspection, text) => {
  expect(find(inspection, text)).toEqual([]);
});

const dcsError = patroni('ERROR: Error communicating with DCS');

test.each([
  ['a burst', [3, 3, 2, 2, 1, 1, 0, 0]],
  ['a line that has stopped', everyTwoSeconds.map((ago) => ago + 6)],
  ['two incidents that are both over', [64, 62, 60, 14, 12, 10]],
])('%s does not recur', (_, secondsAgo) => {
  expect(find(patroniInspection, dcsError, secondsAgo)).toEqual([]);
});

test('a line that comes in bursts once a minute recurs, but stays out of the verdict', () => {
  expect(find(patroniInspection, dcsError, [172, 171, 170, 112, 111, 110, 52, 51, 50])).toMatchObject([
    { count: 9, affectsVerdict: false },
  ]);
});

test('secrets and escape sequences are removed from the line', () => {
  const text = patroni('ERROR: \x1b]0;title\x07cannot log in with hunter2');
  expect(find(patroniInspection, text, everyTwoSeconds, { APP_PASSWORD: 'hunter2' })).toMatchObject([
    { line: 'cannot log in with ***' },
  ]);
});

test("etcd's rejections of a Patroni member's key name that member", () => {
  const request = 'header:<ID:% > put:<key:"/service/paws/members/pg-2" value_size:216 >';
  const line = JSON.stringify({
    level: 'warn',
    msg: 'failed to apply request',
    request,
    error: 'auth: user name is empty',
  });
  expect(find(etcdInspection, line)).toMatchObject([{ obstacleOf: 'pg-2', affectsVerdict: true }]);
});

test('a flooded log shows a line after three seconds, without affecting the verdict', () => {
  const line = patroni('ERROR: Error communicating with DCS');
  const secondsAgo = (count: number) => Array.from({ length: count }, (_, index) => (3 * (count - index)) / count);
  expect(find(patroniInspection, line, secondsAgo(900))).toEqual([]);
  expect(find(patroniInspection, line, secondsAgo(1_000))).toMatchObject([{ count: 1_000, affectsVerdict: false }]);
});

test.each([
  ['nextval: reached maximum value of sequence "ids" (2147483647)', true],
  ['requested WAL segment 000000010000000000000003 has already been removed', false],
])('whether a leader that keeps logging "%s" gets a fix: %s', (text, hasFix) => {
  const lines = find(patroniInspection, postgres(`ERROR:  ${text}`));
  const ofLeader = lines.map((line) => ({ ...line, system: 'patroni' as const, member: 'patroni2' }));
  const reasons = recurringLineReasons(ofLeader, () => patroniInspection.log, healthySnapshot(), now);
  expect(reasons.map(({ fix }) => fix !== undefined)).toEqual([hasFix]);
});

const client = (flags: string): string =>
  `id=% addr=10.0.0.4:% laddr=10.0.0.2:6379 fd=13 name= age=0 flags=${flags} db=0 sub=1${' tot-mem=%'.repeat(30)} lib-ver=`;
const overflow = (flags: string): string =>
  `# Client ${client(flags)} scheduled to be closed ASAP for overcoming of output buffer limits.`;

test.each([
  ['pubsub', overflow('P')],
  ['normal', overflow('N')],
  ['client-query-buffer-limit', `# Closing client that reached max query buffer length: ${client('N')}`],
  ['maxmemory-clients', `* Evicting client: ${client('N')}`],
])('Redis is degraded while it keeps dropping clients for the limit %s', (setting, text) => {
  const lines = find(redisInspection, redis(text)).map((line) => ({
    ...line,
    system: 'redis' as const,
    member: 'redis1',
  }));
  const reasons = recurringLineReasons(lines, () => redisInspection.log, healthySnapshot(), now);
  expect(reasons).toMatchObject([{ level: 'degraded', fix: expect.stringContaining(setting) }]);
});

test('a dropped client counts for an unknown reason too, but not if it is rare or a MONITOR', () => {
  expect(find(redisInspection, redis(`# Dropping ${client('N')}`))).toMatchObject([{ affectsVerdict: true }]);
  expect(find(redisInspection, redis(overflow('O')))).toMatchObject([{ affectsVerdict: false }]);
  expect(find(redisInspection, redis(overflow('P')), [30, 1])).toEqual([]);
});
