/**
 * Redirects the client's connections to the agent's *entrances*, which are local ports, one for each server address.
 * Firewall rules redirect new connections. `renew` resets those that were open already, so that the client connects
 * again. `AgentFunctions` in agent-types.ts describes each function.
 */
import { addRedirections, listOpenSockets, type OpenSocket, socketKeyOf } from '../../../platform/attach/namespace.ts';
import { resetSockets } from '../../../platform/attach/reset.ts';
import type { Redirection } from '../../../platform/attach/rules.ts';
import type { RenewOptions, Route } from '../agent-types.ts';
import { Entrance, type EntranceEvents } from './entrance.ts';

const destinationOf = ({ address, port }: Route | OpenSocket): string => `${address} ${port}`;

export function createRedirector(events: EntranceEvents) {
  const entrances = new Map<string, Entrance>();
  /** The connections that were open when their rule was added. */
  let directKeys = new Set<string>();
  /** Counts the connections that could not be reset at once. Each is reset when the client next uses it. */
  let lingeringCount = 0;

  /**
   * Lists the connections to a redirected server that bypass its entrance. The kernel lists a redirected socket with
   * the server's address too, so only the source port tells them apart.
   */
  async function listDirectSockets(): Promise<readonly OpenSocket[]> {
    const sockets = await listOpenSockets();
    const relayedPorts = new Map(
      [...entrances].map(([destination, entrance]) => [destination, entrance.listSourcePorts()]),
    );
    return sockets.filter((socket) => relayedPorts.get(destinationOf(socket))?.has(socket.localPort) === false);
  }

  return {
    async redirect(routes: readonly Route[]): Promise<void> {
      const redirections: Redirection[] = [];
      for (const route of routes) {
        // A member that starts may get the address that another has had.
        const previous = entrances.get(destinationOf(route));
        if (previous?.route.member === route.member) continue;
        const entrance = new Entrance(route, events);
        entrances.set(destinationOf(route), entrance);
        redirections.push({ ...route, relayPort: await entrance.listen() });
        previous?.close();
      }
      if (redirections.length === 0) return;
      await addRedirections(redirections);
      directKeys = new Set((await listDirectSockets()).map(socketKeyOf));
    },

    async renew({ busy, minQuietMs }: RenewOptions): Promise<number> {
      if (directKeys.size === 0) return 0;
      const isSpared = (socket: OpenSocket): boolean =>
        socket.quietMs < minQuietMs ||
        busy.some(({ address, port }) => port === socket.localPort || address === socket.address);
      const direct = (await listDirectSockets()).filter((socket) => directKeys.has(socketKeyOf(socket)));
      directKeys = new Set(direct.filter(isSpared).map(socketKeyOf));
      lingeringCount += await resetSockets(direct.filter((socket) => !isSpared(socket)));
      return directKeys.size;
    },

    countLingering: (): number => lingeringCount,
  };
}
