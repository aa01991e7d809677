/**
 * The results of `paws-top rehearse`, which puts a relay (a proxy) between an application and its server. Each trial
 * disturbs the connection in one way, and compares what was committed with a clean request: one that was not disturbed.
 */
import { listTrialKinds, type TrialKind } from './trial-kinds.ts';

export const relayFaults = listTrialKinds('fault');
export type RelayFault = (typeof relayFaults)[number];
export const cutKinds = listTrialKinds('cut');
export type CutKind = (typeof cutKinds)[number];

/**
 * What one trial does. A cut breaks the connection at one statement. A race lets a second request overtake the first at
 * one statement. A fault affects all connections to the server.
 */
export type TrialSubject = {
  /** The value for `--only`. */
  readonly id: string;
  readonly system: string;
  readonly kind: TrialKind;
  /** Absent for a fault. `number` is its place among the statements of one write, and `text` has no values. */
  readonly statement?: {
    readonly number: number;
    readonly text: string;
    /** The text without its list of columns. */
    readonly summary?: string;
    /** The statements of one transaction have the same number. */
    readonly transaction?: number;
    readonly isRead?: boolean;
    /** For a COMMIT, or a statement that begins with WITH: the tables that it writes. */
    readonly tables?: readonly string[];
  };
};

export type TrialObservation = {
  /**
   * Whether the application met the cut or the fault. `no-connection`: it opens one for each request. `no-writes`: it
   * only reads from this server, so a demotion changes nothing.
   */
  readonly contact: 'met' | 'missed' | 'no-connection' | 'no-writes';
  /** `stalled`: it acknowledges writes, but does not store them. */
  readonly health: 'working' | 'exited' | 'hanging' | 'failing' | 'stalled';
  /** For a cut: whether the application acknowledged the write that was cut. */
  readonly isAcknowledged?: boolean;
  /** For a cut: the application acknowledged the write without sending the statement again, so it may do that later. */
  readonly mayRetryLater?: boolean;
  /** The application still answered, but was restarted, because its next request made other writes than usual. */
  readonly isRestarted?: boolean;
  /** The application exited after several trials, including this one, but not when each was repeated alone. */
  readonly isSuspected?: boolean;
  /** For a fault: the time from its start, or from the end of an outage, until requests succeeded steadily. */
  readonly recoveryMs?: number | null;
  /** The application's last error. */
  readonly why: string | null;
  /** The end of its output if it exited, with secrets redacted. */
  readonly output?: readonly string[];
};

/** How one write of a trial differs from that of a clean request. It contains no values. */
export type WriteDifference = {
  /** `changed`: it has other values. `left`: a job or lock was not removed. `unobserved`: its fate is unknown. */
  readonly kind: 'missing' | 'repeated' | 'changed' | 'left' | 'taken-back' | 'unexpected' | 'unobserved';
  readonly weight: 'damage' | 'unknown' | 'harmless';
  /**
   * Why the weight is `harmless` or `unknown`, if `kind` does not imply that. A `possible-copy` may be a duplicate. An
   * `unattributed` write carries no id, so it is unknown which request made it, or failed to. A `transient` write is
   * a job or a lock. `accepted`: the user has allowed this table or key to differ. `opaque`: the write may have an
   * effect that paws-top cannot see. `cache` and `bookkeeping` are guesses; see `isGuessed`.
   */
  readonly reason?:
    | 'same-result'
    | 'bookkeeping'
    | 'cache'
    | 'transient'
    | 'accepted'
    | 'opaque'
    | 'possible-copy'
    | 'unattributed';
  /** The repeated write may have fired a trigger again. A read may not show that trigger's effect. */
  readonly mayFireTrigger?: boolean;
  readonly system: string;
  /** The table, function or key. */
  readonly target: string;
  /** Present if the write only records the time in these columns, which the user can accept without their table. */
  readonly timeColumns?: readonly string[];
  readonly statement: string;
  /** Present if the rows show it. The amounts are texts such as `+1` or `3 rows`. */
  readonly rows?: { readonly column: string | null; readonly clean: string; readonly trial: string };
};

/** Whether only a name or an expiry suggests that the difference does no harm. A report never calls it harmless. */
export const isGuessed = ({ reason }: Pick<WriteDifference, 'reason'>): boolean =>
  reason === 'cache' || reason === 'bookkeeping';

/** Lists the names that the user must accept for this difference. */
export const listNamesToAccept = ({ target, timeColumns }: WriteDifference): readonly string[] =>
  timeColumns?.map((column) => `${target}.${column}`) ?? [target];

/** What the servers committed, compared with a clean request. */
export type WriteComparison = {
  /** `partial`: a failed request stored some of its writes. `dropped`: a successful request lacks a write. */
  readonly result: 'all' | 'nothing' | 'partial' | 'dropped' | 'repeated' | 'raced' | 'unknown';
  /** Such as `INSERT orders`. */
  readonly committed: readonly string[];
  readonly differences: readonly WriteDifference[];
};

type DamagedData = WriteComparison & { readonly result: 'partial' | 'dropped' | 'repeated' | 'raced' };
export const isDamaged = (data: WriteComparison | null | undefined): data is DamagedData =>
  ['partial', 'dropped', 'repeated', 'raced'].includes(data?.result ?? '');

/** Whether a write may be a duplicate. A successful read or check does not rule that out: it may look at other tables. */
export const hasPossibleCopy = ({ differences }: WriteComparison): boolean =>
  differences.some(({ weight, reason }) => weight === 'unknown' && reason === 'possible-copy');

/** The result of `--app-verify`, or of a read of a counter. */
export type TrialCheck = {
  /** `skipped`: an earlier trial had already made it fail. `shared`: it failed after the late writes of several trials. */
  readonly result: 'passed' | 'failed' | 'unknown' | 'skipped' | 'shared';
  readonly why?: string;
  /** It passed, but only a counter was read, because there is no `--app-verify`. */
  readonly isCounterOnly?: boolean;
};

/** What a trial did to the stored data, and what was needed to find that out. */
type TrialData = {
  /** The `{id}` of the request that was cut, or of the failed request of a fault that `data` describes. */
  readonly writeId?: string;
  /** For a cut: the statement was sent again, and committed. */
  readonly isResent?: boolean;
  readonly data?: WriteComparison;
  /** For damaged data: a second run of this trial, or of one with the same damage, damaged it too. */
  readonly isConfirmed?: boolean;
  /** The comparison's result is `unknown`, but reading the id back through `app.read` covers the writes in doubt. */
  readonly isCoveredByRead?: boolean;
  readonly check?: TrialCheck;
  /** The application stopped storing, but did not when the trial ran again after a restart. */
  readonly needsEarlierTrials?: boolean;
  /** Its missing work was done only after paws-top had restarted the application. */
  readonly needsRestart?: boolean;
  /** Its missing work was done only after paws-top had ended the demotion or the black hole. */
  readonly needsRelease?: boolean;
  /** Another trial's failure ended the wait for this trial's late writes, and this trial could not be repeated. */
  readonly isInterrupted?: boolean;
};

/** The result of reading a trial's test writes back through the application. */
export type TrialReadBack = {
  readonly lostIds: readonly string[];
  readonly duplicatedIds: readonly string[];
  /** The number of writes that could not be read back. */
  readonly unread: number;
};

export type Trial = TrialSubject & TrialObservation & TrialReadBack & TrialData;

/** The one word that sums up a trial. The tables in manual/rehearsing.md define each value. */
export type TrialOutcome =
  | Exclude<TrialObservation['health'], 'working'>
  | 'duplicated'
  | 'lost'
  | DamagedData['result']
  | 'check-failed'
  | 'unverified'
  | 'unconfirmed'
  | 'suspected'
  | 'not-reached'
  | 'unread'
  | 'retried'
  | 'stored'
  | 'error'
  | 'recovered'
  | 'serialized'
  | 'refused'
  | 'unaffected';

export type TrialResult = Trial & {
  readonly outcome: TrialOutcome;
  readonly verdict: 'passed' | 'failed' | 'inconclusive';
  /** Absent if the trial passed, like `repeat` and `fixes`. */
  readonly code?: string;
  /** The command line that repeats the trial, with secrets redacted. */
  readonly repeat?: string;
  readonly fixes?: readonly string[];
};

export type RehearsalResult = {
  readonly trials: readonly TrialResult[];
  /** What the ids of the test writes begin with; null if none was written. */
  readonly idPrefix: string | null;
  /** The number of test writes that may have left data. */
  readonly requests?: number;
  /** False if it ended early, or could not test some writes. */
  readonly isComplete?: boolean;
  /** The findings that belong to no trial, and what was not checked. */
  readonly remarks: readonly string[];
};
