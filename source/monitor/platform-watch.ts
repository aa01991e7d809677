import { debug, logIgnoredError } from '../base/debug.ts';
import { fallbackOnStackError, StackError, toProblem } from '../base/errors.ts';
import { reportIfBug, restartOnError } from '../base/internal-errors.ts';
import { shortenToTick } from '../base/tick.ts';
import { pause } from '../base/wait.ts';
import type { PlatformConnectionStatus } from '../model/snapshot.ts';
import type { ContainerDetails, ContainerEvent, ListedContainer, UninspectedContainer } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { isInspected, userCapabilities } from '../platform/platform.ts';
import { applyContainerEvent, sigkillToExitEvent } from './engine-times.ts';

/** Keeps the list of the engine's containers up to date by following the engine's event stream. */
export type PlatformWatcher = {
  readonly platform: Platform | null;
  /** The state of the connection to the engine, as snapshots show it. */
  readonly view: PlatformConnectionStatus;
  /** The result of each container's last successful inspection. */
  readonly details: readonly ContainerDetails[];
  /** The containers whose last inspection failed. */
  readonly uninspected: readonly FailedInspection[];
  /** Retries the inspection of containers that could not be inspected when they changed. */
  resync(): Promise<void>;
  /** Asks the engine for changes that no event has reported, and inspects those containers. False if it does not answer. */
  catchUp(): Promise<boolean>;
  /** Pings the engine immediately. Call it when requests that go through the engine fail. */
  pingNow(): void;
  /** Resolves after the first complete container listing, or the first failure to get one. */
  readonly firstListing: Promise<void>;
  stop(): void;
};

/** `detailsAt` is when the container was last inspected successfully, in epoch ms; null if it never was. */
export type FailedInspection = UninspectedContainer & { readonly detailsAt: number | null };

export type PlatformWatcherOptions = {
  readonly connect: () => Promise<Platform>;
  readonly now: () => number;
  /**
   * Called with the events that may have changed a container: once when they are applied optimistically, and again after
   * the containers are inspected. The list is empty after a full resync or a lost connection.
   */
  readonly onChange: (events: readonly ContainerEvent[]) => void;
  /** Called with each event on arrival, before any inspection. All event times are converted to the local clock. */
  readonly onEvent?: (event: ContainerEvent) => void;
};

const listAll = (platform: Platform): Promise<readonly ListedContainer[]> => platform.listAll?.() ?? platform.list();

const batchMs = 5; // a kill produces several events within a millisecond
/** The delays before successive attempts to reconnect. The last one repeats. */
const reconnectDelaysMs = [250, 500, 1_000, 2_000];
const pingIntervalMs = 5_000;
const pingsPerMissedChangeCheck = 6;

export function watchPlatform(options: PlatformWatcherOptions): PlatformWatcher {
  return new ReconnectingWatcher(options);
}

/**
 * Connects to the engine, and reconnects whenever the connection is lost. Each connection is a session, which lists the
 * containers once and then follows their events. To inspect a container here means `docker inspect`.
 */
class ReconnectingWatcher implements PlatformWatcher {
  // These four are fields, not getters, because the monitor copies them with a spread.
  platform: Platform | null = null;
  details: readonly ContainerDetails[] = [];
  uninspected: readonly FailedInspection[] = [];
  view: PlatformConnectionStatus;

  readonly #options: PlatformWatcherOptions;
  readonly #stopping = new AbortController();
  readonly #firstListing = Promise.withResolvers<void>();
  readonly #detailsById = new Map<string, ContainerDetails>();
  readonly #inspectedAtById = new Map<string, number>();
  readonly #failedById = new Map<string, FailedInspection>();
  /** The containers that still need inspecting, each with a token that identifies its latest inspect request. */
  readonly #pendingInspections = new Map<string, symbol>();
  /** Containers that were killed but have no exit event yet. Inspecting them now would report them as running. */
  readonly #dyingIds = new Set<string>();
  /** The listing that `#inspectOrList` has in progress, which concurrent calls share. */
  #listing: Promise<readonly ListedContainer[]> | null = null;
  #reconnectAttempts = 0;
  /** Pings the current session's platform. Does nothing between sessions. */
  #pingNow = () => {};

  constructor(options: PlatformWatcherOptions) {
    this.#options = options;
    this.view = { state: 'reconnecting', version: null, since: options.now(), problem: null };
    void restartOnError('follow the engine', () => this.#stayConnected(), this.#stopping.signal);
  }

  get firstListing(): Promise<void> {
    return this.#firstListing.promise;
  }

  pingNow(): void {
    this.#pingNow();
  }

  stop(): void {
    this.#stopping.abort();
    this.platform?.close();
  }

  async resync(): Promise<void> {
    if (this.platform === null || this.view.state !== 'connected' || this.#pendingInspections.size === 0) return;
    const platform = this.platform;
    await Promise.all([...this.#pendingInspections.keys()].map((id) => this.#reinspect(platform, id)));
    this.#publish([]);
  }

  async catchUp(): Promise<boolean> {
    const { platform } = this;
    if (platform === null || this.view.state !== 'connected') return false;
    const asking = platform.listConditions === undefined ? platform.ping() : this.#markMissedChanges(platform);
    if (!(await asking.then(() => true, fallbackOnStackError(false)))) return false;
    await this.resync();
    return true;
  }

  #publish(events: readonly ContainerEvent[]): void {
    if (this.#stopping.signal.aborted) return;

    this.details = [...this.#detailsById.values()];
    this.uninspected = [...this.#failedById.values()];
    if (this.view.state === 'connected' && this.platform !== null) this.#refreshView(this.platform);

    this.#options.onChange(events);
    this.#firstListing.resolve();
  }

  /** Copies into `view` what a platform can change during a session: its hosts, its own status and its faults. */
  #refreshView(platform: Platform): void {
    if (platform.hosts !== undefined) this.view = { ...this.view, hosts: platform.hosts.statuses() };
    if (platform.status !== undefined) this.view = { ...this.view, orchestrator: platform.status() };

    const faults = platform.faults?.offer();
    if (faults !== undefined && faults !== this.view.faults) this.view = { ...this.view, faults };
  }

  async #stayConnected(): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      try {
        this.platform = await this.#options.connect();
        await this.#runSession(this.platform);
      } catch (error) {
        if (!this.#stopping.signal.aborted) debug?.writeError('platform', 'not connected', error);
        reportIfBug('follow the engine', error);
        this.#markDisconnected(error);
        this.#publish([]);
      }

      this.platform?.close();
      this.platform = null;
      const delayMs = reconnectDelaysMs[Math.min(this.#reconnectAttempts, reconnectDelaysMs.length - 1)] ?? 0;
      this.#reconnectAttempts += 1;
      await pause(delayMs, this.#stopping.signal);
    }
  }

  #markConnected(platform: Platform, version: string, list: readonly ListedContainer[]): void {
    const listedIds = new Set(list.map(({ container }) => container.id));
    for (const id of [...this.#detailsById.keys(), ...this.#failedById.keys()]) {
      if (!listedIds.has(id)) this.#forget(id);
    }
    for (const listed of list) this.#record(listed);

    const missingCapabilities = [
      ...userCapabilities.filter((name) => platform[name] === undefined),
      ...(platform.lacks ?? []),
    ];
    this.view = {
      state: 'connected',
      version,
      since: this.#options.now(),
      problem: null,
      ...(missingCapabilities.length > 0 && { lacks: missingCapabilities }),
    };
    this.#reconnectAttempts = 0;
  }

  /**
   * Stores the result of an inspection. After a failure, the container keeps its last details, except for its state.
   */
  #record(listed: ListedContainer): void {
    const { id, state } = listed.container;
    if (isInspected(listed)) {
      this.#detailsById.set(id, listed);
      this.#inspectedAtById.set(id, this.#options.now());
      this.#failedById.delete(id);
      return;
    }

    const last = this.#detailsById.get(id);
    if (last !== undefined && last.container.state !== state)
      this.#detailsById.set(id, { ...last, container: { ...last.container, state } });
    this.#failedById.set(id, { ...listed, detailsAt: this.#inspectedAtById.get(id) ?? null });
    if (!this.#pendingInspections.has(id)) this.#markForInspection(id);
  }

  #forget(id: string): void {
    void import('../platform/tunnel.ts').then(({ closeTunnelsTo }) => closeTunnelsTo(id));
    this.#detailsById.delete(id);
    this.#inspectedAtById.delete(id);
    this.#failedById.delete(id);
  }

  #markDisconnected(error: unknown): void {
    const since = this.view.state === 'reconnecting' ? this.view.since : this.#options.now();
    // What the orchestrator last reported about its problems and routes may no longer be true.
    const orchestrator = this.view.orchestrator && { ...this.view.orchestrator, problems: [], leaderRoutes: [] };
    this.view = {
      state: 'reconnecting',
      version: this.view.version,
      since,
      problem: toProblem(error),
      ...(this.view.faults && { faults: this.view.faults }),
      ...(orchestrator && { orchestrator }),
    };
  }

  /**
   * Runs until the event stream ends. Containers are listed after the stream is open, so that no change is missed. A
   * container that changes during the listing may be stale in it and is inspected again.
   */
  async #runSession(platform: Platform): Promise<void> {
    this.#pendingInspections.clear();
    this.#dyingIds.clear();
    const ended = new AbortController();
    const signal = AbortSignal.any([this.#stopping.signal, ended.signal]);
    const opened = Promise.withResolvers<void>();
    const handleEvent = this.#createEventBatcher(platform, signal);
    // This measures how far the engine's clock is ahead of ours.
    const skew = platform.skew();
    skew.catch(() => {}); // reported where it is awaited below

    // A failed ping or `#reinspectAll` rejects this promise, which ends the session.
    const lost = Promise.withResolvers<never>();
    lost.promise.catch(() => {}); // reported by the race below
    this.#pingNow = oneAtATime(() => platform.ping().catch(lost.reject));

    // A platform may report again that its stream is open, after a gap in which events were missed.
    let hasOpened = false;
    const onStreamOpen = (): void => {
      if (hasOpened) {
        void this.#reinspectAll(platform).catch(lost.reject);
      } else {
        hasOpened = true;
        opened.resolve();
      }
    };

    const stream = (async () => {
      for await (const event of platform.events(signal, onStreamOpen)) {
        const at = event.at - (await skew).ms;
        // A network event has only the container's ID, so take the name from the known containers.
        const name = event.name || this.#detailsById.get(event.containerId)?.container.name || '';
        handleEvent({ ...event, at, name });
      }
      throw new Error('the container engine closed its event stream');
    })();

    try {
      await Promise.race([opened.promise, stream]);
      const [version, list] = await Promise.all([platform.version(), listAll(platform), skew]);
      this.#markConnected(platform, version, list);
      this.#publish([]);
      void this.resync();
      await Promise.race([stream, lost.promise, this.#pingPeriodically(platform, signal)]);
    } finally {
      this.#pingNow = () => {};
      ended.abort();
      stream.catch(() => {}); // the race above has already reported the error
    }
  }

  /** Inspects all containers again because events may have been missed, e.g. while one of several hosts was down. */
  async #reinspectAll(platform: Platform): Promise<void> {
    if (this.view.state === 'connected') this.#publish([]);
    const listed = await listAll(platform);
    for (const { container } of [...listed, ...this.#detailsById.values()]) this.#markForInspection(container.id);
    await this.resync();
  }

  /**
   * Returns the handler for the engine's events. It batches them briefly, publishes what they show by themselves, then
   * inspects each affected container once, and publishes again.
   */
  #createEventBatcher(platform: Platform, signal: AbortSignal): (event: ContainerEvent) => void {
    let pending: ContainerEvent[] = [];
    let idsToInspect = new Set<string>();

    const flushBatch = async (): Promise<void> => {
      const events = pending;
      const ids = [...idsToInspect];
      pending = [];
      idsToInspect = new Set();

      const isSessionLive = () => !signal.aborted && this.view.state === 'connected';
      let hasChanged = false;
      for (const event of events) {
        if (this.#applyEventOptimistically(event)) hasChanged = true;
      }
      if (hasChanged && isSessionLive()) this.#publish(events);

      if (ids.length === 0) return;
      await Promise.all(ids.map((id) => this.#reinspect(platform, id)));
      if (isSessionLive()) this.#publish(events);
    };

    return (event) => {
      // A SIGKILL is reported as an exit at once. The container is inspected only when its real exit event arrives.
      const impliedExit = sigkillToExitEvent(event);
      this.#options.onEvent?.(impliedExit ?? event);
      if (impliedExit === null) {
        idsToInspect.add(event.containerId);
        if (event.type === 'exited') this.#dyingIds.delete(event.containerId);
      } else {
        idsToInspect.delete(event.containerId);
        this.#dyingIds.add(event.containerId);
      }

      pending.push(impliedExit ?? event);
      if (pending.length === 1) setTimeout(() => void flushBatch(), batchMs);
    };
  }

  /** Applies an exit, a pause or a resume before an inspection confirms it. Returns whether the event was applied. */
  #applyEventOptimistically(event: ContainerEvent): boolean {
    const before = this.#detailsById.get(event.containerId);
    const after = before === undefined ? null : applyContainerEvent(before, event);
    if (after !== null) this.#detailsById.set(event.containerId, after);
    this.#markForInspection(event.containerId);
    return after !== null;
  }

  /** Inspects a container. A response that a newer event has made stale is dropped; a failed request is retried later. */
  async #reinspect(platform: Platform, id: string): Promise<void> {
    if (this.#dyingIds.has(id)) return;
    const token = this.#markForInspection(id);
    try {
      const listed = await this.#inspectOrList(platform, id);
      if (this.#pendingInspections.get(id) !== token) return;
      if (listed === null) this.#forget(id);
      else this.#record(listed);
      // Until we are connected, the container stays pending and will be inspected again, because `#markConnected` may
      // yet overwrite this result with an older listing. It also stays pending if its inspection failed.
      if (this.view.state === 'connected' && !this.#failedById.has(id)) this.#pendingInspections.delete(id);
    } catch (error) {
      logIgnoredError('inspect a container', error);
      // The engine is busy or shutting down. In the latter case the stream ends and a full resync follows.
      const known = this.#detailsById.get(id) ?? this.#failedById.get(id);
      const failure = toProblem(error);
      // `no-engine` means that the engine or its host is down, which is not recorded as this container's failure.
      if (known === undefined || failure.kind === 'no-engine' || this.#pendingInspections.get(id) !== token) return;
      const { container, labels, origin, networks } = known;
      this.#record({ container, labels, origin, networks, failure });
    }
  }

  /**
   * Inspects a container. If that fails for a new container, returns its listing entry, which still shows its project.
   */
  async #inspectOrList(platform: Platform, id: string): Promise<ListedContainer | null> {
    try {
      return await platform.inspect(id);
    } catch (error) {
      const isKnown = this.#detailsById.has(id) || this.#failedById.has(id);
      if (isKnown || platform.listAll === undefined || !(error instanceof StackError)) throw error;
      this.#listing ??= platform.listAll().finally(() => {
        this.#listing = null;
      });
      const listed = (await this.#listing).find(({ container }) => container.id === id);
      if (listed === undefined) throw error;
      return listed;
    }
  }

  /** Returns a new token for the container, which makes any inspection that is still in progress stale. */
  #markForInspection(id: string): symbol {
    const token = Symbol(id);
    this.#pendingInspections.set(id, token);
    return token;
  }

  /**
   * Lists the containers, and marks for inspection those whose state or health differs from what we know. This is
   * needed because an event stream can go silent while other requests work, as behind a proxy that dropped it.
   */
  async #markMissedChanges(platform: Platform): Promise<void> {
    const conditions = await platform.listConditions?.();
    if (conditions === undefined) return;

    for (const id of new Set([...conditions.keys(), ...this.#detailsById.keys()])) {
      const listed = conditions.get(id);
      const known = this.#detailsById.get(id)?.container;
      // Health is compared only for a running container.
      const isSameHealth = known?.state !== 'running' || listed?.isUnhealthy === (known.health === 'unhealthy');
      if (listed?.state !== known?.state || !isSameHealth) this.#markForInspection(id);
    }
  }

  /** Notices a dead engine, by rejecting, and picks up the changes that no event reports. */
  async #pingPeriodically(platform: Platform, signal: AbortSignal): Promise<never> {
    for (let count = 1; !signal.aborted; count += 1) {
      await pause(shortenToTick(pingIntervalMs), signal);
      if (signal.aborted) break;

      await platform.ping();
      if (count % pingsPerMissedChangeCheck === 0)
        await this.#markMissedChanges(platform).catch(fallbackOnStackError(undefined));
      for (const [id, entry] of this.#detailsById) if (mayChangeWithoutEvent(entry)) this.#markForInspection(id);
      await this.resync();
      this.#dyingIds.clear(); // a container that survived the kill may be inspected again
      this.#publish([]); // makes discovery retry configuration files that it could not read before
    }
    throw new Error('stopped');
  }
}

/**
 * Docker emits no event when it gives up on a restart (moby daemon/monitor.go: SetStopped), nor when health checks fail
 * after a pause, because the container was already unhealthy while paused.
 */
const mayChangeWithoutEvent = ({ container: { state, health } }: ContainerDetails): boolean =>
  state === 'restarting' || state === 'removing' || (state === 'running' && health === 'starting');

/** Returns a function that starts `work`, unless it is still running. */
function oneAtATime(work: () => Promise<void>): () => void {
  let isRunning = false;
  return () => {
    if (isRunning) return;
    isRunning = true;
    void work().finally(() => {
      isRunning = false;
    });
  };
}
