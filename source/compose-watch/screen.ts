/**
 * Runs `docker compose watch` for the screen, and gives the monitor its status for the rows and the verdict's notes.
 * `WatchSwitch` documents the methods.
 */
import { toProblem } from '../base/errors.ts';
import { reportIfBug } from '../base/internal-errors.ts';
import { waitUntil } from '../base/wait.ts';
import type { ServiceWatch, WatchStatus } from '../model/compose-watch.ts';
import type { Monitor } from '../monitor/types.ts';
import { findWatchLockHolder } from '../platform/compose/watch-lock.ts';
import type { Action } from '../systems/contract/actions/types.ts';
import { extendActions, type WatchSwitch } from './actions.ts';
import { WatchSession, type WatchSessionOptions } from './session.ts';
import { createEndReason, createFailureReason, createOtherWatchReason, describeActivity } from './text.ts';

export type ScreenWatchOptions = Pick<WatchSessionOptions, 'env' | 'connect' | 'openDependencies'> & {
  readonly monitor: Pick<Monitor, 'store' | 'addEvent' | 'setWatchStatus'>;
};

/** How often to look for another process's watch, and for edits of `develop.watch`. */
const otherWatchIntervalMs = 2_000;

export class ScreenWatch implements WatchSwitch {
  readonly #options: ScreenWatchOptions;
  readonly #timer = setInterval(() => this.#lookForOtherWatch(), otherWatchIntervalMs).unref();
  #session: WatchSession | null = null;
  /** Why the last session has ended by itself. */
  #failure: string | null = null;
  /** The process of a `docker compose watch` that this screen did not start. */
  #otherPid: number | null = null;
  /** The status that the monitor last received, as JSON, so that an unchanged one is not sent again. */
  #published = '';

  constructor(options: ScreenWatchOptions) {
    this.#options = options;
    this.#lookForOtherWatch();
  }

  isOn(): boolean {
    return this.#session !== null;
  }

  isDeclared(): boolean {
    return this.#options.monitor.store.get()?.snapshot.project?.watchableServices !== undefined;
  }

  /** Adds the actions that switch watching, and makes the others wait until it has paused. */
  extend(actions: readonly Action[]): readonly Action[] {
    return extendActions(actions, this);
  }

  yieldTo<T>(change: () => Promise<T>, signal: AbortSignal): Promise<T> {
    return this.#session?.yieldTo(change, signal) ?? change();
  }

  async start(project: string, log: (text: string) => void, signal: AbortSignal): Promise<WatchSession> {
    // Messages go to the action's panel until the watch has started, and to the timeline afterwards.
    let report = log;
    const session = new WatchSession({
      ...this.#options,
      project,
      services: null,
      onState: () => this.#publish(),
      onNotice: (text) => report(text),
      onActivity: (change) => {
        this.#publish();
        const text = change.activity === 'synced' ? null : describeActivity(change);
        if (text !== null) report(text);
      },
    });
    this.#session = session;
    this.#failure = null;
    this.#otherPid = null;
    void this.#awaitEnd(session);

    const hasStarted = (): boolean => session.state === 'watching' || session.state === 'ended';
    await waitUntil(hasStarted, { timeoutMs: Number.POSITIVE_INFINITY, intervalMs: 50, signal });
    report = (text) => this.#addEvent(text);
    if (signal.aborted) session.stop();
    if (session.state !== 'watching' || signal.aborted) await session.ended;
    signal.throwIfAborted();
    return session;
  }

  async stop(signal: AbortSignal): Promise<void> {
    const session = this.#session;
    // Wait until the watch has paused, so that the stop does not interrupt the replacement of a container.
    await session?.yieldTo(() => {
      session.stop();
      return session.ended;
    }, signal);
  }

  async close(print: (line: string) => void): Promise<void> {
    clearInterval(this.#timer);
    const warning = await this.#session?.stopForExit();
    if (warning) print(warning);
  }

  async #awaitEnd(session: WatchSession): Promise<void> {
    try {
      await session.ended;
    } catch (error) {
      reportIfBug('watch the files', error);
      this.#failure = toProblem(error).message;
    }
    this.#session = null;
    this.#addEvent('no longer watching the files');
    this.#publish();
  }

  #addEvent(text: string): void {
    const event = { source: 'paws-top', subject: null, level: 'info', code: 'monitor.watch' } as const;
    this.#options.monitor.addEvent({ ...event, at: Date.now(), text });
  }

  #lookForOtherWatch(): void {
    const { env, monitor } = this.#options;
    if (this.#session !== null) return;
    findWatchLockHolder(monitor.store.get()?.snapshot.stack ?? '', env)
      .then((holder) => {
        this.#otherPid = holder === null || holder.isStale ? null : holder.pid;
        if (this.#otherPid !== null) this.#failure = null;
        this.#publish();
      })
      .catch((error: unknown) => reportIfBug('look for another watch', error));
  }

  #publish(): void {
    const status = this.#readStatus();
    const text = JSON.stringify(status);
    if (text === this.#published) return;
    this.#published = text;
    this.#options.monitor.setWatchStatus(status);
  }

  #readStatus(): WatchStatus {
    if (this.#session !== null) {
      const { activities, state } = this.#session;
      const toShown = (entry: ServiceWatch): ServiceWatch =>
        state === 'paused' ? { ...entry, activity: 'paused' } : entry;
      return { services: activities.list().map(toShown), reasons: activities.listFailures().map(createFailureReason) };
    }

    const declaring = this.#options.monitor.store.get()?.snapshot.project?.watchableServices ?? [];
    const activity = this.#otherPid === null ? 'off' : 'elsewhere';
    const services = declaring.map((service): ServiceWatch => ({ service, activity, since: 0 }));
    if (this.#otherPid !== null) return { services, reasons: [createOtherWatchReason(this.#otherPid)] };
    return { services, reasons: this.#failure === null ? [] : [createEndReason(this.#failure)] };
  }
}
