import { logIgnoredError } from '../../base/debug.ts';
import { toProblem } from '../../base/errors.ts';
import { reportIfBug, restartOnError } from '../../base/internal-errors.ts';
import { displayName, nameOneOff, stripComposeTempPrefix } from '../../base/replicas.ts';
import { shortenToTick } from '../../base/tick.ts';
import { serviceWithHostSuffix } from '../../base/topology.ts';
import { createListeners } from '../../monitor/store.ts';
import type { ContainerDetails, ContainerEvent, UninspectedContainer } from '../../platform/container.ts';
import { listAllContainersOn, selectUninspected } from '../../platform/listing.ts';
import type { Platform } from '../../platform/platform.ts';
import { isInspected, isUninspected } from '../../platform/platform.ts';
import { findStack } from '../../systems/find/stacks.ts';
import { createMultilineEntryTracker } from '../entry/grouping.ts';
import { createLogMasker, withMaskedLines } from '../mask.ts';
import { assignLogReplicaNames, formatLogSourceName, isLogSourceSelected, toLogOrigin } from '../source-names.ts';
import type { LogSink, LogSource, LogSourceState, LogTimestamp, StackLogFollower } from '../types.ts';
import { createReadThrottle, type InitialLogRange } from './follow.ts';
import { LogSourceReader } from './following-track.ts';

export type StackLogFollowerOptions = {
  /** Connects to the engine. Called on the first `select`, and again whenever the connection is lost. */
  readonly connect: () => Promise<Platform>;
  /** Returns the project name for discovery; null selects the stack with the most members. Called on every source lookup. */
  readonly project: () => string | null;
  /** Also follows the containers of `docker compose run`. */
  readonly includesOneOffs?: boolean;
  readonly sink: LogSink;
  /** Gives the sink the original lines. Default: their secrets are masked. */
  readonly isRaw?: boolean;
  /** Total number of lines retained for all sources. It limits how much history is read. */
  readonly maxLines: number;
  /** Lines of history to read per source. Default: derived from `maxLines` and the number of sources. */
  readonly tail?: number;
  /** `since` and `until` limit the time range. `since` may be a function of the container name. */
  readonly since?: LogTimestamp | ((container: string) => LogTimestamp);
  readonly until?: LogTimestamp;
  /** Whether to keep streaming new lines; if false, each source is read once. Default: true. */
  readonly follow?: boolean;
  /** Returns the current time in epoch ms. */
  readonly now: () => number;
  /** Schedules `callback` after `ms` and returns a function that cancels it. */
  readonly after: (ms: number, callback: () => void) => () => void;
};

/** `StackLogFollower` plus the controls that the non-interactive `logs` command needs. */
export type HeadlessLogFollower = StackLogFollower & {
  setPaused(source: number, isPaused: boolean): void;
  /** Whether the engine rejects requests for this source's log. */
  isRejected(source: number): boolean;
  /** Resolves when all selected sources have been read to the end. Never resolves in follow mode. */
  readonly done: Promise<void>;
};

const reconnectDelaysMs = [250, 500, 1_000, 2_000];
const pingIntervalMs = 5_000;
const minTailLines = 1_000;

/** Streams the logs of a stack's containers into one sink, across container restarts and lost engine connections. */
export function createStackLogFollower(options: StackLogFollowerOptions): HeadlessLogFollower {
  return new ReconnectingLogFollower(options);
}

/**
 * Keeps one `LogSourceReader` for each container name, and passes the engine's events to it. The public functions are
 * properties, because callers destructure them.
 */
class ReconnectingLogFollower implements HeadlessLogFollower {
  readonly #options: StackLogFollowerOptions;
  readonly #follow: boolean;
  readonly #masker = createLogMasker();
  readonly #sink: LogSink;
  readonly #stopping = new AbortController();
  readonly #listeners = createListeners();
  /** The readers by container name. They are never removed, so that a source keeps its index. */
  readonly #readers = new Map<string, LogSourceReader>();
  /** The current or most recent read loop of each reader. */
  readonly #readLoops = new Map<LogSourceReader, { readonly controller: AbortController; ended: Promise<void> }>();
  readonly #containersById = new Map<string, ContainerDetails>();
  readonly #failedInspectIds = new Set<string>();
  /** The containers that the last listing could not inspect. They count as replicas when the sources are named. */
  #uninspected: readonly UninspectedContainer[] = [];
  #hasMissedEvents = false;
  readonly #throttle = createReadThrottle();
  readonly #done = Promise.withResolvers<void>();
  /** The current connection, once its containers have been listed; null while disconnected. */
  #session: { readonly platform: Platform; readonly signal: AbortSignal } | null = null;
  #hasStarted = false;
  #selectedServices: readonly string[] | null = null;
  /** The sources by index. A source gets a replica name when its service is scaled up, and keeps it. */
  #namedSources: readonly LogSource[] = [];
  #engineError: string | null = null;
  /** Caches `sources`; null after a change. */
  #sources: readonly LogSourceState[] | null = null;

  constructor(options: StackLogFollowerOptions) {
    this.#options = options;
    this.#follow = options.follow ?? true;
    this.#sink = options.isRaw ? options.sink : withMaskedLines(options.sink, this.#masker);
  }

  get sources(): readonly LogSourceState[] {
    this.#sources ??= [...this.#readers.values()].map(({ source, state }) => ({
      source: this.#namedSources[source.index] ?? source,
      state,
    }));
    return this.#sources;
  }

  get isListed(): boolean {
    return this.#session !== null;
  }

  get error(): string | null {
    return this.#engineError ?? this.#selectedReaders().find(({ error }) => error !== null)?.error ?? null;
  }

  get done(): Promise<void> {
    return this.#done.promise;
  }

  readonly mask = this.#masker.mask;

  readonly select = (services: readonly string[] | null): void => {
    this.#selectedServices = services;
    if (!this.#hasStarted) void restartOnError('follow the logs', () => this.#stayConnected(), this.#stopping.signal);
    this.#hasStarted = true;
    this.#syncReadLoops();
    this.#notifyListeners();
  };

  readonly subscribe = this.#listeners.subscribe;

  readonly stop = (): void => {
    this.#stopping.abort();
  };

  readonly setPaused = (source: number, isPaused: boolean): void => {
    for (const reader of this.#readers.values()) if (reader.source.index === source) reader.setPaused(isPaused);
  };

  readonly isRejected = (source: number): boolean => {
    return [...this.#readers.values()].some((reader) => reader.source.index === source && reader.isRejected);
  };

  #notifyListeners(): void {
    this.#sources = null;
    this.#listeners.notify();
  }

  #isSelected({ source }: LogSourceReader): boolean {
    return this.#hasStarted && isLogSourceSelected(this.#namedSources[source.index] ?? source, this.#selectedServices);
  }

  #selectedReaders(): readonly LogSourceReader[] {
    return [...this.#readers.values()].filter((reader) => this.#isSelected(reader));
  }

  #buildInitialRange(container: string): InitialLogRange {
    const { since, until } = this.#options;
    const tail = this.#initialTail();
    return {
      ...(tail === null ? {} : { tail }),
      ...(since === undefined ? {} : { since: typeof since === 'function' ? since(container) : since }),
      ...(until === undefined ? {} : { until }),
    };
  }

  /** Returns how many lines of history to read for each source, or null if only the time range limits them. */
  #initialTail(): number | null {
    const { tail, since, maxLines } = this.#options;
    if (tail !== undefined) return tail;
    if (since !== undefined) return null;

    const count = Math.max(1, this.#selectedReaders().length);
    // Each source may read twice its even share of the buffer.
    const share = Math.max(minTailLines, Math.ceil((2 * maxLines) / count));
    return Math.min(share, maxLines);
  }

  /** Makes each container of the stack a source. An existing reader is updated only if its container `needsUpdate`. */
  #syncSources(needsUpdate: (containerId: string) => boolean): void {
    const all = [...this.#containersById.values()];
    const project = this.#options.project();
    const { name: stack, containers } = findStack(all, project);
    // A container of `docker compose run` becomes a source only while it runs, and then stays one.
    const oneOffs = all.filter(
      ({ origin, container }) =>
        this.#options.includesOneOffs &&
        origin.isOneOff &&
        container.project === project &&
        container.service !== null &&
        (container.state === 'running' || this.#readers.has(container.name)),
    );
    const current = [...containers.map(({ details }) => details), ...oneOffs];
    this.#masker.addContainers(current);
    const currentByName = chooseCurrentByName(current);
    for (const [name, details] of currentByName) {
      const reader = this.#findReader(name, details.container.id);
      if (reader === undefined) this.#addReader(name, details);
      else if (needsUpdate(details.container.id)) reader.update(details);
    }

    if (this.#namedSources.length < this.#readers.size) {
      const sources = [...this.#readers.values()].map(({ source }) => source);
      const uninspected = selectUninspected([...all, ...this.#uninspected], stack);
      this.#namedSources = assignLogReplicaNames(sources, uninspected.map(toLogOrigin));
    }
    this.#syncReadLoops();
    this.#notifyListeners();
  }

  #findReader(name: string, id: string): LogSourceReader | undefined {
    return this.#readers.get(name) ?? [...this.#readers.values()].find((reader) => reader.id === id);
  }

  #addReader(name: string, details: ContainerDetails): void {
    const { container, origin } = details;
    const service = origin.isOneOff ? displayName(nameOneOff(container)) : (serviceWithHostSuffix(container) ?? name);
    const source: LogSource = { index: this.#readers.size, container: name, service };
    const reader = new LogSourceReader(source, details, {
      ...this.#options,
      sink: this.#sink,
      follow: this.#follow,
      createEntryTracker: createMultilineEntryTracker,
      throttle: this.#throttle,
      onChange: () => this.#notifyListeners(),
      initialRange: () => this.#buildInitialRange(name),
      name: () => formatLogSourceName(this.#namedSources[source.index] ?? source),
    });
    this.#readers.set(name, reader);
  }

  /** Starts reading the selected sources that are not being read yet, and stops reading the deselected ones. */
  #syncReadLoops(): void {
    for (const reader of this.#readers.values()) {
      const loop = this.#readLoops.get(reader);
      const isBeingRead = loop !== undefined && !loop.controller.signal.aborted;
      const isSelected = this.#isSelected(reader);
      if (isSelected && !isBeingRead) this.#startReadLoop(reader);
      else if (!isSelected && isBeingRead) loop.controller.abort();
    }
  }

  /** Starts a read loop as soon as the reader's previous one has ended. Does nothing while disconnected. */
  #startReadLoop(reader: LogSourceReader): void {
    if (this.#session === null) return;

    const { platform, signal } = this.#session;
    const controller = new AbortController();
    const loopSignal = AbortSignal.any([signal, controller.signal]);
    const previousLoop = this.#readLoops.get(reader)?.ended ?? Promise.resolve();
    this.#readLoops.set(reader, { controller, ended: previousLoop.then(() => reader.readLoop(platform, loopSignal)) });
  }

  async #stayConnected(): Promise<void> {
    for (let failures = 0; !this.#stopping.signal.aborted; failures++) {
      let platform: Platform | null = null;
      try {
        platform = await this.#options.connect();
        await this.#runSession(platform, () => {
          failures = 0;
        });
      } catch (error) {
        if (this.#stopping.signal.aborted) break;
        reportIfBug('follow the logs', error);
        this.#engineError = toProblem(error).message;
        for (const reader of this.#readers.values()) if (this.#isSelected(reader)) reader.markLost();
        this.#notifyListeners();
      } finally {
        platform?.close();
      }
      await this.#sleep(reconnectDelaysMs[Math.min(failures, reconnectDelaysMs.length - 1)] ?? 0);
    }
  }

  /** Runs until the event stream ends. Containers are listed after the stream is open, so that no change is missed. */
  async #runSession(platform: Platform, onConnected: () => void): Promise<void> {
    const ended = new AbortController();
    const signal = AbortSignal.any([this.#stopping.signal, ended.signal]);
    const opened = Promise.withResolvers<void>();
    /** Containers that had an event before the listing arrived. They are inspected again, since the listing may be stale. */
    const earlyEventIds = new Set<string>();
    let isListed = false;
    const onStreamOpen = (): void => {
      // A platform reports this again after a gap in its events, as when one of several hosts was down.
      if (isListed) this.#hasMissedEvents = true;
      opened.resolve();
    };
    // This promise never resolves. Racing against it ends a wait as soon as the event stream is lost.
    const stream = (async () => {
      for await (const event of platform.events(signal, onStreamOpen)) {
        if (isListed) await this.#handleEvent(platform, event);
        else earlyEventIds.add(event.containerId);
      }
      throw new Error('the container engine closed its event stream');
    })();

    try {
      await Promise.race([opened.promise, stream]);
      const list = await Promise.race([listAllContainersOn(platform), stream]);
      this.#containersById.clear();
      this.#uninspected = list.filter(isUninspected);
      for (const listed of list) {
        if (isInspected(listed)) this.#containersById.set(listed.container.id, listed);
        else this.#failedInspectIds.add(listed.container.id);
      }
      isListed = true;
      for (const id of earlyEventIds) await this.#inspect(platform, id);

      this.#session = { platform, signal };
      this.#engineError = null;
      onConnected();
      this.#syncSources(() => true);
      if (!this.#follow) void this.#stopWhenAllRead(signal);
      await Promise.race([stream, this.#pingPeriodically(platform, signal)]);
    } finally {
      this.#session = null;
      ended.abort();
      for (const { controller } of this.#readLoops.values()) controller.abort();
      stream.catch(() => {}); // the race above has already reported the error
    }
  }

  /** Handles an engine event. A start may introduce a new container, and a rename may give one a different name. */
  async #handleEvent(platform: Platform, event: ContainerEvent): Promise<void> {
    const { type, containerId } = event;
    const mayAddSource = type === 'created' || type === 'renamed' || type === 'started';
    const isKnownStart = type === 'started' && this.#containersById.has(containerId);
    if (mayAddSource && !isKnownStart) await this.#inspect(platform, containerId);

    const details = this.#containersById.get(containerId);
    if (details === undefined) return;
    if (type === 'removed') this.#containersById.delete(containerId);

    const reader = this.#findReader(stripComposeTempPrefix(details.container.name), containerId);
    if (reader === undefined) {
      if (mayAddSource) this.#syncSources(() => false);
      return;
    }
    // A replacement may have other passwords.
    this.#masker.addContainers([details]);
    // A reader switches to a replacement container only when that one starts.
    if (type === 'started' || reader.id === containerId) reader.handleEvent(event);
  }

  /** Refreshes a container's details. A failed inspect call is retried after the next ping. */
  async #inspect(platform: Platform, id: string): Promise<void> {
    this.#failedInspectIds.delete(id);
    try {
      const details = await platform.inspect(id);
      if (details === null) this.#containersById.delete(id);
      else this.#containersById.set(id, details);
    } catch (error) {
      logIgnoredError('inspect a container', error);
      this.#failedInspectIds.add(id);
    }
  }

  /** Notices a dead engine, by rejecting, and inspects the containers whose details may be outdated. */
  async #pingPeriodically(platform: Platform, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#sleep(shortenToTick(pingIntervalMs));
      if (signal.aborted) return;
      await platform.ping();

      const retryIds = new Set(this.#failedInspectIds);
      if (this.#hasMissedEvents) {
        this.#hasMissedEvents = false;
        for (const { container } of await listAllContainersOn(platform)) retryIds.add(container.id);
      }
      for (const id of retryIds) await this.#inspect(platform, id);
      if (retryIds.size > 0 && !signal.aborted) this.#syncSources((id) => retryIds.has(id));
    }
  }

  async #stopWhenAllRead(signal: AbortSignal): Promise<void> {
    await Promise.all([...this.#readLoops.values()].map(({ ended }) => ended));
    if (signal.aborted) return;
    this.#stopping.abort();
    this.#done.resolve();
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        this.#stopping.signal.removeEventListener('abort', end);
        resolve();
      };
      const cancel = this.#options.after(ms, end);
      this.#stopping.signal.addEventListener('abort', end);
    });
  }
}

/** Returns one container for each name, sorted by name. Two with the same name are an old one and its replacement. */
function chooseCurrentByName(containers: readonly ContainerDetails[]): ReadonlyMap<string, ContainerDetails> {
  const candidates = containers
    .map((details) => ({ details, name: stripComposeTempPrefix(details.container.name) }))
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));

  const currentByName = new Map<string, ContainerDetails>();
  for (const { details, name } of candidates) {
    const other = currentByName.get(name);
    if (other === undefined || rank(details) > rank(other)) currentByName.set(name, details);
  }
  return currentByName;
}

/** Ranks containers with the same name: a running one wins, otherwise the one that started last. */
function rank({ container }: ContainerDetails): number {
  return container.state === 'running' || container.state === 'paused' ? Number.MAX_VALUE : (container.startedAt ?? 0);
}
