/**
 * The monitor ties this folder together. It follows the engine's containers, discovers the members among them, polls
 * those, and publishes each snapshot with its report and the timeline. types.ts documents its public methods.
 *
 * The main path is `#pollOnSchedule`, `#pollRound`, `#publish`, and `#assessAndPublish`.
 */
import { ignoreError } from '../base/debug.ts';
import { toProblem } from '../base/errors.ts';
import type { EventInput } from '../base/events.ts';
import { formatElapsed } from '../base/format.ts';
import { containError, reportIfBug, reportInternalError } from '../base/internal-errors.ts';
import type { ProjectCommand } from '../base/project-command.ts';
import { failIfHung } from '../base/timeout.ts';
import { latencyMultiplier, timeoutMultiplier } from '../base/timeout-multiplier.ts';
import { compareByName, isCutOff, type Member } from '../base/topology.ts';
import { pause, setCancellableTimeout, startCountdown } from '../base/wait.ts';
import type { DiscoveredStack } from '../model/access.ts';
import type { MembersBySystem } from '../model/by-system.ts';
import type { WatchStatus } from '../model/compose-watch.ts';
import type { Report } from '../model/report.ts';
import type { Snapshot, UnhealedFault } from '../model/snapshot.ts';
import type { StackState } from '../model/view.ts';
import type { ContainerEvent } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { assessSnapshot } from '../stack/assess.ts';
import { discountCutOffMembers, listCutOffMembers } from '../stack/cut-off-members.ts';
import { type DiffBaseline, eventsBetween } from '../stack/differences.ts';
import type { StartAndStopTracker } from '../stack/start-and-stop.ts';
import { toUnassessedState } from '../stack/unassessed.ts';
import { buildRecordBySystem, systemNames } from '../systems/by-system.ts';
import {
  createPollScheduler,
  type PollTrigger,
  reportFingerprint,
  triggerOfContainerEvents,
  triggerOfEvents,
} from './adaptive-polling.ts';
import { createMonitorEventAttributor } from './attribution.ts';
import { createDeferredCall } from './deferred-call.ts';
import { DiscoveryFollower } from './discovery-follower.ts';
import { createShutdownTracker } from './engine-times.ts';
import { createEventLog, createRequestTimeLookup, type PastIncidentLookup } from './event-log.ts';
import { restrictAccessToCluster, selectClusterInSnapshot } from './focus.ts';
import { createHeartbeatController } from './heartbeat.ts';
import { createMetricHistory } from './history.ts';
import { createIdlePolling, type PollKind } from './idle-polling.ts';
import { isContainerUp, MemberPollers } from './members/members.ts';
import { createTunnelProblemCheck } from './members/poller.ts';
import { describeDiscoveredStack } from './merge-discovery.ts';
import { type PlatformWatcher, watchPlatform } from './platform-watch.ts';
import { createPushReceiver } from './pushes.ts';
import { createSnapshotHistory } from './recording/snapshot-history.ts';
import { createResourceUsageTracker, type SamplePurpose } from './resource-usage.ts';
import { createStore } from './store.ts';
import { createStrandedClientTracker } from './stranded.ts';
import { Supervisor } from './supervisor.ts';
import type { CreateInspector, Inspector, Monitor, MonitorOptions } from './types.ts';

/** A poll round waits at most this long before it publishes, so a slow or hung member cannot hold up the others. */
const roundDeadlineMs = 250;
/** Responses that miss their round's deadline are collected for this long, and then published together. */
const latePublishDelayMs = 100;
/** Before a member counts as overdue, a process that was starved of CPU gets this long to read waiting answers. */
const overdueCountdownMs = 400;
/** The time over which a fresh report measures the CPU usage of a container that is not on the screen. */
const hiddenUsageSampleMs = 40;
/** The names under which the supervisor tracks the two tasks that `refresh` depends on. */
const pollTask = 'poll the members';
const assessTask = 'assess the stack';

export function createMonitor(options: MonitorOptions): Monitor {
  const monitor = new StackMonitor(options);
  // Callers pass these functions unbound, so they do not get the instance itself.
  return {
    store: monitor.store,
    past: monitor.past,
    start: () => monitor.start(),
    refresh: (refreshOptions) => monitor.refresh(refreshOptions),
    sendTestWrites: () => monitor.sendTestWrites(),
    inspect: () => monitor.inspect(),
    makeFreshReport: ({ isReadOnly }) => monitor.makeFreshReport(isReadOnly),
    followLogs: monitor.inspector.followLogs,
    readPlatform: () => monitor.readPlatform(),
    listProjectCommands: () => monitor.listProjectCommands(),
    readFolder: () => monitor.readFolder(),
    readOtherFolder: () => monitor.readOtherFolder(),
    slowDownWhen: monitor.idle.slowDownWhen,
    sampleOnly: (names) => monitor.sampleOnly(names),
    restartUsageRates: () => monitor.restartUsageRates(),
    setWatchStatus: (status) => monitor.setWatchStatus(status),
    addEvent: (event) => monitor.addEvent(event),
    addPastEvents: (events, incidentsAmong) => monitor.addPastEvents(events, incidentsAmong),
    suspend: () => monitor.suspend(),
    stop: () => monitor.stop(),
  };
}

/**
 * Polls the members that discovery finds, and publishes snapshots. A poll is `full`, `partial` (it skips some probes
 * while the stack is healthy) or `quick` (an extra poll of the systems that are involved in a failure). Systems may also
 * push events between polls.
 */
class StackMonitor {
  readonly store = createStore();
  readonly past = createSnapshotHistory();
  readonly idle: ReturnType<typeof createIdlePolling>;
  readonly inspector: Inspector;

  readonly #options: MonitorOptions;
  readonly #log = createEventLog();
  readonly #discovery: DiscoveryFollower;
  readonly #members: MemberPollers;
  readonly #history: ReturnType<typeof createMetricHistory>;
  readonly #scheduler: ReturnType<typeof createPollScheduler>;
  readonly #pushes: ReturnType<typeof createPushReceiver>;
  readonly #heartbeat: ReturnType<typeof createHeartbeatController>;
  readonly #usage: ReturnType<typeof createResourceUsageTracker>;
  readonly #shutdowns: ReturnType<typeof createShutdownTracker>;
  readonly #attributor: ReturnType<typeof createMonitorEventAttributor>;
  readonly #stranded: ReturnType<typeof createStrandedClientTracker>;
  /** Late responses arrive in bursts when the machine is busy, so publish them together. */
  readonly #publishLate = createDeferredCall(() => this.#publish([]));
  readonly #supervisor = new Supervisor(() => this.#publishLate.schedule(latePublishDelayMs));
  readonly #tunnelProblemOf = createTunnelProblemCheck(() => ({
    view: this.#watch?.view,
    containers: this.#discovery.containers,
  }));
  readonly #getState = () => ({
    ...this.#watch,
    discovered: this.#discovery.stack,
    snapshot: this.store.get()?.snapshot,
  });

  /** Keeps a project's ordinary start or stop from becoming an incident. It is loaded only if there is a project. */
  #startAndStop: StartAndStopTracker | null = null;
  /** The faults that the journal lists as not yet undone. */
  #unhealed: readonly UnhealedFault[] = [];
  #composeWatchStatus: WatchStatus | null = null;
  /** The containers whose resource usage is read; null for all. */
  #sampledContainers: ReadonlySet<string> | null = null;
  /** The state with which the next report is compared to find the timeline's events. */
  #diffBaseline: DiffBaseline | null = null;
  /** The last report without its metrics, to recognize a quick poll that found nothing. Empty unless polling fast. */
  #fingerprint = '';
  #cancelOverdueCheck = () => {};
  #isStarted = false;
  /** Counts the fresh reports that are waiting for a discovery or a poll, which may then reuse no earlier answer. */
  #thoroughRequests = 0;
  /** Counts the suspensions (Ctrl+Z) after which no poll has ended yet. Nothing is published while there is one. */
  #unpolledSuspensions = 0;
  /** Counts the suspensions after which no whole inspection has run yet. */
  #uninspectedSuspensions = 0;
  /** True once every member has been polled. From then on, each state change is logged as an event. */
  #isFirstPollDone = false;
  /** Follows the engine's containers. Null before the first `start` or `refresh`, and after `stop`. */
  #watch: PlatformWatcher | null = null;

  constructor(options: MonitorOptions) {
    const { openProbe, loadSubscriptions = null, intervalMs, timeoutMs, now } = options;
    const emit = (event: EventInput): void => this.addEvent(event);
    this.#options = options;
    this.#discovery = this.#createDiscoveryFollower();
    this.#history = createMetricHistory(intervalMs);
    this.idle = createIdlePolling(intervalMs, now);
    this.#scheduler = createPollScheduler(intervalMs, (isQuick) => this.#pollOnSchedule(isQuick), options.mayPollFast);
    this.#pushes = createPushReceiver(loadSubscriptions, (pushed) => this.#onPushedEvents(pushed), now);

    const tunnelProblemOf = this.#tunnelProblemOf;
    this.#heartbeat = createHeartbeatController(options.heartbeat ?? null, emit, tunnelProblemOf);
    this.#members = new MemberPollers({
      openProbe,
      timeoutMs,
      now,
      tunnelProblemOf,
      skippedTime: this.idle.skippedTime,
      pollsOnSchedule: () => this.#isStarted,
      hintsFor: ({ container }) => ({
        wasSignalled: this.#shutdowns.wasSignalled(this.#discovery.containers.get(container)?.id),
        ...this.#readHints(),
      }),
    });
    this.#usage = createResourceUsageTracker(now, this.idle.skippedTime);

    this.#shutdowns = createShutdownTracker((container) => this.#members.pollContainer(container));
    this.#attributor = createMonitorEventAttributor({
      findInitiator: options.findInitiator ?? (() => null),
      shutdowns: this.#shutdowns,
      containers: () => this.#discovery.containers,
      log: () => this.#log.events,
      engine: () => this.#watch?.view,
    });

    const getState = this.#getState;
    this.#stranded = createStrandedClientTracker(getState, emit);
    this.inspector = loadInspectorLazily(options, { getState, onEvidence: () => this.#publish([]), emit, now });
  }

  start(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    const firstDiscovery = this.#openWatch().firstListing.then(() => this.#discovery.running);
    void firstDiscovery.then(() => this.#watch !== null && this.#scheduler.start());
  }

  async refresh(refreshOptions: Parameters<Monitor['refresh']>[0]): Promise<void> {
    await this.#openWatch().firstListing;
    if (refreshOptions?.rediscovers) this.#discovery.rediscover();
    if (!refreshOptions?.membersOnly) {
      await this.#openWatch().resync();
      await this.#discovery.running;
    }

    const hasEarlierPolls = this.#members.isAnyPollPending();
    await Promise.all([this.#members.waitForPendingPolls(), this.#pollInFull()]);
    // The round has published the answers that came in time.
    if (hasEarlierPolls || this.#publishLate.isScheduled()) this.#publish([]);
    this.#checkFirstPollDone();
    // The caller may be about to change the stack, and must not take an earlier state for the current one.
    this.#supervisor.assertWorking([pollTask, assessTask]);
  }

  async inspect(): Promise<void> {
    await Promise.all([this.inspector.inspect(), this.#discovery.comparing]);
  }

  async sendTestWrites(): Promise<void> {
    await this.#heartbeat.sendTestWrites(this.store.get()?.report ?? null, this.#options.cluster);
    await this.#stranded.waitForSample();
    this.#publish([]);
  }

  async makeFreshReport(isReadOnly: boolean): Promise<Report | null> {
    this.#thoroughRequests += 1;
    const isPolled = await this.#pollThoroughly().finally(() => {
      this.#thoroughRequests -= 1;
    });
    const discovered = this.#discovery.stack;
    if (!isPolled || discovered === null) return null;

    const { inspectAfresh } = await import('./fresh-report.ts');
    const stack = {
      store: this.store,
      discovered,
      getState: this.#getState,
      tunnelProblemOf: this.#tunnelProblemOf,
      takeSnapshot: () => ({ ...this.#takeSnapshot(this.#options.now()), ...this.#supervisor.read() }),
    };
    return inspectAfresh(stack, this.#options, isReadOnly);
  }

  /** Returns whether the engine and every running member have answered a request that was sent after the call. */
  async #pollThoroughly(): Promise<boolean> {
    const watch = this.#watch;
    const hasEveryAnswer = (): boolean =>
      this.#unpolledSuspensions === 0 && this.#members.haveAllSucceeded((member) => this.#isPresent(member));
    if (!watch?.platform || !this.#isFirstPollDone || !hasEveryAnswer()) return false;

    const [isEngineUp] = await Promise.all([watch.catchUp(), this.#sampleHiddenContainers(watch.platform)]);
    if (!isEngineUp) return false;
    this.#discovery.rediscover();
    await this.#discovery.running;
    await Promise.all([this.#discovery.comparing, this.#members.waitForPendingPolls()]);
    await this.refresh({ membersOnly: true });
    return hasEveryAnswer();
  }

  /** Measures the usage of the containers that `sampleOnly` leaves out, which takes two samples. */
  async #sampleHiddenContainers(platform: Platform): Promise<void> {
    const isHidden = (name: string): boolean => this.#discovery.containers.has(name) && !this.#isSampled(name);
    const details = this.#watch?.details ?? [];
    if (!details.some(({ container }) => container.state === 'running' && isHidden(container.name))) return;
    await this.#usage.sample(platform, details, isHidden, 'baseline');
    await pause(hiddenUsageSampleMs);
    await this.#usage.sample(platform, details, isHidden, 'reading');
  }

  readPlatform(): PlatformWatcher | null {
    return this.#watch;
  }

  listProjectCommands(): readonly ProjectCommand[] {
    return this.#discovery.stack?.commands ?? [];
  }

  readFolder(): string | null {
    return this.#discovery.stack?.folder ?? null;
  }

  readOtherFolder(): string | null {
    return this.#discovery.stack?.otherFolder ?? null;
  }

  sampleOnly(names: ReadonlySet<string> | null): void {
    this.#sampledContainers = names;
  }

  restartUsageRates(): void {
    const platform = this.#watch?.platform;
    if (platform) void this.#sampleUsage(platform, 'baseline');
  }

  setWatchStatus(status: WatchStatus): void {
    this.#composeWatchStatus = status;
    this.#publish([]);
  }

  addEvent(event: EventInput): void {
    this.#log.add([event], this.#options.now());
    if (this.#watch !== null) this.#startFastPolling(triggerOfEvents([event]));
    this.#publish([]);
  }

  addPastEvents(events: readonly EventInput[], incidentsAmong?: PastIncidentLookup): void {
    this.#log.addPastEvents(events, this.#options.now(), incidentsAmong);
    this.#publish([]);
  }

  suspend(): () => void {
    if (this.#watch === null) return () => {};

    const suspendedAt = this.#options.now();
    this.#unpolledSuspensions += 1;
    this.#scheduler.stop();
    this.#heartbeat.pause();
    this.#members.close();
    this.store.publish(null);
    return () => void this.#resume(suspendedAt);
  }

  async #resume(suspendedAt: number): Promise<void> {
    if (this.#watch === null) return; // already stopped

    this.#uninspectedSuspensions += 1;
    const durationMs = this.#options.now() - suspendedAt;
    // A discovery may have opened pollers just before the process stopped.
    this.#members.close();
    this.#members.update(this.#discovery.stack?.access ?? []);
    await this.refresh({}).catch(ignoreError('poll after a suspension')); // the verdict names an internal error
    this.#unpolledSuspensions -= 1;
    this.addEvent(createSuspensionEvent(this.#options.now(), durationMs));
    if (this.#unpolledSuspensions === 0 && this.#watch !== null) this.#scheduler.start();

    const inspect = () => this.inspector.inspect().catch(ignoreError('inspect after a suspension'));
    // The first call may only wait for an inspection that the suspension has interrupted.
    await inspect();
    await inspect();
    this.#uninspectedSuspensions -= 1;
    this.#publish([]);
  }

  async stop(): Promise<void> {
    for (const part of [this.#scheduler, this.#discovery, this.#stranded, this.inspector, this.#publishLate])
      part.stop();
    this.#cancelOverdueCheck();
    this.#watch?.stop();
    this.#watch = null;
    this.#pushes.close();
    this.#members.close();
    await Promise.all([this.#heartbeat.close(), this.#members.seenLinks.archive?.flush()]);
  }

  #openWatch(): PlatformWatcher {
    this.#watch ??= watchPlatform({
      connect: this.#options.connect,
      now: this.#options.now,
      onChange: (events) => {
        if (this.#watch?.view.state !== 'connected') this.#shutdowns.forgetSignals();
        this.#supervisor.run('follow the containers', () => this.#discovery.follow(events));
      },
      onEvent: (event) => containError("log a container's event", () => this.#onContainerEvent(event)),
    });
    return this.#watch;
  }

  #readHints(): { readonly isThorough: boolean; readonly isIdle: boolean } {
    return { isThorough: this.#thoroughRequests > 0, isIdle: this.idle.isIdle() };
  }

  #createDiscoveryFollower(): DiscoveryFollower {
    return new DiscoveryFollower(this.#options, this.#supervisor, {
      readWatch: () => this.#watch,
      isHealthy: () => this.store.get()?.report.verdict.level === 'ok',
      readHints: () => this.#readHints(),
      prepare: async ({ topology }) => {
        if (topology.project !== undefined) await this.#loadStartAndStop();
        if (topology.members.length > 1) await this.#loadLinkArchive();
      },
      onDiscovered: (discovered, current) => this.#followMembers(discovered, current),
      onContainerStates: (events) => this.#publishStackChange(events),
      onChange: (events) => {
        this.#publishStackChange(events);
        const hasContainerReturned = events.some(({ type }) =>
          ['started', 'resumed', 'network-connected'].includes(type),
        );
        if (hasContainerReturned) void this.#pollInFull();
      },
    });
  }

  #publishStackChange(events: readonly ContainerEvent[]): void {
    this.#startFastPolling(triggerOfContainerEvents(events, this.#discovery.stack?.topology));
    this.#publish(events);
  }

  /** Passes a discovery result to the parts that connect to members. Only `current` includes the missing members. */
  #followMembers(discovered: DiscoveredStack, current: DiscoveredStack): void {
    this.#usage.keepOnly(new Set(current.topology.containers.map(({ id }) => id)));
    this.#members.update(current.access);
    this.#members.seenLinks.restore(current.topology.members, this.#discovery.containers);

    const selected = restrictAccessToCluster(discovered, this.#options.cluster);
    // What a member without its network announces, such as the loss of every peer, is true only for itself.
    const cutOff = current.topology.containers.filter(isCutOff).map(({ name }) => name);
    this.#pushes.follow(selected.access.filter(({ member }) => !cutOff.includes(member.container)));
    this.#heartbeat.follow(discovered, selected);
  }

  async #loadStartAndStop(): Promise<void> {
    if (!this.#options.followsProject || this.#startAndStop !== null) return;
    const { StartAndStopTracker } = await import('../stack/start-and-stop.ts');
    this.#startAndStop = new StartAndStopTracker(this.#shutdowns, this.#options.isChangeRunning);
  }

  /** Loads what earlier runs have saved about which members replicated from which. */
  async #loadLinkArchive(): Promise<void> {
    this.#members.seenLinks.archive ??= (await this.#options.loadLinkArchive?.()) ?? null;
  }

  /**
   * Whether the whole project is being stopped: every running container has been signalled. A single signalled
   * container could be one server's stop, so it takes two, unless the last snapshot was already stopping.
   */
  #isProjectStopping(): boolean {
    const { project, containers = [] } = this.#discovery.stack?.topology ?? {};
    if (this.#startAndStop === null || project === undefined) return false;

    const signalled = containers.filter(({ id }) => this.#shutdowns.wasSignalled(id));
    const running = containers.filter(isContainerUp);
    const hasBegun = signalled.length > 1 || this.store.get()?.snapshot.isStopping === true;
    return hasBegun && running.length > 0 && running.every((container) => signalled.includes(container));
  }

  #readUninspectedContainers(): Pick<Snapshot, 'uninspected'> {
    if (this.#watch?.view.state !== 'connected') return {};
    const uninspected = this.#watch.uninspected
      .filter(({ container }) => this.#discovery.containers.get(container.name)?.id === container.id)
      .map(({ container, failure, detailsAt }) => ({ container: container.name, problem: failure, detailsAt }));
    return uninspected.length === 0 ? {} : { uninspected };
  }

  /** Leaves out what a fresh report replaces or omits: the results of inspections, test writes and Compose's watch. */
  #takeSnapshot(at: number): Snapshot {
    const topology = this.#discovery.stack?.topology;
    const expectedIntervalMs = this.#options.intervalMs * timeoutMultiplier();
    const view = this.#watch?.view ?? { state: 'reconnecting' as const, version: null, since: at, problem: null };

    return {
      schema: 1,
      at,
      intervalMs: this.idle.intervalMs(),
      engine: this.#discovery.error === null ? view : { ...view, problem: toProblem(this.#discovery.error) },
      ...describeDiscoveredStack(this.#discovery.stack),
      containers: this.#usage.withUsage(topology?.containers ?? [], at, expectedIntervalMs).sort(compareByName),
      ...buildRecordBySystem<MembersBySystem>((name) =>
        this.#members.read(name, topology?.members ?? [], at, expectedIntervalMs, this.#discovery.containers),
      ),
      ...(this.#isProjectStopping() && { isStopping: true }),
      ...this.#readUninspectedContainers(),
      ...this.#stranded.read(),
      ...(this.#unhealed.length === 0 ? {} : { unhealed: this.#unhealed }),
    };
  }

  /**
   * Publishes the current state. `events` are the engine events that led to it, if any; they give the logged changes
   * their exact times. A quick poll is published only if more than metrics changed.
   */
  #publish(events: readonly ContainerEvent[], kind: PollKind = 'full'): void {
    if (this.#watch === null) return; // already stopped
    if (this.#unpolledSuspensions > 0) return;
    // A partial or quick poll may end up not being published.
    if (kind === 'full') this.#publishLate.stop();
    const at = this.#options.now();
    const hasFailed = this.#supervisor.run(assessTask, () => this.#assessAndPublish(events, kind, at)) === null;
    if (hasFailed) this.#publishUnassessed(at);
  }

  #assessAndPublish(events: readonly ContainerEvent[], kind: PollKind, at: number): void {
    const observed = {
      ...this.#takeSnapshot(at),
      ...(this.#composeWatchStatus !== null && { watch: this.#composeWatchStatus }),
      ...this.#heartbeat.read(),
      ...this.inspector.read(),
      // An earlier failure of this very task is left out, because it is over if this snapshot gets published.
      ...this.#supervisor.read(assessTask),
    };
    const current = selectClusterInSnapshot(this.#options.cluster, discountCutOffMembers(observed));
    this.#members.seenLinks.record(current);
    const report = assessSnapshot(current);
    if (kind === 'partial') {
      // If a partial poll finds a change, poll in full instead of publishing it. The older responses of the skipped
      // probes could suggest a wrong cause or a false lag.
      const isStillQuiet = report.verdict.level === 'ok' && this.#members.areSkippedReplicasReported(current);
      if (!isStillQuiet) return void this.#pollInFull();
    }

    const previousEvents = this.#log.events;
    if (this.#isFirstPollDone) this.#followChanges({ snapshot: current, report }, events, at);
    this.#scheduleOverdueCheck(at);

    const previousFingerprint = this.#fingerprint;
    this.#fingerprint = this.#scheduler.isFast() ? reportFingerprint(report) : '';
    const isUnchanged = this.#fingerprint === previousFingerprint && this.#log.events === previousEvents;
    if (kind === 'quick' && isUnchanged) return;

    containError('keep the history', () => {
      if (this.#options.keepsMetrics !== false) this.#history.record(report, at, this.store.get()?.snapshot.intervalMs);
      if (this.#options.keepsSnapshots === true) this.past.keep(current, report);
    });
    const isIdle = this.idle.isIdle() && report.verdict.level === 'ok';
    this.store.publish({
      snapshot: current,
      report,
      events: this.#log.events,
      incidents: this.#log.incidents,
      history: this.#history,
      isIdle,
      awaitsInspection: this.#awaitsInspection(current),
      isComingUp: this.#startAndStop?.isComingUp === true,
    });
  }

  /** After an internal error in the assessment, publishes the last state with every verdict set to unknown. */
  #publishUnassessed(at: number): void {
    const state = toUnassessedState(this.store.get(), this.#supervisor.read().internalErrors ?? [], at);
    if (this.#isFirstPollDone) this.#logChanges(state, [], at);
    this.store.publish({ ...state, events: this.#log.events, incidents: this.#log.incidents, history: this.#history });
  }

  /** Whether inspections run on a schedule, and none has ended since the start or the last suspension. */
  #awaitsInspection({ evidence }: Snapshot): boolean {
    return (
      this.#options.inspector?.isContinuous === true && (evidence === undefined || this.#uninspectedSuspensions > 0)
    );
  }

  /** Logs what changed since the previous report, and passes the new one to the parts that depend on it. */
  #followChanges(state: StackState, events: readonly ContainerEvent[], at: number): void {
    const { snapshot, report } = state;
    this.#logChanges(state, events, at);
    this.#supervisor.run('send test writes', () => this.#heartbeat.updateTargets(report, snapshot));
    containError('adjust the poll interval', () => this.#scheduler.onReport(report));
    this.#supervisor.run('look for stranded clients', () => this.#stranded.follow(report, snapshot));
    this.#supervisor.run('prepare the inspection', () => this.inspector.follow(state));
  }

  #logChanges({ snapshot, report }: StackState, events: readonly ContainerEvent[], at: number): void {
    this.#supervisor.run('update the timeline', () => {
      const awaitsInspection = this.#awaitsInspection(snapshot);
      const changes = eventsBetween(this.#diffBaseline, report, at, { awaitsInspection });
      const judged = this.#startAndStop?.follow(report, changes.events, at) ?? changes.events;
      const attributed = judged.map((event) => this.#attributor.attributeContainerEvent({ ...event, at }, events));
      this.#log.add(attributed, at, createRequestTimeLookup(snapshot));
      this.#diffBaseline = changes.known;
    });
  }

  /** Schedules an update for the moment a silent member times out, instead of waiting for the next poll. */
  #scheduleOverdueCheck(at: number): void {
    this.#cancelOverdueCheck();
    const overdueAt = this.#isStarted
      ? this.#members.nextOverdueAt(at, this.#options.intervalMs * timeoutMultiplier())
      : null;
    if (overdueAt === null) return;

    // A countdown, unlike a timer, slows down while the process is starved of CPU. But it wakes the process ten times
    // a second, so it covers only the end of the wait.
    const countdownMs = Math.min(overdueAt - at, overdueCountdownMs);
    this.#cancelOverdueCheck = setCancellableTimeout(overdueAt - at - countdownMs, () => {
      this.#cancelOverdueCheck = startCountdown(countdownMs, () => this.#publish([]));
    });
  }

  /** A quick poll bypasses the supervisor: it leaves out some members, so its success must not clear a failure. */
  #pollOnSchedule(isQuick: boolean): void {
    if (isQuick) this.#pollRound('quick').catch((error: unknown) => reportInternalError(pollTask, error));
    else void this.#supervisor.runAsync(pollTask, () => this.#pollUnlessIdle());
  }

  #pollInFull(): Promise<void> {
    return this.#supervisor.runAsync(pollTask, () => this.#pollRound('full'));
  }

  async #pollUnlessIdle(): Promise<void> {
    const published = this.store.get();
    const kind = this.idle.nextPoll(published, this.#members);
    if (kind === null) {
      // This poll is skipped.
      this.#scheduleOverdueCheck(this.#options.now());
      return;
    }

    if (kind === 'partial' && published !== null) this.#members.updateReportedReplicas(published.snapshot);
    await this.#pollRound(kind);
  }

  /** Polls the members, and publishes when all have responded or on timeout. */
  async #pollRound(kind: PollKind): Promise<void> {
    const isQuick = kind === 'quick';
    // A quick poll asks only the members, so it does not use the platform.
    const platform = isQuick ? null : this.#watch?.platform;
    let isRoundOver = false;
    // If the engine is what has failed, a ping finds that out before the silent member is blamed.
    if (!isQuick && this.#members.isTunnelSilent()) this.#watch?.pingNow();

    const isDue = (member: Member): boolean => {
      if (this.#hasAnsweredWhileCutOff(member.system, member.name)) return false;
      return (!isQuick || this.#scheduler.isInvolved(member.system)) && this.#isPresent(member);
    };
    // Responses within the deadline are published together below. Only later ones need a publication of their own.
    const onResponse = (): void => {
      if (!isRoundOver) return;
      if (kind === 'partial') this.#publish([], kind);
      else this.#publishLate.schedule(latePublishDelayMs);
    };
    const sampled = platform ? this.#sampleUsage(platform, 'reading') : null;
    const polled = this.#members.poll(isDue, onResponse, kind);
    polled.catch(() => {}); // reported where it is awaited below

    const stack = this.#discovery.stack?.topology.stack;
    if (platform && stack) await this.#readUnhealed(stack, platform);

    const answered = new AbortController();
    const deadline = pause(roundDeadlineMs * latencyMultiplier(), answered.signal);
    await Promise.race([Promise.all([polled, sampled]), deadline]).finally(() => answered.abort());
    this.#isFirstPollDone ||= this.#hasPolledEveryMember();
    this.#publish([], kind);
    isRoundOver = true;
    await polled.then(() => this.#checkFirstPollDone());
  }

  /** A member that is known only by its address has an empty container name. */
  #isPresent({ container }: Member): boolean {
    return container === '' || isContainerUp(this.#discovery.containers.get(container));
  }

  #isSampled(name: string): boolean {
    return this.#discovery.containers.has(name) && this.#sampledContainers?.has(name) !== false;
  }

  /**
   * A member that is cut off from its network is polled only until it has answered once, which tells its role. Further
   * answers would keep its reading fresh, and so hide for how long its clients have been without it.
   */
  #hasAnsweredWhileCutOff(system: Member['system'], name: string): boolean {
    const snapshot = this.store.get()?.snapshot;
    const cutOff = snapshot === undefined ? [] : listCutOffMembers(snapshot, system);
    return cutOff.some((member) => member.name === name && member.reading.value !== null);
  }

  async #readUnhealed(stack: string, { address }: Platform): Promise<void> {
    const { readUnhealed } = this.#options;
    if (readUnhealed === undefined) return;
    await this.#supervisor.runAsync('read the journal', async () => {
      this.#unhealed = await failIfHung(readUnhealed(stack, address), 'the read');
    });
  }

  /** Starts reading the containers' resource usage. Returns null while the engine is disconnected. */
  #sampleUsage(platform: Platform, purpose: SamplePurpose): Promise<unknown> | null {
    if (this.#watch?.view.state !== 'connected') return null;

    // Sampling errors are ignored, because the engine watch reports a lost connection.
    const sampling = this.#usage.sample(platform, this.#watch.details, (name) => this.#isSampled(name), purpose);
    return sampling.catch((error: unknown) => reportIfBug('read the resource usage', error));
  }

  #hasPolledEveryMember(): boolean {
    return this.#watch?.view.state === 'connected' && !this.#members.isAnyFirstPollPending();
  }

  #checkFirstPollDone(): void {
    if (this.#isFirstPollDone || !this.#hasPolledEveryMember()) return;
    this.#isFirstPollDone = true;
    this.#publish([]);
  }

  /** Logs each container event as it arrives, because inspecting would show two exits in quick succession as one. */
  #onContainerEvent(event: ContainerEvent): void {
    this.#shutdowns.record([event]);
    const change = this.#isFirstPollDone ? this.#attributor.toTimelineEvent(event) : null;
    if (change === null) return;
    const now = this.#options.now();
    this.#log.add([this.#startAndStop?.lowerIfRequested(change, event.containerId, now) ?? change], now);
  }

  #onPushedEvents(pushed: readonly EventInput[]): void {
    if (this.#watch === null) return;
    this.#log.add(pushed.map(this.#attributor.attributePushedEvent), this.#options.now());
    this.#startFastPolling(triggerOfEvents(pushed));
    this.#publish([]);
  }

  /** Switches to fast polling, so that the next changes are timed accurately. */
  #startFastPolling(trigger: PollTrigger | null): void {
    if (trigger === null) return;
    this.#scheduler.startFastPolling(trigger);
    this.#pushes.checkNow();
  }
}

function createSuspensionEvent(at: number, durationMs: number): EventInput {
  const text = `paws-top was suspended for ${formatElapsed(durationMs)}; the events of that time may be missing or late`;
  // The heartbeat starts afresh after a suspension. Resetting its facts keeps the event log from dropping the next
  // failed write as a duplicate of one from before the suspension.
  const implies = systemNames.map((system) => ({ topic: `${system}.writable`, value: null }));
  return { at, source: 'paws-top', subject: null, level: 'info', code: 'monitor.suspended', text, implies };
}

/** Returns an inspector that loads the real one when it is first needed, so that it does not delay the first frame. */
function loadInspectorLazily(
  { inspector: options }: MonitorOptions,
  dependencies: Omit<Parameters<CreateInspector>[0], 'isContinuous'>,
): Inspector {
  let loading: Promise<void> | undefined;
  let loaded: Inspector | null = null;
  let loadFailure: { readonly error: unknown } | null = null;
  let latest: StackState | null = null;
  let isStopped = false;

  function load(): Promise<void> | undefined {
    loading ??= options?.load().then((create) => {
      if (isStopped) return;
      loaded = create({ ...dependencies, isContinuous: options.isContinuous });
      if (latest !== null) loaded.follow(latest);
    });
    return loading;
  }

  function onLoadError(error: unknown): void {
    loadFailure = { error };
    if (loaded === null) loading = undefined; // the next call tries again
  }

  return {
    follow(state) {
      latest = state;
      if (loaded !== null) return loaded.follow(state);
      if (options?.isContinuous) load()?.catch(onLoadError);
      // The supervisor catches this, and keeps the verdict from being ok until the inspector has loaded.
      if (loadFailure !== null) throw loadFailure.error;
    },
    async inspect() {
      await load();
      await loaded?.inspect();
    },
    followLogs: (ids) => loaded?.followLogs(ids) ?? new Map(),
    read: () => loaded?.read() ?? {},
    stop() {
      isStopped = true;
      loaded?.stop();
    },
  };
}
