/** Lists HAProxy's connections to its servers, and finds the servers that it still looks for at an old address. */
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatList, sanitizeLine } from '../../base/format.ts';
import { findMemberByAddress, hostOfAddress } from '../../base/members.ts';
import type { Member } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Finding } from '../../model/finding.ts';
import { createObstacle, createReason } from '../../model/member-reasons.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { type InspectionContext, probeTimeoutMs } from '../contract/diagnosis/inspection.ts';
import type { MemberLink } from '../contract/diagnosis/links.ts';
import { isUnreachable, type PolledProxy, recheckDelayMs } from './candidates.ts';
import type { HaproxyConfiguration } from './configuration.ts';
import type { HaproxyStatus } from './stats.ts';
import { listActiveServers } from './stats.ts';
import { openHaproxyProbe } from './stats-page.ts';

/** Lists one link for each server address, however many backends have it. */
export function listProxyLinks({ haproxy }: Snapshot): readonly MemberLink[] {
  const links: MemberLink[] = [];
  for (const { name: client, reading } of haproxy ?? []) {
    if (reading.status !== 'ok') continue;
    const servers = (reading.value?.routes ?? [])
      .flatMap((route) => route.servers)
      .filter(({ status }) => !status.startsWith('MAINT'));
    for (const [address, serversAtAddress] of Map.groupBy(servers, (server) => server.address ?? server.name)) {
      const connections = serversAtAddress.reduce((sum, { sessions }) => sum + sessions, 0);
      const state = connections > 0 ? 'connected' : 'idle';
      links.push({
        client,
        kind: 'proxy',
        address,
        connections,
        state: serversAtAddress.every(isUnreachable) ? 'failing' : state,
      });
    }
  }
  return links;
}

/**
 * Lists the servers among which a port balances its clients, whatever their role. Returns none if the port's health check
 * selects a role, or if another backend offers these servers for writes, which makes this port the one for reads.
 */
export function listBalancedServers(proxy: MemberAccess, port: number, { haproxy }: Snapshot): readonly string[] {
  const configured = (proxy.configured ?? {}) as HaproxyConfiguration['routes'];
  const routes = haproxy?.find(({ name }) => name === proxy.member.name)?.reading.value?.routes ?? [];
  const route = routes.find(({ name }) => configured[name]?.port === port);
  const backendConfig = route && configured[route.name];
  if (route === undefined || backendConfig?.role !== null) return [];

  const addresses = listActiveServers(route).map(({ name, address }) => backendConfig.servers[name] ?? address ?? name);
  const hasWritePort = Object.values(configured).some(
    ({ role, servers }) => role === 'writes' && Object.values(servers).some((address) => addresses.includes(address)),
  );
  return hasWritePort ? [] : addresses;
}

/** Containers that start within this time of each other were started together. */
const sameStartMs = 3_000;

/**
 * Lists the healthy members that HAProxy cannot reach, and that started after it resolved their names. Without
 * `resolvers`, HAProxy resolves a name only when it starts (verified by experiment).
 */
function listStaleMembers(
  { access, details }: PolledProxy['proxy'],
  status: HaproxyStatus,
  context: InspectionContext,
): readonly Member[] {
  const { snapshot, hasKnownProblem } = context;
  const configured = (access.configured ?? {}) as HaproxyConfiguration['routes'];
  const members = context.access.map(({ member }) => member);
  const proxyStartedAt = details?.container.startedAt ?? Number.POSITIVE_INFINITY;
  const stale = new Set<Member>();
  const unreachable = status.routes.flatMap(({ name, servers }) =>
    servers.filter(isUnreachable).map((server) => ({ server, route: configured[name] })),
  );
  for (const { server, route } of unreachable) {
    if (route === undefined || route.hasResolvers) continue;

    const address = route.servers[server.name] ?? '';
    // A server that is configured by its IP address has no name that could resolve to an old one.
    const member = isIP(hostOfAddress(address)) ? null : findMemberByAddress(members, address);
    if (member === null || hasKnownProblem(member.system, member.name)) continue;

    const startedAt = snapshot.containers.find((row) => row.name === member.container)?.startedAt ?? 0;
    const hasCurrentAddress = server.address !== address && findMemberByAddress([member], server.address) !== null;
    const hasBeenChecked = snapshot.at - startedAt > route.markUpMs + recheckDelayMs;
    const hasStartedAfterProxy = startedAt > proxyStartedAt + sameStartMs;
    if (!hasCurrentAddress && hasBeenChecked && hasStartedAfterProxy) stale.add(member);
  }
  return [...stale];
}

/** Reports the members that a proxy still looks for at their former addresses, in two readings in a row. */
export async function findStaleAddresses(
  { proxy, status }: PolledProxy,
  context: InspectionContext,
): Promise<readonly Finding[]> {
  if (listStaleMembers(proxy, status, context).length === 0) return [];

  const { name } = proxy.access.member;
  await sleep(recheckDelayMs);
  const probe = openHaproxyProbe(proxy.access, probeTimeoutMs);
  const read = () => probe.query().finally(() => probe.close());
  const again = await context.unchecked.attempt(`whether ${name} reaches its servers`, read, probeTimeoutMs);
  const stale = again === null ? [] : listStaleMembers(proxy, again, context);
  if (stale.length === 0) return [];

  const names = formatList(stale.map((member) => member.name));
  const text = `${name} cannot reach ${names}, which started after it resolved the names: it probably has old addresses`;
  const fix = `Restart or reload ${name}. To follow new addresses, add a section "resolvers dns" with parse-resolv-conf, and "resolvers dns" to each server.`;
  const reason = createReason('haproxy.stale-address', 'degraded', name, sanitizeLine(text), fix);
  const obstacles = stale
    .filter((member) => context.inspections.get(member.system)?.listCandidates?.(context).includes(member.name))
    .map((member) =>
      createObstacle(member.system, member.name, `would get no writes through ${name} after a promotion`, fix),
    );
  return [reason, ...obstacles.map((obstacle) => ({ ...obstacle, cause: { code: reason.code, member: name } }))];
}
