/**
 * The types for a server's clients: the queries that a system offers (`ClientQueries`), and the rows that the screen
 * shows. It also builds the trees that show which session blocks which.
 */
import type { SystemName } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ClientLibrary, ClientRemedy, ClientRuntime } from '../../model/drills/client-libraries.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { Snapshot, StrandedClient } from '../../model/snapshot.ts';
import type { ContainerLog } from '../../platform/log-lines.ts';
import type { OpenProbe } from '../clients/connection.ts';
import type { QueryExample, StatementLoad } from './statements.ts';

export type Session = {
  /** Unique within the member. For Postgres it is the backend pid. */
  readonly id: string;
  readonly user: string;
  readonly database: string;
  /** The application name that the client reports; '' if it reports none. */
  readonly application: string;
  /** The client's address; null if it connected from inside the member's container. */
  readonly address: string | null;
  readonly port: number | null;
  /** The connection has been open for at least this many ms. */
  readonly ageMs: number;
  /** Age of the open transaction in ms; absent if there is none. */
  readonly transactionMs?: number | undefined;
  /** The session state, such as `active`, `idle` or `idle in transaction`. */
  readonly state: string;
  /** Time spent in the current state, in ms. */
  readonly sinceMs: number;
  /** The wait event, such as `Lock relation`; null if the session is not waiting. */
  readonly waits: string | null;
  readonly blockedBy: readonly string[];
  /** The current or most recent query. */
  readonly query: string;
  /** The unredacted query, used for EXPLAIN and never displayed. `partial` means that the text is truncated. */
  readonly statement?: { readonly text: string; readonly partial: boolean } | undefined;
};

export type MemberActivity = {
  /** The sessions serve only to count clients, so they may lack their queries. */
  readonly sessions: readonly Session[];
  readonly statements: readonly StatementLoad[];
  /** The server's count of transactions that failed or were rolled back. */
  readonly rollbacks?: number;
  /** What this login cannot see. */
  readonly note?: string | undefined;
};

/** A slow log entry. `at` is in epoch ms. */
export type SlowCommand = Pick<Session, 'id' | 'application'> & {
  readonly at: number;
  readonly tookMs: number;
  readonly command: string;
  readonly address: string;
};

/** A member's counter of rejections or evictions. `count` is the total, `added` the increase since watching began. */
export type RefusalCounter = Readonly<{ id: string; count: number; added: number; why: string }>;

export type LargeKey = Readonly<Record<'id' | 'name' | 'database' | 'type', string>> & { readonly bytes: number };
type KeyScanProgress = { readonly scanned: number; readonly total: number; readonly done: boolean };
export type KeyScanResult = KeyScanProgress & { readonly largest: readonly LargeKey[] };

/** A remedy that applies only to clients with one of these runtimes, or to all clients if `runtimes` is absent. */
export type RuntimeSpecificRemedy = ClientRemedy & { readonly runtimes?: readonly ClientRuntime[] };

/** Queries about a system's clients. Unsupported ones are omitted. All of them can throw StackError. */
export type ClientQueries = {
  /** Lists the sessions. The system's `end-session` action terminates one. */
  readonly sessions: OpenProbe<readonly Session[]>;
  readonly activity?: OpenProbe<MemberActivity>;
  readonly slow?: OpenProbe<readonly SlowCommand[]>;
  readonly refusals?: OpenProbe<readonly RefusalCounter[]>;
  /** Finds the largest keys. Each call continues the scan. */
  readonly keys?: OpenProbe<KeyScanResult>;
  /** `fullQuery` returns a session's full query text, and `explain` returns its query plan. Both redact passwords. */
  readonly fullQuery?: (access: MemberAccess, session: QueryExample) => Promise<string>;
  readonly explain?: (access: MemberAccess, session: QueryExample) => Promise<string>;
  /** Returns the sessions that are trying to write to a member that is not the leader. */
  readonly writing?: (
    sessions: readonly Session[],
    access: MemberAccess,
    log: ContainerLog,
  ) => Promise<readonly Session[]>;
  /** Whether the member was the previous leader and lost that role recently. */
  readonly wasLeader?: (client: StrandedClient, snapshot: Snapshot, log: ContainerLog) => Promise<boolean>;
  readonly remedies?: readonly RuntimeSpecificRemedy[];
  readonly libraries?: readonly ClientLibrary[];
};

/** The member that a table row belongs to. `key` identifies the row across all members. */
export type MemberRowFields = {
  readonly key: string;
  readonly system: SystemName;
  readonly member: string;
  readonly isLeader: boolean;
  readonly role: string;
};

/** A client's display name: its container name, else the name of its local program, else its address. */
export type ClientRowFields = { readonly client: string };

export type SessionRow = Session & MemberRowFields & ClientRowFields;

/** `share` is the statement's part of the load of all counted statements, from 0 to 1; null if it is only sampled. */
export type StatementRow = StatementLoad & MemberRowFields & { readonly share: number | null };

export type QueryRow = QueryExample & Pick<SessionRow, 'system' | 'member' | 'query'>;

/** One client's connections to one member. `states` look like `3 idle`. `ageMs` is the oldest one's age, null if unknown. */
export type ClientConnectionGroup = MemberRowFields &
  ClientRowFields & {
    readonly connections: number;
    readonly states: readonly string[];
    readonly applications: readonly string[];
    readonly logins?: readonly string[];
    readonly ageMs: number | null;
  };

export type SessionView = 'sessions' | 'clients' | 'slow' | 'refusals' | 'keys' | 'statements';

export const sessionKeyOf = ({ system, member }: Pick<SessionRow, 'system' | 'member'>, id: string): string =>
  `${system} ${member} ${id}`;

/** A session in the blocking tree, nested under the session that blocks it. */
export type BlockingTreeSession = SessionRow & {
  readonly depth: number;
  /** Number of sessions that this one blocks, directly or indirectly. */
  readonly blockedCount: number;
};

export type SessionsState = {
  /** In blocking-tree order, with the sessions that block others first. */
  readonly rows: readonly BlockingTreeSession[];
  readonly connectionGroups?: readonly ClientConnectionGroup[];
  readonly slow?: readonly (SlowCommand & MemberRowFields & ClientRowFields)[];
  readonly refusals?: readonly (RefusalCounter & MemberRowFields)[];
  readonly keys?: readonly (LargeKey & MemberRowFields)[];
  readonly scans?: readonly KeyScanProgress[];
  readonly statements?: readonly StatementRow[];
  /** Set if `statements` were counted by the trace of this client. */
  readonly tracedClient?: string;
  /** What the counters show of errors on members whose logs cannot be read. */
  readonly errors?: readonly ErrorRow[];
  /** What is missing from the statements, and why. */
  readonly notes?: readonly string[];
  /** One sentence for each member that could not be queried, with the reason. */
  readonly readFailures: readonly string[];
};

export type SessionMonitor = {
  /**
   * Polls all members for the view's data once a second, except while `isPaused`. `slowdown` multiplies that
   * interval. Returns a function that stops polling.
   */
  watch(view?: SessionView, isPaused?: () => boolean, slowdown?: () => number): () => void;
  fullQuery(row: QueryRow): Promise<string>;
  explain(row: QueryRow): Promise<string>;
  /** `get` returns null until a member has answered. */
  readonly latest: { get(): SessionsState | null; subscribe(listener: () => void): () => void };
};

/** A session with those that wait for it. */
export type WaitTree<Node> = { readonly node: Node; readonly waiters: readonly WaitTree<Node>[] };

/**
 * Turns a graph of waits into trees, whose roots wait for nobody. A node with several blockers goes under one that is itself
 * blocked, because that blocker finishes last, or else under the first.
 */
export function buildWaitTrees<Node>(
  nodes: readonly Node[],
  blockersOf: (node: Node) => readonly Node[],
): readonly WaitTree<Node>[] {
  const parentOf = new Map<Node, Node>();
  function isDescendant(node: Node, ancestor: Node): boolean {
    let current: Node | undefined = node;
    while (current !== undefined) {
      if (current === ancestor) return true;
      current = parentOf.get(current);
    }
    return false;
  }

  for (const node of nodes) {
    const blockers = blockersOf(node);
    const blocker = blockers.find((candidate) => blockersOf(candidate).length > 0) ?? blockers[0];
    // In a deadlock, which lasts until PostgreSQL aborts one side, the later node becomes the root.
    if (blocker !== undefined && !isDescendant(blocker, node)) parentOf.set(node, blocker);
  }

  const waitersOf = Map.groupBy(parentOf.keys(), (node) => parentOf.get(node));
  const toTree = (node: Node): WaitTree<Node> => ({ node, waiters: (waitersOf.get(node) ?? []).map(toTree) });
  return nodes.filter((node) => !parentOf.has(node)).map(toTree);
}

export const flattenWaitTree = <Node>({ node, waiters }: WaitTree<Node>): readonly Node[] => [
  node,
  ...waiters.flatMap(flattenWaitTree),
];
