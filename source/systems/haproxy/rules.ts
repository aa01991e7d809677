/** Judges HAProxy: reports backends without a server, writes that miss the leader, and servers that an operator disabled. */

import { formatList, plural, sanitizeLine } from '../../base/format.ts';
import { findWorstLevel, type Level } from '../../base/levels.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { CodeOf, Finding } from '../../model/finding.ts';
import { createReason, proxyProblemReasons } from '../../model/member-reasons.ts';
import { addMemberAvailability, commonRowFields, type MemberWithAvailability } from '../../model/presence.ts';
import type { MemberRowBase } from '../../model/report.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { postgresPrimariesIn, postgresServersIn } from '../postgres/index.ts';
import type { DependencyAssessments } from '../system.ts';
import type { BackendRole } from './health-checks.ts';
import {
  adminStateOf,
  canReceiveTraffic,
  type HaproxyBackend,
  type HaproxyServer,
  type HaproxyStatus,
  isBackendInUse,
  listActiveServers,
} from './stats.ts';

type DisabledServer = { readonly backend: string; readonly server: string; readonly state: 'drain' | 'maint' };

export type HaproxyRow = MemberRowBase & {
  readonly routes: readonly {
    readonly name: string;
    /** What the backend is for, judging by its health check: `writes` or `reads`; null if both or unknown. */
    readonly wants: BackendRole;
    /** The members that currently get new sessions. */
    readonly to: readonly string[];
    readonly sessions: number;
    readonly queued: number;
  }[];
  /** Servers that an operator has drained or put into maintenance; absent if there are none. */
  readonly withheld?: readonly DisabledServer[];
  readonly sessions: number | null;
  readonly queued: number | null;
  readonly latencyMs: number | null;
};

export type HaproxyReport = { readonly verdict: Level; readonly members: readonly HaproxyRow[] };

export const noWriteTargetText = 'no server for writes';

/** Describes which members currently get writes; null if no backend is for writes. */
export function describeWriteTargets(members: readonly HaproxyRow[]): string | null {
  const routes = members.flatMap((row) => row.routes.filter(({ wants }) => wants === 'writes'));
  const to = [...new Set(routes.flatMap((route) => route.to))];
  if (routes.length === 0) return null;
  return to.length === 0 ? noWriteTargetText : `writes to ${to.join(' ')}`;
}

/** Formats the backends as `primary → patroni2 · replicas → patroni1 patroni3`. */
export const describeRoutes = ({ routes }: HaproxyRow): string =>
  routes.map(({ name, to }) => `${name} → ${to.join(' ') || 'none'}`).join(' · ');

/** Returns text such as `primary/patroni2 is drained`. */
export function describeDisabledServer({ backend, server, state }: DisabledServer): string {
  const name = sanitizeLine(`${backend}/${server}`);
  return state === 'drain' ? `${name} is drained` : `${name} is in maintenance`;
}

function listDisabledServers({ name, servers }: HaproxyBackend): readonly DisabledServer[] {
  const disabled: DisabledServer[] = [];
  for (const server of servers) {
    const state = adminStateOf(server);
    // A spare is in maintenance because the configuration says so, not because an operator has put it there.
    if (state === 'ready' || (state === 'maint' && server.isSpare)) continue;
    disabled.push({ backend: name, server: server.name, state });
  }
  return disabled;
}

type HaproxyNode = MemberWithAvailability<ProbedMember<HaproxyStatus>> & { readonly routes: readonly ResolvedRoute[] };
/** A backend with its databases and the members that currently get new sessions. */
type ResolvedRoute = HaproxyBackend & BackendDatabases & { readonly to: readonly string[] };

/** Returns HAProxy's report and the reasons for its verdict; null if the stack has no HAProxy. */
export function assessHaproxy(
  snapshot: Snapshot,
  dependencyReports: DependencyAssessments,
): { readonly report: HaproxyReport; readonly reasons: readonly Finding[] } | null {
  if (!snapshot.haproxy?.length) return null;

  const nodes = addMemberAvailability(snapshot.haproxy, snapshot).map((node): HaproxyNode => {
    // A route is an HAProxy backend. A proxy whose answer is overdue gets none, so that old statistics are not judged.
    const routes = node.presence === 'current' ? (node.status?.routes ?? []) : [];
    const resolveRoute = (route: HaproxyBackend): ResolvedRoute => {
      const databases = resolveBackendDatabases(route, snapshot, dependencyReports);
      return { ...route, ...databases, to: listActiveServers(route).map(databases.nameOf) };
    };
    return { ...node, routes: routes.map(resolveRoute) };
  });
  const reasons = [
    ...proxyProblemReasons('haproxy', nodes, snapshot, listEssentialBackends),
    ...nodes.flatMap(({ name, routes }) =>
      routes.filter((route) => isBackendInUse(route, routes)).flatMap((route) => routeReasons(name, route)),
    ),
    ...nodes.flatMap(({ name, routes }) => routes.flatMap((route) => disabledServerReasons(name, route))),
  ];
  const members = nodes.map((node) => buildRow(node, snapshot.at));
  return { report: { verdict: findWorstLevel(reasons), members }, reasons };
}

/** The loss of a backend for reads is not an outage. */
const listEssentialBackends = ({ reading }: HaproxyNode): readonly string[] =>
  (reading.value?.routes ?? []).filter(({ wants }) => wants !== 'reads').map(({ name }) => name);

const areAllServersDisabled = ({ servers }: HaproxyBackend): boolean =>
  servers.every(({ status }) => /^(MAINT|DRAIN)/.test(status));

/** Whether an operator disabled every server. `MAINT (resolution)` and an agent's states end by themselves. */
const isDisabledByOperator = (backend: HaproxyBackend): boolean =>
  listDisabledServers(backend).length > 0 && backend.servers.every((server) => adminStateOf(server) !== 'ready');

/** A database that is drained or in maintenance gets no sessions, even after a failover to it. */
function disabledServerReasons(name: string, route: HaproxyBackend): readonly Finding[] {
  // `routeReasons` reports a backend whose servers are all disabled.
  if (route.wants === null || areAllServersDisabled(route)) return [];
  return listDisabledServers(route).map((server) => {
    const code = server.state === 'drain' ? 'haproxy.server-drained' : 'haproxy.server-in-maintenance';
    const text = `${describeDisabledServer(server)} on ${name} and gets no new sessions; use "Enable server" to restore it`;
    return createReason(code, 'degraded', name, text);
  });
}

/** Advises on a leader that works but fails the health check. The fault is then in the check or on the way to it. */
function adviseHealthCheck({ servers, leader, nameOf }: ResolvedRoute): string | undefined {
  const server = servers.find((candidate) => nameOf(candidate) === leader && candidate.status.startsWith('DOWN'));
  // The results are those of the management guide, 9.1 "CSV format".
  const result = /L7(?:RSP|TOUT|STS \d+)|L6(?:RSP|TOUT)|L4(?:CON|TOUT)|SOCKERR/.exec(server?.check ?? '')?.[0];
  if (server === undefined || result === undefined) return undefined;

  // The digit is the layer at which the check fails: 4 is the connection, 6 is TLS, and 7 is the reply.
  if (result.startsWith('L6'))
    return `${leader} is the leader, but the check's TLS handshake fails (${result}).\nCompare check-ssl, ca-file and crt with the server's TLS settings.`;
  if (!result.startsWith('L7'))
    return `${leader} is the leader, but the check's connection to it fails (${result}).\nUnless it has just started, correct its address (${sanitizeLine(server.address ?? server.name)}), the check's port and TLS, or the network between them.`;

  const advice = "Unless it has just been promoted, correct the check's port, request or login.";
  return `${leader} is the leader, but does not give the reply that the check expects (${result}).\n${advice}`;
}

function noServerReason(name: string, route: ResolvedRoute): Finding {
  const areAllDisabled = areAllServersDisabled(route);
  const code = areAllDisabled ? 'haproxy.all-servers-disabled' : 'haproxy.no-server';
  const why = areAllDisabled
    ? 'all servers are drained or in maintenance'
    : 'no enabled server passes its health check';
  const purpose = route.wants === null ? '' : ` for ${route.wants}`;
  const text = `${name} has no available server${purpose} in backend ${sanitizeLine(route.name)}: ${why}`;
  const reason =
    route.wants === 'reads'
      ? createReason(code, 'degraded', name, text)
      : createReason(code, 'down', name, text, adviseHealthCheck(route));
  return areAllDisabled && isDisabledByOperator(route) ? { ...reason, isLasting: true } : reason;
}

/** Reports a backend of the proxy `name` that has no server, or that sends writes to a member other than the leader. */
function routeReasons(name: string, route: ResolvedRoute): readonly Finding[] {
  const { leader, to } = route;
  if (to.length === 0) return [noServerReason(name, route)];
  if (leader === null || route.wants !== 'writes') return [];

  const backend = sanitizeLine(route.name);
  const misrouted = (code: CodeOf<'haproxy'>, text: string) => [
    createReason(code, 'degraded', name, `${name} ${text}, but the leader is ${leader}`),
  ];

  const others = to.filter((member) => member !== leader);
  const sendsWrites = `sends writes (backend ${backend}) to ${formatList(others)}`;
  if (!to.includes(leader)) return misrouted('haproxy.writes-miss-leader', sendsWrites);
  if (others.length > 0) return misrouted('haproxy.writes-to-replica', `also ${sendsWrites}`);

  // New writes go only to the leader, but sessions from before a failover may still be open to another member.
  const stale = route.servers.filter((server) => !canReceiveTraffic(server) && server.sessions > 0);
  return stale.flatMap((server) => {
    const memberName = route.nameOf(server);
    const text = `still has ${plural(server.sessions, 'session')} open to ${memberName} (backend ${backend})`;
    // Sessions that remain on a drained leader are expected; they end by themselves.
    return memberName === leader ? [] : misrouted('haproxy.stale-sessions', text);
  });
}

function buildRow(node: HaproxyNode, at: number): HaproxyRow {
  const { routes } = node;
  const withheld = routes.flatMap(listDisabledServers);
  const sum = (field: 'sessions' | 'queued') =>
    routes.length === 0 ? null : routes.reduce((all, route) => all + route[field], 0);

  return {
    ...commonRowFields(node, at),
    routes: routes.map(({ name, wants, to, sessions, queued }) => ({ name, wants, to, sessions, queued })),
    ...(withheld.length === 0 ? {} : { withheld }),
    sessions: sum('sessions'),
    queued: sum('queued'),
    latencyMs: node.reading.roundTripMs ?? node.reading.tookMs,
  };
}

/** Maps the servers of an HAProxy backend to database members, and identifies the leader among them. */
export type BackendDatabases = {
  /** Returns the member name of a server, or its HAProxy name if it matches no member. */
  readonly nameOf: (server: HaproxyServer) => string;
  /** Null if none of the servers is a known leader. */
  readonly leader: string | null;
};

type Addressed = { readonly name: string; readonly aliases: readonly string[] };

function resolveBackendDatabases(
  { servers }: HaproxyBackend,
  snapshot: Snapshot,
  assessments: DependencyAssessments,
): BackendDatabases {
  const databases: readonly (readonly Addressed[])[] = [postgresServersIn(snapshot), snapshot.redis ?? []];

  const memberOf = ({ address, name }: HaproxyServer) =>
    databases
      .map((members) => findMemberByAddress(members, address) ?? findMemberByAddress(members, name))
      .find((member) => member !== null);

  const redisReports = [assessments.redis?.report, ...(assessments.redis?.others ?? [])];
  const leaders = [...postgresPrimariesIn(assessments), ...redisReports.map((report) => report?.master)];
  const memberNames = servers.map((server) => memberOf(server)?.name).filter((name) => name != null);

  return {
    nameOf: (server) => memberOf(server)?.name ?? server.name,
    leader: memberNames.find((name) => leaders.includes(name)) ?? null,
  };
}

/** Returns the addresses and names of all servers in a proxy's backends. */
export function listHaproxyServers({ haproxy }: Snapshot, proxy: string): readonly string[] {
  const backends = haproxy?.find(({ name }) => name === proxy)?.reading.value?.routes ?? [];
  const servers = backends.flatMap((backend) => backend.servers);
  return servers.flatMap(({ address, name }) => [address, name]).filter((text) => text != null);
}

/** Whether no backend of any proxy has a PostgreSQL server or a pooler, or selects a primary that is not Redis's. */
export function leadsPastPostgres(snapshot: Snapshot): boolean {
  const hasAny = ({ servers }: HaproxyBackend, members: readonly Addressed[]): boolean =>
    servers.some(({ address, name }) => findMemberByAddress(members, address) ?? findMemberByAddress(members, name));
  const isForOthers = (backend: HaproxyBackend): boolean =>
    !hasAny(backend, [...postgresServersIn(snapshot), ...(snapshot.pgbouncer ?? [])]) &&
    (backend.wants === null || hasAny(backend, snapshot.redis ?? []));
  return (snapshot.haproxy ?? []).every(({ reading }) => reading.value?.routes.every(isForOthers));
}
