/** Finds the members that a client's error may have come from. */
import type { Member, SystemName } from '../../../base/topology.ts';
import type { ErrorRow } from '../../../model/errors.ts';
import type { EntryPointRow } from '../../../model/evidence.ts';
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

/** Why the errors of a member without a container are not checked. */
export const noLogByAddress = 'an address gives no access to it';

/** Only a Redis replica answers READONLY, so that error's cause is gone once every node is a master. */
export function isReplicaGone({ kind, protocol }: Pick<ErrorRow, 'kind' | 'protocol'>, snapshot: Snapshot): boolean {
  const nodes = kind === 'read-only' && protocol === 'redis' ? (snapshot.redis ?? []) : [];
  return nodes.length > 0 && nodes.every(({ reading }) => reading.status === 'ok' && reading.value?.role === 'master');
}

/** Whether a container is an HAProxy that is no member. It may serve HTTP. */
export const isGateway = ({ role, name }: Snapshot['containers'][number], { haproxy }: Snapshot): boolean =>
  role === 'haproxy' && !haproxy?.some(({ container }) => container === name);

/** A probe shows whether a pooler can log in now. Without its password, only its clients' errors do. */
export const hasProbedPooler = (rows: readonly EntryPointRow[]): boolean =>
  rows.some(({ system, result }) => system === 'pgbouncer' && result !== 'not-probed');

/** Returns a Sentinel for a client that expects one, but has reached a Redis server. */
export function findIntendedSentinel<Server extends { readonly protocol: string }>(
  expected: string,
  reached: Server,
  servers: readonly Server[],
): Server | undefined {
  if (expected !== 'sentinel' || reached.protocol !== 'redis') return undefined;
  return servers.find(({ protocol }) => protocol === expected);
}
