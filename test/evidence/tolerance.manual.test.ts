// Needs an engine, and about 15 minutes. PAWS_TEST_SEED selects other changes.
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { beforeEach, test } from 'vitest';
import { execInService } from '../helpers/drill.ts';
import { expireLeaseOf } from '../helpers/patroni-cluster.ts';
import { containerOf, ensureStack, eventually, okReport, status, waitUntilHealthy } from '../helpers/stack.ts';
import {
  type Change,
  editHba,
  patroniSetting,
  type Roles,
  redis,
  redisSetting,
  rolesOf,
  runChange,
  setting,
  sql,
} from './changes.ts';

beforeEach(ensureStack);

const denyInRedis = (on: Change['on'], commands: string): Change =>
  redis(on, `acl setuser default '-${commands}'`, 'acl setuser default +@all');
const quorum = (size: number): Change =>
  redis('sentinels', `sentinel set paws quorum ${size}`, 'sentinel set paws quorum 2');

/** Some of these prevent a failover, some only together with others, and some never. */
const changes: Readonly<Record<string, Change>> = {
  'asynchronous replication': patroniSetting('synchronous_mode', 'false', 'true'),
  'strict synchronous mode': patroniSetting('synchronous_mode_strict', 'true'),
  'two sync standbys': patroniSetting('synchronous_node_count', '2'),
  'no lag allowed': patroniSetting('maximum_lag_on_failover', '0', '1048576'),
  'failsafe mode': patroniSetting('failsafe_mode', 'true'),
  check_timeline: patroniSetting('check_timeline', 'true'),
  'maintenance mode': patroniSetting('pause', 'true'),
  'a read-only sync standby': setting('syncStandby', 'default_transaction_read_only', 'on'),
  'delayed standbys': setting('standbys', 'recovery_min_apply_delay', '1h'),
  'paused replay': sql(
    'syncStandby',
    'select pg_wal_replay_pause()',
    'select pg_wal_replay_resume() where pg_is_in_recovery()',
  ),
  'no rule for the application': editHba('syncStandby', 's/^host all all/host all postgres,replicator,rewinder/'),
  'no rule for replication': editHba('syncStandby', '/^host replication/d'),
  'one replica with priority 0': redisSetting('oneReplica', 'replica-priority', '0', '100'),
  'a replica over its maxmemory': redisSetting('oneReplica', 'maxmemory', '512kb', '64mb'),
  'one replica required': redisSetting('replicas', 'min-replicas-to-write', '1', '0'),
  'two replicas required': redisSetting('oneReplica', 'min-replicas-to-write', '2', '0'),
  'writable replicas': redisSetting('replicas', 'replica-read-only', 'no', 'yes'),
  'a replica that denies SLAVEOF': denyInRedis('oneReplica', 'slaveof'),
  'a replica that denies writes': denyInRedis('oneReplica', '@write'),
  'a Sentinel that denies votes': denyInRedis('oneSentinel', 'sentinel|is-master-down-by-addr'),
  'a quorum of 3': quorum(3),
  'a quorum of 4': quorum(4),
};

/** Each script writes as the application does, without help from paws-top, and fails if it cannot. */
const writeScripts = {
  patroni: ({ standbys }: Roles) =>
    execInService(
      standbys[0] ?? '',
      `PGPASSWORD=$PAWS_APP_PASSWORD psql 'host=${standbys} user=paws target_session_attrs=read-write connect_timeout=2' -c 'create table written (); drop table written'`,
    ),
  redis: () =>
    execInService(
      'sentinel1',
      `export REDISCLI_AUTH=$REDIS_PASSWORD
      timeout 2 redis-cli -e -h "$(redis-cli --raw -p 26379 sentinel get-master-addr-by-name paws | head -n 1)" set written 1 px 1000`,
    ),
};

async function killLeaderAndWrite(system: keyof typeof writeScripts, roles: Roles): Promise<void> {
  const [name = ''] = system === 'patroni' ? roles.leader : roles.master;
  const leader = await containerOf(name);
  await leader.kill();
  try {
    if (system === 'patroni') await expireLeaseOf(name);
    await eventually(() => writeScripts[system](roles), 60_000);
  } finally {
    await leader.start();
  }
}

/** Roles change in a failover, and pg_rewind copies settings, so each change is undone on every member of its system. */
async function undo(applied: readonly Change[], roles: Roles): Promise<void> {
  const [patroni, redisNodes] = [
    [...roles.leader, ...roles.standbys],
    [...roles.master, ...roles.replicas],
  ];
  const everywhere = {
    ...roles,
    standbys: patroni,
    syncStandby: patroni,
    replicas: redisNodes,
    oneReplica: redisNodes,
  };
  for (const change of applied.toReversed()) await eventually(() => runChange(change, 'undo', everywhere), 90_000);
  await waitUntilHealthy();
}

const samples = await fc.sample(fc.noBias(fc.shuffledSubarray(Object.keys(changes), { minLength: 1, maxLength: 4 })), {
  seed: Number(process.env.PAWS_TEST_SEED ?? 1),
  numRuns: 30,
});

test.for(samples.map((names) => ({ names })))(
  'a tolerance of 1 or more means that a killed leader is replaced: $names',
  { timeout: 400_000 },
  async ({ names }, { expect, onTestFinished }) => {
    const roles = rolesOf(await okReport());
    const applied: Change[] = [];
    onTestFinished(() => undo(applied, roles), 300_000);
    for (const change of names.flatMap((name) => changes[name] ?? [])) {
      applied.push(change);
      await runChange(change, 'apply', roles);
    }
    // Patroni shows no sign of having read its configuration, which it does once per loop_wait (2 s).
    await sleep(4_000);
    const { report } = await status();
    const tolerant = (['patroni', 'redis'] as const).filter((system) => (report[system]?.canLose ?? 0) >= 1);
    const outcomes = await Promise.allSettled(tolerant.map((system) => killLeaderAndWrite(system, roles)));
    process.stdout.write(`${names.join(', ')}: killed the leader of [${tolerant.join(', ')}]\n`);
    expect(outcomes).toMatchObject(tolerant.map(() => ({ status: 'fulfilled' })));
  },
);
