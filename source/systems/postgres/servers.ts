import type { ProbedMember } from '../../model/by-system.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { DependencyAssessments } from '../system.ts';
import type { PostgresProbeResult } from './types.ts';

/** The systems whose members are PostgreSQL servers. Patroni is a system of its own, because its report is richer. */
export const postgresSystemNames = ['patroni', 'postgres'] as const;
export type PostgresSystemName = (typeof postgresSystemNames)[number];

/** One of these systems, with its own words: `Patroni has no leader`, `PostgreSQL has no primary`. */
export type PostgresSystem = { readonly name: PostgresSystemName; readonly title: string; readonly leaderRole: string };

export const isPostgresSystem = (name: string): name is PostgresSystemName =>
  postgresSystemNames.some((systemName) => systemName === name);

/** Lists the members of these systems, each with the reading of its PostgreSQL server. */
export const postgresServersIn = (
  snapshot: Snapshot,
  systems: readonly PostgresSystemName[] = postgresSystemNames,
): readonly ProbedMember<PostgresProbeResult>[] =>
  systems.flatMap((system) =>
    // A Patroni member has several readings, and keeps that of its server under `postgres`.
    (snapshot[system] ?? []).map((member) => ('postgres' in member ? { ...member, reading: member.postgres } : member)),
  );

/** Lists the primaries of all PostgreSQL clusters. */
export const postgresPrimariesIn = (assessments: DependencyAssessments): readonly string[] =>
  postgresSystemNames
    .flatMap((system) => [assessments[system]?.report, ...(assessments[system]?.others ?? [])])
    .map((report) => report?.leader)
    .filter((leader) => leader != null);
