/**
 * The *agent* is the part of paws-top that runs in a helper container, inside the client's network namespace.
 *
 *     ┌─ the client's network namespace ──┐
 *     │ client ── firewall rule ──► agent ┼──► server
 *     └───────────────────────────────┬───┘
 *                                     └── standard input and output ──► paws-top
 *
 * So only that client can reach it, and the server sees the client's own address. For a trace, the agent is the relay, and
 * never waits for paws-top. For a rehearsal, it tunnels both sockets of each connection to a relay in paws-top.
 */
import type { Problem } from '../../base/errors.ts';
import type { RelayFault } from '../../model/drills/rehearsal.ts';
import { withoutAttachingHint } from '../../platform/attach/attacher.ts';
import type { TunnelFunctions } from './tunnel.ts';
import type { ArmedCut, TraceBatch } from './types.ts';

/** An address whose connections are redirected. `system` is the one whose protocol is spoken there. */
export type Route = Readonly<{ system: string; member: string; address: string; port: number }>;

/** What each system's protocol parser must know about its server, by system. It is the argument of `createReader`. */
export type ProtocolFacts = Readonly<Record<string, unknown>>;

/**
 * To *renew* a connection is to reset it, so that the client connects again, and this time through the agent. These
 * options say which connections to spare for now.
 */
export type RenewOptions = {
  /**
   * The source addresses of the sessions that are in a transaction. If an address is a proxy's, all connections to that
   * proxy are spared.
   */
  readonly busy: readonly { readonly address: string | null; readonly port: number | null }[];
  /** A connection that was used more recently is spared too. */
  readonly minQuietMs: number;
};

/** What paws-top calls in the agent. */
export type AgentFunctions = TunnelFunctions & {
  /** Makes the agent relay and trace the connections itself. Without this call, it tunnels them to paws-top. */
  startTrace(facts: ProtocolFacts): void;
  /** Redirects new connections on these routes to the agent. Routes that are known already stay as they are. */
  redirect(routes: readonly Route[]): Promise<void>;
  /** Resets connections that were opened before their redirection. Returns how many are left. */
  renew(options: RenewOptions): Promise<number>;
  /** Returns how many connections `renew` could not reset at once. Each is reset when it is next used. */
  countLingering(): number;
  /** Shows that paws-top is not suspended. */
  keepAlive(): void;
  /** Returns the statements that were traced since the last call; undefined before `startTrace`. */
  takeBatch(): TraceBatch | undefined;
  /** Cuts the connection at the next execution of a statement, once. Null cancels that. */
  armCut(cut: ArmedCut | null): void;
  /** Holds a fault on the traced connections. Null releases it. */
  setFault(fault: RelayFault | null): void;
  /** Stops redirecting, and closes each connection between two transactions. */
  drain(): Promise<void>;
};

/** What the agent calls in its *owner*, the paws-top process that started it. */
export type OwnerFunctions = TunnelFunctions & {
  /** Hands a new connection to the owner's relay. The IDs identify its two sockets in the tunnel. */
  acceptTunnelled(connection: Readonly<{ system: string; clientId: number; serverId: number }>): void;
  /** Closes each tunnelled connection once it is between two transactions. */
  closeWhenIdle(): void;
  /** The agent is ending by itself. */
  reportEnd(reason: Problem): void;
};

export const plainConnectionHint = `let it connect with a password and without TLS, or ${withoutAttachingHint}`;

/** A larger batch would delay the client's statements, and the screen's keys. */
export const maxBatchStatements = 200;
