/**
 * Decides when the monitor polls. During a failure it adds quick polls between the normal ones, so that the recovery is
 * timed accurately. `createAdaptivePolling` decides whether to poll fast, `createPollScheduler` runs the timer, and the
 * `triggerOf…` functions pick the events that start fast polling.
 */

import type { EventInput, StackComponent } from '../base/events.ts';
import { placeTicksBetweenPolls, tickMs } from '../base/tick.ts';
import type { SystemName, Topology } from '../base/topology.ts';
import type { Report } from '../model/report.ts';
import type { ContainerEvent } from '../platform/container.ts';
import { listComponentDependencies, systemSupportedBy } from '../stack/components.ts';
import { componentOf } from '../stack/incident-signals.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { metricRowKinds, trackedMetrics } from './tracked-metrics.ts';

/** The interval between polls of the systems that a failure involves. */
const fastIntervalMs = 150;
/** Fast polling lasts this long after the last sign of a problem, unless the stack recovers sooner. */
const fastPollingMs = 60_000;
/** Fast polling ends once the stack has been healthy for this long. */
const healthyForMs = 2_000;
/** Fast polling has a time budget: a stack that keeps failing gets two minutes, and then a tenth of the time. */
const maxBudgetMs = 120_000;
const refillRate = 0.1;
/** Fast polling starts only if this much of the budget is left. */
const minBudgetMs = 5_000;
/** After an election, fast polling runs for `forMs` even if the budget is spent, but at most once per `everyMs`. */
const afterElection = { forMs: 1_500, everyMs: 7_500 };

/** Tracks whether to poll fast, and which systems. Times are monotonic ms. */
export function createAdaptivePolling() {
  let fastUntil = Number.NEGATIVE_INFINITY;
  /** The time left for fast polling. Fast polling uses it up, and it always refills at `refillRate`. */
  let budgetMs = maxBudgetMs;
  let budgetUpdatedAt: number | null = null;
  /** The verdicts of the stack and of each system in the last report, joined for comparison. */
  let lastVerdicts: string | null = null;
  let healthySince: number | null = null;
  let electedAt = Number.NEGATIVE_INFINITY;
  /** The components that have shown a problem since fast polling began. */
  const affected = new Set<StackComponent | null>();

  const isPollingFast = (at: number): boolean =>
    (at < fastUntil && budgetMs > 0) || at - electedAt < afterElection.forMs;

  function updateBudget(at: number): void {
    const since = budgetUpdatedAt ?? at;
    const elapsedMs = at - since;
    const spentMs = Math.min(elapsedMs, Math.max(0, fastUntil - since));
    const remainingMs = Math.max(0, budgetMs - spentMs);
    budgetMs = Math.min(maxBudgetMs, remainingMs + elapsedMs * refillRate);
    budgetUpdatedAt = at;
    if (budgetMs < fastIntervalMs) fastUntil = at; // budget spent: poll normally until the next `startFastPolling`
  }

  function startFastPolling(at: number, { components, isElected }: PollTrigger = { components: [] }): void {
    updateBudget(at);
    if (!isPollingFast(at)) affected.clear();
    for (const component of components) affected.add(component);
    if (isElected && at - electedAt >= afterElection.everyMs) electedAt = at;
    healthySince = null;
    if (budgetMs >= minBudgetMs) fastUntil = at + fastPollingMs;
  }

  return {
    startFastPolling,
    /** Starts fast polling if a verdict has changed, and ends it once the stack is healthy. */
    onReport(report: Report, at: number): void {
      updateBudget(at);
      const current = [report.verdict.level, ...systemNames.map((system) => report[system]?.verdict ?? '')].join(' ');
      const hasChanged = lastVerdicts !== null && lastVerdicts !== current;
      lastVerdicts = current;
      if (hasChanged) startFastPolling(at);

      for (const system of systemNames) {
        const verdict = report[system]?.verdict ?? 'ok';
        if (verdict !== 'ok') affected.add(system);
      }

      healthySince = report.verdict.level === 'ok' ? (healthySince ?? at) : null;
      if (healthySince !== null && at - healthySince >= healthyForMs) fastUntil = Math.min(fastUntil, at);
    },
    /** Whether a system is affected, depends on an affected one, or supports one as the Sentinels do. */
    isInvolved(system: SystemName): boolean {
      const related = [system, ...listComponentDependencies(system), systemSupportedBy(system)];
      return related.some((component) => affected.has(component));
    },
    nextDelayMs: (at: number, defaultIntervalMs: number): number =>
      isPollingFast(at) ? Math.min(fastIntervalMs, defaultIntervalMs) : defaultIntervalMs,
  };
}

/** Report fields that change on every poll: timestamps, metrics and counters. */
const volatileFields: ReadonlySet<string> = new Set([
  ...['at', 'ageMs', 'uptimeMs', 'unwrittenMs'],
  ...metricRowKinds.flatMap((kind) => trackedMetrics[kind].map(({ field }) => field)),
  ...Object.values<System>(systems).flatMap(({ counters = [] }) => counters),
]);

/** Serializes a report without its volatile fields. A fast poll that leaves this string unchanged is not published. */
export const reportFingerprint = (report: Report): string =>
  JSON.stringify(report, (key, value: unknown) => (volatileFields.has(key) ? undefined : value));

/** The reason to start fast polling: the components concerned, and whether one of them has just elected a leader. */
export type PollTrigger = { readonly components: readonly StackComponent[]; readonly isElected?: boolean };

/**
 * Returns a trigger if an event may start an incident, else null. An event without a component concerns all systems.
 */
export function triggerOfEvents(events: readonly EventInput[]): PollTrigger | null {
  const triggers = events.filter(({ mark, level }) => mark !== undefined || level === 'bad' || level === 'warning');
  if (triggers.length === 0) return null;

  const components = triggers.flatMap((event) => {
    // `componentOf` takes a logged event, so the fields that the log would add get placeholders.
    const asLogged = { id: 0, seenAt: 0, by: null, fact: null, ...event };
    return componentOf(asLogged) ?? systemNames;
  });
  return { components, isElected: triggers.some(({ mark }) => mark === 'elected') };
}

/** Returns a trigger if an event concerns a container of the stack, else null. */
export function triggerOfContainerEvents(
  events: readonly Pick<ContainerEvent, 'name'>[],
  topology?: Topology,
): PollTrigger | null {
  const names = new Set(events.map(({ name }) => name));
  if (!topology?.containers.some(({ name }) => names.has(name))) return null;
  return { components: topology.members.filter(({ container }) => names.has(container)).map(({ system }) => system) };
}

/** Tolerance for timers that fire slightly early or late. */
const slackMs = 50;

/**
 * Schedules polls at the normal interval. While fast polling is active, and if `mayPollFast`, it adds `quick` polls
 * that look only for state changes. It uses the monotonic clock, so setting the system clock back cannot stall it.
 */
export function createPollScheduler(intervalMs: number, poll: (isQuick: boolean) => void, mayPollFast = true) {
  const adaptivePolling = createAdaptivePolling();
  /** Null while the scheduler is stopped. */
  let timer: NodeJS.Timeout | null = null;
  let dueAt = 0;
  let lastFullPollAt = Number.NEGATIVE_INFINITY;

  const waitMs = (): number => (mayPollFast ? adaptivePolling.nextDelayMs(performance.now(), intervalMs) : intervalMs);

  function tick(): void {
    const now = performance.now();
    const isQuick = now < lastFullPollAt + intervalMs - slackMs;
    if (!isQuick) lastFullPollAt = now;
    if (!isQuick && intervalMs % tickMs === 0) placeTicksBetweenPolls(dueAt);
    poll(isQuick);
    // Quick polls skip some members, so they must not delay the next full poll.
    schedule(Math.min(dueAt + waitMs(), lastFullPollAt + intervalMs));
  }

  function schedule(at: number): void {
    dueAt = Math.max(at, performance.now());
    timer = setTimeout(tick, Math.max(0, dueAt - performance.now()));
  }

  function rescheduleIfSooner(): void {
    const soon = performance.now() + waitMs();
    if (timer === null || soon >= dueAt) return;
    clearTimeout(timer);
    schedule(soon);
  }

  return {
    start(): void {
      if (timer !== null) return;
      dueAt = performance.now();
      tick();
    },
    startFastPolling(trigger?: PollTrigger): void {
      adaptivePolling.startFastPolling(performance.now(), trigger);
      rescheduleIfSooner();
    },
    onReport(report: Report): void {
      adaptivePolling.onReport(report, performance.now());
      rescheduleIfSooner();
    },
    isInvolved: adaptivePolling.isInvolved,
    isFast: (): boolean => waitMs() < intervalMs,
    stop(): void {
      if (timer !== null) clearTimeout(timer);
      timer = null;
    },
  };
}
