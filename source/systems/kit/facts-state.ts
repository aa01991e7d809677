import type { SystemName } from '../../base/topology.ts';
import type { DoctorFacts } from '../../doctor/facts-types.ts';
import type { ProbedMember } from '../../stack/snapshot.ts';
import type { RedisFacts } from '../redis/doctor/examined.ts';
import { redisReplicationSets } from '../redis/sets.ts';
import type { ProbeResults } from '../systems.ts';
import type { CheckProblem } from './check.ts';

/** Returns the latest probe results of a system's members, by name. Unresponsive and absent members are skipped. */
export function probeResultsOf<S extends SystemName>(
  { seen }: Pick<DoctorFacts, 'seen'>,
  system: S,
): readonly { readonly member: string; readonly claim: ProbeResults[S] }[] {
  const members = (seen?.snapshot[system] ?? []) as readonly ProbedMember<ProbeResults[S]>[];
  return members.flatMap(({ name, reading: { status, value } }) =>
    (status === 'ok' || status === 'stale') && value !== null ? [{ member: name, claim: value }] : [],
  );
}

/** Returns the number of a system's members according to any source, including unresponsive ones. */
export function memberCountOf({ seen, ...facts }: Pick<DoctorFacts, 'seen' | SystemName>, system: SystemName): number {
  return Math.max(facts[system].length, seen?.snapshot[system]?.length ?? 0);
}

/** Groups the Redis nodes into replication sets, whose nodes hold the same data and can replace each other. */
export function replicatedRedis({ seen, redis }: Pick<DoctorFacts, 'seen' | 'redis'>): readonly RedisFacts[][] {
  const sets = seen === null ? [] : redisReplicationSets(seen.snapshot);
  return sets.filter((set) => set.length > 1).map((set) => redis.filter(({ member }) => set.includes(member)));
}

/** Returns the verdict's reasons that currently block a system's clients, with their suggested fixes. */
export const clientBlockingProblems = ({ seen }: DoctorFacts, system: SystemName): readonly CheckProblem[] =>
  (seen?.report.verdict.reasons ?? []).flatMap(({ system: of, member = null, level, text, mend }) =>
    of !== system || mend === undefined
      ? []
      : [{ level: level === 'down' ? 'bad' : 'warning', subject: member, text, how: 'see paws-top status', mend }],
  );
