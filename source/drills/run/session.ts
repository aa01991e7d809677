/** What the steps of one drill share. */

import type { AppProbe } from '../../application/probe.ts';
import type { Workload, WorkloadSettings } from '../../application/workload/workload.ts';
import type { HealthCheckedApp } from '../../base/app.ts';
import type { Journal } from '../../journal/journal.ts';
import type { LedgerThread } from '../../ledger/thread/ledger-thread.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Ledger } from '../../model/drills/ledger.ts';
import type { StackState } from '../../model/view.ts';
import type {
  DrillContext,
  DrillFacts,
  DrillMonitor,
  DrillPlan,
  DrillProgress,
} from '../../systems/contract/drills/types.ts';
import type { ConnectionHabits } from '../imitation/connection-habits.ts';
import type { PlannedCheck } from '../judge/evidence.ts';
import type { DrillRecorder } from '../observe/recorder.ts';
import type { DrillSafetyNet } from './safety-net.ts';

export type DrillRunOptions = {
  readonly plan: DrillPlan;
  /** Reads the journal again, so that `replan` sees the faults that other processes have left since. Never rejects. */
  readonly refreshFacts: () => Promise<void>;
  /**
   * Plans the same drill against the current state, so that roles are up to date before any fault is injected.
   * `latestFacts` replace those that the first plan was made with.
   */
  readonly replan: (state: StackState, latestFacts: Partial<DrillFacts>) => DrillPlan;
  readonly context: DrillContext;
  readonly journal: Journal;
  /** The command line that starts this program as the watchdog. */
  readonly watchdogArgv: readonly string[];
  /** Moves the test writes off this thread, for a caller that keeps it busy. */
  readonly createLedgerThread?: (() => LedgerThread) | undefined;
  /** The rate of the test writes. */
  readonly perSecond: number;
  readonly apps: () => Promise<readonly HealthCheckedApp[]>;
  readonly workload?: WorkloadSettings | undefined;
  readonly onProgress: (progress: DrillProgress) => void;
  /** Aborting this signal heals the faults and ends the drill. */
  readonly signal: AbortSignal;
};

export type DrillSession = DrillRunOptions & {
  readonly recorder: DrillRecorder;
  /** Registers something to release when the drill ends, in reverse order. */
  onClose(close: () => unknown): void;
  /** The proxies and Services that cannot be measured. */
  readonly unmeasured: readonly PlannedCheck[];
  onUnmeasured(check: Required<PlannedCheck>): void;
};

/**
 * One stream of test writes: to a database, through a proxy, or through the Kubernetes Service `service`. `durability`
 * is the report's sentence about which acknowledged writes the server's settings may lose.
 */
export type Writer = { readonly ledger: Ledger; readonly service?: string; readonly durability: string };

/** A drill whose test writes are flowing. */
export type WritingSession = DrillSession & {
  readonly access: readonly MemberAccess[];
  readonly monitor: DrillMonitor;
  readonly safety: DrillSafetyNet;
  readonly writers: readonly Writer[];
  readonly probes: readonly AppProbe[];
  /** How the applications use their connections. Present only in an imitated failover. */
  readonly habits?: ConnectionHabits | undefined;
  readonly startedWorkload?: Workload | undefined;
};

/** The number of test writes that one ledger can hold. */
export const maxAttempts = 200_000;
