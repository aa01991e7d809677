/**
 * Tells an ordinary start or stop, or a change requested from paws-top, from a failure. The verdict changes in both cases,
 * but a change that is *expected* opens no incident. A crash ends the expectation at once, and so does the end of the
 * requested change, or a start that has made no progress for too long.
 */
import type { ChangeEvent, EventCode, StackComponent } from '../base/events.ts';
import { sanitizeLine } from '../base/format.ts';
import { problemsOf } from '../model/finding.ts';
import type { ContainerRow, Report } from '../model/report.ts';
import { clustersIn } from './clusters.ts';
import { exitEventCode } from './container-differences.ts';
import { formatContainerLabel } from './container-rules.ts';
import { hasFailed } from './project-rules.ts';
import { restateVerdict } from './verdict-differences.ts';

/** What only the engine's events show: an exit code does not tell whether the exit was asked for. */
export type StopRequests = {
  wasSignalled(containerId: string): boolean;
  /** Whether its first signal was SIGKILL. */
  wasKilled(containerId: string): boolean;
  /** When the project's current series of stops began, in epoch ms; null if there is none. */
  stoppingSince(project: string, now: number): number | null;
};

/** A start or a stop that makes no progress for this long becomes an incident. */
const maxStallMs = 30_000;

export class StartAndStopTracker {
  readonly #stops: StopRequests;
  readonly #isChangeRunning: (at: number) => boolean;
  #previous: Report | null = null;
  /** The project has not been ok since it was last stopped, and nothing has failed. */
  #isComingUp = false;
  /** When a container's state or health last changed. */
  #progressAt = 0;
  /** When the last series of stops that included an application began. A stop of servers alone is an outage. */
  #applicationStopSince: number | null = null;
  /** The components that are not ok only because of an expected start or stop, and so have no incident. */
  readonly #excused = new Set<StackComponent>();
  /** The components whose containers the running change has affected, and those with a crash since it began. */
  readonly #changing = new Set<StackComponent>();
  readonly #crashed = new Set<StackComponent>();

  constructor(stops: StopRequests, isChangeRunning: (at: number) => boolean = () => false) {
    this.#stops = stops;
    this.#isChangeRunning = isChangeRunning;
  }

  get isComingUp(): boolean {
    return this.#isComingUp;
  }

  /** Takes each report with the events that led to it, and returns the events to log. */
  follow(report: Report, events: readonly ChangeEvent[], at: number): readonly ChangeEvent[] {
    const previous = this.#previous;
    this.#previous = report;
    if (report.project === undefined && this.#excused.size === 0) return events;

    this.#followProgress(previous, report, at);
    this.#followChange(previous, report, at);
    const marked = events.map((event) => this.#markIfExpected(event, report, at));
    const unhealthy = new Set(problemsOf(report.verdict).map(({ system }) => system));
    const overdue: ChangeEvent[] = [];
    for (const component of new Set([...this.#excused, ...unhealthy])) {
      if (unhealthy.has(component) && this.#isExpected(component, report, at)) {
        this.#excused.add(component);
        continue;
      }

      // A component that is no longer excused needs a verdict event to open its incident, unless it has one already.
      const wasExcused = this.#excused.delete(component);
      const hasEvent = marked.some((event) => isVerdictChange(event) && event.system === component);
      if (wasExcused && unhealthy.has(component) && !hasEvent) overdue.push(restateVerdict(report, component));
    }
    return [...marked, ...overdue, ...this.#listProjectEvents(previous, report, at)];
  }

  /** Updates `#progressAt`, `#applicationStopSince` and `#isComingUp` from the containers that have changed. */
  #followProgress(previous: Report | null, report: Report, at: number): void {
    const before = new Map(previous?.containers.map((row) => [row.name, row]));
    const changed = report.containers.filter(({ name, state, health }) => {
      const old = before.get(name);
      return old?.state !== state || old.health !== health;
    });
    if (changed.length > 0) this.#progressAt = at;

    const runningOrChanged = report.containers.filter((row) => row.state === 'running' || changed.includes(row));
    if (runningOrChanged.some((row) => !isServer(row) && this.#stops.wasSignalled(row.id)))
      this.#applicationStopSince = this.#stops.stoppingSince(report.stack, at);

    const isNewStart = previous?.project === undefined && report.project?.state === 'starting';
    // The user has started a service that had no container. An empty ID is that of a placeholder for a missing one.
    const hasNewServer = changed.some((row) => isServer(row) && row.id !== '' && before.get(row.name)?.isNotStarted);
    const hasGivenUp = (row: ContainerRow): boolean =>
      row.serviceState !== 'finished' && !this.#stops.wasSignalled(row.id);
    const hasLoss = changed.some(
      (row) => hasFailed(row) || (row.state === 'exited' && (isServer(row) || hasGivenUp(row))),
    );
    if (isStopped(report) || isNewStart) this.#isComingUp = true;
    else if (hasLoss || report.verdict.level === 'ok' || this.#hasStalled(at)) this.#isComingUp = false;
    else if (hasNewServer) this.#isComingUp = true;
  }

  /** Updates `#changing` and `#crashed`. A server refuses its clients as soon as it is signalled, long before it exits. */
  #followChange(previous: Report | null, report: Report, at: number): void {
    const before = new Map(previous?.containers.map((row) => [row.name, row]));
    const affected = report.containers.filter(
      ({ id, name, state }) =>
        before.get(name)?.state !== state || (state === 'running' && this.#stops.wasSignalled(id)),
    );
    // Asking reads the journal, which a quiet project can do without.
    if (affected.length + this.#changing.size === 0) return;
    if (previous === null || !this.#isChangeRunning(at)) {
      this.#changing.clear();
      this.#crashed.clear();
      return;
    }

    for (const row of affected) {
      const component = row.role === null || row.role === 'backend' ? 'containers' : row.role;
      // The applications notice the outage of a server too.
      this.#changing.add('containers');
      // A cluster's failover stays a planned incident, which measures its downtime and its lost writes.
      const servers = report.containers.filter(({ role }) => role === component);
      if (component !== 'containers' && servers.length <= clustersIn(report, component).length)
        this.#changing.add(component);

      const hasCrashed = row.state === 'exited' && !this.#isRequestedExit(exitEventCode(row.exitCode), row.id);
      if (hasCrashed || row.state === 'restarting') this.#crashed.add(component);
    }
  }

  /** A program that is told to stop may exit with any code, or outlast its grace period and be killed. */
  #isRequestedExit(code: EventCode, id: string): boolean {
    if (code !== 'container.failed' && code !== 'container.killed') return code === 'container.stopped';
    return this.#stops.wasSignalled(id) && !this.#stops.wasKilled(id);
  }

  /**
   * Lowers the event of a container to `info` if a requested change has stopped, paused or removed it. A stop by another
   * tool keeps its level, and is only marked.
   */
  lowerIfRequested<Event extends ChangeEvent>(event: Event, containerId: string, at: number): Event {
    const { code } = event;
    const isRequested = this.#isRequestedExit(code, containerId);
    const isStep = isRequested || code === 'container.paused' || code === 'container.missing';
    if (isStep && this.#isChangeRunning(at)) return { ...event, level: 'info' };
    return isRequested && event.level !== 'info' ? { ...event, isRequested } : event;
  }

  #hasStalled(at: number): boolean {
    return at - this.#progressAt > maxStallMs;
  }

  /** Whether a start, a stop or a requested change explains why this component is not ok. */
  #isExpected(component: StackComponent, report: Report, at: number): boolean {
    if (report.project === undefined) return false;
    if (component === 'engine') return this.#isEngineBusyWithTransition(report, at);
    if (this.#changing.has(component) && !this.#crashed.has(component)) return true;
    if (this.#isComingUp || report.project.state === 'stopping' || this.#isGoingDown(report, at)) return true;
    // In a running project, a server that stops or starts is an outage or a loss of redundancy.
    if (component !== 'containers' || this.#hasStalled(at)) return false;

    // Applications may come and go, as long as every problem is about one that is starting or was asked to stop.
    const inTransition = report.containers.filter((row) => this.#isInTransition(row)).map(formatContainerLabel);
    return problemsOf(report.verdict)
      .filter(({ system }) => system === 'containers')
      .every(
        ({ code, member = '', members = [member] }) =>
          (code === 'containers.starting' || code === 'containers.not-running') &&
          members.every((name) => inTransition.includes(name)),
      );
  }

  /** Docker locks a container while it starts it, which can outlast an inspection (moby daemon/start.go, containerStart). */
  #isEngineBusyWithTransition({ verdict, containers }: Report, at: number): boolean {
    const inTransition = containers.filter((row) => this.#isInTransition(row)).map(formatContainerLabel);
    const problems = problemsOf(verdict).filter(({ system }) => system === 'engine');
    return (
      problems.length > 0 &&
      !this.#hasStalled(at) &&
      problems.every(
        ({ code, member = '' }) => code === 'engine.container-not-inspected' && inTransition.includes(member),
      )
    );
  }

  /** Whether servers are being stopped together with applications, and none has failed by itself. */
  #isGoingDown({ stack, containers }: Report, at: number): boolean {
    const since = this.#stops.stoppingSince(stack, at);
    if (since === null || since !== this.#applicationStopSince) return false;

    const servers = containers.filter(isServer);
    const wasAskedToStop = ({ id }: ContainerRow): boolean => this.#stops.wasSignalled(id);
    const hasBegun = servers.some((row) => wasAskedToStop(row) || row.state === 'missing');
    return hasBegun && !servers.some((row) => hasFailed(row) && !wasAskedToStop(row));
  }

  #isInTransition({ id, state, health }: ContainerRow): boolean {
    if (state === 'running') return health === 'starting';
    return ['created', 'removing', 'dead'].includes(state) || (state === 'exited' && this.#stops.wasSignalled(id));
  }

  /** Lowers an alarming event to `info` if a start, a stop or a requested change explains it. */
  #markIfExpected(event: ChangeEvent, report: Report, at: number): ChangeEvent {
    if (event.level !== 'bad' && event.level !== 'warning') return event;
    if (event.source === 'docker') {
      const row = report.containers.find((container) => formatContainerLabel(container) === event.subject);
      return this.lowerIfRequested(event, row?.id ?? '', at);
    }

    const sourceSystem = event.source === 'paws-top' || event.source === 'k8s' ? null : event.source;
    const component = event.system ?? sourceSystem;
    // An event about the whole stack is expected only if the problems of all components are.
    const components = component === null ? problemsOf(report.verdict).map(({ system }) => system) : [component];
    const isExpected = components.length > 0 && components.every((name) => this.#isExpected(name, report, at));
    return isExpected ? { ...event, level: 'info', ...(isVerdictChange(event) && { isExpected }) } : event;
  }

  #listProjectEvents(previous: Report | null, report: Report, at: number): readonly ChangeEvent[] {
    if (previous === null || isStopped(previous) || !isStopped(report)) return [];

    const text = `the project ${sanitizeLine(report.stack)} stopped`;
    const stoppingSince = this.#stops.stoppingSince(report.stack, at) ?? at;
    return [{ source: 'paws-top', subject: null, level: 'info', code: 'monitor.project-stopped', text, stoppingSince }];
  }
}

/** Whether the container runs a monitored system. The role `backend` is the included stack's sample application. */
const isServer = ({ role, isNotStarted }: ContainerRow): boolean =>
  role !== null && role !== 'backend' && !isNotStarted;
const isStopped = ({ project }: Report): boolean => project?.state === 'stopped';
const isVerdictChange = ({ code }: ChangeEvent): boolean => code === 'verdict.changed';
