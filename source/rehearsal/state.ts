/**
 * What a rehearsal is given, and what it has found so far. A *trial* is a cut at one statement (a *point*), a fault of a
 * whole relay, or a race of two equal requests. A *clean* request meets none of these. *Damage* is a write that is
 * missing or repeated, compared with clean requests.
 */

import type { HealthCheckedApp } from '../base/app.ts';
import type { TrialCheck, TrialObservation, TrialSubject } from '../model/drills/rehearsal.ts';
import type { AppClient } from './app-client.ts';
import type { Application } from './application.ts';
import type { AppLauncher } from './launcher.ts';
import type { WritePath } from './learn.ts';
import type { CutPoint } from './points.ts';
import type { HeldRelayFault, Relay } from './relay/relay.ts';
import type { TracedRequest } from './request-log.ts';
import type { RowSource } from './rows/watch.ts';
import type { TracedStatement } from './trace/types.ts';
import type { Verify } from './verifier.ts';
import type { TestWrites } from './writes.ts';

/** What the flags and the project file say. */
export type RehearsalSettings = {
  readonly apps: readonly HealthCheckedApp[];
  /** The commands of `--app-setup` and `--app-verify`. */
  readonly setup: string | null;
  readonly verify: string | null;
  /** The tables and keys whose differences are only notes. */
  readonly accepted: readonly string[];
  /** The ids or kinds of the trials to run; empty for all. */
  readonly only: readonly string[];
  readonly hasRaces: boolean;
  /** The values of `--timeout`, `--settle` and `--worker-delay`. */
  readonly limitMs: number;
  readonly settleMs: number;
  readonly workerDelayMs: number;
};

export type RehearsalOptions = RehearsalSettings & {
  readonly relays: readonly Relay[];
  readonly rowSources: readonly RowSource[];
  /** False if all its connections are redirected, so that an unused relay proves an unused server. */
  readonly canBypassRelays: boolean;
  /** Null if the write is a command that connects to the database itself. */
  readonly launcher: AppLauncher | null;
  /** The application is a new process, so whatever already answers at the write's address is another one. */
  readonly startsProcess?: boolean;
  /** The application's command and variables. They identify its libraries, and its secrets. */
  readonly argv: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
  readonly print: (line: string) => void;
};

export type PlannedTrial = {
  readonly subject: TrialSubject;
  /** The statement at which a cut or a race acts. Absent for a fault. */
  readonly point?: CutPoint;
  run(): Promise<TrialObservation>;
};

/** The writes that a trial still lacked when paws-top released its fault, or restarted the application. */
export type OwedWork = {
  /** The last of these two events at which work was still missing. */
  readonly until: 'release' | 'restart';
  /** Copies of its requests, which later statements do not join. */
  readonly requests: readonly TracedRequest[];
  readonly lostIds: readonly string[];
};

/** A trial that has run. Late statements can still change its result. */
export type TrialRun = {
  readonly planned: PlannedTrial;
  /** The request that was cut, if any, and those that checked the recovery. */
  readonly requests: readonly TracedRequest[];
  /** The wait for late writes counts from here. For a fault that was held, that is its release. */
  endedAt: number;
  /** The application still had one of the fault's connections when the fault was released. */
  hasKeptConnection: boolean;
  observation: TrialObservation;
  check: TrialCheck | null;
  /** `interrupted`: a restart came before the wait for its late writes was over. */
  wait: 'pending' | 'over' | 'interrupted';
  owed: OwedWork | null;
  /** The second run of this trial or of one with the same damage, which must show damage too. */
  repetition: TrialRun | null;
};

export type Rehearsal = RehearsalOptions & {
  readonly application: Application;
  readonly client: AppClient;
  readonly writes: TestWrites | null;
  readonly runs: TrialRun[];
  /** The earlier runs of the trials that ran again, because of a restart or an exit. */
  readonly replacedRuns: TrialRun[];
  /** The runs and repetitions since the application's last start. */
  readonly runsSinceStart: TrialRun[];
  /** The trials that have run in a process of their own, with their whole wait. */
  readonly isolated: Set<PlannedTrial>;
  /** The writes that requests stopped making at the time of a trial, which may or may not have caused that. */
  readonly endedWrites: TracedStatement[];
  readonly onTrialEnded: () => void;
  /** The fault of the trial in progress, until trials.ts releases it. */
  heldFault: HeldRelayFault | null;
  /** What was learned about the write; null until then, and if there is no write. */
  path: WritePath | null;
  verifyData: Verify | null;
  plannedCount: number;
  /** The application does not write through the relays, so no trial can test it. */
  isBypassed: boolean;
  /** The relays to which the application had not connected when the trials began. */
  unused: readonly Relay[];
  /** The values of `--only` that select no trial. */
  unmatched: readonly string[];
};
