import { list } from '../../../base/format.ts';
import type { Report } from '../../../stack/report.ts';
import type { Strings } from '../connection-parts.ts';
import type { Action, ActionMeans, Choice, Running, Seen } from '../types.ts';
import type { SystemConsole } from './console.ts';
import type { Leaving } from './leaving.ts';
import type { Needs } from './needed.ts';

/** How a system is operated, and what its clients notice of that. Parts that it does not have are left out. */
export type Operations = {
  /** Its own actions, above and below the rolling restart that every system has. */
  readonly actions?: { readonly above?: readonly Action[]; readonly below?: readonly Action[] };
  /** What its clients notice while others do what these members did, a sentence. */
  readonly spares: (names: readonly string[], away: Away, seen: Seen) => string;
  /** What no longer works when only so many answer, a sentence without its end; null: it goes on. */
  readonly breaks: (left: number, away: Away, seen: Seen) => string | null;
  /** What becomes of it when the system that it stands on is broken; ends that sentence. */
  readonly bereft?: (seen: Seen) => string;
  /** What is to be known of it where every process of the stack sleeps for a while. */
  readonly asleep?: {
    /** A sentence. */
    readonly before: (seen: Seen) => string;
    /** A sentence without its end. */
    readonly after: string;
    /** Whether it still has not found back; left out: it needs no time. */
    readonly dazed?: (report: Report) => boolean;
  };
  /** Left out: nobody leads. */
  readonly leadership?: Leadership;
  /** When it starts again from its data, and not all of it. */
  readonly needed?: Needs;
  /** When members come and go for good. */
  readonly leaving?: Leaving;
  /** Whether it has found together as it was before, beyond what its report says; asked of what is seen since (epoch ms). */
  readonly settled?: (before: Seen, now: Seen, since: number) => boolean;
  /** All that it holds as a file. */
  readonly dump?: Dump;
  readonly console?: SystemConsole;
  /** What its cluster is led by; left out: the same. */
  readonly clusterConsole?: SystemConsole;
  readonly connections?: Strings;
};

export type Dump = {
  /** Whom it is read from. @throws StackError: nobody can be */
  readonly from: (means: ActionMeans) => Promise<{
    readonly member: string;
    /** Into a file that is whole or not there; resolves with what was written, a sentence. @throws StackError */
    readonly write: (
      path: string,
      how: { readonly signal: AbortSignal; readonly onBytes?: (size: number) => void },
    ) => Promise<string>;
  }>;
  /** Reads a file before anything is connected. @throws StackError `precondition` unless it is a complete dump */
  readonly check: (file: string, signal: AbortSignal) => Promise<unknown>;
  /** With `inPlace`, the old data is dropped first even if there seems to be room for both copies. */
  readonly restore: (inPlace: boolean) => Action;
};

/** The choice of a restore that drops the old data before it loads the new. */
export const inPlaceChoice: Choice = { id: 'in-place', label: 'drop the old data, then restore' };

/** Who leads, who could, and how it is handed over in good order. */
export type Leadership = {
  /** null: nobody. */
  readonly leader: (report: Report) => string | null;
  /** Members that could take over now, the best first, but for those that go `without`. */
  readonly heirs: (seen: Seen, without: readonly string[]) => readonly string[];
  /** Who can once the present heirs are away; left out: nobody else. */
  readonly nextHeir?: (seen: Seen, without: readonly string[]) => string | undefined;
  /** Whether commits wait for this member's word. */
  readonly confirms?: (name: string, report: Report) => boolean;
  /** What clients notice when who leads goes without handing over first, a sentence; `heir`: somebody can take over. */
  readonly stops: (leader: string, how: { readonly away: Away; readonly heir: boolean }, seen: Seen) => string;
  /** What they notice when it is handed over first; ends a sentence that begins with who leads. */
  readonly handsOver: string;
  /** What a planned handover sends, word for word. */
  readonly literal: (move: HandOver, seen: Seen) => readonly string[];
  /** Sends it. @throws StackError */
  readonly move: (running: Moving, move: HandOver) => Promise<void>;
};

export type HandOver = { readonly leader: string; readonly candidate: string };
export type Moving = Pick<Running, 'means' | 'say' | 'signal'>;

/** How members are taken away; `verb` as in "then stop". */
export type Away = {
  readonly verb: 'stop' | 'restart' | 'pause' | 'recreate' | 'remove';
  /** They come back by themselves, one after the other. */
  readonly passing: boolean;
  /** They are stopped in good order, and so hand over what they hold by themselves. */
  readonly orderly: boolean;
  /** Who leads hands over first, and nobody is asked. */
  readonly always?: boolean;
};

/** `etcd3: etcd keeps its quorum and its leader, with less to spare.` */
export const goesOn = (names: readonly string[], what: string, { passing }: Away): string =>
  `${list(names)}: ${what}${passing ? '' : ', with less to spare'}.`;

/** How long what stops is away where nobody takes over. */
export const untilBack = ({ passing }: Away): string =>
  passing ? 'until it is back' : 'until one that can take over is there';
