import type { FindingCode } from './codes/codes.ts';
import type { Level } from './levels.ts';
import type { SystemName } from './topology.ts';

/** One thing that is wrong or, with the level `ok`, a note. It is stored in recordings, so it holds no secrets. */
export type Finding = {
  readonly system: SystemName | 'containers' | 'engine';
  readonly code: FindingCode;
  readonly member?: string;
  /** In place of `member`, if the finding is about several. */
  readonly members?: readonly string[];
  /** The name of the limit that the finding is about, because a member has several. */
  readonly gauge?: string;
  /** The replication slot that the finding is about. */
  readonly slot?: string;
  /** The name of a setting that is configured but not in effect. Such a finding only explains errors that name it. */
  readonly setting?: string;
  /** The cluster name, if the system has several clusters. */
  readonly cluster?: string;
  readonly level: Level;
  /** What is wrong, with the measured values. */
  readonly text: string;
  /** For a failing client: the systems whose trouble could cause that, and the member that it uses, if that is known. */
  readonly dependsOn?: { readonly systems: SystemName[]; readonly member: string | null };
  /** The finding that explains this one. A root cause has none. */
  readonly cause?: FindingId;
  /** The proof, one line each: a quoted log line, or a query with its result. */
  readonly evidence?: readonly string[];
  /** Facts that claim no cause, one line each: an unusual log line, a recent change, or a difference from the peers. */
  readonly context?: readonly string[];
  /** The words of other programs that lines of `evidence` and `context` end with. */
  readonly quotes?: readonly Quote[];
  /** What to do in this particular case. Without it, the general fix of the code applies. */
  readonly fix?: string;
  /** What the fix may lose or endanger. Absent if the fix changes nothing, or can be undone. */
  readonly risk?: string;
  /** The last requests failed, and none has followed. Only a new one can clear the finding, so waits ignore it. */
  readonly isLastKnown?: true;
  /** The GET request that failed last, without its query. The screen can repeat it. */
  readonly failedRequest?: string;
  /** The evidence shows that this problem will not pass by itself, although others with the same code may. */
  readonly isLasting?: true;
  /** A note that the screen shows like a problem, such as a failed rebuild: clients are served, but the user must act. */
  readonly needsAttention?: true;
  /** It is a note only because the project file accepts its code. */
  readonly isAccepted?: true;
};

/**
 * The key of an error's whole text, with its DETAIL and HINT, one part to a line. Only secrets are masked in it, so it may
 * have values from rows. `JSON.stringify` skips a symbol, which keeps that text out of all that is stored or sent.
 */
export const wholeError: unique symbol = Symbol('whole error');
export type WithWholeError = { readonly [wholeError]?: string | undefined };

/** A redacted log line or error, with the name of the member or container that it comes from. */
export type Quote = Readonly<{ author: string; text: string }> & WithWholeError;

/** Identifies a finding from one report to the next, while its text changes. */
export type FindingId = Pick<Finding, 'code' | 'member' | 'cluster'>;
