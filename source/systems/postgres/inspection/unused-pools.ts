/**
 * Detects an application that may be leaking pooled connections: its incoming requests get no reply, while its database
 * connections are idle. A healthy application looks the same if it uses long polling, or if a proxy keeps its
 * connections open after slow replies (see `countUnansweredConnections`). The finding is therefore only a note, unless
 * all the connections are in a transaction, which a connection that was returned to its pool is not.
 */

import { numberOrZero, type UnknownRecord } from '../../../base/fields.ts';
import { formatElapsed, plural, sanitizeLine } from '../../../base/format.ts';
import { displayName } from '../../../base/replicas.ts';
import type { Finding } from '../../../model/finding.ts';
import { createReason } from '../../../model/member-reasons.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import { countUnansweredConnections, readTcpSocketTables } from '../../../platform/processes.ts';
import { countTcpSockets } from '../../../platform/sockets.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import { type InspectionContext, probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import { findSourceAddress } from '../../contract/diagnosis/links.ts';
import { readPostgresRows } from '../reader.ts';

const minUnanswered = 10;
const minIdleMs = 5_000;

const idlePoolSql = `select count(*)::int as connections, extract(epoch from now() - max(state_change))::float8 * 1000 as idle_ms,
  bool_and(state <> 'idle') as in_transaction
  from pg_stat_activity where host(client_addr) = $1 having bool_and(state like 'idle%')`;

export async function findUnusedPools(server: ExaminedMember, context: InspectionContext): Promise<readonly Finding[]> {
  // The applications' sockets are read from this machine's /proc.
  if (!context.platform.local) return [];
  const members = new Set(context.access.map(({ member }) => member.container));
  const applications = context.containers.filter(({ container }) => !members.has(container.name));
  const notes = await Promise.all(applications.map((application) => findUnusedPool(application, server, context)));
  return notes.filter((note) => note !== null);
}

async function findUnusedPool(
  application: ContainerDetails,
  { access, details }: ExaminedMember,
  { unchecked }: InspectionContext,
): Promise<Finding | null> {
  const { container, pid } = application;
  const address = findSourceAddress(application, details);
  if (pid === null || address === null || (countTcpSockets(pid) ?? 0) <= minUnanswered) return null;
  const unanswered = countUnansweredConnections(await readTcpSocketTables({ id: container.id, pid }, null));
  if (unanswered < minUnanswered) return null;

  const name = sanitizeLine(displayName(container));
  const rows = await unchecked.attempt(
    `the connections of ${name}`,
    () => readPostgresRows<UnknownRecord>(access, idlePoolSql, [address]),
    probeTimeoutMs,
  );
  const idleMs = numberOrZero(rows?.[0]?.idle_ms);
  if (idleMs < minIdleMs) return null;

  const connections = `${plural(numberOrZero(rows?.[0]?.connections), 'connection')} to ${access.member.name}`;
  const facts = `${unanswered} requests show no reply, and it has not used its ${connections} for ${formatElapsed(idleMs)}`;
  return createReason(
    'containers.requests-waiting',
    rows?.[0]?.in_transaction === true ? 'unknown' : 'ok',
    name,
    `${name} may not release connections to its pool: ${facts}`,
  );
}
