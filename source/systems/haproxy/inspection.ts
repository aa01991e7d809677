/**
 * HAProxy's part of an inspection: it logs in through each backend as a client, measures the sessions against their
 * limits, and looks for members that the proxy cannot reach. In this file, a route is an HAProxy backend.
 */
import { plural } from '../../base/format.ts';
import { judgeLimit } from '../../model/limits.ts';
import { isSameFinding } from '../../model/member-reasons.ts';
import type { ExaminedMember } from '../clients/connection.ts';
import { leadsTo, type MemberPort, resolveClientPort } from '../clients/listening.ts';
import { readCurrentConfig } from '../clients/read-prerequisites.ts';
import {
  type EntryPoint,
  type Gauge,
  type InspectionContext,
  notProbed,
  type SystemInspection,
} from '../contract/diagnosis/inspection.ts';
import type { DiscoveryRules } from '../find/discovery-types.ts';
import { withProxySslPolicy } from '../find/ssl-policy.ts';
import { type Login, loadPostgresClientProbe, loadPostgresLogins } from '../postgres/index.ts';
import { findRoutingObstacles } from './candidates.ts';
import { createCheckLoginRule } from './check-login.ts';
import { createCheckTargetRule } from './check-target.ts';
import type { BackendConfiguration, HaproxyConfiguration } from './configuration.ts';
import { findStaleAddresses, listBalancedServers, listProxyLinks } from './links.ts';
import { slowCheckRule } from './slow-check.ts';
import { type HaproxyBackend, type HaproxyStatus, isBackendInUse, listActiveServers } from './stats.ts';

const { knownPostgresErrors, probeAsClient } = await loadPostgresClientProbe();
const { findApplicationLogins, distinctLogins, formatLogin, maxLogins, listPostgresPorts } = await loadPostgresLogins();

export const createHaproxyInspection = (discovery: DiscoveryRules): SystemInspection => ({
  rules: [slowCheckRule, createCheckTargetRule(discovery), createCheckLoginRule(discovery)],
  async inspect(context) {
    const proxies: { proxy: ExaminedMember; status: HaproxyStatus }[] = [];
    for (const proxy of context.members) {
      const reading = context.snapshot.haproxy?.find(({ name }) => name === proxy.access.member.name)?.reading;
      if (reading?.status === 'ok' && reading.value !== null) proxies.push({ proxy, status: reading.value });
    }

    const [obstacles, ...staleByProxy] = await Promise.all([
      findRoutingObstacles(proxies, context),
      ...proxies.map((proxy) => findStaleAddresses(proxy, context)),
    ]);
    const stale = staleByProxy.flat();
    // A stale address is also a routing obstacle. Keep the finding that names the address as the cause.
    const otherObstacles = obstacles.filter((obstacle) => !stale.some((other) => isSameFinding(other, obstacle)));
    return {
      entryPoints: proxies.flatMap(({ proxy, status }) =>
        status.routes
          .filter((route) => isBackendInUse(route, status.routes))
          .flatMap((route) => listEntryPoints(proxy, route, context)),
      ),
      gauges: proxies.flatMap(({ proxy, status }) => buildGauges(proxy.access.member.name, status)),
      findings: [...stale, ...otherObstacles],
    };
  },
  prerequisites: [
    async (proxy) => {
      const config = await readCurrentConfig(proxy, discovery);
      return { certificateFiles: (config?.file as HaproxyConfiguration | null)?.certificateFiles ?? [] };
    },
  ],
  clientProtocol: 'tcp',
  listLinks: listProxyLinks,
  listBalancedServers,
  knownErrors: [
    {
      pattern: 'timeout',
      cause: 'new clients hang',
      fix: 'Check the queue and the maxconn settings of HAProxy, and that it can reach the server.',
    },
    ...knownPostgresErrors,
  ],
  // Server state changes are noise: polling reports them, and a replica fails the primary's check by design. A DOWN
  // with 503 is no event either, because that is Patroni's answer for a member with another role.
  log: { noise: /Server \S+ is (?:UP|DOWN)|has no server available/, events: /Server \S+ is DOWN(?!.*code: 503)/ },
});

function buildGauges(member: string, { routes, frontends }: HaproxyStatus): readonly Gauge[] {
  const fix = 'Close idle connections, or raise maxconn in the HAProxy configuration and reload it.';
  const gauges = frontends.map(({ name, sessions: used, maxSessions: limit }): Gauge => {
    const judge = judgeLimit(`has reached the maxconn of frontend ${name}`, fix);
    return { member, name: `sessions on frontend ${name} (maxconn)`, unit: 'count', used, limit, judge };
  });

  for (const route of routes) {
    gauges.push({ member, name: `queue of backend ${route.name}`, unit: 'count', used: route.queued, limit: null });

    for (const { name, sessions: used, maxSessions: limit } of listActiveServers(route)) {
      if (limit === undefined) continue;
      const consequence = `has ${plural(route.queued, 'client')} waiting in the queue of ${route.name}, because ${name} is at its maxconn`;
      // A server's maxconn is often meant to be reached. It only matters once clients have to wait.
      const judged = route.queued > 0 ? { judge: judgeLimit(consequence, fix, limit) } : {};
      gauges.push({
        member,
        name: `sessions on ${route.name}/${name} (maxconn)`,
        unit: 'count',
        used,
        limit,
        ...judged,
      });
    }
  }
  return gauges;
}

/** Lists the client probes for one backend: one per login for PostgreSQL, or one for Redis. */
function listEntryPoints(proxy: ExaminedMember, route: HaproxyBackend, context: InspectionContext): EntryPoint[] {
  const { platform, access, details } = proxy;
  const configuredRoutes = (access.configured ?? {}) as HaproxyConfiguration['routes'];
  const config: BackendConfiguration | undefined = configuredRoutes[route.name];
  const port = config?.port ?? null;
  const purpose = route.wants ?? 'reads';
  const name = port === null ? route.name : `port ${port} (${route.name})`;
  const entry = { member: access.member.name, name, purpose, login: null };
  const skip = (why: string): EntryPoint[] => [{ ...entry, probe: async () => notProbed(why) }];
  if (port === null || details === null) return skip('its port is unknown');
  if (config?.isRestricted) return skip('it needs TLS, the PROXY protocol or a particular client address');

  const resolveEndpoint = () => platform.endpoint(details, port);
  // The kind of backend follows from the members behind it. PostgreSQL is tried first, and Redis below.
  const databases = serversBehind(route, listPostgresPorts(context));
  const postgres = databases[0]?.access.postgres;
  if (postgres != null) {
    const withPassword = (logins: readonly Login[]) =>
      distinctLogins(logins.filter(({ password }) => password !== null));
    const loginsInUse = withPassword(findApplicationLogins([{ access, port }], context)).slice(0, maxLogins);
    const { username, password } = postgres.credentials;
    const monitoringLogin = { role: username ?? 'postgres', database: postgres.database, password };
    // If no application is known to use the proxy, take a login with which one connects directly, or else our own.
    const findFallbackLogin = (): Login =>
      withPassword(findApplicationLogins(databases, context))[0] ?? monitoringLogin;
    const logins = loginsInUse.length > 0 ? loginsInUse : [findFallbackLogin()];
    const servers = databases.map((database) => database.access);

    // The leader of a standby cluster passes the check for a leader, and is in recovery by design.
    const isStandbyCluster = context.snapshot.patroni?.some(
      ({ name, reading }) =>
        reading.value?.role === 'standby_leader' && servers.some(({ member }) => member.name === name),
    );
    // The project file may say whether a login in use here writes or reads. Otherwise the health check's role decides.
    const purposeOf = (login: Login) => (loginsInUse.includes(login) ? login.wants : undefined) ?? purpose;

    const probe = async (login: Login) => {
      const endpoint = withProxySslPolicy(await resolveEndpoint(), access, servers);
      const wants = isStandbyCluster ? 'any' : purposeOf(login);
      return probeAsClient({
        access,
        postgres: { ...postgres, endpoint },
        login,
        wants,
        isPasswordInUse: loginsInUse.length > 0,
      });
    };

    return logins.map((login) => ({
      ...entry,
      login: formatLogin(login),
      purpose: purposeOf(login),
      backend: servers[0]?.member.system,
      probe: () => probe(login),
    }));
  }

  const redisPorts = context.access
    .filter(({ member }) => member.system === 'redis')
    .map((member) => resolveClientPort(member, context.containers, 6_379));
  const redis = serversBehind(route, redisPorts)[0]?.access;
  const probeRedis = context.inspections.get('redis')?.probeAsClient;
  if (redis === undefined || redis.tls || probeRedis === undefined)
    return skip('paws-top cannot tell how to log in to its servers');

  const probe = async () => probeRedis({ ...redis, member: access.member, endpoint: await resolveEndpoint() }, purpose);
  return [{ ...entry, login: redis.credentials.username, backend: 'redis', probe }];
}

/**
 * Returns the members that a backend's active servers lead to. Returns none if any server is not among `ports`, because
 * a test login through the backend could then send a password to an unknown server.
 */
function serversBehind(route: HaproxyBackend, ports: readonly MemberPort[]): readonly MemberPort[] {
  // The default port 0 keeps an address without a port from matching any member.
  const members = listActiveServers(route).map(({ address }) => ports.find((port) => leadsTo(address ?? '', port, 0)));
  return members.every((port) => port !== undefined) ? members : [];
}
