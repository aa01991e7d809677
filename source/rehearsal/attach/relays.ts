/**
 * Creates one relay for each system of an attached client. These relays have no port: the agent accepts each connection
 * and connects to the server, and then hands both sockets over.
 */
import { formatList } from '../../base/format.ts';
import { getAttachedProtocol } from '../../systems/attached-protocols.ts';
import type { RelaySession } from '../../systems/contract/relay/types.ts';
import type { RelaySocket } from '../relay/connection.ts';
import { createRelay } from '../relay/relay.ts';
import type { ProtocolFacts, Route } from './agent-types.ts';

type Sockets = { readonly client: RelaySocket; readonly server: RelaySocket };

export type AttachedRelays = ReturnType<typeof createAttachedRelays>;

/** `routes` give the relays their names. */
export function createAttachedRelays(facts: ProtocolFacts, routes: readonly Route[]) {
  const all = Object.entries(facts).map(([system, systemFacts]) => {
    const members = new Set(routes.filter((route) => route.system === system).map(({ member }) => member));
    return createRelay(system, formatList([...members]), getAttachedProtocol(system).createReader(systemFacts));
  });

  function accept(system: string, { client, server }: Sockets, onSession?: (session: RelaySession) => void): void {
    const relay = all.find((candidate) => candidate.system === system);
    // During an outage, the relay closes the client's socket without asking for the server's.
    client.once('close', () => server.destroySoon());
    relay?.accept(client, {
      async connect(onSocket) {
        onSocket(server);
        return server;
      },
      startSession(link) {
        const session = relay.target.startSession(link);
        onSession?.(session);
        return session;
      },
    });
  }

  function closeWhenIdle(): void {
    for (const relay of all) relay.closeWhenIdle();
  }

  return { all, accept, closeWhenIdle };
}
