/** The report of a drill, as `drill --json` prints it, and the predictions and limits that it is compared with. */
import type { StrandedClient } from '../snapshot.ts';
import type { Topology } from '../topology.ts';
import type { AppObservations, AppWrites, WorkloadResult } from './app.ts';
import type { ClientResult, CommandResult, WriteAvailability } from './client.ts';
import type { ClientRemedy } from './client-libraries.ts';
import type { MeasuredSystem, WriteCounts, WriteHistogram } from './ledger.ts';
import type { LossUnknown } from './outage.ts';
import type { RehearsalResult } from './rehearsal.ts';

/** Why a drill failed, was inconclusive or could not run. `code` is stable; each is listed in source/manual/codes.md. */
export type DrillReason = { readonly code: string; readonly text: string };

/** An event during a drill, from any source. `at` is monotonic ms. */
export type DrillTimelineEvent = { readonly at: number; readonly source: string; readonly text: string };

/** A failover event. The first `detected` and `elected` after injection define the phases; a `note` is informational. */
export type FailoverSignal = DrillTimelineEvent & {
  readonly kind: 'detected' | 'elected' | 'note';
  readonly system: MeasuredSystem;
  readonly leader?: string;
};

/**
 * The times from injection until the failure is noticed, another member leads, the first surviving write is
 * acknowledged, and every member is back. A phase that was not observed is null.
 */
export type RecoveryPhases = {
  readonly detectedMs: number | null;
  readonly electedMs: number | null;
  readonly writableMs: number | null;
  readonly redundantMs: number | null;
};

/** `tradeOff` is one sentence on what a lower value costs. */
export type DominantSetting = { readonly name: string; readonly value: string; readonly tradeOff: string };

export type DowntimePrediction = {
  /** The range of times from injection to the first durable write. `minMs` and `maxMs` are 0 if no downtime is expected. */
  readonly minMs: number;
  readonly maxMs: number;
  /** The computed upper bound without allowances; `maxMs` is at most 1.5 times this. */
  readonly boundMs: number;
  /** An explanation of the prediction, with the values that it is based on. */
  readonly why: string;
  /** The setting behind the longest step; absent if no setting governs that step. */
  readonly dominantSetting?: DominantSetting;
  /** No failover is possible, so writes resume only after healing. */
  readonly untilHealed?: true;
};

export type SystemDrillResult = {
  readonly system: MeasuredSystem;
  readonly targetMs: number;
  readonly predicted: DowntimePrediction;
  readonly phases: RecoveryPhases;
  /**
   * Downtime: the time without surviving acknowledged writes. Null if none survived, the final read failed, or
   * paws-top's own trouble may hide a longer one.
   */
  readonly outageMs: number | null;
  /** Absent if the outages were not measured one by one. */
  readonly availability?: WriteAvailability;
  /** The verdict on this system. It differs from the drill's if only other systems failed. */
  readonly verdict: DrillVerdict;
  /** The limit on `outageMs` that the user or a baseline has set; absent if there is none. */
  readonly maxOutageMs?: number;
  /** Present if writes were lost: the limit on their number, or null if none was set. */
  readonly maxLost?: number | null;
  readonly writes: WriteCounts & {
    /** Data loss: the number of acknowledged writes that are missing; null if there was no final read. */
    readonly lost: number | null;
    /** Present if `lost` is null for another reason than a failed read. */
    readonly lossUnknown?: LossUnknown;
    /** Values that were stored although their write failed or was never sent. */
    readonly unexpected: number | null;
    /** Writes with an unknown outcome that turned out to be stored. */
    readonly recovered: number | null;
    readonly viaOldPrimary: WriteCounts;
    readonly durability: string;
  };
  /** The first 100 lost writes. Times are relative to the injection. */
  readonly lostWrites: readonly { readonly id: string; readonly member: string; readonly ackedMs: number }[];
  /** Split brain: how long two members acknowledged writes at the same time. */
  readonly twoPrimariesMs: number;
  readonly leaderBefore: string | null;
  readonly leaderAfter: string | null;
  /** Whether the measured time is within the predicted range; null if it was not measured. */
  readonly asPredicted: boolean | null;
  /** The expectations that were not met; empty if the system passed. */
  readonly failures: readonly string[];
  /** The code of each entry of `failures`. */
  readonly failureCodes: readonly string[];
  /** The write attempts over time, for the system's row in the charts. */
  readonly lane: WriteHistogram;
  /** Only in a report of `paws-top measure`, which has no prediction, and a `targetMs` of 0 unless the user set a limit. */
  readonly client?: ClientResult;
};

/** Upper limits for a system, from `expect` in a drill file. An absent field means no limit. */
export type DrillLimits = {
  readonly outageMs?: number;
  readonly writableMs?: number;
  /** The maximum number of lost acknowledged writes. */
  readonly lost?: number;
};
export type AppLimits = Pick<DrillLimits, 'outageMs'> & { readonly failedPercent?: number };
/** A step's limits, by system name. The limits under `app` apply to each application. */
export type LimitsBySystem = Readonly<Record<MeasuredSystem, DrillLimits>> & { readonly app?: AppLimits };

/** The result for an application that was health-checked throughout the drill. Times are ms. */
export type AppDrillResult = AppObservations & {
  /** The application's URL or command, with secrets redacted. */
  readonly app: string;
  readonly requests: number;
  readonly failed: number;
  readonly slowestMs: number | null;
  /** The longest time between two successful responses; null if the application did not recover. */
  readonly outageMs: number | null;
  /** The user's limit on `outageMs`; absent if there is none. */
  readonly maxOutageMs?: number;
  /** The time from injection until the application last recovered; 0 if it had no downtime; null if it did not recover. */
  readonly backMs: number | null;
  /** How much of that longest outage came after its databases were writable again; null if unknown or if there was no outage. */
  readonly ownMs: number | null;
  /** The application's last error, and its code. */
  readonly why: string | null;
  readonly code?: string;
  /** The time from injection to the last successful response; absent unless the application was failing at the end. */
  readonly failingSinceMs?: number;
  /** Why a failing application is not to blame: its database failed too, the drill was stopped, or a relay was attached. */
  readonly excused?: 'database' | 'stopped' | 'attached';
  /** The drill file limits that the application exceeded; absent if none. */
  readonly brokenLimits?: readonly string[];
  readonly brokenLimitCodes?: readonly string[];
  /** Present if its checks were writes (`app.write`). */
  readonly writes?: AppWrites;
};

/** What clients saw: the writes that a pod sent through the Service in front of a system's leader. */
export type ServiceDrillResult = Pick<SystemDrillResult, 'system' | 'outageMs'> &
  Partial<Pick<SystemDrillResult, 'failures' | 'failureCodes' | 'maxOutageMs'>> &
  Pick<SystemDrillResult['writes'], 'acked' | 'lost'> & { readonly service: string };

/** The load of the machine that ran paws-top, in the busiest five seconds of a drill. It never changes the verdict. */
export type HostLoad = {
  readonly overloaded: boolean;
  /** The longest time for which paws-top's event loop was stalled. */
  readonly eventLoopDelayMs: number;
  /** Share of the time in which some task waited for a CPU; null if the kernel does not report it. */
  readonly cpuPressurePercent: number | null;
  readonly runnablePerCore: number;
};

export type DrillVerdict = 'passed' | 'failed' | 'inconclusive' | 'not-run';

/** The output format of `drill --json`. */
export type DrillReport = {
  readonly schema: 1;
  readonly drill: string;
  readonly does: string;
  readonly stack: string;
  readonly target: string;
  readonly fault: string;
  readonly startedAt: string;
  readonly injectedAt: string | null;
  readonly endedAt: string;
  readonly healed: boolean;
  /** What the fault discards by design, such as unlogged tables. It does not change the verdict. */
  readonly crashLosses?: readonly string[];
  /** The time from injection until healing began; null if there was nothing to undo. */
  readonly healedMs?: number | null;
  /** Only in a report of `paws-top measure`; null if no command was run. */
  readonly command?: CommandResult | null;
  /** The failover was only imitated on a single server, so the report says nothing about a real one. */
  readonly isImitation?: true;
  /** Only in a report of `paws-top rehearse`, which has many faults, and so no `injectedAt`. */
  readonly rehearsal?: RehearsalResult;
  readonly systems: readonly SystemDrillResult[];
  /** Absent if no Service was measured. */
  readonly services?: readonly ServiceDrillResult[];
  /** Absent if no application was checked. */
  readonly apps?: readonly AppDrillResult[];
  /** Absent without `--workload`. */
  readonly workload?: WorkloadResult;
  /** Absent if no client was stranded. */
  readonly stranded?: readonly StrandedClient[];
  /** What the leaders lack after the drill, such as a replication slot; absent if nothing is missing. */
  readonly stateLost?: readonly { readonly system: string; readonly what: string }[];
  /** A digest of each system's configuration before the fault; absent if none could be read. */
  readonly configurations?: Readonly<Record<string, string>>;
  /** Known remedies for stranded clients and slow-to-recover applications; absent if there are none, or the drill passed. */
  readonly cures?: readonly ClientRemedy[];
  /** The affected clusters. `during` is the moment at which most was broken; null if nothing was seen to break. */
  readonly topology?: Readonly<{ before: Topology; during: Topology | null; after: Topology | null }>;
  /** Absent if the drill ended before it wrote anything. */
  readonly hostLoad?: HostLoad;
  readonly timeline: readonly { readonly atMs: number; readonly source: string; readonly text: string }[];
  readonly verdict: DrillVerdict;
  readonly why: string;
  /** The codes of the problems in `why`, in the same order; empty if the drill passed. */
  readonly codes: readonly string[];
};
