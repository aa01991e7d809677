/**
 * Writes the recording that gives the golden tests the scenarios missing from `replay demo`: one every ten seconds,
 * with a healthy stack in between. The file is committed, which also checks that later versions can read old
 * recordings.
 *
 * Usage: node test/golden/record.ts test/golden/troubles.paws
 */

import type { Problem } from '../../source/base/errors.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { createEventLog } from '../../source/monitor/event-log.ts';
import { createMetricHistory } from '../../source/monitor/history.ts';
import { startRecorder } from '../../source/monitor/recording/recorder.ts';
import { createStore } from '../../source/monitor/store.ts';
import { assessSnapshot as assess } from '../../source/stack/assess.ts';
import { eventsBetween } from '../../source/stack/differences.ts';
import {
  cascade,
  failed,
  inconclusiveReport,
  notRunReport,
  patroniLeaderKill,
  redisFailover,
} from '../helpers/drill-reports.ts';
import * as s from '../helpers/snapshots.ts';

const intervalMs = 5_000;
const healthy = s.healthySnapshot({ intervalMs });
const having = (...modifiers: readonly s.Modifier[]) => s.withChanges(healthy, ...modifiers);
const core = { intervalMs, profile: 'minimal' } as const;
const settings = { ...s.patroniSettings, synchronousMode: 'off' } as const;
const markMasterDown = (...members: readonly string[]) =>
  members.map((name) =>
    s.withMemberStatus('sentinel', name, ({ masters }) => ({
      masters: masters.map((master) => ({
        ...master,
        sdown: true,
        odown: true,
        flags: ['master', 's_down', 'o_down'],
      })),
    })),
  );

/** Makes a member's probe fail with the given problem. */
const failingWith =
  (member: string, kind: Problem['kind'], message: string): s.Modifier =>
  (snapshot) =>
    JSON.parse(JSON.stringify(snapshot), (_, row) =>
      row?.name === member && row.reading !== undefined
        ? { ...row, reading: { ...row.reading, status: 'failed', problem: { kind, message, cause: null, tookMs: 3 } } }
        : row,
    );
const replication = [
  { name: 'patroni1', address: null, state: 'streaming', syncState: 'sync', sentLagBytes: 0, replayLagBytes: 0 },
];
const unknownNode = { address: '10.9.8.7:6379' };

/** The first 18 have one problem each. The rest have one per system, so that every rule's message is covered. */
const situations: readonly Snapshot[] = [
  // etcd
  having(s.stopped('etcd1')),
  having(s.stopped('etcd1'), s.stopped('etcd2'), s.leaderless('etcd3'), s.noLeader),
  having(s.leaderless('etcd1', 'etcd2', 'etcd3')),
  having(s.withMemberStatus('etcd', 'etcd3', ({ memberId }) => ({ alarms: [{ memberId, alarm: 'NOSPACE' }] }))),
  // Patroni
  having(s.paused('patroni2')),
  having(s.noLeader, s.stopped('patroni2', 0)),
  having(
    s.silent('patroni1', 2_000),
    s.postgresRefusing('patroni3'),
    s.withMemberStatus('patroni', 'patroni3', () => ({
      pendingRestart: true,
      replicationState: null,
      state: 'starting',
    })),
  ),
  having(
    ...['patroni1', 'patroni2', 'patroni3'].map((name) =>
      s.withMemberStatus('patroni', name, ({ cluster }) => ({
        paused: true,
        cluster: cluster && { ...cluster, paused: true },
      })),
    ),
  ),
  // Redis and Sentinel
  having(s.stopped('redis1'), ...markMasterDown('sentinel1', 'sentinel2', 'sentinel3')),
  having(s.twoMasters()),
  having(s.missing('sentinel2'), s.refusing('sentinel3')),
  having(
    s.withMemberStatus('redis', 'redis2', () => ({ link: 'down', loading: true })),
    s.withMemberStatus('sentinel', 'sentinel1', () => ({ tilt: true })),
  ),
  // containers and engine
  having(
    s.starting('redis3'),
    s.withContainerFields('backend', { health: 'unhealthy', restarts: 4 }),
    s.withContainerFields('etcd2', { state: 'restarting', restarts: 7 }),
  ),
  s.withChanges(healthy, s.engineLost(0)),
  // other stacks
  s.healthySnapshot(core),
  s.healthySnapshot({ ...core, profile: 'backend', etcd: null, sentinel: null }),
  s.withChanges(
    s.healthySnapshot({ intervalMs }, { syncMode: 'quorum', syncStandbys: ['patroni1', 'patroni3'] }),
    s.withMemberStatus('patroni', 'patroni2', () => ({ settings })),
  ),
  s.healthySnapshot({ ...core, profile: null, containers: [], etcd: null, patroni: null, redis: null, sentinel: null }),
  having(
    s.withMemberStatus('etcd', 'etcd3', ({ memberId }) => ({ alarms: [{ memberId, alarm: 'CORRUPT' }] })),
    s.postgres('patroni2', { readOnly: true }),
    s.withMemberStatus('redis', 'redis1', () => ({ full: 'memory' as const })),
    s.withMemberStatus('sentinel', 'sentinel1', ({ masters }) => ({
      masters: masters.map((one) => ({ ...one, sdown: true })),
    })),
  ),
  having(
    s.withMemberStatus('etcd', 'etcd3', () => ({ leaderId: s.etcdId('etcd1'), term: 3 })),
    s.postgres('patroni2', { waitingForSync: 3, replication: [] }),
    s.withMemberStatus('redis', 'redis1', () => ({ full: 'disk' as const })),
    s.withMemberStatus('sentinel', 'sentinel3', ({ masters }) => ({
      masters: masters.map((one) => ({ ...one, address: s.redisAddress('redis2') })),
    })),
  ),
  having(
    s.withMemberStatus('etcd', 'etcd3', () => ({ raftIndex: 200, appliedIndex: 200 })),
    s.postgres('patroni2', { inRecovery: true }),
    s.withMemberStatus('redis', 'redis1', () => ({ full: 'snapshot' as const })),
    ...['sentinel1', 'sentinel2', 'sentinel3'].map((name) => s.silent(name, 9_000)),
  ),
  having(
    s.withMemberStatus('etcd', 'etcd2', ({ roster }) => ({ roster: roster?.slice(0, 2) ?? null })),
    s.postgres('patroni2', { waitingForSync: 2, held: { syncMs: 4_000 }, replication }),
    s.withMemberStatus('redis', 'redis3', () => ({
      role: 'master' as const,
      masterAddress: null,
      link: null,
      full: 'replicas' as const,
    })),
    s.withMemberStatus('sentinel', 'sentinel2', ({ masters }) => ({
      masters: masters.map((one) => ({ ...one, usable: { ok: false, text: 'NOQUORUM 1 usable Sentinels' } })),
    })),
  ),
  having(
    s.withMemberStatus('patroni', 'patroni3', () => ({ role: 'primary' })),
    s.postgres('patroni3', { inRecovery: false }),
    s.withMemberStatus('redis', 'redis2', () => ({ masterAddress: s.redisAddress('redis3') })),
    s.withMemberStatus('sentinel', 'sentinel1', ({ masters }) => ({
      masters: masters.map((one) => ({ ...one, failoverInProgress: true, sentinels: [], replicas: [] })),
    })),
  ),
  having(
    s.withMemberStatus('patroni', 'patroni3', () => ({ role: 'primary' })),
    s.postgres('patroni2', {
      held: {
        full: true,
        locks: {
          sessions: 4,
          ms: 8_000,
          by: { pid: 71, kind: 'client', application: 'app', state: 'active', ms: 9_000 },
        },
      },
    }),
    s.withMemberStatus('redis', 'redis1', () => ({ offset: 9e7, replicas: [] })),
  ),
  having(...[1, 2, 3].flatMap((n) => ['etcd', 'patroni', 'redis'].map((name) => s.silent(name + n, 9_000)))),
  having(
    failingWith('etcd1', 'unauthorized', 'invalid user name or password'),
    failingWith('patroni1', 'garbage', 'no JSON'),
    failingWith('patroni2', 'timeout', 'no answer within 1000 ms'),
    failingWith('redis2', 'closed', 'connection closed'),
    failingWith('redis3', 'rejected', 'NOPERM'),
    failingWith('sentinel1', 'unreachable', 'no route to host'),
  ),
  having(
    s.stopped('etcd3'),
    s.withContainerFields('etcd3', { state: 'dead' }),
    s.stopped('patroni1'),
    s.withContainerFields('patroni1', { state: 'created', exitCode: null }),
    s.stopped('redis2'),
    s.withContainerFields('redis2', { state: 'removing' }),
    s.withContainerFields('sentinel1', { health: 'unhealthy' }),
  ),
  having(
    ...['patroni1', 'patroni2', 'patroni3'].map((name) =>
      s.withMemberStatus('patroni', name, ({ cluster }) => ({
        role: 'replica',
        cluster: cluster && {
          ...cluster,
          members: cluster.members.map((one) =>
            one.role === 'leader' ? { ...one, name: 'unknownNode', host: '10.9.8.7' } : one,
          ),
        },
      })),
    ),
    ...['redis1', 'redis2', 'redis3'].map((name) =>
      s.withMemberStatus('redis', name, () => ({
        role: 'slave' as const,
        link: 'up',
        masterAddress: unknownNode.address,
      })),
    ),
    ...['sentinel1', 'sentinel2', 'sentinel3'].map((name) =>
      s.withMemberStatus('sentinel', name, ({ masters }) => ({
        masters: masters.map((one) => ({ ...one, ...unknownNode })),
      })),
    ),
  ),
  having(
    s.stopped('etcd1'),
    s.stopped('etcd2'),
    s.leaderless('etcd3'),
    s.withMemberStatus('patroni', 'patroni2', () => ({ failsafe: true })),
    s.stopped('redis1'),
    ...['redis2', 'redis3'].map((name) => s.withMemberStatus('redis', name, () => ({ neverMaster: true as const }))),
  ),
  having(
    s.stopped('patroni1'),
    s.stopped('patroni2'),
    s.stopped('patroni3'),
    s.stopped('redis1'),
    s.stopped('sentinel1'),
    s.stopped('sentinel2'),
  ),
  // healthy, with different leaders
  s.healthySnapshot(
    { intervalMs },
    { etcdLeader: 'etcd3', patroniLeader: 'patroni1', syncStandbys: ['patroni2'], timeline: 8, redisMaster: 'redis2' },
  ),
];

/** Shifts all timestamps in a snapshot by `ms`, except the start times of containers. */
const shiftTime = (snapshot: Snapshot, ms: number): Snapshot =>
  JSON.parse(JSON.stringify(snapshot), (key, value) =>
    typeof value === 'number' && Math.abs(value - s.now) < 86_400_000 && key !== 'startedAt' ? value + ms : value,
  );

const [path = ''] = process.argv.slice(2);
const store = createStore();
const history = createMetricHistory(intervalMs);
const log = createEventLog();
const recorder = startRecorder({
  path,
  store,
  now: () => s.now,
  version: '0.1.0',
  drillReports(emit) {
    for (const one of [patroniLeaderKill, redisFailover, inconclusiveReport, notRunReport, cascade, failed]) emit(one);
    return { close: async () => {} };
  },
  onEnd(error) {
    throw error;
  },
});
let previous: Parameters<typeof eventsBetween>[0] = null;
for (const [index, wanted] of situations.flatMap((situation) => [healthy, situation]).entries()) {
  const snapshot = shiftTime(wanted, index * intervalMs);
  const report = assess(snapshot);
  const { events, known } = eventsBetween(previous, report, snapshot.at);
  log.add(events, snapshot.at, () => snapshot.at);
  history.record(report, snapshot.at);
  store.publish({ snapshot, report, events: log.events, incidents: log.incidents, history });
  previous = known;
}
await recorder.stop();
