/** The way by which an application reaches a database. `paws-top measure` writes through it, and through nothing else. */
import type { StartAddress } from '../../../config/start-address.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ClusterSearch } from '../../find/discovery-types.ts';
import type { LedgerConnection, LedgerStore, WriteOutcome } from './ledger-store.ts';

/** The server that answered on a connection. */
export type ServerIdentity = {
  /** A member's name, or else the address that the server has for itself. */
  readonly name: string;
  /** Changes with each start of the server. Null if the role may not read it. */
  readonly instance: string | null;
  /** A lower bound of the server's uptime. */
  readonly uptimeMs: number | null;
  readonly isWritable: boolean;
};

export type ClientConnection = Omit<LedgerConnection, 'check'> & {
  /** Connects if necessary, and makes one read. Rejects if either fails. */
  identify(): Promise<ServerIdentity>;
  /** Makes a write that leaves nothing to read back. Call only after `identify`. Never rejects. */
  probe(): Promise<WriteOutcome>;
  /** Reads and cleans up the test data over this connection. Used when no new login succeeds. */
  asTestData(): TestData;
};

export type TestData = Pick<LedgerStore, 'read' | 'explainMissing' | 'clean'>;

/** The settings that decide whether an acknowledged write can be lost. */
export type Durability = { readonly description: string; readonly guaranteesNoLoss: boolean };

/** A route leads to one writable server at a time. The argument of `read` is one of the `targets`. */
export type ClientRoute = TestData &
  Pick<LedgerStore, 'system' | 'prepare'> & {
    readonly name: string;
    /** Identifies the route's test data. */
    readonly run: string;
    /** The user's table that holds the test writes. */
    readonly table?: string | undefined;
    /** The host names that a client resolves. */
    readonly hosts: readonly string[];
    /** The alternatives that a client tries until one accepts writes. */
    readonly targets: readonly string[];
    /** Creates a connection. The target's host name is resolved anew each time. */
    connect(target: string): ClientConnection;
    /** Looks for new `targets` in the background. It is called often while writes do not succeed. */
    refreshTargets?(): void;
    /** @throws StackError */
    durability(): Promise<Durability>;
    /** Returns a route for each shard, or this route alone if the data is not sharded. @throws StackError */
    splitByShard?(): Promise<readonly ClientRoute[]>;
  };

/** An address that the user gave, or the members of a discovered cluster, which are looked up for each new connection. */
export type ClientRouteSource =
  Pick<ClusterSearch, 'address' | 'env' | 'accessOf'> | { readonly members: readonly MemberAccess[] };

export type ClientRouteSupport = {
  /** The schemes of the addresses that applications connect to. */
  readonly schemes: readonly StartAddress['scheme'][];
  /** Writes nothing. @throws StackError */
  open(source: ClientRouteSource, run: string, table?: string): Promise<ClientRoute>;
};
