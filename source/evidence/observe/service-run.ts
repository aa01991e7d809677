/**
 * Observes one run of a container, or one pause between two: its sockets, its log and its exits. One such observation
 * is called a look. A look is costly, so `isDue` asks for one only when something may have changed.
 */

import { StackError } from '../../base/errors.ts';
import { wholeError } from '../../base/finding.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { keepWhole } from '../../model/quotes.ts';
import type { LogSigns, ServiceExit, ServiceObservation } from '../../model/service.ts';
import type { ContainerDetails, ContainerEvent } from '../../platform/container.ts';
import { readLogLines, type TimedLine } from '../../platform/log-lines.ts';
import type { Platform } from '../../platform/platform.ts';
import { SocketWatch, type WatchedListeners } from '../../platform/socket-watch.ts';
import { findStopOrigin, saveStop } from '../../platform/stops.ts';
import { isBusy } from '../../stack/services/ports.ts';
import { judgeService, recentExitMs } from '../../stack/services/state.ts';
import type { ServiceInput } from '../../stack/services/types.ts';
import { mayBeError } from '../classify/error-lines.ts';
import { maySignalChange, readLogSigns } from '../classify/lifecycle.ts';
import { adviseIfDetached } from '../lost-networks.ts';
import { listExits, waitsForEver } from './exits.ts';
import { logWindowMs } from './log-source.ts';

export type ObservedService = ServiceInput & {
  readonly details: ContainerDetails;
  readonly memoryBytes?: number | null | undefined;
  /** The last lines of its log, if another reader keeps them current. */
  readonly lines?: readonly TimedLine[] | undefined;
};

export type RunContext = {
  readonly platform: Platform;
  /** By the engine's clock. */
  readonly now: () => number;
  readonly readEvents: () => Promise<readonly ContainerEvent[]>;
};

const keptLines = 150;
/** The least time between two looks. A remote one starts a process in the container. */
const pauseMs = { changing: 400, remote: 900, working: 2_000, failing: 5_000 };
/** A shell or an interpreter without arguments only waits for input. */
const promptCommand = /(?:^|[ /])(?:(?:ba|z|a)?sh|cat|node|python3?|irb)$/;
/** An error explains an exit if it was logged at most this long before. */
const lastWordsMs = 3_000;
/** The engine may stamp a program's last line this long after its exit. */
const lateLineMs = 100;
/** A server logs a test connection within this time of its beginning. */
const probeLogMs = 3_000;

/** In the host's network or another container's, the sockets may belong to other programs. */
export const sharesNetwork = ({ network }: ObservedService['container']): boolean =>
  /^(?:host$|container:)/.test(network ?? '');

export class ServiceRun {
  observed: ServiceObservation | undefined;
  /** What could not be read, and why. */
  readonly failures = new Map<'ports' | 'log' | 'exits', StackError>();
  /** The service is starting, crash-looping or perhaps stalled. Time alone can then change its state. */
  isChanging = true;
  /** `sockets.isServed` means that the container listens on a port at which its clients can reach it. */
  readonly sockets = new SocketWatch();
  /** At the last look, the service was not serving, or its connections were stalled. */
  #isFailing = false;
  #lookedAt = 0;
  /** The last line that `isDue` has seen. */
  #lastLine: TimedLine | undefined;
  /** Since the last look, a log line or a jump in memory has suggested a change. */
  #hasSignOfChange = false;
  /** The first memory reading since the last look, with which later ones are compared. */
  #memoryBytes: number | null = null;

  /**
   * Whether it is time for another look. It also notes the signs of a change that cost nothing: new lines and, on a
   * remote engine, where the sockets cannot be counted cheaply, a change in memory of more than a fifth.
   */
  isDue(service: ObservedService, maxAgeMs: number): boolean {
    const { lines = [], memoryBytes, container } = service;
    if (adviseIfDetached(container) !== this.observed?.networkFix) return true;
    if (lines.at(-1) !== this.#lastLine) {
      const added = lines.slice(-keptLines).filter(({ at }) => at > (this.#lastLine?.at ?? 0));
      this.#hasSignOfChange ||= this.#isFailing || added.some(maySignalChange);
      this.#lastLine = lines.at(-1);
    }
    const isRemote = !this.sockets.isLocal;
    if (isRemote && memoryBytes != null && this.observed?.listeners) {
      this.#memoryBytes ??= memoryBytes;
      this.#hasSignOfChange ||= Math.abs(memoryBytes - this.#memoryBytes) > this.#memoryBytes / 5;
    }

    const ageMs = Date.now() - this.#lookedAt;
    if (this.isChanging || (this.#isFailing && this.#hasSignOfChange))
      return ageMs >= (isRemote ? pauseMs.remote : pauseMs.changing);
    if (this.observed?.state !== 'running') return false;
    if (this.#hasSignOfChange) return ageMs >= pauseMs.working;
    const mayReadLater = ['timeout', 'refused'].includes(this.failures.get('ports')?.kind ?? '');
    // A program that hangs in a loop logs nothing.
    const mayHang = isRemote && this.sockets.isServed && isBusy(service);
    return ageMs >= (this.#isFailing || mayReadLater || mayHang ? pauseMs.failing : maxAgeMs);
  }

  async observe(service: ObservedService, context: RunContext): Promise<void> {
    const { container, details } = service;
    const { id, state, startedAt } = container;
    const now = context.now();
    const uptimeMs = Math.max(0, Math.round(now - (startedAt ?? now)));
    const isRunning = state === 'running';
    this.#lookedAt = Date.now();
    this.#hasSignOfChange = false;
    this.#memoryBytes = null;

    const listeners = isRunning ? await this.#readListeners(service, context) : null;
    const { closedAt, unservedSince, hasNoClients } = this.sockets;
    const hasExited = !isRunning || (container.restarts > 0 && uptimeMs < recentExitMs);
    const lines = await this.#readLines(service, context, { uptimeMs, hasExited });
    const readSigns = (from: number, until: number): LogSigns | null => {
      const own = lines?.filter(({ at }) => at >= from && at <= until) ?? [];
      const redact = (text: string): string => createLogRedactor(details.env)(text);
      const run = { startedAt: from, now, unservedSince, argv: details.argv, redact };
      return own.length === 0 ? null : readLogSigns(own, run);
    };

    // Splits the log between the previous run and this one. `startedAt` alone would not do, because the engine notes
    // it after the program has begun.
    const exitAt = details.lastExitAt ?? details.container.finishedAt ?? 0;
    const runStartAt = isRunning ? Math.min(exitAt + lateLineMs, startedAt ?? now) : now;
    const lastSigns = hasExited ? readSigns(exitAt - lastWordsMs, runStartAt) : null;
    const signs = isRunning ? readSigns(runStartAt, Infinity) : null;
    // A program that sends requests may log them just as a server does.
    const log = signs !== null && hasNoClients ? { ...signs, hasAnswered: false } : signs;
    this.observed = {
      id,
      state,
      startedAt,
      uptimeMs,
      isIdle: waitsForEver(details) || promptCommand.test(details.argv.join(' ')),
      isPublished: container.ports !== undefined || details.hasRandomPort === true,
      hasUdpPort: details.hasUdpPort,
      ...(details.hasDroppedPorts && { hasDroppedPorts: true }),
      hasTerminal: details.tty,
      networkFix: adviseIfDetached(container),
      listeners,
      closedMs: closedAt === null ? null : Math.round(now - closedAt),
      log,
      exits: hasExited ? await this.#readExits(details, lines, context) : [],
      lastWords:
        this.observed?.lastWords ?? (lastSigns && { error: lastSigns.error, ...keepWhole('', lastSigns[wholeError]) }),
    };
    this.#setPace(service, this.observed);
  }

  /** Sets `#isFailing` and `isChanging`, which decide how soon the next look is due. */
  #setPace(service: ObservedService, observed: ServiceObservation): void {
    const { listeners } = observed;
    const { state: judged, remarks } = judgeService({ ...service, observed, hasFailingWork: false });
    const codes = remarks.map(({ code }) => code);
    const isOpening = judged === 'starting' && listeners !== null && !this.sockets.isServed;
    this.#isFailing = codes.includes('containers.not-serving') || Boolean(listeners?.stalls.length);
    const isUnsettled = isOpening || this.sockets.isUndecided || codes.includes('containers.not-running');
    this.isChanging = observed.state === 'running' && isUnsettled;
  }

  async #readListeners(service: ObservedService, { platform, now }: RunContext): Promise<WatchedListeners | null> {
    const { container, details, dependents } = service;
    const mayServe = container.ports !== undefined || dependents !== undefined;
    if (sharesNetwork(container) || !mayServe) return null;

    const { probedAt } = this.sockets;
    const isAboutProbe = ({ at, text }: TimedLine): boolean =>
      probedAt !== null && at >= probedAt && at < probedAt + probeLogMs && mayBeError.test(text);
    this.sockets.isProbeLogged ||= service.lines?.some(isAboutProbe) === true;

    return this.#attempt('ports', this.sockets.read(platform, container, details, now()));
  }

  async #readLines(
    service: ObservedService,
    { platform }: RunContext,
    { uptimeMs, hasExited }: Readonly<{ uptimeMs: number; hasExited: boolean }>,
  ): Promise<readonly TimedLine[] | null> {
    if (!hasExited && !this.#needsOlderLines(service, uptimeMs)) return service.lines?.slice(-keptLines) ?? null;
    return this.#attempt('log', readLogLines({ platform, id: service.container.id }, { tail: keptLines }));
  }

  /** The shared reader has only the last minutes of a log. A program under a file watcher may have crashed long before. */
  #needsOlderLines({ container, details, lines }: ObservedService, uptimeMs: number): boolean {
    const hasSharedReader = lines !== undefined;
    if (hasSharedReader && (lines.length > 0 || uptimeMs < logWindowMs)) return false;
    if (!this.sockets.isServed && container.ports !== undefined) return true;

    const mayHaveFileWatcher = details.mounts?.some(({ type }) => type === 'bind') || container.hasBuild;
    return Boolean(mayHaveFileWatcher) && (hasSharedReader || !this.sockets.isServed);
  }

  async #readExits(
    details: ContainerDetails,
    lines: readonly TimedLine[] | null,
    { readEvents }: RunContext,
  ): Promise<readonly ServiceExit[]> {
    if (this.observed?.exits.length) return this.observed.exits;
    const exits = listExits(details, (await this.#attempt('exits', readEvents())) ?? [], lines ?? []);
    const last = exits.at(-1);
    if (last === undefined || details.container.state !== 'exited') return exits;

    if (findStopOrigin(details) !== null) return exits.with(-1, { ...last, wasRequested: true, wasStopped: true });
    if (last.wasStopped || (last.wasRequested && last.code === 0)) await saveStop(details, 'other');
    return exits;
  }

  async #attempt<T>(subject: 'ports' | 'log' | 'exits', reading: Promise<T>): Promise<T | null> {
    try {
      const result = await reading;
      this.failures.delete(subject);
      return result;
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      this.failures.set(subject, error);
      return null;
    }
  }
}
