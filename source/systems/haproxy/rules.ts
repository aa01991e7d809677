import { list, plural, sanitizeLine } from '../../base/format.ts';
import { worstLevelOf } from '../../base/levels.ts';
import { createReason, memberReasons } from '../../base/member-reasons.ts';
import { type MemberWithPresence, rowReading, withPresence } from '../../base/presence.ts';
import type { Level, Reason, RowReading } from '../../stack/report.ts';
import type { ProbedMember, Snapshot } from '../../stack/snapshot.ts';
import type { DependencyAssessments } from '../system.ts';
import { type BackendDatabases, backendDatabasesOf } from './backend-databases.ts';
import type { BackendRole } from './configuration.ts';
import { activeServersOf, adminStateOf, getsTraffic, type HaproxyRoute, type HaproxyStatus } from './parse-stats.ts';

type Withheld = { readonly backend: string; readonly server: string; readonly state: 'drain' | 'maint' };

export type HaproxyRow = RowReading & {
  readonly routes: readonly {
    readonly name: string;
    readonly wants: BackendRole;
    /** The members that currently get new sessions. */
    readonly to: readonly string[];
    readonly sessions: number;
    readonly queued: number;
  }[];
  /** Servers that an operator has drained or put into maintenance; absent if there are none. */
  readonly withheld?: readonly Withheld[];
  readonly sessions: number | null;
  readonly queued: number | null;
  readonly latencyMs: number | null;
};

export type HaproxyReport = { readonly verdict: Level; readonly members: readonly HaproxyRow[] };

/** Describes which members currently get writes; null if no backend is for writes. */
export function describeWriteTargets(members: readonly HaproxyRow[]): string | null {
  const routes = members.flatMap((row) => row.routes.filter(({ wants }) => wants === 'writes'));
  const to = [...new Set(routes.flatMap((route) => route.to))];
  return routes.length === 0 ? null : `writes to ${to.join(' ') || 'nobody'}`;
}

/** Formats the backends as `primary → patroni2 · replicas → patroni1 patroni3`. */
export const describeRoutes = ({ routes }: HaproxyRow): string =>
  routes.map(({ name, to }) => `${name} → ${to.join(' ') || 'nobody'}`).join(' · ');

/** `primary/patroni2 is drained`. */
export const describeWithheld = ({ backend, server, state }: Withheld): string =>
  `${sanitizeLine(`${backend}/${server}`)} is ${state === 'drain' ? 'drained' : 'in maintenance'}`;

const withheldIn = ({ name, servers }: HaproxyRoute): readonly Withheld[] =>
  servers.flatMap((server) => {
    const state = adminStateOf(server);
    return state === 'ready' || (state === 'maint' && server.isSpare)
      ? []
      : [{ backend: name, server: server.name, state }];
  });

type HaproxyNode = MemberWithPresence<ProbedMember<HaproxyStatus>> & { readonly routes: readonly ResolvedRoute[] };
/** A backend with its databases and the members that currently get new sessions. */
type ResolvedRoute = HaproxyRoute & BackendDatabases & { readonly to: readonly string[] };

/** Returns HAProxy's report and the reasons for its verdict; null if the stack has no HAProxy. */
export function assessHaproxy(
  snapshot: Snapshot,
  dependencyReports: DependencyAssessments,
): { readonly report: HaproxyReport; readonly reasons: readonly Reason[] } | null {
  if (!snapshot.haproxy?.length) return null;
  const nodes = withPresence(snapshot.haproxy, snapshot).map((node): HaproxyNode => {
    const routes = (node.presence === 'current' && node.claim?.routes) || [];
    const join = (route: HaproxyRoute): ResolvedRoute => {
      const databases = backendDatabasesOf(route, snapshot, dependencyReports);
      return { ...route, ...databases, to: activeServersOf(route).map(databases.nameOf) };
    };
    return { ...node, routes: routes.map(join) };
  });
  const reasons = [
    ...memberReasons(nodes, { system: 'haproxy', role: () => null, unknown: false, canLose: null }),
    ...nodes.flatMap(({ name, routes }) => routes.flatMap((route) => routeReasons(name, route))),
    ...nodes.flatMap(({ name, routes }) => routes.flatMap((route) => withheldReasons(name, route))),
  ];
  return {
    report: { verdict: worstLevelOf(reasons), members: nodes.map((node) => rowOf(node, snapshot.at)) },
    reasons,
  };
}

const isAllWithheld = ({ servers }: HaproxyRoute): boolean =>
  servers.every(({ status }) => /^(MAINT|DRAIN)/.test(status));

/** A database that is drained or in maintenance gets no sessions, even after a failover to it. */
function withheldReasons(name: string, route: HaproxyRoute): readonly Reason[] {
  if (route.wants === null || isAllWithheld(route)) return [];
  return withheldIn(route).map((one) =>
    createReason(
      'haproxy',
      'degraded',
      name,
      `${describeWithheld(one)} at ${name}: it gets no new sessions until "Server back"`,
    ),
  );
}

function routeReasons(name: string, route: ResolvedRoute): readonly Reason[] {
  const reasonsOf = (level: Level, text: string) => [createReason('haproxy', level, name, `${name} ${text}`)];
  const { leader, to } = route;
  const backend = sanitizeLine(route.name);
  if (to.length === 0) {
    const isFor = route.wants === null ? '' : `for ${route.wants} `;
    const why = isAllWithheld(route) ? 'all are in maintenance' : 'no server passes its check';
    return reasonsOf(route.wants === 'reads' ? 'degraded' : 'down', `has nobody ${isFor}behind ${backend}: ${why}`);
  }
  if (leader === null || route.wants !== 'writes') return [];
  if (!to.includes(leader))
    return reasonsOf('degraded', `sends writes (${backend}) to ${list(to)}, but ${leader} leads`);
  const others = to.filter((one) => one !== leader);
  if (others.length > 0)
    return reasonsOf('degraded', `sends writes (${backend}) to ${list(others)}, too, but only ${leader} leads`);
  const left = route.servers.filter((server) => !getsTraffic(server) && server.sessions > 0);
  return left.flatMap((server) => {
    const memberName = route.nameOf(server);
    const still = server.sessions === 1 ? 'is' : 'are';
    const text = `${plural(server.sessions, 'session')} of ${backend} ${still} still open at ${memberName}`;
    // Sessions that remain on a drained leader are expected; they end by themselves.
    return memberName === leader ? [] : [createReason('haproxy', 'degraded', name, `${text}, but ${leader} leads`)];
  });
}

function rowOf(node: HaproxyNode, at: number): HaproxyRow {
  const { routes } = node;
  const withheld = routes.flatMap(withheldIn);
  const sum = (field: 'sessions' | 'queued') =>
    routes.length === 0 ? null : routes.reduce((all, route) => all + route[field], 0);
  return {
    ...rowReading(node, at),
    routes: routes.map(({ name, wants, to, sessions, queued }) => ({ name, wants, to, sessions, queued })),
    ...(withheld.length === 0 ? {} : { withheld }),
    sessions: sum('sessions'),
    queued: sum('queued'),
    latencyMs: node.reading.tookMs,
  };
}
