import { StackError } from '../../../base/errors.ts';
import { formatList } from '../../../base/format.ts';
import type { Report } from '../../../model/report.ts';
import type { StackState } from '../../../model/view.ts';
import type { ConnectionStringsBuilder } from '../../clients/connection-strings.ts';
import type { ColdStartRequirements } from './cold-start.ts';
import type { SystemConsole } from './console.ts';
import type { ScaleDownRules } from './scale-down.ts';
import type { Action, ActionChoice, ActionDependencies, ActionRunContext } from './types.ts';

/** Describes how a system is operated and how that affects its clients. A system omits the parts it does not support. */
export type SystemOperations = {
  /** The system's own actions. Menus list the common ones first, then the rolling restart, and then the occasional ones. */
  readonly actions?: { readonly common?: readonly Action[]; readonly occasional?: readonly Action[] };
  /** Returns a sentence about how clients are affected when the named members go down and others take over. */
  readonly describeImpact: (names: readonly string[], outage: MemberOutage, state: StackState) => string;
  /** No client's data passes through its members, so a restart loses nothing while enough of them remain. */
  readonly isRestartHarmless?: true;
  /** Describes what fails when only `remaining` members respond, as a clause without a period; null if the system keeps working. */
  readonly describeOutage: (remaining: number, outage: MemberOutage, state: StackState) => string | null;
  /** Describes the impact when a system that this one depends on fails, as the end of a sentence. */
  readonly dependencyLossImpact?: (state: StackState) => string;
  /** Describes the impact of pausing every process of the stack. */
  readonly pauseImpact?: {
    /** The sentence shown before the pause. */
    readonly before: (state: StackState) => string;
    /** This system's clause in the preview for resuming the stack, without a final period. */
    readonly after: string;
    /** Whether the system is still recovering from the pause. If omitted, it recovers immediately. */
    readonly isRecovering?: (report: Report) => boolean;
  };
  readonly leadership?: LeadershipOperations;
  /** Determines which members must run for the system to restart from its existing data. */
  readonly coldStartRequirements?: ColdStartRequirements;
  /** Rules for adding and removing members permanently. */
  readonly scaleDown?: ScaleDownRules;
  /** An extra check, beyond the report, that the system has stabilised. Uses the state observed after `since` (epoch ms). */
  readonly isStable?: (before: StackState, now: StackState, since: number) => boolean;
  /** Dumps all of the system's data to a file, and restores it. */
  readonly dump?: DumpOperations;
  readonly console?: SystemConsole;
  /** The console for managing the whole cluster; defaults to `console`. */
  readonly clusterConsole?: SystemConsole;
  readonly connections?: ConnectionStringsBuilder;
};

export type RestoreSettings = {
  /** Drops the old data first, even if there seems to be room for both copies. */
  readonly isAlwaysInPlace: boolean;
  /** The only database to restore. A file of pg_dump needs it, unless `backup` wrote it. */
  readonly database?: string | undefined;
  /** Loads the dump beside the old data, and then discards it. */
  readonly isVerifyOnly?: boolean;
};

export type DumpOperations = {
  /** Says why the user must select the cluster, although only one is known; null if there is no doubt. */
  describeAmbiguity?(state: StackState): string | null;
  /** Selects the member to dump from. With `database`, the file has only that one. @throws StackError if none is available */
  readonly selectSource: (
    dependencies: ActionDependencies,
    database?: string,
  ) => Promise<{
    readonly member: string;
    /** Writes the file completely or not at all. Returns a message describing the dump. @throws StackError */
    readonly write: (
      path: string,
      options: { readonly signal: AbortSignal; readonly onBytes?: (size: number) => void },
    ) => Promise<string>;
  }>;
  /** Validates a file before any connection is made. @throws StackError `precondition` unless it is a complete dump */
  readonly check: (file: string, database: string | undefined, signal: AbortSignal) => Promise<unknown>;
  /**
   * For a server that is known only by address, into which paws-top does not restore: returns the error with the steps
   * to take instead. Null if the server has a container. @throws StackError as `check` does
   */
  readonly findAddressRefusal: (
    state: StackState | null,
    request: RestoreSettings & { readonly file: string; readonly signal: AbortSignal },
  ) => Promise<StackError | null>;
  readonly createRestoreAction: (settings: RestoreSettings) => Action;
};

export const backupScopeNote = 'Only PostgreSQL is backed up, not the data of Redis or other services.';

/** A catch handler for the steps before a restore's first change, so that their errors say so. */
export function throwAsUnchanged(error: unknown): never {
  const note = 'nothing was changed';
  if (!(error instanceof StackError) || error.message.endsWith(note)) throw error;
  throw new StackError(error.code, `${error.message}; ${note}`, { cause: error.cause });
}

/** The restore option that drops the old data before loading the new data. */
export const inPlaceChoice: ActionChoice = { id: 'in-place', label: 'drop the old data, then restore' };

/** Describes a system's leader, its failover candidates, and how to do a graceful switchover. */
export type LeadershipOperations = {
  readonly leader: (report: Report) => string | null;
  /** Returns the failover candidates that could take over now, best first, excluding those in `without`. */
  readonly candidates: (state: StackState, without: readonly string[]) => readonly string[];
  /** Returns the member that becomes a candidate once the current candidates are gone. If omitted, there is none. */
  readonly nextCandidate?: (state: StackState, without: readonly string[]) => string | undefined;
  /** Whether commits wait for this member's acknowledgement (a synchronous standby). */
  readonly isSyncStandby?: (name: string, report: Report) => boolean;
  /** Describes the impact on clients if the leader stops without a switchover. `hasCandidate`: a failover candidate exists. */
  readonly describeLeaderLoss: (
    leader: string,
    options: { outage: MemberOutage; hasCandidate: boolean },
    state: StackState,
  ) => string;
  /** Describes the impact of a switchover, as the rest of a sentence that begins with the leader's name. */
  readonly switchoverImpact: string;
  /** Returns the exact requests that a switchover sends. */
  readonly switchoverCommands: (members: SwitchoverMembers, state: StackState) => readonly string[];
  /** Sends the request without waiting for the takeover. @throws StackError */
  readonly switchover: (context: SwitchoverContext, members: SwitchoverMembers) => Promise<void>;
};

export type SwitchoverMembers = { readonly leader: string; readonly candidate: string };
export type SwitchoverContext = Pick<ActionRunContext, 'dependencies' | 'log' | 'signal'>;

/** How members are taken out of service. `verb` is used in messages such as "then stop". */
export type MemberOutage = {
  readonly verb: 'stop' | 'restart' | 'pause' | 'recreate' | 'remove';
  /** The members come back automatically, one at a time. */
  readonly isTemporary: boolean;
  /** The members are stopped gracefully, so they hand over their roles themselves. */
  readonly isGraceful: boolean;
  /** The leader always hands over first, without prompting the user. */
  readonly alwaysSwitchesOver?: boolean;
};

/** Formats a message such as `etcd3: etcd keeps its quorum and its leader, but redundancy is reduced.` */
export const describeToleratedLoss = (names: readonly string[], what: string, { isTemporary }: MemberOutage): string =>
  `${formatList(names)}: ${what}${isTemporary ? '' : ', but redundancy is reduced'}.`;

/** Returns the phrase that says when downtime ends if no member can take over, such as `until it is back`. */
export const describeDowntimeEnd = ({ isTemporary }: MemberOutage): string =>
  isTemporary ? 'until it is back' : 'until a failover candidate is available';
