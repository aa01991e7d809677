/**
 * Notices that the workload, a command of the user's, has connected to the stack. Any of these signs counts: one of its
 * processes holds a socket to the stack; it runs its client elsewhere, and a member has a new session; a member has a
 * lasting new session on its Unix socket; or its processes come and go, and leave closed connections behind.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { lookup } from 'node:dns/promises';
import type { Socket } from 'node:net';
import { type HealthCheckedApp, listAppRequests } from '../../base/app.ts';
import { ignoreError } from '../../base/debug.ts';
import { fallbackOnStackError } from '../../base/errors.ts';
import { hostOfAddress } from '../../base/members.ts';
import { pause, withTimeout } from '../../base/wait.ts';
import type { MemberAccess } from '../../model/access.ts';
import { listLocalAddresses } from '../../monitor/clients/names.ts';
import { listSocketInodes } from '../../monitor/clients/programs.ts';
import { publishesOnThisMachine } from '../../platform/compose/preflight.ts';
import type { LocalProcess } from '../../platform/process-groups.ts';
import { parseTcpConnections, readTcpSocketTables, timeWaitStates } from '../../platform/processes.ts';
import type { DrillContext } from '../../systems/contract/drills/types.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';

type WatchOptions = {
  readonly context: Pick<DrillContext, 'platform' | 'project'>;
  readonly access: readonly MemberAccess[];
  readonly apps: readonly HealthCheckedApp[];
  readonly signal: AbortSignal;
};

/** Programs that run the real client elsewhere. The kernel shortens a name to 15 characters. */
const remoteExecPrograms = /^(docker|podman|nerdctl|kubectl|oc|ssh)(-|$)/;
/** How long other clients are observed before the workload starts. */
const quietMs = 1_000;
const requestTimeoutMs = 1_000;
/** Fewer closed connections than this may come from a health check. */
const minBriefConnections = 3;

const readSocketTable = (): Promise<string> => readTcpSocketTables({ id: '', pid: process.pid }, null);

/**
 * Returns a test for whether a socket's peer (`address:port`) belongs to the stack. The stack is whatever paws-top
 * itself is connected to, the project's containers, and the checked applications.
 */
async function createPeerMatcher({ context, apps }: WatchOptions): Promise<(peer: string) => boolean> {
  const local = listLocalAddresses();
  // A port of this machine can be reached at any of its addresses, so they are all written as `local:PORT`.
  const normalise = (peer: string): string => (local.has(hostOfAddress(peer)) ? peer.replace(/.*:/, 'local:') : peer);
  const inodes = listSocketInodes(process.pid);
  const sockets = parseTcpConnections(await readSocketTable()).filter(({ inode }) => inodes.includes(inode));
  const peers = new Set(sockets.map(({ peer }) => normalise(peer)));

  const hosts = new Set<string | null>();
  const containers = await context.platform.list(context.project).catch(fallbackOnStackError([]));
  for (const { container, ports, networks } of containers) {
    if (container.project !== context.project || !publishesOnThisMachine(context.platform)) continue;
    for (const { hostPort } of ports) peers.add(`local:${hostPort}`);
    if (!context.platform.local) continue;
    for (const { address } of networks) if (!local.has(address ?? '')) hosts.add(address);
  }

  for (const peer of await resolveAppPeers(apps)) peers.add(normalise(peer));
  return (peer) => peers.has(normalise(peer)) || hosts.has(hostOfAddress(peer));
}

/** Returns `address:port` for every address of the applications' URLs. */
async function resolveAppPeers(apps: readonly HealthCheckedApp[]): Promise<string[]> {
  const peers: string[] = [];
  for (const request of apps.flatMap(listAppRequests)) {
    if (!('url' in request)) continue;
    const { hostname, port, protocol } = new URL(request.url);
    const defaultPort = protocol === 'https:' ? 443 : 80;
    const hostWithoutBrackets = hostname.replace(/[[\]]/g, '');

    // The application's check reports a name that cannot be resolved.
    const resolving = lookup(hostWithoutBrackets, { all: true }).catch(ignoreError('resolve a host name', []));
    for (const { address } of await withTimeout(resolving, requestTimeoutMs, () => [])) {
      const host = address === '::1' ? '127.0.0.1' : address;
      peers.push(`${host}:${port || defaultPort}`);
    }
  }
  return peers;
}

/** A connection whose process is unknown. Those of one `origin` cannot be told apart. */
type AnonymousConnection = { readonly id: string; readonly origin: string; readonly isUnixSocket?: boolean };

/** Returns a function that lists the new connections from origins that opened none while the workload was not running. */
async function createNewConnectionLister(list: () => Promise<readonly AnonymousConnection[]>, signal: AbortSignal) {
  const initial = await list();
  const initialIds = new Set(initial.map(({ id }) => id));

  async function listNew(): Promise<readonly AnonymousConnection[]> {
    const connections = await list();
    return connections.filter(({ id }) => !initialIds.has(id));
  }

  await pause(quietMs, signal);
  const background = await listNew();
  const busyOrigins = new Set(background.map(({ origin }) => origin));

  return async (): Promise<readonly AnonymousConnection[]> => {
    const connections = await listNew();
    return connections.filter(({ origin }) => !busyOrigins.has(origin));
  };
}

/** A container's health check uses the Unix socket too, but leaves at once. */
const minUnixSessionMs = 300;

/**
 * Returns a test for whether sessions on a Unix socket have been present for `minUnixSessionMs`. The kernel's table
 * does not name the peer of a Unix socket, so the members' sessions have to tell.
 */
function createUnixSessionDetector(): (sessions: readonly AnonymousConnection[]) => boolean {
  let presentSince: number | null = null;
  return (sessions) => {
    const isPresent = sessions.some(({ isUnixSocket }) => isUnixSocket);
    presentSince = isPresent ? (presentSince ?? performance.now()) : null;
    return presentSince !== null && performance.now() - presentSince >= minUnixSessionMs;
  };
}

/** Lists the client sessions of all members. The queries leave out the sessions of paws-top. */
async function openSessionLister(access: readonly MemberAccess[]) {
  const opened = access.map(async (connection) => {
    const { clients }: System = systems[connection.member.system];
    const clientSupport = await clients?.();
    return { member: connection.member.name, probe: clientSupport?.sessions(connection, requestTimeoutMs) };
  });
  const members = await Promise.all(opened);

  async function list(): Promise<readonly AnonymousConnection[]> {
    const perMember = members.map(async ({ member, probe }) => {
      const sessions = (await probe?.query().catch(fallbackOnStackError([]))) ?? [];
      const clients = sessions.filter(({ user }) => user !== '');
      return clients.map(({ id, address, user, application }) => ({
        id: `${member} ${id}`,
        origin: `${member} ${address} ${user} ${application}`,
        isUnixSocket: address === null,
      }));
    });
    return (await Promise.all(perMember)).flat();
  }

  return { list, close: () => members.map(({ probe }) => probe?.close()) };
}

/** Call it before the workload starts, and close it once the workload has connected. */
export async function watchForConnection(options: WatchOptions) {
  const { access, signal } = options;
  const ownPorts = new Set<number | undefined>();

  function recordOwnPort(message: unknown): void {
    const { socket } = message as { socket: Socket };
    socket.once('connect', () => ownPorts.add(socket.localPort));
  }

  // Record paws-top's own connections, so that they are not taken for the workload's. One that Node.js does not
  // announce here looks like background traffic, which only makes `createNewConnectionLister` ignore its peer.
  subscribe('net.client.socket', recordOwnPort);

  const isStackPeer = await createPeerMatcher(options);
  const openConnections = parseTcpConnections(await readSocketTable());
  const openPorts = new Set(openConnections.map(({ port }) => port));

  /** Lists closed connections, which linger in TIME_WAIT, except our own and those that predate the watch. */
  async function listClosed(): Promise<readonly AnonymousConnection[]> {
    const closed = parseTcpConnections(await readSocketTable(), timeWaitStates);
    const foreign = closed.filter(({ port, peer }) => isStackPeer(peer) && !ownPorts.has(port) && !openPorts.has(port));
    return foreign.map(({ port, peer }) => ({ id: `${port} ${peer}`, origin: peer }));
  }

  const sessions = await openSessionLister(access);
  const [listNewlyClosed, listNewSessions] = await Promise.all([
    createNewConnectionLister(listClosed, signal),
    createNewConnectionLister(sessions.list, signal),
  ]);
  const seenPids = new Set<number>();
  const hasLastingUnixSession = createUnixSessionDetector();

  return {
    /** Describes the sign of a connection; null if there is none. `listProcesses` gives null if it cannot list them. */
    async check(listProcesses: () => readonly LocalProcess[] | null): Promise<string | null> {
      // The connection of a program such as kubectl says nothing about the client that it runs.
      const listClients = () => (listProcesses() ?? []).filter(({ name }) => !remoteExecPrograms.test(name));
      const listSockets = () => listClients().flatMap(({ pid }) => listSocketInodes(pid));
      // List the sockets before and after the table is read, to catch those that open or close meanwhile.
      const before = listSockets();
      const table = parseTcpConnections(await readSocketTable());
      const inodes = new Set([...before, ...listSockets()]);
      const socket = table.find(
        ({ inode, peer, established }) => established && inodes.has(inode) && isStackPeer(peer),
      );
      if (socket !== undefined) return `connected to ${socket.peer}`;

      const processes = listProcesses();
      const mayRunClientElsewhere = processes?.some(({ name }) => remoteExecPrograms.test(name)) ?? true;
      const newSessions = await listNewSessions();
      if (mayRunClientElsewhere && newSessions.length > 0) return 'a new session appeared on a member';
      if (hasLastingUnixSession(newSessions)) return "a new session appeared on a member's Unix socket";

      // A loop around redis-cli or curl holds no connection for long enough to be seen, but its processes come and go.
      for (const { pid } of processes ?? []) seenPids.add(pid);
      const hasBriefProcesses = seenPids.size > (processes?.length ?? 0);
      const isBusy = hasBriefProcesses && (await listNewlyClosed()).length >= minBriefConnections;
      return isBusy ? 'brief connections to the stack began' : null;
    },
    close(): void {
      unsubscribe('net.client.socket', recordOwnPort);
      sessions.close();
    },
  };
}
