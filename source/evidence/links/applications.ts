/**
 * Builds the links of one container from its variables, its connections and its errors. A wrong variable may be unused,
 * so a link counts as failing only if an error of the client fits it. Errors rarely say which variable they came from,
 * so most of this file decides which link an error belongs to.
 *
 * A "target" is the server that one variable names. A link's `problem` names the first "step" of connecting that fails,
 * such as resolving the name or logging in.
 */

import { isIP } from 'node:net';
import { hostOfAddress, isLoopback } from '../../base/members.ts';
import { type ClientSettings, defaultPorts } from '../../config/clients/settings.ts';
import { pairServers } from '../../config/clients/strings.ts';
import { readClientSettings } from '../../config/clients/variables.ts';
import { connectionErrorKinds, type ErrorKind, type ErrorRow } from '../../model/errors.ts';
import type { Link, LinkStep } from '../../model/link.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { isConnectionError, isSetupError } from '../../systems/advice/client-errors/classify.ts';
import { isCrashLooping } from '../../systems/advice/facts-logs.ts';
import type { LinkCheck } from '../../systems/contract/diagnosis/links.ts';
import { joinHostPort } from '../../systems/find/ports.ts';
import type { Connections } from './connections.ts';
import { findRoute, type Route } from './route.ts';
import { hasAddress, type LinkStack, type Server } from './stack.ts';
import { type Attempt, isUnreached } from './steps.ts';

/** One variable, with a route for each of its hosts. */
export type Target = { readonly settings: ClientSettings; readonly routes: readonly Route[] };
export type Application = {
  readonly client: ContainerDetails;
  readonly targets: readonly Target[];
  readonly connections: Connections;
};
/** `error` is what shows that the link fails. */
export type JudgedLink = { readonly link: Link; readonly error?: ErrorRow | undefined };
/** A judged link that can be judged again, to see whether its problem also shows without the client's error. */
type Suspect = JudgedLink & { readonly judgeWithoutError: () => Promise<JudgedLink> };
type Check = (attempt: Attempt) => Promise<LinkCheck>;

const maxTargets = 10;
/** In errors a second. Health checks and paws-top's own probes connect less often than this. */
const minClientRate = 0.6;
/** For this long after a start, a server may still be getting its listener, roles and databases. */
const startUpMs = 30_000;

/** The errors that a failure of each step can cause. With any other error, the client is not using that setting. */
const symptoms: Readonly<Record<LinkStep, readonly ErrorKind[]>> = {
  url: connectionErrorKinds,
  name: ['name', 'network', 'refused', 'unavailable', 'pool'],
  network: ['name', 'network', 'refused', 'unavailable', 'pool'],
  port: ['network', 'refused', 'wrong-server', 'unavailable', 'missing-object', 'pool'],
  listener: [...connectionErrorKinds, 'unavailable', 'disconnected'],
  tls: ['tls', 'hba', 'network', 'disconnected'],
  pg_hba: ['hba'],
  login: ['login'],
  database: ['database', 'wrong-server', 'unavailable'],
  privileges: ['privilege', 'database', 'login'],
  writes: ['read-only'],
};
const relevantKinds = new Set(Object.values(symptoms).flat());

const toTarget = (client: ContainerDetails, settings: ClientSettings, stack: LinkStack): Target => ({
  settings,
  routes: settings.servers.map((address) => findRoute(client, settings, address, stack)),
});

const formatAddress = ({ servers, protocol }: ClientSettings): string =>
  servers.map(({ host, port }) => joinHostPort(host, port ?? defaultPorts[protocol])).join();

/**
 * Returns a target for each distinct database setting in a client's variables. A variable that does not show its
 * protocol, such as DB_HOST, may be any database's, so it counts only if it leads to a member.
 */
export function listTargets(client: ContainerDetails, stack: LinkStack): readonly Target[] {
  const groups = Map.groupBy(readClientSettings(client.env), (settings) =>
    JSON.stringify([
      formatAddress(settings),
      settings.user,
      settings.password,
      settings.database,
      settings.options,
      settings.flaw,
    ]),
  );
  return [...groups.values()]
    .flatMap((same) => same.slice(0, 1))
    .slice(0, maxTargets)
    .map((settings) => toTarget(client, settings, stack))
    .filter(({ settings, routes }) => !settings.isProtocolAssumed || routes.some(({ server }) => server !== null));
}

/** Returns a link for each of a client's targets, and one for each other server that it is connected to. */
export async function judgeApplication(
  application: Application,
  allErrors: readonly ErrorRow[],
  stack: LinkStack,
  check: Check,
): Promise<readonly JudgedLink[]> {
  const { client, connections } = application;
  const logged = allErrors.filter((error) => relevantKinds.has(error.kind) && isErrorOf(application, error));
  // A pool that cannot connect may only log that it is full. One that really is full holds connections, so an error of
  // the kind `pool` counts only if the client has none.
  const isConnected = [...connections.values()].some((count) => count > 0);
  const errors = logged.filter(({ isOngoing, kind }) => isOngoing && (kind !== 'pool' || !isConnected));
  // A client logs in only for a request, or after ever longer pauses. So a rejected login is checked even if it has
  // stopped recurring, as long as the client has logged no later result.
  const rejections = logged.filter(({ kind, isLastResult }) => kind === 'login' && isLastResult);
  const targets = includeInferredTargets(application, errors, stack);

  const suspects: Suspect[] = [];
  for (const target of targets) {
    const fitting = [...errors, ...rejections].filter(
      (error) => mayComeFrom(error, target, stack) && !hasLikelierTarget(error, target, targets, stack),
    );
    const judge = (candidates: readonly ErrorRow[]) =>
      judgeTarget(application, target, candidates, check, stack.snapshot.at);
    suspects.push({ ...(await judge(fitting)), judgeWithoutError: () => judge([]) });
  }
  const judged = await preferConfirmedCauses(suspects);

  // A link with a problem also fails if an earlier error fits it. An error that may have come over a correct setting
  // does not show that a wrong one is in use.
  const validTargets = targets.filter((_, index) => judged[index]?.link.problem === null);
  const unambiguous = logged.filter((error) => !validTargets.some((target) => mayComeFrom(error, target, stack)));
  for (const [index, target] of targets.entries()) {
    const link = judged[index]?.link;
    if (link?.problem == null || link.state === 'failing') continue;

    const kinds = symptoms[link.problem.step];
    const candidates = unambiguous.filter((error) => kinds.includes(error.kind) && mayComeFrom(error, target, stack));
    const error = findErrorOfPresentRun(application, target, candidates);
    if (error !== undefined) judged[index] = { link: { ...link, state: 'failing' }, error };
  }

  const links = keepBestExplanations(judged);
  for (const [server, count] of connections) {
    if (count <= 0 || links.some(({ link }) => accountsForConnections(link, server))) continue;
    links.push({ link: createObservedLink(formatContainerLabel(client.container), 'application', server, count) });
  }
  return links;
}

function isErrorOf(application: Application, error: ErrorRow): boolean {
  const source = error.client ?? (error.outcome?.result === 'failing' ? error.outcome.client : undefined);
  if (source === undefined) return asksForOwnDatabase(error, application);
  return source === formatContainerLabel(application.client.container);
}

/** An error that fits no variable may reveal a target that is configured elsewhere. */
function includeInferredTargets(application: Application, errors: readonly ErrorRow[], stack: LinkStack): Target[] {
  const targets = [...application.targets];
  for (const error of errors.filter(({ kind }) => isConnectionError(kind) || kind === 'read-only')) {
    if (targets.some((target) => mayComeFrom(error, target, stack))) continue;
    const settings = inferSettings(error, application, stack);
    if (settings !== null) targets.push(toTarget(application.client, settings, stack));
  }
  return targets;
}

/** Takes the error off each link for which another link is a better explanation. */
function keepBestExplanations(judged: readonly JudgedLink[]): JudgedLink[] {
  const explained = new Set(judged.filter(({ link }) => link.problem !== null).map(({ error }) => error));
  return judged.map(({ link, error }) => {
    const isExplainedElsewhere = error !== undefined && link.problem === null && explained.has(error);
    if (!isExplainedElsewhere && !hasLikelierWriter({ link, error }, judged)) return { link, error };
    return { link: { ...link, state: stateOf(link.connections), problem: null } };
  });
}

/** Besides the connections that it counts, a link covers those that hang in a TLS handshake or are dead (`isCutOff`). */
function accountsForConnections({ member, system, connections, problem, state }: Link, server: Server): boolean {
  if (member !== server.name || system !== server.system) return false;
  return Boolean(connections) || problem?.step === 'tls' || (problem?.step === 'network' && state === 'failing');
}

/**
 * An error that names no server may suggest a problem on the links to several. If one of those problems shows even
 * without the error, it explains the error, and the problems that rest on the error alone are dropped.
 */
async function preferConfirmedCauses(suspects: readonly Suspect[]): Promise<JudgedLink[]> {
  const blamed = suspects.filter(({ link, error }) => link.problem !== null && error?.address === null);
  const listRivals = ({ link, error }: Suspect): readonly Suspect[] =>
    blamed.filter((other) => other.error === error && other.link.member !== link.member);

  const unconfirmed = new Map<Suspect, JudgedLink>();
  for (const suspect of blamed.filter((candidate) => listRivals(candidate).length > 0)) {
    const result = await suspect.judgeWithoutError();
    if (result.link.problem?.step !== suspect.link.problem?.step) unconfirmed.set(suspect, result);
  }
  return suspects.map((suspect) => {
    const hasConfirmedRival = listRivals(suspect).some((rival) => !unconfirmed.has(rival));
    return hasConfirmedRival ? (unconfirmed.get(suspect) ?? suspect) : suspect;
  });
}

/**
 * Whether a rejected write more likely came over another link to a replica. A variable that is not named for reads is
 * likelier, and after that a link that has connections.
 */
function hasLikelierWriter({ link, error }: JudgedLink, all: readonly JudgedLink[]): boolean {
  const rank = ({ variable, connections }: Link): number => {
    const isForReads = /(?:^|_)(?:replica|standby|slave|read(?:er|only)?|ro)(?:_|$)/i.test(variable ?? '');
    return (isForReads ? 0 : 2) + (connections ? 1 : 0);
  };
  const rivals = all.filter((other) => other.error === error && other.link.problem?.step === 'writes');
  return link.problem?.step === 'writes' && rivals.some((other) => rank(other.link) > rank(link));
}

/**
 * Whether a server's error about a missing database belongs to this client, which may log nothing itself. The error
 * must name its database, and be more frequent than a health check.
 */
function asksForOwnDatabase(error: ErrorRow, { client, targets, connections }: Application): boolean {
  const isFrequent = error.isOngoing && error.perSecond > minClientRate;
  if (error.kind !== 'database' || !isFrequent || client.container.state !== 'running') return false;
  return targets.some(
    ({ settings, routes }) =>
      error.text.includes(`"${settings.database}"`) &&
      routes.some(({ server }) => server?.name === error.member && connections.get(server) === 0),
  );
}

/**
 * Finds an error that a running, unconnected client has logged since it started. Many clients fail only once, or once
 * for each request. Such an error need not recur to count, because its cause was just found to be still in place.
 */
function findErrorOfPresentRun(
  { client: { container, lastExitAt = 0 }, connections }: Application,
  { routes }: Target,
  errors: readonly ErrorRow[],
): ErrorRow | undefined {
  const { server, problem } = chooseRoute(routes, connections);
  if (container.state !== 'running' || server === null || connections.get(server) !== 0) return undefined;

  const startedAt = container.startedAt ?? 0;
  const startUpEndsAt = Math.max(startedAt, server.details?.container.startedAt ?? 0) + startUpMs;
  // With a wrong route, any error of this run counts. The engine may note the start after the first line, so the run
  // begins at the last exit. Any other error counts only once the client and its server have had time to start.
  const since = problem === undefined ? startUpEndsAt : lastExitAt;
  // The error must name an address, or be about the set-up. Any other may be left from an outage of the server.
  const isSpecific = ({ address, kind }: ErrorRow): boolean => address !== null || isSetupError(kind);
  return errors.find((error) => isSpecific(error) && error.log !== null && error.log.at >= since);
}

export const createObservedLink = (
  client: string,
  kind: Link['kind'],
  { name, system, ports }: Server,
  connections: number,
): Link => ({
  client,
  kind,
  variable: null,
  address: ports.length === 1 && !name.includes(':') ? `${name}:${ports[0]}` : name,
  login: null,
  system,
  member: name,
  state: 'connected',
  connections,
  isExternal: false,
  problem: null,
  detail: null,
});

/** An error without an address belongs to a setting that cannot work, rather than to one that leads out of the stack. */
function hasLikelierTarget(error: ErrorRow, target: Target, all: readonly Target[], stack: LinkStack): boolean {
  if (error.address !== null || !target.routes.every(({ isExternal }) => isExternal)) return false;
  return all.some(
    (other) => other.routes.some(({ problem }) => problem !== undefined) && mayComeFrom(error, other, stack),
  );
}

/** Whether an error fits a target, by its protocol and its address or, if it names none, by its role. */
function mayComeFrom(error: ErrorRow, { settings, routes }: Target, { snapshot, inspections }: LinkStack): boolean {
  if (error.protocol !== null && (error.protocol === 'postgres') !== (settings.protocol === 'postgres')) return false;
  // A driver that misreads a URL may try any address.
  if (settings.flaw !== undefined && error.kind === 'name') return true;

  const [address] = pairServers(error.address ?? '');
  if (address === undefined) {
    const role = /for user "([\w.@-]+)"/.exec(error.text)?.[1];
    if (role !== undefined && settings.user !== null && role !== settings.user) return false;
    // A failure to connect that names neither an address nor a protocol may be about any other service.
    return error.protocol !== null || !isUnreached(error);
  }

  // A server such as Sentinel may have sent the client on to the address in the error.
  const referrals = routes.flatMap(
    ({ server }) => (server && inspections.get(server.system)?.listReferrals?.(snapshot)) ?? [],
  );
  if (referrals.some((referral) => hostOfAddress(referral) === address.host)) return true;
  return settings.servers.some(({ host, port }, index) => {
    if (address.port !== null && address.port !== (port ?? defaultPorts[settings.protocol])) return false;
    if (isLoopback(host) || isLoopback(address.host)) return isLoopback(host) && isLoopback(address.host);
    // The error may have the address that the name resolved to.
    const isResolved =
      hasAddress(routes[index]?.server?.details ?? null, address.host) ||
      (host.includes('.') && /^[\d.]+$/.test(address.host));
    return isResolved || host.toLowerCase() === address.host.toLowerCase();
  });
}

/** Derives a target from an error. An address in a file, or a driver's default, is in no variable. */
function inferSettings(error: ErrorRow, { connections }: Application, stack: LinkStack): ClientSettings | null {
  const [address] = pairServers(error.address ?? '');
  const server = stack.servers.find((candidate) => {
    if (address === undefined)
      return candidate.name === error.member || (candidate.protocol === error.protocol && connections.get(candidate));
    const ports = [...candidate.ports, ...(candidate.details?.ports ?? []).map(({ hostPort }) => hostPort)];
    return (
      candidate.access.member.aliases.includes(address.host) || (address.port !== null && ports.includes(address.port))
    );
  });
  const protocol = stack.servers.find((other) => other.protocol === error.protocol)?.protocol ?? server?.protocol;
  const target = address ?? (server && { host: server.name, port: server.ports[0] ?? null });
  if (protocol === undefined || protocol === 'tcp' || target === undefined) return null;
  return {
    protocol,
    variable: null,
    servers: [target],
    user: null,
    password: null,
    database: null,
    options: {},
    partVariables: {},
  };
}

function stateOf(connections: number | null): Link['state'] {
  if (connections === null) return 'not-checked';
  return connections > 0 ? 'connected' : 'idle';
}

const explainState = (state: Link['state']): string | null =>
  state === 'not-checked' ? 'its connections could not be listed' : null;

function countConnections({ server, port, problem, isExternal }: Route, connections: Connections): number | null {
  if (server === null || isExternal) return null;
  if (problem !== undefined) return 0;
  return server.ports.includes(port) ? (connections.get(server) ?? null) : null;
}

/** Of several hosts, a client uses one that works: the one that it is connected to, or else the leader. */
function chooseRoute(routes: readonly Route[], connections: Connections): Route {
  const usable = routes.filter(
    ({ server, problem, isExternal }) => server?.details?.container.state === 'running' && !problem && !isExternal,
  );
  const connected = usable.filter((route) => countConnections(route, connections));
  const candidates = [connected, usable].find(({ length }) => length > 0) ?? routes;
  return candidates.find(({ server }) => server?.leader === server?.name) ?? candidates[0] ?? { server: null, port: 0 };
}

/** Checks one target's steps, and builds its link. `candidates` are the client's errors that fit the target. */
async function judgeTarget(
  application: Application,
  { settings, routes }: Target,
  candidates: readonly ErrorRow[],
  check: Check,
  now: number,
): Promise<JudgedLink> {
  const { client, connections } = application;
  const route = chooseRoute(routes, connections);
  const reachesServer = route.server !== null && Boolean(connections.get(route.server));
  // A client that reaches the server has got over its past errors. One about `localhost` without a port is then about
  // another local service.
  const errors = candidates.filter(
    ({ address, isOngoing }) => !reachesServer || (isOngoing && address !== 'localhost'),
  );
  const connectionError = errors.find(({ kind }) => isConnectionError(kind));
  const { problem, detail } = await check({ client, settings, route, error: connectionError ?? errors[0] });

  // With these problems, the client's connections belong to another setting, or hang in a handshake with Redis.
  const count = problem?.step === 'database' || problem?.step === 'tls' ? 0 : countConnections(route, connections);
  const unexplained = countsWithoutCause(connectionError, count) ? connectionError : undefined;
  const error = problem === null ? unexplained : errors.find(({ kind }) => symptoms[problem.step].includes(kind));
  // A URL that a driver cannot parse ends the program before it tries to connect.
  const hasCrashed = client.container.exitCode === 1 || (count === 0 && isCrashLooping(client.container, now));
  const hasCrashedOnUrl = problem?.step === 'url' && errors.length === 0 && hasCrashed;
  const isExternal = route.isExternal === true && problem === null;
  const server = isExternal ? null : route.server;
  const isFailing =
    hasCrashedOnUrl || isCutOff(application, settings, route) || (error !== undefined && server !== null);
  const state = isFailing ? 'failing' : stateOf(count);
  const link: Link = {
    client: formatContainerLabel(client.container),
    kind: 'application',
    variable: settings.variable,
    address: formatAddress(settings),
    login: formatLogin(settings),
    system: server?.system ?? null,
    member: server?.name ?? null,
    state,
    ...markIfStopped(client),
    connections: count,
    isExternal,
    problem,
    detail: isExternal ? 'it is outside the stack' : (route.detail ?? detail ?? explainState(state)),
  };
  return { link, error };
}

/**
 * Whether an error makes a link fail although no step shows a problem. It must be ongoing, and either name its
 * protocol, or name an address while the link has no connection.
 */
const countsWithoutCause = (error: ErrorRow | undefined, connections: number | null): boolean =>
  error?.isOngoing === true && (error.protocol !== null || (!connections && error.address !== null));

/**
 * Whether a client's connections to a server must be dead. They stay established after it has left the network, and a
 * client that waits on one logs nothing. A published port, or an address that Podman routes, may still work.
 */
function isCutOff(
  { client, connections }: Application,
  { servers }: ClientSettings,
  { server, problem }: Route,
): boolean {
  if (problem?.step !== 'network' || server === null || !connections.get(server)) return false;
  const isPublished = server.details?.ports.some(({ hostPort }) => hostPort !== null) ?? true;
  return client.networks.length === 0 || (!isPublished && servers.every(({ host }) => isIP(host) === 0));
}

const markIfStopped = ({ container }: ContainerDetails): Pick<Link, 'isClientStopped'> =>
  ['exited', 'dead', 'created'].includes(container.state) ? { isClientStopped: true } : {};

const formatLogin = ({ protocol, user, database }: ClientSettings): string | null =>
  protocol === 'postgres' && user !== null ? `${user}@${database ?? user}` : user;
