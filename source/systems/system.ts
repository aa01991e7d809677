import type { Fact, Told } from '../base/events.ts';
import type { Push } from '../base/push.ts';
import type { System as Name } from '../base/topology.ts';
import type { Access, ContainerDetails, Engine } from '../engine/types.ts';
import type { Difference } from '../stack/differences.ts';
import type { Level, Reason, RowReading } from '../stack/report.ts';
import type { Snapshot } from '../stack/snapshot.ts';
import type { Finding } from './find/finding.ts';
import type { Operations } from './kit/actions/operations.ts';
import type { Check } from './kit/check.ts';
import type { Cluster } from './kit/clusters.ts';
import type { Breakable } from './kit/drills/breakable.ts';
import type { LedgerStore } from './kit/drills/ledger-store.ts';
import type { Question } from './kit/drills/prediction-steps.ts';
import type { Expectation, Prediction, Seen, Target, Undo } from './kit/drills/types.ts';
import type { Unread } from './kit/facts-unread.ts';
import type { FigureOf } from './kit/figures.ts';
import type { OpenBeatLine, OpenProof } from './kit/heartbeat.ts';
import type { Hearsay, SystemPane } from './kit/pane.ts';
import type { Probe } from './kit/probe.ts';
import type { Clients } from './kit/sessions.ts';
import type { StatusPart } from './kit/status.ts';
import type { SystemUndo } from './kit/types.ts';
import type { Shapes } from './systems.ts';

export type Tell = (push: Push) => void;
type Ways = readonly Access[];

/** The types of one system: those of snapshot, report, claims and figures are mapped over the list. */
export type Shape = {
  /** What members answer, by question. The first has the name of the system, and is the member's `reading`. */
  readonly claims: object;
  /** Its part of the report, as `status --json` prints it. */
  readonly report: {
    readonly verdict: Level;
    /** Left out: it is as long as somebody leads. */
    readonly writable?: boolean | null;
    readonly members: readonly RowReading[];
  };
  /** What those who stand on it are told beside its report. */
  readonly tells?: unknown;
  /** What only the doctor reads of a member. */
  readonly examined?: object;
};

/**
 * What a system is to everybody else. A part is here if two systems need it. What takes a client library is a function that
 * loads it when the first member is there.
 */
export type System<S extends Shape = Shape> = {
  /** As people write it: `Patroni`. */
  readonly title: string;
  /** What it is called where room is scarce; left out: as in the list. */
  readonly short?: string;
  /** How its members are recognised and reached. */
  readonly find: Finding;
  /** Those without which it cannot work, or not fail over: judged first, and handed on. */
  readonly standsOn?: readonly Name[];
  /** Those that the stack has of it, by name; left out: there is only ever one. Pure. */
  clusters?(snapshot: Snapshot): readonly Cluster[];
  /** One cluster's part of the report, and why it is not ok; null: the stack has none. Pure. */
  judge(snapshot: Snapshot, below: Below): Judged<S> | null;
  /** How many of its members may be lost at once, and it still takes or answers what it is there for; left out: nobody counts on that. */
  canLose?(report: S['report']): number;
  /** Who leads; null: nobody does now; left out: nobody ever does. */
  leader?(report: S['report']): string | null;
  /** What happened between two of its reports; who answers is told for all systems alike. */
  changes(old: S['report'], now: S['report']): readonly Difference[];
  /** Its part of what `status` prints. */
  readonly status: () => Promise<StatusPart<S['report']>>;
  /** What an answer to one of its own questions, `etcd.leader`, says to incidents. */
  means?(fact: Fact): Meaning;
  /** What it remembers of the time before we watched, by its own clock. */
  readonly remembers?: (snapshot: Snapshot) => readonly Told[];
  /** What is kept of each member over time, in the order of its graphs. */
  readonly figures: readonly FigureOf<S['report']['members'][number]>[];
  /** Fields of its report beside those that are another one each time somebody looks, and so no news. */
  readonly counters?: readonly string[];
  /** Its place on the screen; left out: in that of another. */
  readonly pane?: SystemPane;
  readonly hearsay?: Hearsay;
  /** What a member is asked: opens a probe, which connects at the first ask. `deadlineMs` holds for each. */
  readonly probes: { readonly [Question in keyof S['claims']]: () => Promise<Open<S['claims'][Question]>> };
  /** What its clients do at a member. */
  readonly clients?: () => Promise<Clients>;
  /** Whether another member has ever led; left out: clients need not follow who does. */
  readonly hasMoved?: (snapshot: Snapshot) => boolean;
  /** What it tells by itself, for as long as the timeline goes on. `attend`: something may have happened to those who push nothing. */
  readonly keep?: (tell: Tell, attend: () => void) => Promise<Keeper>;
  /** Who notices and who is elected, as it tells it itself: the clock of a drill. */
  readonly clock?: (ways: Ways, tell: Tell) => Promise<{ close(): void }>;
  /** Its answers may tell of what a member had heard by so long before, ms; `of`: from whom, where they are asked too. */
  readonly belated?: { readonly ms: number; readonly of?: Name };
  /** Of a system that takes writes, or of a proxy: what a drill measures. */
  readonly writes?: Writes | Passing;
  /** What can be done to it, and what its clients notice of that. */
  readonly operations: () => Promise<Operations>;
  readonly doctor?: () => Promise<Examination<NonNullable<S['examined']>>>;
  /** Faults that are requests to it, by the names that journals and drill files have. */
  readonly requests?: Readonly<Record<string, Request>>;
  /** Puts right what a change of it that was cut short has left, as the journal has it, `redis-settle`; a sentence, null: all was right. */
  readonly settle?: (undo: never, ways: Ways) => Promise<string | null>;
  /** Runs the journal's `SystemUndo` steps, by their `action`. */
  readonly undo?: Readonly<Record<string, () => Promise<RunUndo>>>;
  /** Who can be meant by a drill, what can be broken, and what is predicted of that. */
  readonly drills?: () => Promise<Breakable>;
};

/**
 * Undoes one change and reads the state back; safe to run twice. Resolves with a description of what it did, or null if nothing was
 * left to undo. @throws StackError unless the change is confirmed to be undone, which keeps its journal entry
 */
export type RunUndo = (
  step: SystemUndo,
  context: { readonly engine: Engine; readonly access: Ways },
) => Promise<string | null>;

/** Where a drill writes, and what it is held to. */
export type Writes = {
  readonly through?: undefined;
  /** What the member is called that takes them. */
  readonly role: string;
  /** What takes them, where its title does not say that. */
  readonly taker?: string;
  readonly ledger: () => Promise<(ways: Ways, run: string) => LedgerStore>;
  /** The longest that writes may be out, ms, and whether none that was acknowledged may be lost. */
  readonly targetMs: number;
  readonly loss: Expectation['loss'];
  /** A write a second in place, and a single one that leaves nothing. */
  readonly beat?: () => Promise<OpenBeatLine>;
  readonly prove?: () => Promise<OpenProof>;
};

/**
 * A proxy: where a drill measures the system behind it, it also writes through it, is held to the same, and has an entry of its
 * own: the outage as clients see it.
 */
export type Passing = {
  /** The system that takes the writes in the end. */
  readonly through: string;
  /**
   * The ways to that system that lead through its members, as if each was one of those behind; without one that passes no writes on.
   * `direct`: the ways past it, with the credentials that a client has.
   */
  readonly ways: (proxies: readonly Asked[], direct: Ways) => Promise<Ways>;
  /** What is predicted of the system behind, and what its own checks and retries add; left out: nothing. */
  readonly predict?: (question: Question, behind: Prediction) => Prediction;
  readonly role?: undefined;
  readonly ledger?: undefined;
  readonly beat?: undefined;
  readonly prove?: undefined;
};

export type Meaning = {
  /** Whom it is about; left out: itself. */
  readonly of?: Name;
  /** Somebody has noticed that who led is gone; another leads. */
  readonly detected?: boolean;
  readonly elected?: boolean;
  /** Whether its writes are taken from now on. */
  readonly taken?: boolean;
};

export type Judged<S extends Shape = Shape> = {
  readonly report: S['report'];
  readonly reasons: readonly Reason[];
  /** Of several clusters the reports of the others, for a system that stands on all of them. */
  readonly others?: readonly S['report'][];
  readonly tells?: S['tells'];
};
/** What was found of those on which it stands; null: the stack has none. */
export type Below = { readonly [Kind in Name]?: Judged<Shapes[Kind]> | null };

/** A fault that is a request to the system itself, or that only it knows how to commit. */
export type Request = {
  /** A sentence; `who`: one or several members. */
  readonly does: (who: string) => string;
  /** Its answer has an `at`, when it took effect, by this clock; left out: it begins when it is asked for. */
  readonly dated?: 'ours' | 'engine';
  /** Another member is to lead. */
  readonly handsOver?: true;
  /** Who led lives on, unaware, and may still take writes. */
  readonly leavesOldPrimary?: true;
  readonly run: (target: Target, ground: RequestGround) => Promise<unknown>;
  /** What is to be put right if it is cut short; known before anything is asked. */
  readonly undo?: (target: Target, ground: RequestGround) => Promise<readonly Undo[]>;
};
export type RequestGround = {
  readonly engine: Engine;
  readonly access: Ways;
  readonly seen: Seen;
  readonly note: (source: string, text: string, at: number) => void;
};

export type Open<Claim> = (way: Access, deadlineMs: number) => Probe<Claim>;

/** A member that runs, and how to ask it what only the doctor wants to know. */
export type Asked = { readonly engine: Engine; readonly access: Access; readonly details: ContainerDetails };
/** `details` is null for a member that is known by its address only. */
export type ExaminedMember = Omit<Asked, 'details'> & { readonly details: ContainerDetails | null };

export type Examination<Facts extends object> = {
  readonly checks: readonly Check[];
  /** Left out: what is seen anyway is enough. null: nothing could be had, which `unread` says. `among`: all of the system that are asked. */
  read?(
    asked: ExaminedMember,
    round: { readonly among: readonly ExaminedMember[]; readonly now: number; readonly unread: Unread },
  ): Promise<Facts | null>;
};

export type Keeper = {
  follow(ways: Ways): void;
  /** It is asked more often for a while. */
  attend?(): void;
  close(): void;
};
