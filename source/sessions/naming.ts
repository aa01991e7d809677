import { uptime } from 'node:os';
import { hostOf, memberAt } from '../base/members.ts';
import type { Access, Engine } from '../engine/types.ts';
import { containersByAddress, isInside, ownAddresses, programsBehind, wayAt } from '../monitor/clients/names.ts';
import { createPrograms } from '../monitor/clients/programs.ts';
import type { Ways } from '../systems/kit/connection-parts.ts';
import type { Session } from '../systems/kit/sessions.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

export type Ground = Ways & { readonly engine: Pick<Engine, 'peers'> };

/** Names the clients of one member: by container, otherwise by local program, otherwise by address. */
export function createNaming(way: Access) {
  const programs = createPrograms();
  /** Program names cached by session ID. The sockets are read only when a new session appears. */
  let known: ReadonlyMap<string, string | undefined> = new Map();

  return {
    async ofSessions(sessions: readonly Session[], { containers }: Ground): Promise<(session: Session) => string> {
      const byAddress = containersByAddress(containers);
      const isNew = ({ id, address }: Session): boolean =>
        address !== null && !byAddress.has(address) && !known.has(id);
      if (sessions.some(isNew)) {
        const askedS = uptime();
        const own = ownAddresses();
        const here = sessions.filter(({ address }) => own.has(address ?? ''));
        const sockets = here.length === 0 ? [] : await programs((peer) => wayAt([way], peer, own) !== undefined);
        const found = programsBehind(here, sockets, askedS);
        known = new Map(sessions.map(({ id }) => [id, found.get(id)]));
      }
      return (one) =>
        byAddress.get(one.address ?? '') ??
        known.get(one.id) ??
        (isInside(one) ? way.member.name : String(one.address));
    },

    /** Names the clients of a proxy that has no session list, using its sockets. Returns one name per connection. */
    async ofSockets({ engine, containers, access }: Ground): Promise<readonly string[]> {
      const details = containers.find(({ container }) => container.name === way.member.container);
      if (details?.pid == null || details.container.network === 'host') return [];
      const { standsOn = [] }: System = systems[way.member.system];
      const behind = access.map(({ member }) => member).filter(({ system }) => standsOn.includes(system));
      const own = ownAddresses();
      const byAddress = containersByAddress(containers);
      const peers = await engine.peers({ id: details.container.id, pid: details.pid });
      const others = peers.map(hostOf).filter((host) => !own.has(host) && memberAt(behind, host) === null);
      const here = await programs((peer) =>
        own.has(hostOf(peer))
          ? details.ports.some(({ hostPort }) => peer.endsWith(`:${hostPort}`))
          : wayAt([way], peer, own) !== undefined,
      );
      return [...others.map((host) => byAddress.get(host) ?? host), ...here.map(({ program }) => program.name)];
    },
  };
}
