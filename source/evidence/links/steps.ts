/** Finds the first step at which a link fails. */

import { formatList } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { type ClientSettings, nameSetting } from '../../config/clients/settings.ts';
import { pairServers } from '../../config/clients/strings.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { LinkProblem } from '../../model/link.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { readTcpSocketTables } from '../../platform/processes.ts';
import { parseListeners } from '../../platform/sockets.ts';
import { findIntendedSentinel } from '../../systems/advice/client-errors/servers.ts';
import { describeLocalListener } from '../../systems/advice/listeners.ts';
import {
  adviseSetting,
  findSourceAddress,
  type LinkAttempt,
  type LinkCheck,
} from '../../systems/contract/diagnosis/links.ts';
import { adviseAddress, findRoute, type Route, sharesLoopback } from './route.ts';
import { findPublishedPort, type LinkStack, type Server } from './stack.ts';

export type Attempt = {
  readonly client: ContainerDetails;
  readonly settings: ClientSettings;
  readonly route: Route;
  /** What the client is failing with, if it is. */
  readonly error: ErrorRow | undefined;
};

export const isUnreached = (error: ErrorRow | undefined): boolean =>
  error !== undefined && ['name', 'network', 'refused'].includes(error.kind);

const isSameFamily = (server: Server, settings: ClientSettings): boolean =>
  (server.protocol === 'postgres') === (settings.protocol === 'postgres');

/** A `suspicion` is an address that looks wrong but may work, so it counts only if the client cannot connect. */
const findRouteProblem = ({ problem, suspicion }: Route, error: ErrorRow | undefined): LinkProblem | undefined =>
  problem ?? (isUnreached(error) ? suspicion : undefined);

/** Returns the link's result, which ends the search, or null to go on to the next step. */
type Step = (attempt: Attempt, server: Server, stack: LinkStack) => LinkCheck | null | Promise<LinkCheck | null>;

/** In order of precedence. Each step may assume that those before it have passed. Only the last one logs in. */
const steps: readonly Step[] = [
  checkRoute,
  stopIfExternal,
  stopIfNotRunning,
  checkPort,
  stopIfPortIsUnknown,
  checkSentinelAddress,
  checkReadOnlyError,
  checkLogin,
];

/** Returns at most one problem. Without one, `detail` says what could not be checked. */
export async function checkSteps(attempt: Attempt, stack: LinkStack): Promise<LinkCheck> {
  const check = await runSteps(attempt, stack);
  // Many drivers accept a URL with a flaw, so any other problem is the likelier cause. But if the client cannot resolve
  // a name that is correct, its driver has misread the URL.
  const isMisread = attempt.error?.kind === 'name' && findRouteProblem(attempt.route, attempt.error) === undefined;
  const flaw = isMisread || check.problem === null ? checkUrl(attempt.settings) : null;
  return flaw === null ? check : { problem: flaw };
}

async function runSteps(attempt: Attempt, stack: LinkStack): Promise<LinkCheck> {
  const { server } = attempt.route;
  if (server === null) return { problem: null };

  for (const step of steps) {
    const check = await step(attempt, server, stack);
    if (check !== null) return check;
  }
  return { problem: null, detail: 'the login was not checked' };
}

function checkUrl({ flaw, variable }: ClientSettings): LinkProblem | null {
  if (flaw === undefined) return null;
  if (flaw === 'quotes')
    return {
      step: 'url',
      text: `the value of ${variable} includes its quotes`,
      fix: `Remove the quotes around the value of ${variable}.`,
    };

  const fix = `Percent-encode the password in ${variable}: % as %25, @ as %40, # as %23, / as %2F, ? as %3F, [ as %5B, ] as %5D, and a space as %20.`;
  return { step: 'url', text: `the password in ${variable} has a special character that is not percent-encoded`, fix };
}

const isRunning = ({ details }: Server): boolean => details?.container.state === 'running';

/** A stopped container has no name or network, so its route cannot be judged. */
function checkRoute({ route, error }: Attempt, server: Server): LinkCheck | null {
  const problem = findRouteProblem(route, error);
  return problem !== undefined && isRunning(server) ? { problem } : null;
}

function stopIfExternal({ route }: Attempt): LinkCheck | null {
  return route.isExternal ? { problem: null } : null;
}

function stopIfNotRunning(_attempt: Attempt, server: Server): LinkCheck | null {
  return isRunning(server) ? null : { problem: null, detail: `${server.name} is not running` };
}

/**
 * Checks the server's listening sockets, but only if the port is not a known one, the client cannot reach it, or the
 * server has a problem. The last reason counts only on this machine, because a remote container's sockets take an exec.
 */
async function checkPort(attempt: Attempt, server: Server, stack: LinkStack): Promise<LinkCheck | null> {
  const isLocalServerOut = stack.hasKnownProblem(server.system, server.name) && stack.platform.local;
  const isSuspect = !server.ports.includes(attempt.route.port) || isUnreached(attempt.error) || isLocalServerOut;
  const problem = isSuspect ? await checkListener(attempt, server, stack) : null;
  return problem === null ? null : { problem };
}

function stopIfPortIsUnknown({ route: { port } }: Attempt, { name, ports }: Server): LinkCheck | null {
  return ports.includes(port) ? null : { problem: null, detail: `paws-top does not monitor port ${port} of ${name}` };
}

/** Finds a failing Sentinel client that has the address of a Redis server. */
function checkSentinelAddress(
  { client, settings, error }: Attempt,
  server: Server,
  stack: LinkStack,
): LinkCheck | null {
  if (error?.kind !== 'missing-object') return null;
  const sentinel = findIntendedSentinel(settings.protocol, server, stack.servers);
  const text = `${server.name} (${nameSetting(settings, 'host')}) is a Redis server, and not a Sentinel`;
  return sentinel === undefined
    ? null
    : { problem: { step: 'port', text, fix: adviseAddress(client, settings, sentinel) } };
}

/** A client whose writes are rejected has logged in, so the search ends here. */
function checkReadOnlyError(attempt: Attempt, server: Server, stack: LinkStack): LinkCheck | null {
  if (attempt.error?.kind !== 'read-only') return null;
  return { problem: checkBalancing(attempt, server, stack) ?? checkWrites(attempt, server, stack) };
}

async function checkLogin(
  { client, settings, error }: Attempt,
  server: Server,
  stack: LinkStack,
): Promise<LinkCheck | null> {
  const checkLink = isSameFamily(server, settings) ? stack.inspections.get(server.system)?.checkLink : undefined;
  // A server that polling finds in trouble would only keep us waiting, or log one more rejected login.
  const isPointless = stack.hasKnownProblem(server.system, server.name) && error === undefined;
  if (checkLink === undefined || stack.probesClients === false || isPointless) return null;

  const sourceAddress = sharesLoopback(client, server) ? '127.0.0.1' : findSourceAddress(client, server.details);
  const followReferral: LinkAttempt['followReferral'] = (referral, protocol) => {
    const [address] = pairServers(referral);
    return address && findRouteProblem(findRoute(client, { ...settings, protocol }, address, stack), error);
  };
  const hasClientExited = client.container.state === 'exited';
  return checkLink({
    hasClientExited,
    settings,
    server,
    sourceAddress,
    error,
    servers: stack.servers,
    snapshot: stack.snapshot,
    followReferral,
  });
}

/** Reads the server's listening sockets, and explains why the client's port is not among the reachable ones. */
async function checkListener(
  { client, settings, route: { port } }: Attempt,
  server: Server,
  { platform, unchecked, servers }: LinkStack,
): Promise<LinkProblem | null> {
  const { details, name } = server;
  const command = platform.local ? null : platform.control?.command;
  if (details === null || command === undefined) return null;

  const read = () => readTcpSocketTables({ id: details.container.id, pid: details.pid }, command);
  const table = (await unchecked.attempt(`the listeners of ${name}`, read)) ?? '';
  const { open, loopback } = parseListeners(table);
  if (open.includes(port)) return null;

  if (loopback.includes(port)) {
    if (sharesLoopback(client, server)) return null;
    return { step: 'listener', ...describeLocalListener(server.access.member) };
  }

  // The client probably means a leader, or a server without one, that speaks its protocol.
  const intended = servers.find(
    (other) => other.protocol === settings.protocol && (other.leader ?? other.name) === other.name,
  );
  if (intended !== undefined && server.protocol !== 'tcp' && !isSameFamily(server, settings)) {
    const text = `${name} (${nameSetting(settings, 'host')}) is another kind of server`;
    return { step: 'name', text, fix: adviseAddress(client, settings, intended) };
  }

  // A server that is starting listens nowhere yet.
  const published = findPublishedPort(server, port);
  const openPort = [published, ...server.ports].find(
    (candidate) => candidate !== undefined && open.includes(candidate),
  );
  if (openPort === undefined) return null;

  const why = published === openPort ? `${port} is the port published on the host` : `nothing listens on port ${port}`;
  return {
    step: 'port',
    text: `${why}; inside the network, ${name} listens on ${openPort}`,
    fix: `${adviseSetting(settings, 'port', openPort)}.`,
  };
}

/** Finds a proxy's port that sends writes to replicas. */
function checkBalancing({ settings, route, error }: Attempt, proxy: Server, stack: LinkStack): LinkProblem | null {
  const addresses =
    stack.inspections.get(proxy.system)?.listBalancedServers?.(proxy.access, route.port, stack.snapshot) ?? [];
  const servers = stack.servers.filter((server) => isSameFamily(server, settings));
  const members = servers.map(({ access }) => access.member);
  const reached = addresses.map((address) => findMemberByAddress(members, address));
  const replicas = servers.filter(
    ({ access, name, leader }) => reached.includes(access.member) && (leader ?? name) !== name,
  );
  const leader = replicas[0]?.leader;
  // If the primary itself rejects the writes, the route is not the cause.
  if (leader == null || error?.member === leader) return null;

  const names = formatList(replicas.map(({ name }) => name));
  const text = `port ${route.port} (${nameSetting(settings, 'port')}) sends writes to the read-only ${names}; the primary is ${leader}`;
  const fix = `In ${proxy.name}, give that backend a health check that only the primary passes, or make ${leader} its only server. Then restart ${proxy.name}, so that clients reconnect.`;
  return { step: 'writes', text, fix, isInProxy: true };
}

function checkWrites({ client, settings }: Attempt, server: Server, { servers }: LinkStack): LinkProblem | null {
  const leader = servers.find(({ system, name }) => system === server.system && name === server.leader);
  // A client with several hosts chooses among them by itself.
  if (leader === undefined || leader === server || settings.servers.length > 1) return null;

  const text = `it writes to a read-only replica (${nameSetting(settings, 'host')}); the primary is ${leader.name}`;
  const fix = `${adviseAddress(client, settings, leader)} For an address that follows a failover, see paws-top help drills.`;
  return { step: 'writes', text, fix };
}
