import { plural } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { MemberAccess } from '../../engine/types.ts';
import { resolveContainerEndpoint } from '../find/endpoints.ts';
import { withProxySslPolicy } from '../find/ssl-policy.ts';
import {
  type EntryPoint,
  type Gauge,
  type InspectionContext,
  nearLimitRatio,
  notProbed,
  type SystemInspection,
} from '../kit/inspection.ts';
import { knownPostgresErrors, probeAsClient } from '../patroni/inspection/client-probe.ts';
import { applicationLoginsTo, formatLogin } from '../patroni/inspection/logins.ts';
import type { ExaminedMember } from '../system.ts';
import type { BackendConfiguration, HaproxyConfiguration } from './configuration.ts';
import { activeServersOf, type HaproxyBackend, type HaproxyStatus } from './parse-stats.ts';

export const haproxyInspection: SystemInspection = {
  async inspect(context) {
    const proxies = context.members.flatMap((proxy) => {
      const { reading } = context.snapshot.haproxy?.find(({ name }) => name === proxy.access.member.name) ?? {};
      return reading?.status === 'ok' && reading.value !== null ? [{ proxy, status: reading.value }] : [];
    });
    return {
      entryPoints: proxies.flatMap(({ proxy, status }) =>
        status.routes.map((route) => entryPointOf(proxy, route, context)),
      ),
      gauges: proxies.flatMap(({ proxy, status }) => gaugesOf(proxy.access.member.name, status)),
    };
  },
  knownErrors: [
    {
      pattern: /did not answer within/,
      cause: 'new clients hang',
      fix: 'Check the queue and the maxconn settings of HAProxy, and that it can reach the server.',
    },
    ...knownPostgresErrors,
  ],
  // A replica fails the primary's health check by design, and polling reports the servers' states.
  log: { noise: /Server \S+ is (?:UP|DOWN)|has no server available/ },
};

function gaugesOf(member: string, { routes, frontends = [] }: HaproxyStatus): readonly Gauge[] {
  const fix = 'Close idle connections, or raise maxconn in the HAProxy configuration and reload it.';
  const ofFrontends = frontends.map(({ name, sessions: used, maxSessions: limit }): Gauge => {
    const alarm = { from: nearLimitRatio * limit, consequence: `has reached the maxconn of frontend ${name}`, fix };
    return { member, name: `sessions on frontend ${name} (maxconn)`, unit: 'count', used, limit, alarm };
  });
  const ofBackends = routes.flatMap((route): Gauge[] => [
    { member, name: `queue of backend ${route.name}`, unit: 'count', used: route.queued, limit: null },
    ...activeServersOf(route).flatMap(({ name, sessions: used, maxSessions: limit }): Gauge[] => {
      if (limit === undefined) return [];
      const consequence = `has ${plural(route.queued, 'client')} waiting in the queue of ${route.name}, because ${name} is at its maxconn`;
      // A server's maxconn is often meant to be reached. It only matters once clients have to wait.
      const alarm = route.queued > 0 ? { alarm: { from: limit, consequence, fix } } : {};
      return [{ member, name: `sessions on ${route.name}/${name} (maxconn)`, unit: 'count', used, limit, ...alarm }];
    }),
  ]);
  return [...ofFrontends, ...ofBackends];
}

function entryPointOf(proxy: ExaminedMember, route: HaproxyBackend, context: InspectionContext): EntryPoint {
  const { engine, access, details } = proxy;
  const config: BackendConfiguration | undefined = ((access.configured ?? {}) as HaproxyConfiguration['routes'])[
    route.name
  ];
  const port = config?.port ?? null;
  const purpose = route.wants ?? 'reads';
  const name = port === null ? route.name : `port ${port} (${route.name})`;
  const entry = { member: access.member.name, name, purpose, login: null };
  const skip = (why: string): EntryPoint => ({ ...entry, probe: async () => notProbed(why) });
  if (port === null || details === null) return skip('its port is unknown');
  if (config?.isRestricted) return skip('it needs TLS, the PROXY protocol or a particular client address');
  const resolveEndpoint = () => resolveContainerEndpoint(engine, details, port);
  const databases = serversBehind(route, 'patroni', context.access);
  const [redis] = serversBehind(route, 'redis', context.access);
  const postgres = databases[0]?.postgres;
  if (postgres != null && redis === undefined) {
    const [configured] = [
      ...applicationLoginsTo('haproxy', [entry.member], context).filter(({ hosts }) =>
        hosts.some((host) => host.endsWith(`:${port}`)),
      ),
      ...applicationLoginsTo(
        'patroni',
        databases.map(({ member }) => member.name),
        context,
      ),
    ].filter(({ password }) => password !== null);
    const { username, password } = postgres.credentials;
    const login = configured ?? { role: username ?? 'postgres', database: postgres.database, password };
    const isPasswordInUse = configured?.hosts.some((host) => host.endsWith(`:${port}`)) ?? false;
    const probe = async () => {
      const endpoint = withProxySslPolicy(await resolveEndpoint(), access, databases);
      // The servers may be poolers, which reject startup options.
      const settings = { ...postgres, endpoint, pooled: true } as const;
      return probeAsClient({ access, postgres: settings, login, wants: purpose, isPasswordInUse });
    };
    return { ...entry, login: formatLogin(login), backend: 'patroni', probe };
  }
  if (redis === undefined || postgres != null || redis.tls)
    return skip('paws-top cannot tell how to log in to its servers');
  const probe = async () => {
    const { probeRedisAsClient } = await import('../redis/inspection/client-probe.ts');
    return probeRedisAsClient({ ...redis, member: access.member, endpoint: await resolveEndpoint() }, purpose);
  };
  return { ...entry, login: redis.credentials.username, backend: 'redis', probe };
}

/** Returns a system's members among the servers. A server on the port of Patroni's REST API is not a database. */
function serversBehind({ servers }: HaproxyBackend, system: 'patroni' | 'redis', all: readonly MemberAccess[]) {
  return all.filter(
    ({ member }) =>
      member.system === system &&
      servers.some(
        ({ address }) => !/:(8008|2379|26379)$/.test(address ?? '') && findMemberByAddress([member], address),
      ),
  );
}
