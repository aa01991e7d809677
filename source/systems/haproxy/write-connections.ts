import type { MemberAccess } from '../../model/access.ts';
import type { RunningMember } from '../clients/connection.ts';
import { withProxySslPolicy } from '../find/ssl-policy.ts';
import type { HaproxyConfiguration } from './configuration.ts';

/** Returns PostgreSQL connections through each proxy's write port, as an application would use it. */
export async function connectionsThroughHaproxy(
  proxies: readonly RunningMember[],
  direct: readonly MemberAccess[],
): Promise<readonly MemberAccess[]> {
  const postgres = direct.find((member) => member.postgres !== null)?.postgres ?? null;
  const names = new Set(direct.flatMap(({ member }) => [member.name, ...member.aliases]));
  const isMember = ([name, address]: readonly [string, string]): boolean => {
    const host = address.replace(/:\d+$/, '');
    return names.has(name) || names.has(host);
  };

  const connections = proxies.map(async ({ platform, access, details }) => {
    const routes = Object.values((access.configured ?? {}) as HaproxyConfiguration['routes']);
    // The same proxy may also have backends for Redis.
    const toMembers = routes.filter(({ port, servers }) => port !== null && Object.entries(servers).some(isMember));
    // A stack with one server needs no health check that selects the primary, if the backend lists only that server.
    const route =
      toMembers.find(({ role }) => role === 'writes') ??
      toMembers.find(({ role, servers }) => role === null && direct.length === 1 && Object.keys(servers).length === 1);
    if (route?.port == null || postgres === null) return null;

    const writeEndpoint = await platform.endpoint(details, route.port);
    const endpoint = withProxySslPolicy(writeEndpoint, access, direct);
    return { ...access, postgres: { ...postgres, endpoint } };
  });
  return (await Promise.all(connections)).filter((connection) => connection !== null);
}
