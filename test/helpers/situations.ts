import type { Problem } from '../../source/base/errors.ts';
import type { Reading } from '../../source/base/reading.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { EtcdProbeResult } from '../../source/systems/etcd/types.ts';
import type { PatroniProbeResult } from '../../source/systems/patroni/types.ts';
import type { PostgresProbeResult } from '../../source/systems/postgres/types.ts';
import type { SentinelProbeResult } from '../../source/systems/redis/sentinel/types.ts';
import type { RedisProbeResult } from '../../source/systems/redis/types.ts';

/** Applies one change to a snapshot and nothing else. Combine modifiers with `withChanges`. */
export type Modifier = (snapshot: Snapshot) => Snapshot;

/** `having(healthySnapshot(), stopped('patroni3'), silent('etcd1', 4000))` */
export const withChanges = (snapshot: Snapshot, ...modifiers: readonly Modifier[]): Snapshot =>
  modifiers.reduce((changed, modify) => modify(changed), snapshot);

type ContainerFields = Partial<Omit<Snapshot['containers'][number], 'name'>>;
type StatusBySystem = {
  etcd: EtcdProbeResult;
  patroni: PatroniProbeResult;
  redis: RedisProbeResult;
  sentinel: SentinelProbeResult;
};
type SystemName = keyof StatusBySystem;

const systemOf = (member: string): SystemName | null => {
  const name = /^[a-z]+/.exec(member)?.[0] ?? '';
  return name === 'etcd' || name === 'patroni' || name === 'redis' || name === 'sentinel' ? name : null;
};

/** Changes fields of the container of a service. */
export const withContainerFields =
  (service: string, fields: ContainerFields): Modifier =>
  (snapshot) => ({
    ...snapshot,
    containers: snapshot.containers.map((row) => (row.service === service ? { ...row, ...fields } : row)),
  });

/** Changes the resource usage reading of a service's container. */
const usage =
  (service: string, change: Partial<Snapshot['containers'][number]['usage']>): Modifier =>
  (snapshot) => ({
    ...snapshot,
    containers: snapshot.containers.map((row) =>
      row.service === service ? { ...row, usage: { ...row.usage, ...change } } : row,
    ),
  });

/** Changes all readings of a member, including that of its PostgreSQL. */
function readings(member: string, change: <T>(reading: Reading<T>, at: number) => Reading<T>): Modifier {
  const system = systemOf(member);
  return (snapshot) => {
    if (system === null) return snapshot;
    const rows = snapshot[system]?.map((row) => {
      if (row.name !== member) return row;
      const changed = { ...row, reading: change<unknown>(row.reading, snapshot.at) };
      return 'postgres' in row ? { ...changed, postgres: change(row.postgres, snapshot.at) } : changed;
    });
    return { ...snapshot, [system]: rows ?? null } as Snapshot;
  };
}

/** Changes the status that a member reports. */
export const withMemberStatus =
  <S extends SystemName>(
    system: S,
    member: string,
    change: (status: StatusBySystem[S]) => Partial<StatusBySystem[S]>,
  ): Modifier =>
  (snapshot) => {
    const rows = snapshot[system]?.map((row) => {
      const value = row.reading.value as StatusBySystem[S] | null;
      if (row.name !== member || value === null) return row;
      return { ...row, reading: { ...row.reading, value: { ...value, ...change(value) } } };
    });
    return { ...snapshot, [system]: rows ?? null } as Snapshot;
  };

/** Changes the status reported by the PostgreSQL server of a Patroni member. */
export const postgres =
  (member: string, change: Partial<PostgresProbeResult>): Modifier =>
  (snapshot) => ({
    ...snapshot,
    patroni:
      snapshot.patroni?.map((row) => {
        const value = row.postgres.value;
        if (row.name !== member || value === null) return row;
        return { ...row, postgres: { ...row.postgres, value: { ...value, ...change } } };
      }) ?? null,
  });

const problem = (kind: Problem['kind'], message: string, tookMs: number | null = null): Problem => ({
  kind,
  message,
  cause: null,
  tookMs,
});

/** The member's container exited `agoMs` ago (137: killed; 0: stopped gracefully). The other members have not noticed. */
export const stopped =
  (member: string, exitCode = 137, agoMs = 3000): Modifier =>
  (snapshot) =>
    withChanges(
      snapshot,
      usage(member, { status: 'absent', value: null }),
      withContainerFields(member, {
        state: 'exited',
        health: 'none',
        exitCode,
        startedAt: null,
        finishedAt: snapshot.at - agoMs,
      }),
      readings(member, (reading, at) => ({
        ...reading,
        status: 'absent',
        at: at - agoMs,
        problem: problem('not-running', 'its container is not running'),
      })),
    );

/** The member's container was removed, and is listed as missing. */
export const missing =
  (member: string): Modifier =>
  (snapshot) =>
    withChanges(
      snapshot,
      stopped(member),
      withContainerFields(member, { id: '', state: 'missing', exitCode: null, finishedAt: null }),
    );

/** The member hangs: its last response is `ageMs` old. The reading is stale up to 2.5 intervals, then failed. */
export const silent = (member: string, ageMs = 4000): Modifier =>
  readings(member, (reading, at) => ({
    ...reading,
    status: ageMs > 2500 ? 'failed' : 'stale',
    at: at - ageMs,
    problem: problem('timeout', 'no answer within 1000 ms', 1000),
  }));

/** The member was paused with `docker pause` `ageMs` ago. */
export const paused =
  (member: string, ageMs = 4000): Modifier =>
  (snapshot) =>
    withChanges(snapshot, withContainerFields(member, { state: 'paused' }), silent(member, ageMs));

export const reconnectFix = 'Connect it again, as its files declare:\npaws-top up full';

/** The member was disconnected from its network, and still answers through a tunnel; see `discountCutOffMembers`. */
export const disconnected = (member: string): Modifier =>
  withContainerFields(member, { networkLoss: { kind: 'network', network: 'paws', fix: reconnectFix } });

/** The member runs but refuses connections. */
export const refusing = (member: string): Modifier =>
  readings(member, (reading) => ({
    ...reading,
    status: 'failed',
    problem: problem('refused', 'connection refused'),
  }));

/** The member has just started and has never responded. Its health status is `starting`. */
export const starting =
  (member: string, agoMs = 1500): Modifier =>
  (snapshot) =>
    withChanges(
      snapshot,
      withContainerFields(member, { state: 'running', health: 'starting', startedAt: snapshot.at - agoMs }),
      readings(member, (reading) => ({
        ...reading,
        value: null,
        status: 'failed',
        at: null,
        tookMs: null,
        problem: problem('refused', 'connection refused'),
      })),
    );

/** Only the PostgreSQL server of a Patroni member refuses connections. */
export const postgresRefusing =
  (member: string): Modifier =>
  (snapshot) => ({
    ...snapshot,
    patroni:
      snapshot.patroni?.map((row) =>
        row.name === member
          ? {
              ...row,
              postgres: { ...row.postgres, status: 'failed', problem: problem('refused', 'connection refused') },
            }
          : row,
      ) ?? null,
  });

/** No member holds Patroni's leader key, and all members report that. */
export const noLeader: Modifier = (snapshot) =>
  withChanges(
    snapshot,
    ...(snapshot.patroni ?? []).flatMap((row) => [
      withMemberStatus('patroni', row.name, (status) => ({
        role: 'replica',
        state: 'running',
        clusterUnlocked: true,
        replicationState: null,
        streams: [],
        cluster: status.cluster && {
          ...status.cluster,
          members: status.cluster.members
            .filter((peer) => peer.role !== 'leader')
            .map((peer) => ({ ...peer, role: 'replica', state: 'running' })),
        },
      })),
      postgres(row.name, { inRecovery: true, replication: [] }),
    ]),
  );

/** Split brain: a Redis replica also reports that it is a master. */
export const twoMasters = (member = 'redis3'): Modifier =>
  withMemberStatus('redis', member, () => ({ role: 'master' as const, masterAddress: null, link: null }));

/** These etcd members report no leader; the others are unchanged. */
export const leaderless =
  (...members: readonly string[]): Modifier =>
  (snapshot) =>
    withChanges(
      snapshot,
      ...members.map((name) => withMemberStatus('etcd', name, () => ({ leaderId: null, term: 5 }))),
    );

/** The engine has been unreachable for `agoMs`, and all readings predate that. */
export const engineLost =
  (agoMs = 8000): Modifier =>
  (snapshot) => ({
    ...snapshot,
    at: snapshot.at + agoMs,
    engine: {
      ...snapshot.engine,
      state: 'reconnecting',
      since: snapshot.at,
      problem: problem('no-engine', 'cannot connect to the Docker daemon'),
    },
  });
