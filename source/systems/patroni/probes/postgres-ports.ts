import { StackError } from '../../../base/errors.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import type { DiscoveredStack, MemberAccess } from '../../../engine/types.ts';
import { formatMemberWithAddress } from '../../kit/connection.ts';
import { arrayOrEmpty, numberOrNull, recordOrEmpty, stringOrNull } from '../../kit/fields.ts';
import { openMemberHttpClient } from '../../kit/http.ts';

const timeoutMs = 2_000;
const retryMs = 5_000;
/** Postgres ports, keyed by REST API address. Cached because a member that is down disappears from `/cluster`. */
const knownPorts = new Map<string, number>();
const keyOf = ({ endpoint }: MemberAccess): string => `${endpoint?.host} ${endpoint?.port}`;

/**
 * Patroni members that share a host cannot all use the default PostgreSQL port, so ports are read from `GET /cluster`
 * (Patroni, docs/rest_api.rst). A member's Postgres is not queried until its port is known, or the wrong one might answer.
 */
export async function resolvePostgresPorts(found: DiscoveredStack): Promise<DiscoveredStack> {
  const all = found.access.filter(({ postgres }) => postgres !== null);
  const sharing = all.filter((a) => all.some((b) => b !== a && b.endpoint?.host === a.endpoint?.host));
  const isUnknown = (access: MemberAccess): boolean => !knownPorts.has(keyOf(access));
  const candidates = sharing.map((access) => ({ ...access.member, access }));
  for (const row of (await Promise.all((sharing.some(isUnknown) ? sharing : []).map(clusterRows))).flat()) {
    const { api_url: url, name, port } = recordOrEmpty(row);
    const member =
      findMemberByAddress(candidates, stringOrNull(url)) ?? findMemberByAddress(candidates, stringOrNull(name));
    const number = numberOrNull(port);
    if (member !== null && number !== null) knownPorts.set(keyOf(member.access), number);
  }
  const access = found.access.map((member) => {
    if (!sharing.includes(member) || member.postgres?.endpoint == null) return member;
    const port = knownPorts.get(keyOf(member));
    const endpoint = port === undefined ? null : { ...member.postgres.endpoint, port };
    return { ...member, postgres: { ...member.postgres, endpoint } };
  });
  return { ...found, access, ...(sharing.some(isUnknown) ? { rediscoverAfterMs: retryMs } : {}) };
}

/** Returns an empty array if the member does not answer. The member's probe reports that failure. */
async function clusterRows({ member, endpoint, tls }: MemberAccess): Promise<readonly unknown[]> {
  if (endpoint === null) return [];
  const client = openMemberHttpClient(endpoint, tls, formatMemberWithAddress(member.name, endpoint));
  try {
    return arrayOrEmpty(recordOrEmpty((await client.get('/cluster', AbortSignal.timeout(timeoutMs))).body).members);
  } catch (error) {
    if (error instanceof StackError || (error instanceof Error && 'code' in error)) return [];
    throw error;
  } finally {
    client.close();
  }
}
