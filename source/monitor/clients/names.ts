import { networkInterfaces } from 'node:os';
import { list } from '../../base/format.ts';
import { hostOf, memberAt } from '../../base/members.ts';
import { displayName } from '../../base/replicas.ts';
import { withReplicaNames } from '../../engine/replicas.ts';
import type { Access, ContainerDetails } from '../../engine/types.ts';
import type { Session } from '../../systems/kit/sessions.ts';
import type { ProgramSocket } from './programs.ts';

/** What containers are called, by their addresses. */
export function containersByAddress(containers: readonly ContainerDetails[]): ReadonlyMap<string, string> {
  const all = withReplicaNames(containers).flatMap(({ container, networks }) =>
    networks
      .flatMap(({ address, ipv6 }) => [address, ipv6].filter((at) => at != null))
      .map((at) => ({ at, name: displayName(container) })),
  );
  return new Map([...Map.groupBy(all, ({ at }) => at)].map(([at, of]) => [at, list(of.map(({ name }) => name))]));
}

/** Those that it has on the networks of containers too: who comes by a published port seems to come from there. */
export const ownAddresses = (): ReadonlySet<string> =>
  new Set(Object.values(networkInterfaces()).flatMap((cards = []) => cards.map(({ address }) => address)));

/** The member that a connection to a peer leads to: by its own address, or by the port that it publishes here. */
export function wayAt(ways: readonly Access[], peer: string, own: ReadonlySet<string>): Access | undefined {
  const host = hostOf(peer);
  const byDoor = ways.find(({ endpoint, postgres }) => {
    const door = postgres?.endpoint ?? endpoint;
    if (door === null || peer !== `${host}:${door.port}`) return false;
    return door.host === host || (own.has(host) && own.has(door.host));
  });
  if (byDoor !== undefined || own.has(host)) return byDoor;
  const member = memberAt(
    ways.map((way) => way.member),
    peer,
  );
  return ways.find((way) => way.member === member);
}

/** Whether it comes from where the member runs. */
export const isInside = ({ address }: Session): boolean => address === null || /^(127\.|::1$)/.test(address);

/** Two clocks of the kernel, each to a hundredth of a second. */
const slackMs = 20;

/**
 * The programs behind the sessions that come from this machine to one member, by session. Docker passes a published port on over a
 * connection of its own, whose port says nothing: then it is a program that is older than the session and has a connection left.
 * `askedS`: the machine's uptime when the sessions were told.
 */
export function programsBehind(
  sessions: readonly Session[],
  sockets: readonly ProgramSocket[],
  askedS: number,
): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  const left = new Map(sockets.filter(({ established }) => established).map(({ port, program }) => [port, program]));
  for (const { id, port } of sessions) {
    const program = left.get(port ?? 0);
    if (program !== undefined) names.set(id, program.name);
    left.delete(port ?? 0);
  }
  const programs = [...Map.groupBy(left.values(), ({ name }) => name).values()].flatMap(([first, ...more]) =>
    first === undefined
      ? []
      : [{ name: first.name, ageMs: (askedS - first.startedS) * 1_000, connections: 1 + more.length }],
  );
  const passedOn = sessions.filter((one) => !names.has(one.id) && !isInside(one));
  for (const { id, ageMs } of passedOn.sort((a, b) => b.ageMs - a.ageMs)) {
    const [first, second, ...more] = programs.filter((one) => one.connections > 0 && one.ageMs + slackMs >= ageMs);
    if (first === undefined) continue;
    if (second === undefined) first.connections -= 1;
    const others = more.length > 0 ? `one of ${more.length + 1} more` : second?.name;
    names.set(id, others === undefined ? first.name : `${first.name} or ${others}`);
  }
  return names;
}
