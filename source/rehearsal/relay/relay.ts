/**
 * A port that leads to one server, and on which faults can be injected. The faults exist only in this process and end
 * with it, so they need neither the guard's check nor an undo in the journal.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { logIgnoredError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { RelayFault } from '../../model/drills/rehearsal.ts';
import { systemErrorCodeOf, toSocketError } from '../../systems/clients/failures.ts';
import type { ProtocolReader } from '../../systems/contract/relay/attached.ts';
import type { HostAndPort, RelayTarget, StatementObserver } from '../../systems/contract/relay/types.ts';
import { joinHostPort } from '../../systems/find/ports.ts';
import { type ConnectionEvents, type ConnectionTarget, RelayConnection, type RelaySocket } from './connection.ts';

const maxClientNames = 16;

export type HeldRelayFault = {
  /** The number of connections that were open when the fault began. */
  readonly connections: number;
  /** Whether a client has run into the fault. */
  wasMet(): boolean;
  /** Whether a client has kept one of those connections. */
  hasOpenConnection(): boolean;
  release(): void;
};

export type ListeningRelay = Awaited<ReturnType<typeof startRelay>>;
export type Relay = ReturnType<typeof createRelay>;

/** @throws StackError `precondition` */
export async function startRelay(system: string, target: RelayTarget, listenAt: HostAndPort) {
  const name = sanitizeLine(joinHostPort(target.server.host, target.server.port));
  const relay = createRelay(system, name, target);
  const listener = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => relay.accept(socket, target));
  const address = await listen(listener, listenAt);

  function close(): void {
    listener.close();
    relay.close();
  }
  return { ...relay, target, address, ...target.describeAccess(address), close };
}

/** Creates a relay without a port. The caller passes each client to `accept`, with the way to reach its server. */
export function createRelay(system: string, name: string, target: ProtocolReader) {
  const connections = new Set<RelayConnection>();
  const clientNames = new Set<string>();
  const counts = { accepted: 0, refused: 0 };
  let observer: StatementObserver | null = null;
  let serverError: StackError | null = null;
  let isDown = false;

  const events: ConnectionEvents = {
    shouldCutBefore: (statement, bytes) => observer?.shouldCutBefore(statement, bytes) ?? false,
    shouldLoseAnswer: (statement, bytes, hasData) => observer?.shouldLoseAnswer(statement, bytes, hasData) ?? false,
    findDelay: (statement) => observer?.findDelay?.(statement) ?? null,
    onCopyData: (statement, bytes) => observer?.onCopyData?.(statement, bytes),
    onProgress: (statement) => observer?.onProgress?.(statement),
    onClientName(clientName) {
      if (clientNames.size < maxClientNames) clientNames.add(clientName);
    },
    onConnectFailed(error) {
      serverError = toSocketError(name, error);
    },
    onClosed: (connection) => connections.delete(connection),
  };

  function accept(client: RelaySocket, destination: ConnectionTarget): void {
    counts[isDown ? 'refused' : 'accepted']++;
    // The listener stays open, so that no other process can take its port.
    if (isDown) client.on('error', (error) => logIgnoredError('reset a client', error)).resetAndDestroy();
    else connections.add(new RelayConnection(client, destination, events));
  }

  function hold(fault: RelayFault): HeldRelayFault {
    const affected = [...connections];
    const countHits = (): number => affected.reduce((sum, { faultHits }) => sum + faultHits, counts.refused);
    const hitsBefore = countHits();
    isDown = fault === 'outage';
    for (const connection of affected) effects[fault].inject(connection);
    return {
      connections: affected.length,
      wasMet: () => countHits() > hitsBefore,
      hasOpenConnection: () => affected.some((connection) => connections.has(connection)),
      release() {
        isDown = false;
        for (const connection of affected) effects[fault].undo(connection);
      },
    };
  }

  return {
    system,
    name,
    target,
    accept,
    counts: counts as Readonly<typeof counts>,
    clientNames: clientNames as ReadonlySet<string>,
    /** Returns the last failure to connect to the server, and forgets it. */
    takeServerError(): StackError | null {
      const error = serverError;
      serverError = null;
      return error;
    },
    /** Sets the one observer that sees each statement, and decides whether to cut or delay it. */
    observe(next: StatementObserver | null): void {
      observer = next;
    },
    /** Injects a fault, which lasts until it is released. Release one fault before holding the next. */
    hold,
    /** Closes each open connection as soon as it is between two transactions. */
    closeWhenIdle(): void {
      for (const connection of connections) connection.closeWhenIdle();
    },
    close(): void {
      for (const connection of connections) connection.destroy();
    },
  };
}

const effects: Readonly<Record<RelayFault, Record<'inject' | 'undo', (connection: RelayConnection) => void>>> = {
  outage: { inject: (connection) => connection.destroy(), undo: () => {} },
  demotion: { inject: (connection) => connection.setDemoted(true), undo: (connection) => connection.setDemoted(false) },
  // The undo closes the connection, because what the client sent meanwhile was discarded.
  blackhole: { inject: (connection) => connection.silence(), undo: (connection) => connection.destroy() },
};

/** A desktop engine leads these names to this machine's loopback address (lima-vm.io/docs/config/network/user). */
const desktopHostNames = /^host\.(docker|containers|lima)\.internal$/;

/** Returns the address to which clients connect. */
async function listen(listener: Server, { host, port }: HostAndPort): Promise<HostAndPort> {
  const isDesktopName = desktopHostNames.test(host);
  await once(listener.listen({ host: isDesktopName ? '127.0.0.1' : host, port }), 'listening').catch(
    (cause: unknown) => {
      const isForeign = systemErrorCodeOf(cause) === 'EADDRNOTAVAIL';
      const hint = isForeign
        ? 'this machine does not have that address. For a container on a desktop engine, use --listen host.docker.internal'
        : 'choose another address with --listen';
      const message = `cannot listen on ${joinHostPort(host, port)}; ${hint}`;
      throw new StackError('precondition.relay-not-listening', sanitizeLine(message), { cause });
    },
  );
  listener.on('error', (error) => logIgnoredError('accept a client', error));
  const bound = listener.address() as AddressInfo;
  if (isDesktopName) return { host, port: bound.port };
  const isWildcard = bound.address === '0.0.0.0' || bound.address === '::';
  return { host: isWildcard ? '127.0.0.1' : bound.address, port: bound.port };
}
