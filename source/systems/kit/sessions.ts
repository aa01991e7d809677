import type { System } from '../../base/topology.ts';
import type { Access, Engine } from '../../engine/types.ts';
import type { Snapshot, Stranded } from '../../stack/snapshot.ts';
import type { Open } from '../system.ts';

/** What a client does at a member, or holds there. */
export type Session = {
  /** Within its member: the process of a Postgres. */
  readonly id: string;
  readonly user: string;
  readonly database: string;
  /** As it calls itself; '' where it does not. */
  readonly application: string;
  /** null: it came from within the member's container. */
  readonly address: string | null;
  readonly port: number | null;
  /** How long it has been connected at least, ms. */
  readonly ageMs: number;
  /** How long its transaction has been open, ms; absent: it has none. */
  readonly transactionMs?: number | undefined;
  /** `active`, `idle`, `idle in transaction` … */
  readonly state: string;
  /** How long it has been in that state, ms. */
  readonly sinceMs: number;
  /** What it waits for, `Lock relation`; null: nothing. */
  readonly waits: string | null;
  /** Those that hold what it waits for. */
  readonly blockedBy: readonly string[];
  /** What it runs, or has run last. */
  readonly query: string;
  /** The same with its passwords, to be planned and never shown. `partial`: its beginning. */
  readonly statement?: { readonly text: string; readonly partial: boolean } | undefined;
};

/** A command that took long; `at`: epoch ms. */
export type Slow = Pick<Session, 'id' | 'application'> & {
  readonly at: number;
  readonly tookMs: number;
  readonly command: string;
  readonly address: string;
};

/** What a member has refused or evicted: how often, how often of that since somebody looks, and why. */
export type Refusal = { readonly id: string; readonly count: number; readonly added: number; readonly why: string };

export type LargeKey = Readonly<Record<'id' | 'name' | 'database' | 'type', string>> & { readonly bytes: number };
type Scan = { readonly scanned: number; readonly total: number; readonly done: boolean };
export type Scanned = Scan & { readonly largest: readonly LargeKey[] };

/** What helps a client that stays with the former leader, that is back late, or whose requests hang. */
export type Cure = { readonly of: 'stranded' | 'late' | 'hangs'; readonly text: string; readonly source: string };

/** What a client runs on, as far as that decides which driver it has. */
export type Runtime = 'node' | 'python' | 'java' | 'libpq' | 'unknown';

/** A cure that is given only to clients of these runtimes; without `runtimes`, to all. */
export type RuntimeCure = Cure & { readonly runtimes?: readonly Runtime[] };

/** Where a member's log is: the id of its container. */
export type MemberLog = { readonly engine: Pick<Engine, 'logs'>; readonly id: string };

/** What a system knows of its clients; what it does not have is left out. All of it throws StackError. */
export type Clients = {
  /** `end-session` among its actions ends one. */
  readonly sessions: Open<readonly Session[]>;
  readonly slow?: Open<readonly Slow[]>;
  readonly refusals?: Open<readonly Refusal[]>;
  /** Each ask scans further. */
  readonly keys?: Open<Scanned>;
  /** All of a session's query, and its plan; without passwords. */
  readonly whole?: (way: Access, session: Session) => Promise<string>;
  readonly explain?: (way: Access, session: Session) => Promise<string>;
  /** Of the sessions at a member that does not lead, those that try to write. */
  readonly writing?: (sessions: readonly Session[], way: Access, log: MemberLog) => Promise<readonly Session[]>;
  /** Whether that member led before the one that does now, and not long ago. */
  readonly hasLed?: (of: Stranded, snapshot: Snapshot, log: MemberLog) => Promise<boolean>;
  readonly cures?: readonly RuntimeCure[];
};

/** The member that a row is of: `key` is the row's own among those of all. */
export type At = {
  readonly key: string;
  readonly system: System;
  readonly member: string;
  readonly leads: boolean;
  readonly role: string;
};

/** The container that it comes from, else the program of this machine, else its address. */
export type From = { readonly client: string };

export type SessionRow = Session & At & From;

/** The connections of one client to one member. `states`: `3 idle`; `ageMs`: of the oldest, null where the member does not say. */
export type Talk = At &
  From & {
    readonly connections: number;
    readonly states: readonly string[];
    readonly applications: readonly string[];
    readonly ageMs: number | null;
  };

export type SessionView = 'sessions' | 'clients' | 'slow' | 'refusals' | 'keys';

/** What a session of that member is called among those of all. */
export const keyOf = ({ system, member }: Pick<SessionRow, 'system' | 'member'>, id: string): string =>
  `${system} ${member} ${id}`;

/** A session in its place: under the one that it waits for. */
export type PlacedSession = SessionRow & {
  readonly depth: number;
  /** How many wait for it, directly or not. */
  readonly holdsUp: number;
};

export type SessionsSeen = {
  /** In their places, whoever holds others up first. */
  readonly rows: readonly PlacedSession[];
  readonly talks?: readonly Talk[];
  readonly slow?: readonly (Slow & At & From)[];
  readonly refusals?: readonly (Refusal & At)[];
  readonly keys?: readonly (LargeKey & At)[];
  readonly scans?: readonly Scan[];
  /** Sentences: who could not be asked, and why. */
  readonly unread: readonly string[];
};

export type Sessions = {
  /** Asks all members what a view shows, once a second while it is not held, until what it returns is called. */
  watch(view?: SessionView, isHeld?: () => boolean): () => void;
  whole(row: SessionRow): Promise<string>;
  explain(row: SessionRow): Promise<string>;
  /** null: nobody has answered yet. */
  readonly latest: { get(): SessionsSeen | null; subscribe(listener: () => void): () => void };
};
