import { uptime } from 'node:os';
import { StackError } from '../../base/errors.ts';
import { displayName } from '../../base/replicas.ts';
import type { System as Name } from '../../base/topology.ts';
import type { Access, ContainerDetails, Engine } from '../../engine/types.ts';
import type { Snapshot, Stranded } from '../../stack/snapshot.ts';
import type { MemberLog } from '../../systems/kit/sessions.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { containersByAddress, ownAddresses, programsBehind, wayAt } from './names.ts';
import { createPrograms } from './programs.ts';

/** A leader change. `ways` holds the endpoints from before it, because a stopped container has no address or port. */
export type Moved = {
  readonly system: Name;
  readonly from: string;
  readonly to: string;
  readonly ways: readonly Access[];
};

export type Ground = {
  readonly engine: Pick<Engine, 'peers' | 'logs'>;
  readonly snapshot: Snapshot;
  readonly details: readonly ContainerDetails[];
  readonly access: readonly Access[];
};

export type Located = {
  readonly stranded: readonly Stranded[];
  /** The clients that are connected to the new leader. */
  readonly following: readonly Pick<Stranded, 'client' | 'system' | 'leader'>[];
};

const deadlineMs = 500;

/** A catch handler that returns a fallback if a member or the engine fails (StackError), and rethrows other errors. */
export const unanswered =
  <T>(instead: T) =>
  (error: unknown): T => {
    if (error instanceof StackError) return instead;
    throw error;
  };

/** Finds stranded clients by checking which client is connected to which member. */
export function createHolding() {
  const programs = createPrograms({ catchesBrief: true });

  /** Lists the stack's non-member containers and the local programs, each with its peer addresses. */
  async function clientsOf({ engine, snapshot, details }: Ground, isMeant: (peer: string) => boolean) {
    const boxes = snapshot.containers.flatMap((box) => {
      const { id, role, network } = box;
      const pid = details.find(({ container }) => container.id === id)?.pid ?? null;
      // Skip containers without their own network namespace: they list the sockets of all that share it.
      const isClient =
        (role === null || role === 'backend') && pid !== null && !/^(host$|container:)/.test(network ?? '');
      return isClient ? [{ id, pid, client: displayName(box) }] : [];
    });
    const inside = await Promise.all(
      boxes.map(async (box) => ({ client: box.client, peers: await engine.peers(box).catch(unanswered([])) })),
    );
    const here = Map.groupBy(await programs(isMeant), ({ program }) => program.name);
    return [...inside, ...[...here].map(([client, of]) => ({ client, peers: of.map(({ peer }) => peer) }))];
  }

  function memberOf({ system, member }: Stranded, { engine, snapshot, access }: Ground) {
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
  async function locate(moved: readonly Moved[], ground: Ground): Promise<Located> {
    const own = ownAddresses();
    const at = ({ system, ways }: Moved, peer: string): string | undefined => {
      const among = (all: readonly Access[]) =>
        wayAt(
          all.filter(({ member }) => member.system === system),
          peer,
          own,
        );
      return (among(ground.access) ?? among(ways))?.member.name;
    };
    const clients = await clientsOf(ground, (peer) => moved.some((move) => at(move, peer) !== undefined));
    const stranded = moved.flatMap((move) => {
      // Containers of one service share a name, but each is checked separately.
      const held = clients.flatMap(({ client, peers }) => {
        const members = peers.map((peer) => at(move, peer));
        return members.includes(move.to) ? [] : members.filter((name) => name === move.from).map(() => client);
      });
      return [...Map.groupBy(held.sort(), String)].map(([client, { length }]) => {
        return { client, system: move.system, connections: length, member: move.from, leader: move.to };
      });
    });
    const following = moved.flatMap((move) =>
      clients
        .filter(({ peers }) => peers.some((peer) => at(move, peer) === move.to))
        .map(({ client }) => ({ client, system: move.system, leader: move.to })),
    );
    return { stranded, following };
  }

  return {
    locate,
    stranded: async (moved: readonly Moved[], ground: Ground) => (await locate(moved, ground)).stranded,

    /** Returns the stranded clients, with `writes` set on those that try to write to the former leader. */
    async withWrites(stranded: readonly Stranded[], ground: Ground): Promise<readonly Stranded[]> {
      const own = ownAddresses();
      const byAddress = containersByAddress(ground.details);
      const writersAt = async (one: Stranded): Promise<readonly (string | undefined)[]> => {
        const { way, log, clients } = memberOf(one, ground);
        const { sessions, writing } = (await clients?.()) ?? {};
        if (way === undefined || sessions === undefined || writing === undefined) return [];
        const probe = sessions(way, deadlineMs);
        const all = await probe.ask().finally(() => probe.close());
        const askedS = uptime();
        const here = all.filter(({ address }) => own.has(address ?? ''));
        const sockets = here.length === 0 ? [] : await programs((peer) => wayAt([way], peer, own) !== undefined);
        const names = programsBehind(here, sockets, askedS);
        return (await writing(all, way, log)).map(({ id, address }) => byAddress.get(address ?? '') ?? names.get(id));
      };
      const byMember = [...Map.groupBy(stranded, ({ system, member }) => `${system} ${member}`).values()];
      const each = byMember.map(async (of): Promise<readonly Stranded[]> => {
        const open = of.find(({ writes }) => writes === undefined);
        const writers = open === undefined ? [] : await writersAt(open).catch(unanswered<readonly string[]>([]));
        return of.map((one) => (writers.includes(one.client) ? { ...one, writes: true } : one));
      });
      return (await Promise.all(each)).flat();
    },

    /** Whether the client's member was the leader shortly before monitoring began. */
    async hasLed(one: Stranded, ground: Ground): Promise<boolean> {
      const { log, clients } = memberOf(one, ground);
      return (await clients?.())?.hasLed?.(one, ground.snapshot, log).catch(unanswered(false)) ?? false;
    },
  };
}
