import { uptime } from 'node:os';
import { StackError } from '../../base/errors.ts';
import { displayName } from '../../base/replicas.ts';
import type { SystemName as Name } from '../../base/topology.ts';
import type { Access, ContainerDetails, Engine } from '../../engine/types.ts';
import type { Snapshot, StrandedClient } from '../../stack/snapshot.ts';
import type { MemberLog } from '../../systems/kit/sessions.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { accessForPeer, containersByAddress, ownAddresses, programsBySession } from './names.ts';
import { createLocalProgramFinder } from './programs.ts';

/** A leader change. `ways` holds the endpoints from before it, because a stopped container has no address or port. */
export type LeaderChange = {
  readonly system: Name;
  readonly from: string;
  readonly to: string;
  readonly ways: readonly Access[];
};

export type ClientLookupContext = {
  readonly engine: Pick<Engine, 'peers' | 'logs'>;
  readonly snapshot: Snapshot;
  readonly details: readonly ContainerDetails[];
  readonly access: readonly Access[];
};

export type LocatedClients = {
  readonly stranded: readonly StrandedClient[];
  /** The clients that are connected to the new leader. */
  readonly following: readonly Pick<StrandedClient, 'client' | 'system' | 'leader'>[];
};

const timeoutMs = 500;

/** A catch handler that returns a fallback if a member or the engine fails (StackError), and rethrows other errors. */
export const fallbackOnStackError =
  <T>(fallback: T) =>
  (error: unknown): T => {
    if (error instanceof StackError) return fallback;
    throw error;
  };

/** Finds stranded clients by checking which client is connected to which member. */
export function createStrandedClientFinder() {
  const programs = createLocalProgramFinder({ catchesBrief: true });

  /** Lists the stack's non-member containers and the local programs, each with its peer addresses. */
  async function clientsOf(
    { engine, snapshot, details }: ClientLookupContext,
    isRelevantPeer: (peer: string) => boolean,
  ) {
    const clientContainers = snapshot.containers.flatMap((clientContainer) => {
      const { id, role, network } = clientContainer;
      const pid = details.find(({ container }) => container.id === id)?.pid ?? null;
      // Skip containers without their own network namespace: they list the sockets of all that share it.
      const isClient =
        (role === null || role === 'backend') && pid !== null && !/^(host$|container:)/.test(network ?? '');
      return isClient ? [{ id, pid, client: displayName(clientContainer) }] : [];
    });
    const inside = await Promise.all(
      clientContainers.map(async (clientContainer) => ({
        client: clientContainer.client,
        peers: await engine.peers(clientContainer).catch(fallbackOnStackError([])),
      })),
    );
    const here = Map.groupBy(await programs(isRelevantPeer), ({ program }) => program.name);
    return [...inside, ...[...here].map(([client, of]) => ({ client, peers: of.map(({ peer }) => peer) }))];
  }

  function memberOf({ system, member }: StrandedClient, { engine, snapshot, access }: ClientLookupContext) {
    const way = access.find((one) => one.member.system === system && one.member.name === member);
    const log: MemberLog = {
      engine,
      id: snapshot.containers.find(({ name }) => name === way?.member.container)?.id ?? '',
    };
    const { clients }: System = systems[system as Name];
    return { way, log, clients };
  }

  /**
   * Finds clients that are connected to a former leader but not to the current one, because their pool keeps stale
   * connections or they know no other address. A client that has found the new leader may still read from the old one.
   */
  async function locate(moved: readonly LeaderChange[], context: ClientLookupContext): Promise<LocatedClients> {
    const own = ownAddresses();
    const memberNameAt = ({ system, ways }: LeaderChange, peer: string): string | undefined => {
      const among = (all: readonly Access[]) =>
        accessForPeer(
          all.filter(({ member }) => member.system === system),
          peer,
          own,
        );
      return (among(context.access) ?? among(ways))?.member.name;
    };
    const clients = await clientsOf(context, (peer) => moved.some((move) => memberNameAt(move, peer) !== undefined));
    const stranded = moved.flatMap((move) => {
      // Containers of one service share a name, but each is checked separately.
      const held = clients.flatMap(({ client, peers }) => {
        const members = peers.map((peer) => memberNameAt(move, peer));
        return members.includes(move.to) ? [] : members.filter((name) => name === move.from).map(() => client);
      });
      return [...Map.groupBy(held.sort(), String)].map(([client, { length }]) => {
        return { client, system: move.system, connections: length, member: move.from, leader: move.to };
      });
    });
    const following = moved.flatMap((move) =>
      clients
        .filter(({ peers }) => peers.some((peer) => memberNameAt(move, peer) === move.to))
        .map(({ client }) => ({ client, system: move.system, leader: move.to })),
    );
    return { stranded, following };
  }

  return {
    locate,
    stranded: async (moved: readonly LeaderChange[], context: ClientLookupContext) =>
      (await locate(moved, context)).stranded,

    /** Returns the stranded clients, with `writes` set on those that try to write to the former leader. */
    async withWrites(
      stranded: readonly StrandedClient[],
      context: ClientLookupContext,
    ): Promise<readonly StrandedClient[]> {
      const own = ownAddresses();
      const byAddress = containersByAddress(context.details);
      const writersAt = async (one: StrandedClient): Promise<readonly (string | undefined)[]> => {
        const { way, log, clients } = memberOf(one, context);
        const { sessions, writing } = (await clients?.()) ?? {};
        if (way === undefined || sessions === undefined || writing === undefined) return [];
        const probe = sessions(way, timeoutMs);
        const all = await probe.ask().finally(() => probe.close());
        const queriedAtUptimeS = uptime();
        const here = all.filter(({ address }) => own.has(address ?? ''));
        const sockets =
          here.length === 0 ? [] : await programs((peer) => accessForPeer([way], peer, own) !== undefined);
        const names = programsBySession(here, sockets, queriedAtUptimeS);
        return (await writing(all, way, log)).map(({ id, address }) => byAddress.get(address ?? '') ?? names.get(id));
      };
      const byMember = [...Map.groupBy(stranded, ({ system, member }) => `${system} ${member}`).values()];
      const each = byMember.map(async (of): Promise<readonly StrandedClient[]> => {
        const open = of.find(({ writes }) => writes === undefined);
        const writers =
          open === undefined ? [] : await writersAt(open).catch(fallbackOnStackError<readonly string[]>([]));
        return of.map((one) => (writers.includes(one.client) ? { ...one, writes: true } : one));
      });
      return (await Promise.all(each)).flat();
    },

    /** Whether the client's member was the leader shortly before monitoring began. */
    async hasLed(one: StrandedClient, context: ClientLookupContext): Promise<boolean> {
      const { log, clients } = memberOf(one, context);
      return (await clients?.())?.hasLed?.(one, context.snapshot, log).catch(fallbackOnStackError(false)) ?? false;
    },
  };
}
