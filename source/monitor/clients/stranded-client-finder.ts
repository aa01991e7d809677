/**
 * Makes the observations from which stranded clients are judged: which clients are connected to a former leader, and
 * whether they try to write there. Each call is one sample. The callers decide when a client counts as stranded.
 */
import { uptime } from 'node:os';
import { fallbackOnStackError } from '../../base/errors.ts';
import { displayName } from '../../base/replicas.ts';
import type { SystemName } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Snapshot, StrandedClient } from '../../model/snapshot.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { readOrAbsent, requireCapability } from '../../platform/platform.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { accessForPeer, containerNamesByAddress, listLocalAddresses, programNamesBySession } from './names.ts';
import { createLocalProgramFinder, type ProgramSocket } from './programs.ts';

/** `connections` holds the endpoints from before the change, because a stopped container has no address or port. */
export type LeaderChange = Readonly<{
  system: SystemName;
  from: string;
  to: string;
  connections: readonly MemberAccess[];
}>;

export type ClientLookupContext = {
  readonly platform: Pick<Platform, 'peers' | 'logs'>;
  readonly snapshot: Snapshot;
  readonly details: readonly ContainerDetails[];
  readonly access: readonly MemberAccess[];
};

type StrandedClients = readonly StrandedClient[];

export type LocatedClients = {
  readonly stranded: StrandedClients;
  readonly connectedToLeader: readonly Pick<StrandedClient, 'client' | 'system' | 'leader'>[];
};

const timeoutMs = 500;

/** Lists the stack's non-member containers and the local programs, each with its peer addresses. */
async function listClients(context: ClientLookupContext, findLocalSockets: () => Promise<readonly ProgramSocket[]>) {
  const { platform, snapshot, details } = context;
  const clientContainers: { id: string; pid: number; client: string }[] = [];
  for (const clientContainer of snapshot.containers) {
    const { id, role, network } = clientContainer;
    const pid = details.find(({ container }) => container.id === id)?.pid ?? null;
    // Skip containers that share a network namespace, because their socket tables include other programs' sockets.
    const hasSharedNetwork = network === 'host' || network?.startsWith('container:');
    // A null role is an unrecognised container, and `backend` is the sample application. The others are members.
    const isClient = (role === null || role === 'backend') && pid !== null && !hasSharedNetwork;
    if (isClient) clientContainers.push({ id, pid, client: displayName(clientContainer) });
  }

  const inContainers = await Promise.all(
    clientContainers.map(async (container) => ({
      client: container.client,
      peers: await readOrAbsent(() => requireCapability(platform, 'peers')(container), []),
    })),
  );

  const localSockets = await findLocalSockets();
  const socketsByProgram = Map.groupBy(localSockets, ({ program }) => program.name);
  const onHost = [...socketsByProgram].map(([client, sockets]) => ({
    client,
    peers: sockets.map(({ peer }) => peer),
  }));
  return [...inContainers, ...onHost];
}

export function createStrandedClientFinder() {
  const findProgramSockets = createLocalProgramFinder();

  /**
   * Finds clients that are connected to a former leader but not to the current one, because their pool keeps stale
   * connections or they know no other address. A client that has found the new leader may still read from the old one.
   * With `catchesBrief`, later calls can also name the local program behind a connection that lasts only milliseconds.
   */
  async function locate(
    changes: readonly LeaderChange[],
    context: ClientLookupContext,
    { catchesBrief = true } = {},
  ): Promise<LocatedClients> {
    const localAddresses = listLocalAddresses();

    const memberNameAt = ({ system, connections }: LeaderChange, peer: string): string | undefined => {
      const inSystem = ({ member }: MemberAccess) => member.system === system;
      const findIn = (all: readonly MemberAccess[]) => accessForPeer(all.filter(inSystem), peer, localAddresses);
      return (findIn(context.access) ?? findIn(connections))?.member.name;
    };

    const isMember = (peer: string) => changes.some((change) => memberNameAt(change, peer) !== undefined);
    const clients = await listClients(context, () => findProgramSockets(isMember, { catchesBrief }));
    const stranded = changes.flatMap((change) => {
      // Lists a client's name once for each of its connections to the former leader, unless it has one to the new
      // leader. Containers of one service share a name, but each is checked separately.
      const clientOfEachConnection = clients.flatMap(({ client, peers }) => {
        const members = peers.map((peer) => memberNameAt(change, peer));
        return members.includes(change.to) ? [] : members.filter((name) => name === change.from).map(() => client);
      });
      const connectionsByClient = Map.groupBy(clientOfEachConnection.sort(), (client) => client);
      return [...connectionsByClient].map(([client, connections]) => ({
        client,
        system: change.system,
        connections: connections.length,
        member: change.from,
        leader: change.to,
      }));
    });
    const connectedToLeader = changes.flatMap((change) =>
      clients
        .filter(({ peers }) => peers.some((peer) => memberNameAt(change, peer) === change.to))
        .map(({ client }) => ({ client, system: change.system, leader: change.to })),
    );
    return { stranded, connectedToLeader };
  }

  return {
    locate,
    /** Finds only lasting connections, which is all that a single sample can rely on. */
    stranded: async (changes: readonly LeaderChange[], context: ClientLookupContext) =>
      (await locate(changes, context, { catchesBrief: false })).stranded,

    /** Returns the stranded clients, with `writes` set on those that try to write to the former leader. */
    async withWrites(stranded: StrandedClients, context: ClientLookupContext): Promise<StrandedClients> {
      const localAddresses = listLocalAddresses();
      const byAddress = containerNamesByAddress(context.details);

      /** Names all clients that try to write to the former leader of `client`; undefined for one that is unknown. */
      const listWriterNames = async (client: StrandedClient): Promise<readonly (string | undefined)[]> => {
        const { connection, log, clients } = findFormerLeader(client, context);
        // A system may offer two queries: one lists a member's sessions, and one picks those that try to write.
        const { sessions, writing } = (await clients?.()) ?? {};
        if (connection === undefined || sessions === undefined || writing === undefined) return [];

        const probe = sessions(connection, timeoutMs);
        const allSessions = await probe.query().finally(() => probe.close());
        const queriedAtUptimeS = uptime();
        const localSessions = allSessions.filter(({ address }) => localAddresses.has(address ?? ''));
        const isFormerLeader = (peer: string): boolean =>
          accessForPeer([connection], peer, localAddresses) !== undefined;
        const sockets = localSessions.length === 0 ? [] : await findProgramSockets(isFormerLeader);
        const names = programNamesBySession(localSessions, sockets, queriedAtUptimeS);
        const writingSessions = await writing(allSessions, connection, log);
        return writingSessions.map(({ id, address }) => byAddress.get(address ?? '') ?? names.get(id));
      };

      const byMember = [...Map.groupBy(stranded, ({ system, member }) => `${system} ${member}`).values()];
      const checked = byMember.map(async (group): Promise<StrandedClients> => {
        // One query covers all clients of a member. It is not needed once they are all known to write.
        const unchecked = group.find(({ writes }) => writes === undefined);
        if (unchecked === undefined) return group;

        const writers = await listWriterNames(unchecked).catch(fallbackOnStackError<readonly string[]>([]));
        return group.map((entry) => (writers.includes(entry.client) ? { ...entry, writes: true } : entry));
      });
      return (await Promise.all(checked)).flat();
    },

    /** Whether the member that the client is connected to was the leader shortly before monitoring began. */
    async hasLed(client: StrandedClient, context: ClientLookupContext): Promise<boolean> {
      const { log, clients } = findFormerLeader(client, context);
      const queries = await clients?.();
      const wasLeader = queries?.wasLeader?.(client, context.snapshot, log);
      return wasLeader?.catch(fallbackOnStackError(false)) ?? false;
    },
  };
}

/** Returns the former leader's connection settings, where its log is, and the loader of its system's client queries. */
function findFormerLeader({ system, member }: StrandedClient, { platform, snapshot, access }: ClientLookupContext) {
  const connection = access.find((other) => other.member.system === system && other.member.name === member);
  const id = snapshot.containers.find(({ name }) => name === connection?.member.container)?.id ?? '';
  const { clients }: System = systems[system as SystemName];
  return { connection, log: { platform, id }, clients };
}
