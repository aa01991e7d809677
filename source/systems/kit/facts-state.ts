import type { SystemName } from '../../base/topology.ts';
import type { DoctorFacts } from '../../doctor/facts-types.ts';
import type { ProbedMember } from '../../stack/snapshot.ts';
import type { RedisFacts } from '../redis/doctor/examine.ts';
import { findRedisReplicationSets } from '../redis/replication-sets.ts';
import type { ProbeResults } from '../systems.ts';
import type { CheckProblem, DoctorCheck } from './check.ts';

/** Returns the latest probe results of a system's members, by name. Unresponsive and absent members are skipped. */
export function probeResultsOf<S extends SystemName>(
  { stackState }: Pick<DoctorFacts, 'stackState'>,
  system: S,
): readonly { readonly member: string; readonly status: ProbeResults[S] }[] {
  const members = (stackState?.snapshot[system] ?? []) as readonly ProbedMember<ProbeResults[S]>[];
  return members.flatMap(({ name, reading: { status, value } }) =>
    (status === 'ok' || status === 'stale') && value !== null ? [{ member: name, status: value }] : [],
  );
}

/** Counts a system's members, including unresponsive ones. Uses the doctor's or the monitor's count, whichever is higher. */
export function countSystemMembers(facts: Pick<DoctorFacts, 'stackState' | SystemName>, system: SystemName): number {
  return Math.max(facts[system].length, facts.stackState?.snapshot[system]?.length ?? 0);
}

/** Groups the Redis nodes into replication sets, whose nodes hold the same data and can replace each other. */
export function redisFactsByReplicationSet(facts: Pick<DoctorFacts, 'stackState' | 'redis'>): readonly RedisFacts[][] {
  const { stackState, redis } = facts;
  const sets = stackState === null ? [] : findRedisReplicationSets(stackState.snapshot);
  return sets.filter((set) => set.length > 1).map((set) => redis.filter(({ member }) => set.includes(member)));
}

/** Converts a system's verdict reasons to doctor problems. Only the reasons that come with a suggested fix are included. */
export const fixableVerdictProblems = ({ stackState }: DoctorFacts, system: SystemName): readonly CheckProblem[] =>
  (stackState?.report.verdict.reasons ?? []).flatMap(({ system: source, member = null, code, level, text, mend }) =>
    source !== system || mend === undefined
      ? []
      : [
          {
            level: level === 'down' || code.endsWith('.failover-obstacle') ? 'bad' : 'warning',
            subject: member,
            text,
            how: 'see paws-top status',
            fix: mend,
          },
        ],
  );

/** Creates the check that reports what an inspection found wrong with a system. */
export const inspectionCheck = (system: SystemName, what: string): DoctorCheck => ({
  id: `${system}.inspection`,
  area: system,
  what,
  why: 'A member can answer status queries on an open connection while it fails its clients or its peers.',
  fix: 'Read the log of the member.',
  source: 'paws-top help evidence',
  find: (facts) => fixableVerdictProblems(facts, system),
});
