/** Finds the members that a client's error may have come from. */
import type { Member, SystemName } from '../../../base/topology.ts';
import type { ErrorRow } from '../../../model/errors.ts';
import type { Link } from '../../../model/link.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import type { FixContext } from './known-error.ts';

const systemsByProtocol: Partial<Record<SystemName, readonly SystemName[]>> = {
  postgres: ['haproxy', 'pgbouncer', 'patroni', 'postgres'],
  redis: ['haproxy', 'sentinel', 'redis'],
};
const allSystems = [...new Set(Object.values(systemsByProtocol).flat())];

/** Lists the systems that accept clients of a protocol. If the protocol is null, lists those of every protocol. */
export const listServingSystems = (protocol: ErrorRow['protocol']): readonly SystemName[] =>
  protocol === null ? allSystems : (systemsByProtocol[protocol] ?? []);

export const listServers = (snapshot: Snapshot, protocol: ErrorRow['protocol']): readonly Member[] =>
  listServingSystems(protocol).flatMap((system) =>
    (snapshot[system] ?? []).map(({ name, container, aliases }) => ({ system, name, container, aliases })),
  );

/** Lists the members that log their clients' errors. Redis only counts such errors, and HAProxy does not see them. */
export const listLoggingServers = (snapshot: Snapshot): readonly Member[] =>
  listServers(snapshot, 'postgres').filter(({ system }) => system !== 'haproxy');

/** Returns undefined unless the member is a Sentinel. */
export function describeSentinel(
  member: string | null,
  links: readonly Link[],
  snapshot: Snapshot,
): FixContext['sentinel'] {
  const sentinel = snapshot.sentinel?.find(({ name }) => name === member);
  if (sentinel === undefined) return undefined;

  const masterNames = (sentinel.reading.value?.masters ?? []).map(({ name }) => name);
  return { masterNames, variable: links.find((link) => link.member === member)?.variable ?? null };
}
