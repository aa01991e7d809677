/**
 * Keeps one `docker compose watch` running for a project, and pauses it while an action or a drill changes the stack.
 *
 * Compose replaces a container whenever a file is saved, which would disturb such a change. So the session *yields*: it
 * suspends Compose, which afterwards handles the saves that have queued up. If containers were replaced meanwhile, they
 * have lost their synced files, and Compose's copy of the project is out of date. The watch then *begins anew*, with a
 * new plan and a new Compose process. In turn, the session holds the stack's lock while Compose replaces a container.
 */

import { fallbackOnStackError, StackError } from '../base/errors.ts';
import { formatFullList } from '../base/format.ts';
import { findLockHolder } from '../base/process/lock.ts';
import { pause, waitUntil, withTimeout } from '../base/wait.ts';
import { remember } from '../changes/compose/remember.ts';
import type { ActionDependenciesOpener } from '../changes/session.ts';
import { lockFolderOf, lockStack, withStackLock } from '../journal/stack-lock.ts';
import { openProjectEngine, type ProjectEngine } from '../platform/compose/project/config.ts';
import { haveFilesChanged } from '../platform/compose/project/file-times.ts';
import { readServiceContainers } from '../platform/compose/project/find.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { startsStatefulServer } from '../systems/find/recognise.ts';
import { type ActivityChange, ActivityLog } from './activity.ts';
import { applyEarlierEdits } from './catch-up.ts';
import type { WatchLine } from './output.ts';
import { planWatch, type WatchPlan } from './plan.ts';
import { startWatchProcess, type WatchProcess } from './process.ts';

export type WatchSessionOptions = {
  readonly env: NodeJS.ProcessEnv;
  readonly project: string;
  /** Null selects every service that declares `develop.watch`. */
  readonly services: readonly string[] | null;
  /** The session needs a connection of its own, because Compose may reach the engine through its tunnel. */
  readonly connect: () => Promise<Platform>;
  readonly openDependencies: ActionDependenciesOpener;
  readonly onActivity: (change: ActivityChange) => void;
  readonly onState: (state: WatchState) => void;
  /** Gets the plan's notices and Compose's warnings. */
  readonly onNotice: (text: string) => void;
};

export type WatchState = 'starting' | 'watching' | 'paused' | 'ended';

/** The stack's lock is checked this often, to act before Compose does: 500 ms after a save (pkg/watch/debounce.go). */
const tickMs = 200;
/** A sync may still be copying for this long. Suspending it would keep the engine's lock on the container. */
const syncMs = 2_000;
/**
 * The longest time for which a replacement holds the stack's lock. The new container may be waiting for a slow job or an
 * unhealthy dependency, and the lock would refuse the very action with which the user repairs that.
 */
const maxLockMs = 30_000;
/** Ctrl+C must take effect within a second. Compose ends with this process in any case. */
const exitWaitMs = 700;

export class WatchSession {
  readonly activities: ActivityLog;
  /** Resolves after `stop`, or when no watched service has a container any more. Rejects with a StackError. */
  readonly ended: Promise<void>;
  state: WatchState = 'starting';

  readonly #options: WatchSessionOptions;
  readonly #stopping = new AbortController();
  /** Aborted to end the pause between two rounds of `#superviseCompose` early. Each round has a new one. */
  #tickInterrupter = new AbortController();
  /** The number of actions and drills of this process that are inside `yieldTo`. */
  #localChangeCount = 0;
  /** Whether this session holds the stack's lock, or is just taking or releasing it. */
  #hasLock = false;
  /** Compose has begun a build, and `#isBuildOutdated` has not looked at the containers since. */
  #hasUncheckedBuild = false;
  /** The IDs of the project's containers when the watch last knew them to be current. Others mean an outside change. */
  #knownIds: readonly string[] = [];

  constructor(options: WatchSessionOptions) {
    this.#options = options;
    this.activities = new ActivityLog(options.onActivity, Date.now);
    this.ended = this.#run().finally(() => this.#setState('ended'));
  }

  stop(): void {
    this.#stopping.abort(new StackError('precondition.interrupted', 'interrupted'));
    this.#tickInterrupter.abort();
  }

  /** Does not wait for a replacement, and returns a warning if it has interrupted one. */
  async stopForExit(): Promise<string | null> {
    const replacing = this.activities.listServices('replacing');
    const isInterrupted = this.#hasLock && replacing.length > 0;
    this.stop();
    await withTimeout(this.ended.catch(fallbackOnStackError(null)), exitWaitMs, () => null);
    if (!isInterrupted) return null;
    return `the rebuild of ${formatFullList(replacing)} was interrupted; to complete it, run: paws-top up .`;
  }

  /** Runs a change of this process once the watch has paused. Other processes' changes are noticed by their lock. */
  async yieldTo<T>(change: () => Promise<T>, signal: AbortSignal): Promise<T> {
    this.#localChangeCount += 1;
    this.#tickInterrupter.abort();
    try {
      const hasYielded = (): boolean => this.state === 'paused' || this.state === 'ended';
      await waitUntil(hasYielded, { timeoutMs: 2 * maxLockMs, intervalMs: 20, signal });
      signal.throwIfAborted();
      if (!hasYielded()) throw new StackError('precondition.busy', 'a watched service is being replaced; try again');
      return await change();
    } finally {
      this.#localChangeCount -= 1;
    }
  }

  #setState(state: WatchState): void {
    if (state === this.state) return;
    this.state = state;
    this.#options.onState(state);
  }

  /** Plans and runs one Compose process after another, until the session is stopped or nothing is left to watch. */
  async #run(): Promise<void> {
    const platform = await this.#options.connect();
    const { env } = this.#options;
    const engine = openProjectEngine(platform, { env, mayFetch: true, startsServer: startsStatefulServer });
    try {
      for (;;) {
        await this.#waitUntilNoOtherChange();
        const plan = await this.#plan(engine);
        if (plan === null) return;
        await this.#runCompose(engine, plan).catch((error: unknown) => {
          const hasYielded = error instanceof StackError && error.code === 'precondition.busy';
          if (!hasYielded) throw error;
        });
      }
    } catch (error) {
      if (error !== this.#stopping.signal.reason) throw error;
    } finally {
      platform.close();
    }
  }

  async #plan(engine: ProjectEngine): Promise<WatchPlan | null> {
    const { project, services, openDependencies, onNotice } = this.#options;
    this.#knownIds = listIds(await this.#listContainers(engine));
    if (this.#knownIds.length === 0) return null;

    const { dependencies, close } = await openDependencies(project);
    const found = await dependencies.compose().finally(close);
    const plan = await planWatch({ ...found, engine, openDependencies, services });
    for (const notice of plan?.notices ?? []) onNotice(notice);
    return plan;
  }

  /** Runs one Compose process. It returns, or throws `precondition.busy`, if the watch must begin anew. */
  async #runCompose(engine: ProjectEngine, plan: WatchPlan): Promise<void> {
    let isEnding = false;
    const onLine = (line: WatchLine): void => {
      // Compose reports a build that we interrupt as a failure.
      if (isEnding) return;
      this.activities.follow(line);
      if (line.kind === 'warning') this.#options.onNotice(`Compose warns: ${line.text}`);
      if (line.kind === 'building') this.#hasUncheckedBuild = true;
      if (line.kind === 'building' || line.kind === 'built') this.#tickInterrupter.abort();
    };
    this.activities.reset(plan.call.services);
    const watch = await this.#runUntilYield((signal) => startWatchProcess(engine, plan.call, { onLine, signal }));

    try {
      // If the project's files have changed since the plan was checked, Compose may have read an unchecked edit.
      if (haveFilesChanged(plan.fileTimes)) return;
      // Compose is already running, so it will get the saves that come too late for the following build.
      watch.suspend();
      await this.#applyEarlierEdits(engine, plan);
      watch.resume();
      await this.#superviseCompose(engine, watch, plan);
    } finally {
      isEnding = true;
      await watch.stop();
    }
  }

  async #applyEarlierEdits(engine: ProjectEngine, { catchUp: change }: WatchPlan): Promise<void> {
    if (change === null) return;
    const { openDependencies } = this.#options;
    const withLock = async (work: () => Promise<unknown>): Promise<unknown> => {
      const unlock = await this.#lock();
      return withStackLock(this.#options.env, this.#options.project, work, this).finally(unlock);
    };
    const context = { activities: this.activities, openDependencies, withLock };
    await this.#runUntilYield((signal) => applyEarlierEdits(change, { ...context, signal }));
    // If services are being replaced, `#followReplacement` still needs the old IDs, and updates them afterwards.
    if (this.activities.listServices('replacing').length === 0)
      this.#knownIds = listIds(await this.#listContainers(engine));
  }

  /** Follows Compose's replacements, and suspends it during other changes. Returns when the watch must begin anew. */
  async #superviseCompose(engine: ProjectEngine, watch: WatchProcess, plan: WatchPlan): Promise<void> {
    const { call } = plan;
    for (;;) {
      this.#tickInterrupter = new AbortController();
      this.#setState('watching');
      this.#stopping.signal.throwIfAborted();
      watch.assertRunning();
      if (await this.#isBuildOutdated(engine, plan)) return;
      if (this.activities.listServices('replacing').length > 0) {
        await this.#followReplacement(engine, watch);
        // The new containers do not show which of their values an earlier shell set.
        if (Object.keys(call.input.values).length > 0)
          await remember(engine, call.input, await this.#listContainers(engine), undefined, [call.input]);
      }

      if (await this.#hasOtherChange()) {
        // A build or a sync in progress is ended instead of suspended. The new watch builds the services again.
        const isBuilding = this.activities.listServices('building').length > 0;
        if (isBuilding || this.activities.hasSyncedWithin(syncMs)) return;
        watch.suspend();
        await this.#waitUntilNoOtherChange();
        if (await this.#haveContainersChanged(engine)) return;
        watch.resume();
        continue;
      }
      await pause(tickMs, this.#tickInterrupter.signal);
    }
  }

  async #haveContainersChanged(engine: ProjectEngine): Promise<boolean> {
    return listIds(await this.#listContainers(engine)).join() !== this.#knownIds.join();
  }

  /**
   * Checks, once for each build that Compose begins, whether another program such as `docker compose up` has replaced
   * containers. Compose's rebuild would undo that change, because it uses the files as they were when the watch began.
   * A rebuild that the guard has not accepted is ended too, and the new watch makes it under the guard.
   */
  async #isBuildOutdated(engine: ProjectEngine, plan: WatchPlan): Promise<boolean> {
    if (!this.#hasUncheckedBuild) return false;
    this.#hasUncheckedBuild = false;
    const answers = await Promise.all([this.#haveContainersChanged(engine), plan.needsNewCheck()]);
    // Once the build has ended, the new containers may be Compose's own.
    return answers.includes(true) && this.activities.listServices('replacing').length === 0;
  }

  /**
   * Waits until the services that Compose is replacing are ready, and marks them as `rebuilt`. Compose does not report
   * the end of a rebuild, so the engine is asked. Until the new containers have started, the stack is locked, because an
   * interruption would leave the service down.
   */
  async #followReplacement(engine: ProjectEngine, watch: WatchProcess): Promise<void> {
    const unlock = await this.#lock();
    const deadline = performance.now() + maxLockMs;
    let containers: readonly ContainerDetails[];
    try {
      do {
        containers = await this.#listContainers(engine);
        const pending = this.activities.listServices('replacing');
        const stages = pending.map((service) => findReplacementStage(service, containers, this.#knownIds));
        // The pause comes before a service is marked, so that the screen's monitor has seen its new container by then.
        await pause(tickMs, this.#stopping.signal);
        this.#stopping.signal.throwIfAborted();
        watch.assertRunning();

        const haveStarted = !stages.includes('replacing');
        if (haveStarted || performance.now() > deadline) await unlock();
        const mustYield = !this.#hasLock && (await this.#hasOtherChange());
        if (mustYield && !haveStarted) throw createYieldError();

        // If another change is waiting, a service that has started counts as rebuilt before its health check passes.
        const done = pending.filter((_, index) => mustYield || stages[index] === 'ready');
        const stillPending = this.activities.listServices('replacing');
        this.activities.set(
          done.filter((service) => stillPending.includes(service)),
          'rebuilt',
        );
      } while (this.activities.listServices('replacing').length > 0);
      this.#knownIds = listIds(containers);
    } finally {
      await unlock();
    }
  }

  /** Takes the stack's lock. The returned release may be called twice. @throws StackError `precondition.busy` */
  async #lock(): Promise<() => Promise<void>> {
    this.#hasLock = true;
    const lock = await lockStack(this.#options.env, this.#options.project, this).catch((error: unknown) => {
      this.#hasLock = false;
      throw error;
    });
    let released: Promise<void> | undefined;
    return () => {
      released ??= lock.release().finally(() => {
        this.#hasLock = false;
      });
      return released;
    };
  }

  /** Whether an action or a drill, of this process or another, is changing the stack or waiting to do so. */
  async #hasOtherChange(): Promise<boolean> {
    if (this.#localChangeCount > 0) return true;
    if (this.#hasLock) return false;
    const holder = await findLockHolder(lockFolderOf(this.#options.env, this.#options.project));
    // Both fields are read again, because they may have changed during the `await`.
    return this.#localChangeCount > 0 || (holder !== null && !this.#hasLock);
  }

  async #waitUntilNoOtherChange(): Promise<void> {
    while (!this.#stopping.signal.aborted && (await this.#hasOtherChange())) {
      this.#setState('paused');
      await pause(tickMs, this.#stopping.signal);
    }
    this.#stopping.signal.throwIfAborted();
    this.#setState('starting');
  }

  /** Runs `work` with a signal that aborts when the session stops, or has to yield. */
  async #runUntilYield<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const interruption = new AbortController();
    const done = new AbortController();
    const throwOnOtherChange = async (): Promise<void> => {
      while (!done.signal.aborted && !(await this.#hasOtherChange())) await pause(tickMs, done.signal);
      if (!done.signal.aborted) throw createYieldError();
    };
    throwOnOtherChange().catch((error: unknown) => interruption.abort(error));
    return work(AbortSignal.any([interruption.signal, this.#stopping.signal])).finally(() => done.abort());
  }

  async #listContainers({ platform }: ProjectEngine): Promise<readonly ContainerDetails[]> {
    return readServiceContainers(platform, this.#options.project);
  }
}

const createYieldError = (): StackError => new StackError('precondition.busy', 'another change has begun');

const listIds = (containers: readonly ContainerDetails[]): readonly string[] =>
  containers.map(({ container }) => container.id).sort();

/**
 * Says how far the replacement of a service has come. `replacing`: a new container has yet to start. `starting`: its
 * health check has no result yet. A new container that has exited is `ready` too, and the verdict then reports it.
 */
function findReplacementStage(
  service: string,
  all: readonly ContainerDetails[],
  oldIds: readonly string[],
): 'replacing' | 'starting' | 'ready' {
  const containers = all.map(({ container }) => container).filter((container) => container.service === service);
  const isPending = containers.some(({ id, state }) => oldIds.includes(id) || state === 'created');
  if (isPending || containers.length === 0) return 'replacing';
  return containers.some(({ state, health }) => state === 'running' && health === 'starting') ? 'starting' : 'ready';
}
