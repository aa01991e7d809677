/**
 * Tells an ordinary start or stop from a failure. The verdict changes in both cases, but a change that is *expected*
 * opens no incident. A crash ends the expectation at once, and so does a start that has made no progress for too long.
 */
import type { ChangeEvent, StackComponent } from '../base/events.ts';
import { sanitizeLine } from '../base/format.ts';
import { problemsOf } from '../model/finding.ts';
import type { ContainerRow, Report } from '../model/report.ts';
import { formatContainerLabel } from './container-rules.ts';
import { hasFailed } from './project-rules.ts';
import { restateVerdict } from './verdict-differences.ts';

/** What only the engine's events show: an exit code does not tell whether the exit was asked for. */
export type StopRequests = {
  wasSignalled(containerId: string): boolean;
  /** When the project's current series of stops began, in epoch ms; null if there is none. */
  stoppingSince(project: string, now: number): number | null;
};

const maxStallMs = 30_000;

export class StartAndStopTracker {
  readonly #stops: StopRequests;
  #previous: Report | null = null;
  /** The project has not been ok since it was last stopped, and nothing has failed. */
  #isComingUp = false;
  #progressAt = 0;
  /** The components that are not ok, and have no incident for it. */
  readonly #excused = new Set<StackComponent>();

  constructor(stops: StopRequests) {
    this.#stops = stops;
  }

  /** Takes each report with the events that led to it, and returns the events to log. */
  follow(report: Report, events: readonly ChangeEvent[], at: number): readonly ChangeEvent[] {
    const previous = this.#previous;
    this.#previous = report;
    if (report.project === undefined && this.#excused.size === 0) return events;

    this.#followProgress(previous, report, at);
    const marked = events.map((event) => this.#markIfExpected(event, report, at));
    const unhealthy = new Set(problemsOf(report.verdict).map(({ system }) => system));
    const overdue: ChangeEvent[] = [];
    for (const component of new Set([...this.#excused, ...unhealthy])) {
      if (!unhealthy.has(component)) this.#excused.delete(component);
      else if (this.#isExpected(component, report, at)) this.#excused.add(component);
      else if (this.#excused.delete(component)) overdue.push(restateVerdict(report, component));
    }

    const unreported = overdue.filter(
      ({ system }) => !marked.some((event) => isVerdictChange(event) && event.system === system),
    );
    return [...marked, ...unreported, ...this.#listProjectEvents(previous, report, at)];
  }

  #followProgress(previous: Report | null, report: Report, at: number): void {
    const before = new Map(previous?.containers.map((row) => [row.name, row]));
    const changed = report.containers.filter(({ name, state, health }) => {
      const old = before.get(name);
      return old?.state !== state || old.health !== health;
    });
    if (changed.length > 0) this.#progressAt = at;

    const isNewStart = previous?.project === undefined && report.project?.state === 'starting';
    const hasEnded = report.verdict.level === 'ok' || changed.some(hasFailed) || at - this.#progressAt > maxStallMs;
    if (isStopped(report) || isNewStart) this.#isComingUp = true;
    else if (hasEnded) this.#isComingUp = false;
  }

  #isExpected(component: StackComponent, report: Report, at: number): boolean {
    if (component === 'engine' || report.project === undefined) return false;
    if (this.#isComingUp || report.project.state === 'stopping') return true;
    // In a running project, a server that stops or starts is an outage or a loss of redundancy.
    if (component !== 'containers' || at - this.#progressAt > maxStallMs) return false;

    const inTransition = report.containers.filter((row) => this.#isInTransition(row)).map(formatContainerLabel);
    return problemsOf(report.verdict)
      .filter(({ system }) => system === 'containers')
      .every(
        ({ code, member = '', members = [member] }) =>
          (code === 'containers.starting' || code === 'containers.not-running') &&
          members.every((name) => inTransition.includes(name)),
      );
  }

  #isInTransition({ id, state, health }: ContainerRow): boolean {
    if (state === 'running') return health === 'starting';
    return state === 'created' || (['exited', 'removing', 'dead'].includes(state) && this.#stops.wasSignalled(id));
  }

  #markIfExpected(event: ChangeEvent, report: Report, at: number): ChangeEvent {
    const isWorsening = isVerdictChange(event) && event.fact?.value !== 'ok';
    if (!isWorsening || event.system == null || !this.#isExpected(event.system, report, at)) return event;
    return { ...event, level: 'info', isExpected: true };
  }

  #listProjectEvents(previous: Report | null, report: Report, at: number): readonly ChangeEvent[] {
    if (previous === null || isStopped(previous) || !isStopped(report)) return [];

    const text = `the project ${sanitizeLine(report.stack)} stopped`;
    const stoppingSince = this.#stops.stoppingSince(report.stack, at) ?? at;
    return [{ source: 'paws-top', subject: null, level: 'info', code: 'monitor.project-stopped', text, stoppingSince }];
  }
}

const isStopped = ({ project }: Report): boolean => project?.state === 'stopped';
const isVerdictChange = ({ code }: ChangeEvent): boolean => code === 'verdict.changed';
