import { reportIfBug } from '../base/internal-errors.ts';
import { shortenToTick } from '../base/tick.ts';
import { failIfHung } from '../base/timeout.ts';
import type { Container } from '../base/topology.ts';
import type { DiscoveredStack } from '../model/access.ts';
import type { ContainerEvent } from '../platform/container.ts';
import type { PollHints } from '../systems/clients/connection.ts';
import { createDeferredCall } from './deferred-call.ts';
import { discoveryKeyOf, isWithoutContainers, mergeDiscovery, updateContainerStates } from './merge-discovery.ts';
import type { PlatformWatcher } from './platform-watch.ts';
import type { Supervisor } from './supervisor.ts';
import type { MonitorOptions } from './types.ts';

const fileCheckIntervalMs = 1_000;
/** A healthy, unchanged stack is discovered again after this long, at a ping of the engine. */
const unchangedRediscoveryMs = { normal: 14_000, idle: 84_000 };

type Options = Pick<MonitorOptions, 'discover' | 'followsProject' | 'now'>;

type DiscoveryListener = {
  /** Returns null once the monitor has stopped. */
  readWatch(): PlatformWatcher | null;
  isHealthy(): boolean;
  /** `isThorough` means that discovery must wait for everything that it reads. */
  readHints(): Required<Pick<PollHints, 'isThorough' | 'isIdle'>>;
  /** Loads what a stack needs, before it is passed to `onDiscovered`. */
  prepare(discovered: DiscoveredStack): Promise<void>;
  /** `current` adds the members that have gone missing, and the containers' present states. */
  onDiscovered(discovered: DiscoveredStack, current: DiscoveredStack): void;
  /** A container's state has changed, and discovery has yet to run. */
  onContainerStates(events: readonly ContainerEvent[]): void;
  /** Discovery has found a change, or has failed. */
  onChange(events: readonly ContainerEvent[]): void;
};

/** Keeps the discovered stack current, by running discovery again whenever the containers or their files change. */
export class DiscoveryFollower {
  stack: DiscoveredStack | null = null;
  /** The stack's containers by name. */
  containers: ReadonlyMap<string, Container> = new Map();
  /** Why the last discovery failed; null if it succeeded. */
  error: unknown = null;
  /** Resolves when every discovery that was requested so far has ended. */
  running = Promise.resolve();
  /** Resolves when the containers have been compared with the Compose files, and `stack` includes the result. */
  comparing = Promise.resolve();

  readonly #options: Options;
  readonly #supervisor: Supervisor;
  readonly #listener: DiscoveryListener;
  readonly #retry = createDeferredCall(() => this.rediscover());
  readonly #fileCheck = createDeferredCall(() => this.#checkFiles());
  /** The containers and the engine's status when discovery was last requested, and the time of that request. */
  #lastInput: (Pick<PlatformWatcher, 'details' | 'view'> & { readonly at: number }) | null = null;
  /** False while only a project that is down has been seen. It may yet start under another name. */
  #isStackChosen = false;
  /** The events that the queued discovery will handle; null if no discovery is queued. */
  #queuedEvents: ContainerEvent[] | null = null;
  /** The comparison with the Compose files that `comparing` already waits for. */
  #awaitedComparison: Promise<void> | undefined;
  /** The last result in serialized form. `onChange` is called only if the next one differs. */
  #lastResultKey: string | undefined;

  constructor(options: Options, supervisor: Supervisor, listener: DiscoveryListener) {
    this.#options = options;
    this.#supervisor = supervisor;
    this.#listener = listener;
  }

  /** Takes each change that the platform's watcher reports. */
  follow(events: readonly ContainerEvent[]): void {
    if (this.#needsDiscovery(events)) this.rediscover(events);
  }

  /** Applies new container states at once, then runs discovery. Runs do not overlap, and at most one waits. */
  rediscover(events: readonly ContainerEvent[] = []): void {
    const watch = this.#listener.readWatch();
    this.#lastInput = watch && { details: watch.details, view: watch.view, at: this.#options.now() };
    this.#applyContainerStates(events);
    if (this.#queuedEvents !== null) {
      this.#queuedEvents.push(...events);
      return;
    }

    const waiting = [...events];
    this.#queuedEvents = waiting;
    this.running = this.running.then(() => {
      this.#queuedEvents = null;
      return this.#supervisor.runAsync('follow the members', () => this.#run(waiting));
    });
  }

  stop(): void {
    this.#retry.stop();
    this.#fileCheck.stop();
  }

  /**
   * Whether to run discovery. Each ping of the engine calls this without events. Discovery then runs only if the stack
   * is unhealthy, the containers or the engine's status have changed, or `unchangedRediscoveryMs` has passed.
   */
  #needsDiscovery(events: readonly ContainerEvent[]): boolean {
    if (events.length > 0) return !events.every((event) => this.#isOfOtherProject(event));

    const last = this.#lastInput;
    const watch = this.#listener.readWatch();
    if (last === null || last.view !== watch?.view || !this.#listener.isHealthy()) return true;
    const { details, uninspected } = watch;
    if (uninspected.length > 0) return true;
    const isSame = details.length === last.details.length && details.every((entry, at) => entry === last.details[at]);
    const maxAgeMs = this.#listener.readHints().isIdle ? unchangedRediscoveryMs.idle : unchangedRediscoveryMs.normal;
    return !isSame || this.#options.now() - last.at >= maxAgeMs;
  }

  /**
   * Whether an event belongs to another project than the stack. Such a project can still matter, for example if it runs
   * the stack's dashboards, but the periodic discovery finds that soon enough.
   */
  #isOfOtherProject({ containerId, project }: ContainerEvent): boolean {
    const { stack, containers = [] } = this.stack?.topology ?? {};
    const details = this.#listener.readWatch()?.details;
    // A network event has no project, so use the container's.
    const owner = project ?? details?.find(({ container }) => container.id === containerId)?.container.project;
    if (!this.#isStackChosen || owner == null || owner === stack) return false;
    return containers.length > 0 && containers.every((container) => container.project !== owner);
  }

  #applyContainerStates(events: readonly ContainerEvent[]): void {
    const watch = this.#listener.readWatch();
    if (watch?.view.state !== 'connected' || this.stack === null) return;
    const updated = updateContainerStates(this.stack, watch.details);
    if (updated === this.stack) return;

    this.#setStack(updated);
    this.#listener.onContainerStates(events);
  }

  /** Runs discovery if the engine is connected, and tells the listener if the result or the engine's status is new. */
  async #run(events: readonly ContainerEvent[]): Promise<void> {
    const watch = this.#listener.readWatch();
    if (watch?.platform && watch.view.state === 'connected') {
      try {
        const stackName = this.#isStackChosen ? this.stack?.topology.stack || null : null;
        const neverInspected = watch.uninspected.filter(({ detailsAt }) => detailsAt === null);
        const { isThorough } = this.#listener.readHints();
        const discovering = this.#options.discover(
          watch.platform,
          watch.details,
          stackName,
          neverInspected,
          isThorough,
        );
        const discovered = await failIfHung(discovering, 'discovery');
        await this.#listener.prepare(discovered);
        this.#apply(discovered);
        this.error = null;
      } catch (error) {
        reportIfBug('discover the members', error);
        this.error = error;
      }
    }

    const key = discoveryKeyOf(this.stack, this.#listener.readWatch()?.view, this.error);
    if (key === this.#lastResultKey) return; // only unrelated containers changed
    this.#lastResultKey = key;
    this.#listener.onChange(events);
  }

  #setStack(stack: DiscoveredStack): void {
    this.stack = stack;
    this.containers = new Map(stack.topology.containers.map((container) => [container.name, container]));
  }

  /** Applies a discovery result, merged with the current container states, which may be newer. */
  #apply(discovered: DiscoveredStack): void {
    const watch = this.#listener.readWatch();
    const merged = mergeDiscovery(this.stack, discovered);
    const current = updateContainerStates(merged, watch?.details ?? []);
    this.#setStack(current);
    this.#listener.onDiscovered(discovered, current);
    this.#isStackChosen ||= !isWithoutContainers(discovered.topology);
    if (watch === null) return;

    this.#followFiles(discovered);
    if (discovered.rediscoverAfterMs === undefined) return;
    this.#retry.stop(); // an earlier request may have had a longer delay
    this.#retry.schedule(discovered.rediscoverAfterMs);
  }

  /** Runs discovery again when the project's files change, and when their comparison with the containers has ended. */
  #followFiles({ isOutdated, comparing }: DiscoveredStack): void {
    if (isOutdated !== undefined && this.#options.followsProject)
      this.#fileCheck.schedule(shortenToTick(fileCheckIntervalMs));
    if (comparing === undefined || comparing === this.#awaitedComparison) return;

    this.#awaitedComparison = comparing;
    this.comparing = comparing.then(() => {
      this.rediscover();
      return this.running;
    });
  }

  /** Polls the files' times, because file notifications miss editors that replace a file, and some shared folders. */
  #checkFiles(): void {
    if (this.stack?.isOutdated?.()) this.rediscover();
    else this.#fileCheck.schedule(shortenToTick(fileCheckIntervalMs));
  }
}
