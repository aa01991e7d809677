import type { SystemName } from '../../source/base/topology.ts';
import { createReason } from '../../source/model/member-reasons.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { primary, snapshotOf, standby } from '../systems/postgres/servers.ts';
import { recordedMember, recordedStatusOf } from './healthy.ts';
import { type DoctorCase, doctorCase } from './stack-cases.ts';

const inspected: readonly SystemName[] = ['etcd', 'sentinel', 'haproxy', 'pgbouncer', 'postgres'];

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
    Object.assign(facts.stackState?.snapshot ?? {}, { postgres: [] });
    const { postgres } = assessSnapshot(snapshotOf(primary('db1'), standby('db2', 'db1', { isStreaming: false })));
    Object.assign(facts.stackState?.report ?? {}, { postgres });
    facts.lastLogLines['paws-db2-1'] = [
      'ERROR:  requested WAL segment 000000010000000000000003 has already been removed',
    ];
  }),
  doctorCase('postgres.slots', 'a slot has lost its WAL', ['bad', 'db1', /slot old /], (facts) => {
    Object.assign(facts.stackState?.snapshot ?? {}, { postgres: [] });
    const slots = [{ name: 'old', active: false, walStatus: 'lost', heldBytes: null, since: null }];
    Object.assign(facts, { postgres: [{ member: 'db1', postgres: { ...facts.patroni[0]?.postgres, slots } }] });
  }),
  doctorCase('postgres.archive', 'archiving fails', ['bad', 'db1', /archive/], (facts) => {
    Object.assign(facts.stackState?.snapshot ?? {}, { postgres: [] });
    Object.assign(facts, {
      postgres: [{ member: 'db1', postgres: { ...facts.patroni[0]?.postgres, archiveFailing: true } }],
    });
  }),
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
          recordedMember(facts.redis, name).history =
            name === 'redis1'
              ? { uptimeMs: 20_000, keysLoaded: 0, refusedPartialSyncs: 2, hasStartedEmpty: copiedKeys > 0 }
              : { uptimeMs: 600_000, keysLoaded: copiedKeys, refusedPartialSyncs: 0 };
        }
      },
    ),
  ),
];
