/**
 * Keeps the clients' part of the evidence up to date between inspections, which are too rare for that. The screen's
 * monitor is continuous, and judges again as errors arrive. A command such as `status` makes a single inspection, and
 * waits here until the errors that it has seen are decided.
 */

import { reportInternalError } from '../base/internal-errors.ts';
import type { ErrorRow } from '../model/errors.ts';
import type { Evidence } from '../model/evidence.ts';
import type { Finding } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import type { StackState } from '../model/view.ts';
import { createDeferredCall } from '../monitor/deferred-call.ts';
import type { CreateInspector, FollowedLog } from '../monitor/types.ts';
import { acceptFindings } from '../stack/verdict.ts';
import { systemNames } from '../systems/by-system.ts';
import { ErrorCollector } from './classify/collector.ts';
import { isFailure } from './classify/error-list.ts';
import { maxPauseMs } from './classify/recurrence.ts';
import type { Inspections } from './inspect.ts';
import { judgeClients } from './judge/clients.ts';
import { listCrashEvents, withRestarts } from './judge/restarts.ts';
import { listClusterLeaders } from './leaders.ts';
import type { ReadLog } from './observe/log-source.ts';
import { OutcomeWatch } from './outcomes.ts';
import { ServiceWatch } from './service-watch.ts';

type Options = Parameters<CreateInspector>[0];

const refreshMs = 1_000;
/** How long a single inspection waits for an error to recur and for its outcome, and how often it looks. */
const waitMs = { recurrence: 3_500, outcome: 13_000, interval: 400 };
const waitingCodes = ['containers.client-waiting', 'containers.outcome-unknown'];

export class ClientWatch {
  readonly readLog: ReadLog;
  readonly #options: Options;
  readonly #onFailingChange: () => void;
  readonly #collector: ErrorCollector;
  readonly #outcomes: OutcomeWatch;
  readonly #services: ServiceWatch;
  readonly #nextRefresh = createDeferredCall(() => this.#refresh());
  readonly #startedAt: number;
  /** The time of each member's last crash that is in the timeline. */
  readonly #lastCrashAt = new Map<string | null, number>();
  #inspections: Inspections = new Map();
  #polled: StackState | null = null;
  /** The last inspection's evidence. `#combined` is the same with the clients' current errors and findings. */
  #inspected: Evidence | null = null;
  #combined: Evidence | null = null;
  /** When a single inspection last read the logs. Judged at a later time, its errors would seem to have ended. */
  #readAt: number | null = null;
  #observing: Promise<void> | null = null;
  /** The current leaders and the problems of members. When one of these goes away, the servers count as recovered. */
  #conditions: readonly string[] = [];

  /** `onFailingChange` is called when a client begins or ceases to fail, which an inspection may be able to explain. */
  constructor(options: Options, onFailingChange: () => void) {
    const { now, isContinuous } = options;
    this.#options = options;
    this.#startedAt = now();
    this.#onFailingChange = onFailingChange;
    const judgedAt = (): number => this.#readAt ?? now();
    this.#collector = new ErrorCollector(judgedAt, isContinuous ? () => this.#nextRefresh.schedule(refreshMs) : null);
    this.#services = new ServiceWatch({
      ...options,
      collector: this.#collector,
      readSnapshot: () => this.#polled && { ...this.#polled.snapshot, ...this.read() },
      onChange: (hasFailureChanged) => this.#onServiceChange(hasFailureChanged),
      onError: onFailingChange,
    });
    this.#outcomes = new OutcomeWatch(this.#collector, this.#services.observer, now, judgedAt);
    this.readLog = this.#collector.readLog;
  }

  /** Takes note of each polled state. */
  follow(state: StackState): void {
    this.#polled = state;
    if (this.#detectRecovery(state)) this.#combine();
    const { platform, details = [], view } = this.#options.getState();
    if (platform != null && view?.state === 'connected') this.#collector.follow(state.snapshot, platform, details);
    if (this.#inspected !== null) this.#services.follow();
  }

  /** Catches up with the logs. A single inspection then waits for whatever could still change the verdict. */
  async collect(inspections: Inspections): Promise<readonly ErrorRow[]> {
    const { now, isContinuous } = this.#options;
    const startedAt = now();
    this.#inspections = inspections;
    // If a member is down, the verdict does not depend on the clients.
    const mayWait = !isContinuous && !this.#listMemberProblems().some(({ level }) => level === 'down');
    for (;;) {
      if (!isContinuous) this.#readAt = now();
      await this.#collector.read();
      if (mayWait || isContinuous) await this.#observe();
      if (!mayWait || !this.#isWorthWaiting(startedAt)) break;
      await new Promise((resolve) => setTimeout(resolve, waitMs.interval));
    }
    await this.#services.inspect();
    return this.#outcomes.listRows();
  }

  followLogs(ids: readonly string[]): ReadonlyMap<string, FollowedLog> {
    return this.#collector.followLogs(ids, this.#options.getState().details ?? []);
  }

  setEvidence(evidence: Evidence | null): void {
    this.#inspected = evidence;
    this.#combine();
  }

  /** Adds the services, the errors and their findings to an inspection's evidence. */
  readonly addClients = (inspected: Evidence): Evidence => {
    if (this.#polled === null) return inspected;

    const errors = this.#outcomes.listRows();
    const symptoms = this.#outcomes.listSymptoms();
    // Time alone can end a failure or a wait, so these are judged again even if no new line arrives.
    const mayChange =
      symptoms.some(({ code, level }) => level !== 'ok' || waitingCodes.includes(code)) ||
      errors.some((row) => row.perSecond > 0 || isFailure(row)) ||
      this.#hasClientFailedSince(this.#options.now() - maxPauseMs);
    if (this.#options.isContinuous && mayChange) this.#nextRefresh.schedule(refreshMs);

    const unchecked = [
      ...inspected.unchecked,
      ...this.#collector.listUnchecked(),
      ...this.#outcomes.listUnchecked(errors),
      ...this.#services.observer.listUnchecked(),
      ...this.#services.observer.listLimits(),
      ...this.#collector.listLimits(),
    ];
    const services = this.#services.observer.list();
    const hasFailedRead = this.#collector.hasFailedRead() || this.#services.observer.hasFailedRead();
    const evidence = {
      ...inspected,
      unchecked,
      ...(hasFailedRead && { hasFailedRead }),
      ...(services.length > 0 && { services }),
    };
    const findInitError = (member: string | null) => this.#collector.findInitError(member);
    return judgeClients(errors, { ...this.#polled, evidence, findInitError }, symptoms);
  };

  /** Returns the last inspection's evidence, with the current errors and their findings. */
  readonly read = (): { readonly evidence?: Evidence } => (this.#combined === null ? {} : { evidence: this.#combined });

  stop(): void {
    this.#inspected = null;
    this.#polled = null;
    this.#nextRefresh.stop();
    this.#collector.stop();
  }

  /** Whether a single inspection, which began at `startedAt`, should read the logs again. */
  #isWorthWaiting(startedAt: number): boolean {
    const elapsedMs = (this.#readAt ?? startedAt) - startedAt;
    if (this.#polled === null || elapsedMs >= waitMs.outcome) return false;
    // An error's outcome, which is whether the work gets done all the same, may still be undecided.
    if (this.#outcomes.isOpen()) return true;

    // A log does not show that a cause has just been removed. So while the members are healthy, an earlier failure gets
    // a short time to occur once more.
    if (elapsedMs >= waitMs.recurrence || this.#listMemberProblems().length > 0) return false;

    const isRunning = ({ log }: ErrorRow) =>
      this.#polled?.snapshot.containers.some(({ name, state }) => name === log?.container && state === 'running');
    const failures = this.#outcomes
      .listRows()
      .filter((row) => isFailure(row) && isRunning(row) && (row.client ?? row.statement) !== null);
    if (failures.length > 0) return failures.some(({ lastAt }) => lastAt < startedAt);
    if (this.#hasClientFailedSince(startedAt - waitMs.recurrence)) return true;
    return this.#outcomes.listSymptoms().some(({ level }) => level !== 'ok');
  }

  #hasClientFailedSince(time: number): boolean {
    return this.#collector.listClientLogs().some((log) => log.hasFailedSince(time));
  }

  async #observe(): Promise<void> {
    const { platform, discovered, details = [] } = this.#options.getState();
    if (this.#polled === null || platform == null) return;

    const access = discovered?.access ?? [];
    const context = { ...this.#polled, platform, details, access, inspections: this.#inspections };
    this.#observing ??= this.#outcomes.observe(context).finally(() => {
      this.#observing = null;
    });
    return this.#observing;
  }

  /** Lists the problems on the servers' side, from polling and the last inspection. A failed proxy counts as one. */
  #listMemberProblems(): readonly Finding[] {
    if (this.#polled === null) return [];
    const { report, snapshot } = this.#polled;
    return [...report.verdict.reasons, ...acceptFindings(this.#inspected?.reasons ?? [], snapshot)].filter(
      ({ system, code, level }) =>
        (system !== 'containers' || code === 'containers.proxy-failed') && (level === 'degraded' || level === 'down'),
    );
  }

  /** Returns whether a leader has changed or a member's problem has ended, and then tells the collector. */
  #detectRecovery({ report }: StackState): boolean {
    const previous = this.#conditions;
    const leaders = systemNames.flatMap((system) => listClusterLeaders(report, system));
    this.#conditions = [...leaders, ...this.#listMemberProblems().map(({ code, member }) => `${code} ${member}`)];
    const hasRecovered = previous.some((condition) => !this.#conditions.includes(condition));
    if (hasRecovered) this.#collector.noteRecovery(this.#options.now());
    return hasRecovered;
  }

  /** Recomputes `#combined`. A bug in the judgement becomes a finding, and does not end the watch. */
  #combine(): void {
    this.#combined = this.#inspected;
    if (this.#polled === null || this.#inspected === null) return;

    try {
      this.#detectRecovery(this.#polled);
      this.#combined = this.#addRestarts(this.addClients(this.#inspected), this.#polled);
    } catch (error) {
      const text = reportInternalError('judge the clients', error);
      const reasons = [...this.#inspected.reasons, createReason('engine.internal-error', 'unknown', null, text)];
      this.#combined = { ...this.#inspected, reasons };
      if (this.#options.isContinuous) this.#nextRefresh.schedule(refreshMs);
    }
  }

  #onServiceChange(hasFailureChanged: boolean): void {
    this.#combine();
    // Any other change can wait for the next poll.
    if (!hasFailureChanged || this.#inspected === null) return;
    this.#onFailingChange();
    this.#options.onEvidence();
  }

  /** Adds the servers' restarts to the evidence, and emits an event for each crash that is new. */
  #addRestarts(evidence: Evidence, { snapshot }: StackState): Evidence {
    const { getState, emit } = this.#options;
    const input = { snapshot, details: getState().details ?? [], logs: this.#collector.listAllLogs() };
    for (const event of listCrashEvents(input)) {
      if (event.at <= (this.#lastCrashAt.get(event.subject) ?? this.#startedAt)) continue;
      this.#lastCrashAt.set(event.subject, event.at);
      // The monitor may be publishing now, and an event makes it publish again.
      queueMicrotask(() => emit(event));
    }
    return withRestarts(evidence, input);
  }

  #refresh(): void {
    // The next refresh judges these samples.
    void this.#observe();
    const previous = this.#combined;
    this.#combine();
    const hasFailingChanged = summarizeFailing(previous) !== summarizeFailing(this.#combined);
    if (hasFailingChanged) this.#onFailingChange();
    // New counts can wait for the next poll.
    if (hasFailingChanged || previous?.errors?.length !== this.#combined?.errors?.length) this.#options.onEvidence();
  }
}

/** Returns a text that changes whenever a client begins or ceases to fail. */
function summarizeFailing(evidence: Evidence | null): string {
  const failing = (evidence?.errors ?? []).filter((row) => isFailure(row) && row.client !== null);
  const symptoms = (evidence?.reasons ?? []).filter(
    ({ code, level }) =>
      /requests-failing|link-failed/.test(code) || (code === 'containers.logging-errors' && level !== 'ok'),
  );
  const keys = [...failing.map(({ client, kind }) => `${client} ${kind}`), ...symptoms.map(({ member }) => member)];
  return [...new Set(keys)].sort().join();
}
