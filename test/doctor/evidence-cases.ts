import type { SystemName } from '../../source/base/topology.ts';
import { createReason } from '../../source/model/member-reasons.ts';
import { toFactKey } from '../../source/systems/contract/diagnosis/facts.ts';
import { postgresFacts } from '../../source/systems/postgres/diagnosis/facts.ts';
import { redisInfo } from '../../source/systems/redis/diagnosis/facts.ts';
import { primary, snapshotOf, standby } from '../systems/postgres/servers.ts';
import { recordedFact, recordedStatusOf, setFact } from './healthy.ts';
import { type DoctorCase, doctorCase, quoteLog } from './stack-cases.ts';

const inspected: readonly SystemName[] = ['etcd', 'sentinel', 'haproxy', 'pgbouncer', 'postgres'];

const lostSlot = { name: 'old', active: false, walStatus: 'lost', heldBytes: null, since: null };

/** Adds a server that is known by its address, and differs from a recorded one by `change`. */
const withServer = (change: object) => (facts: Parameters<typeof recordedFact>[0]) => {
  const postgres = snapshotOf(primary('db1')).postgres?.map((server) => ({ ...server, container: '' }));
  Object.assign(facts.stackState?.snapshot ?? {}, { postgres });
  const key = toFactKey(postgresFacts, { system: 'postgres', name: 'db1' });
  facts.memberFacts[key] = { ...recordedFact(facts, postgresFacts, 'patroni1'), ...change };
};

/** Doctor test cases for what an inspection or a comparison finds. */
export const evidenceCases: readonly DoctorCase[] = [
  ...inspected.map((system) =>
    doctorCase(`${system}.inspection`, 'a disk is full', ['warning', 'one', /disk/], (facts) => {
      const reason = createReason(`${system}.limit-reached`, 'degraded', 'one', 'the disk of one is full');
      facts.stackState?.report.verdict.reasons.push({
        ...reason,
        members: [],
        quotes: [],
        context: [],
        evidence: [],
        fix: 'Free up space.',
      });
    }),
  ),
  ...(['engine.inspection-failed', 'containers.swarm-no-manager'] as const).map((code) =>
    doctorCase(
      code.startsWith('engine') ? 'machine.status' : 'containers.status',
      code,
      ['warning', null, /unseen/],
      (facts) => {
        facts.stackState?.report.verdict.reasons.push({
          ...createReason(code, 'unknown', null, 'unseen'),
          members: [],
          quotes: [],
          context: [],
          evidence: [],
        });
      },
    ),
  ),
  doctorCase(
    'containers.recurring-errors',
    'a line recurs',
    ['warning', 'redis2', /7 times.* 30 s: cold$/],
    (facts) => {
      const line = { system: 'redis', member: 'redis2', line: 'cold', count: 7, since: 0, affectsVerdict: false };
      Object.assign(facts.stackState?.snapshot ?? {}, { evidence: { at: 30_000, recurringLogLines: [line] } });
    },
  ),
  doctorCase('postgres.stream', 'the WAL is gone', ['bad', 'db2', /already removed/], (facts) => {
    Object.assign(facts.stackState ?? {}, {
      snapshot: snapshotOf(primary('db1'), standby('db2', 'db1', { isStreaming: false })),
    });
    const line = 'ERROR:  requested WAL segment 000000010000000000000003 has already been removed';
    quoteLog(facts, { code: 'postgres.not-streaming', system: 'postgres', member: 'db2' }, line);
  }),
  doctorCase(
    'postgres.slots',
    'a slot has lost its WAL',
    ['bad', 'db1', /slot old /],
    withServer({ slots: [lostSlot] }),
  ),
  doctorCase('postgres.archive', 'archiving fails', ['bad', 'db1', /archive/], withServer({ archiveFailing: true })),
  doctorCase('patroni.logical-slots', 'only the leader has a slot', ['warning', null, /slot cdc /], (facts) => {
    const leader = facts.stackState?.snapshot.patroni?.find(
      ({ name }) => name === facts.stackState?.report.patroni?.leader,
    );
    Object.assign(leader?.postgres.value ?? {}, { logicalSlots: ['cdc'] });
  }),
  ...[0, 1].map((copiedKeys) =>
    doctorCase(
      'redis.restarted-empty',
      copiedKeys === 0 ? 'older replicas copied no keys' : 'older replicas copied only a key written after the start',
      ['bad', 'redis1', /20 s ago.* redis2 and redis3 /],
      (facts) => {
        for (const name of ['redis1', 'redis2', 'redis3']) {
          recordedStatusOf(facts, 'redis', name).role = name === 'redis1' ? 'master' : 'slave';
          const master = { uptime_in_seconds: '20', rdb_last_load_keys_loaded: '0', sync_partial_err: '2' };
          const replica = { uptime_in_seconds: '600', rdb_last_load_keys_loaded: String(copiedKeys) };
          const fork = { second_repl_offset: copiedKeys > 0 ? '-1' : '7' };
          setFact(facts, redisInfo, name, name === 'redis1' ? { ...master, ...fork } : replica);
        }
      },
    ),
  ),
];
