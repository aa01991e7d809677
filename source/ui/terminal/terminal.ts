/** Owns the terminal while the screen is open: sets its modes, routes its reports, and restores it on every exit. */
import { constants } from 'node:os';
import type { Instance } from 'ink';
import { areInternalErrorsFatal, reportUncaughtError } from '../../base/internal-errors.ts';
import type { MouseEmitter } from '../../keys/mouse.ts';
import { createListeners } from '../../monitor/store.ts';
import {
  createTerminalHandover,
  defaultTerminalModes,
  disableMouseAndFocusReports,
  enableFocusReports,
  type TerminalHandover,
  uiTerminalModes,
} from '../connections/terminal-handover.ts';
import { interceptTerminalReports } from '../ink/intercept-reports.ts';
import type { AttentionTracker } from './attention.ts';
import type { FramePacer } from './frame-pacer.ts';
import { createJobControl, type JobControl } from './job-control.ts';

/** Why the UI exits. The terminal is restored unless `isTerminalGone` is set, and then any `error` is printed. */
export type ExitReason = { readonly code: number; readonly error?: unknown; readonly isTerminalGone?: true };
export const hangupExitReason: ExitReason = { code: 128 + constants.signals.SIGHUP, isTerminalGone: true };

type ExitHandlerOptions = {
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: NodeJS.WriteStream;
  readonly stderr: NodeJS.WritableStream;
  readonly exit: (code: number) => void;
  /** Heals a running drill or stops a running action. Returns null if there is nothing to wait for. */
  readonly healOrStop: () => Promise<unknown> | null;
  readonly after: (ms: number, callback: () => void) => () => void;
  /** The frame pacer, which receives the terminal's reports. On exit, the replies to its queries are awaited. */
  readonly pacer?: Pick<FramePacer, 'handleReport' | 'drain' | 'resume'>;
  /** Receives mouse reports. By default the terminal handles the mouse itself. */
  readonly mouse?: Pick<MouseEmitter, 'handleReport'> | null;
  /** Receives keys and reports. Focus reports are enabled only if it is given. */
  readonly attention?: AttentionTracker | undefined;
  /** Defaults to an implementation that uses stty. */
  readonly handover?: TerminalHandover;
  readonly createJob?: typeof createJobControl | undefined;
};

/** Observable flag that is true while an exit is waiting for healing to finish. */
export type ExitPendingStore = { get(): boolean; subscribe(listener: () => void): () => void };

/** Maximum time that an exit waits for healing. After that, the watchdog heals. */
const healTimeoutMs = 15_000;

export type TerminalExitHandler = {
  /** Attaches the running Ink app. The UI ends when the app exits, and the app is unmounted when the UI ends. */
  attach(app: Pick<Instance, 'unmount' | 'waitUntilExit'>): void;
  /** Makes the terminal report changes of its focus. Call this once Ink has put the terminal in raw mode. */
  watchFocus(): void;
  end(reason: ExitReason): void;
  /** Exits once any running drill is healed. A second call exits immediately. */
  exitGracefully(reason: ExitReason): void;
  readonly exitPending: ExitPendingStore;
  readonly handOver: TerminalHandover['handOver'];
  readonly job: JobControl;
  /** Resolves with the exit status once the terminal is restored. */
  readonly ended: Promise<number>;
};

type Subscription = [emitter: NodeJS.EventEmitter, event: string, handler: (...values: never[]) => void];

/** The alternate screen, a hidden cursor and bracketed paste. */
const inkModes = '\x1b[?1049h\x1b[?25l\x1b[?2004h';
const clearScreen = '\x1b[2J\x1b[H';

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;
const terminalGoneCodes = new Set(['EIO', 'EPIPE', 'ENXIO', 'EBADF', 'ERR_STREAM_DESTROYED']);

/**
 * Handles every way the full-screen UI can exit: signals, fatal errors and a closed terminal. The terminal is
 * restored only once, even if several of these occur.
 */
export function installExitHandlers(options: ExitHandlerOptions): TerminalExitHandler {
  return new ExitHandler(options);
}

/**
 * An exit has four steps: `#healAndExit` waits for healing, `#drainAndEnd` waits for the terminal's pending reports,
 * `end` takes the terminal back from an open console, and `#finish` restores it. Errors and forced exits start at
 * `end`.
 */
class ExitHandler implements TerminalExitHandler {
  readonly #options: ExitHandlerOptions;
  /** The escape sequences that set the terminal modes that the UI needs. */
  readonly #modes: string;
  /** Escape sequences like `#modes`, but sent only in raw mode, because the terminal's answer would be echoed. */
  readonly #rawModes: string;
  readonly #handover: TerminalHandover;
  readonly #stopWatching: () => void;
  readonly #exitStatus = Promise.withResolvers<number>();
  readonly #exitPendingListeners = createListeners();
  #app: Pick<Instance, 'unmount' | 'waitUntilExit'> | null = null;
  #hasExited = false;
  #isWaitingForHealing = false;
  /** True once an exit waits for the terminal's pending reports. */
  #isDraining = false;
  /** True once an exit waits for an open console to give the terminal back. */
  #isReclaiming = false;
  #stopIntercepting = () => {};

  readonly ended = this.#exitStatus.promise;
  readonly handOver: TerminalHandover['handOver'];
  readonly job: JobControl;
  readonly exitPending: ExitPendingStore = {
    get: () => this.#isWaitingForHealing,
    subscribe: this.#exitPendingListeners.subscribe,
  };

  constructor(options: ExitHandlerOptions) {
    const { stdin, stdout, pacer, mouse = null, attention, createJob = createJobControl } = options;
    const modes = uiTerminalModes(mouse !== null);
    const rawModes = attention === undefined ? '' : enableFocusReports;
    this.#options = options;
    this.#modes = modes;
    this.#rawModes = rawModes;
    this.#handover =
      options.handover ??
      createTerminalHandover({ stdin, stdout, modes, rawModes, ...(pacer === undefined ? {} : { pacer }) });
    this.handOver = this.#handover.handOver;
    this.job = createJob(this.#handover.isHandedOver);

    this.#stopWatching = this.#watchProcess();
    stdout.write(`${defaultTerminalModes}${modes}`);
  }

  attach(instance: Pick<Instance, 'unmount' | 'waitUntilExit'>): void {
    const { stdin, pacer, mouse, attention } = this.#options;
    this.#app = instance;
    if (this.#hasExited) instance.unmount();
    else {
      const onReport = (report: string, times: number): void => {
        for (let count = 0; count < times; count += 1) pacer?.handleReport(report);
        attention?.handleReport(report);
        if (!this.#isDraining) mouse?.handleReport(report, times);
      };
      this.#stopIntercepting = interceptTerminalReports(stdin, onReport, attention?.handleKeys);
    }

    instance.waitUntilExit().then(
      () => this.end({ code: 0 }),
      (error: unknown) => this.#fail(error),
    );
  }

  watchFocus(): void {
    if (!this.#hasExited && !this.#isDraining) this.#options.stdout.write(this.#rawModes);
  }

  exitGracefully(reason: ExitReason): void {
    if (this.#isExitWaiting()) this.end(reason);
    else this.#healAndExit(reason);
  }

  /** A closed terminal fires several events, and the later ones must not force an immediate exit. */
  #exitOnHangup(reason: ExitReason): void {
    if (!this.#isExitWaiting()) this.#healAndExit(reason);
  }

  #isExitWaiting(): boolean {
    return this.#isWaitingForHealing || this.#isDraining;
  }

  #healAndExit(reason: ExitReason): void {
    const { healOrStop, after } = this.#options;
    const healing = this.#hasExited ? null : healOrStop();
    if (healing === null) {
      this.#drainAndEnd(reason);
      return;
    }

    this.#isWaitingForHealing = true;
    this.#exitPendingListeners.notify();

    const continueExit = (): void => {
      cancelTimeout();
      this.#drainAndEnd(reason);
    };

    const cancelTimeout = after(healTimeoutMs, continueExit);
    healing.then(continueExit, continueExit);
  }

  /** Exits, after first ending any console that has the terminal and resetting the terminal. */
  end(reason: ExitReason): void {
    // While our job is stopped, the terminal belongs to the shell, and must be left alone.
    const mayReclaim = !this.#hasExited && !this.#isReclaiming && !this.job.isStopped();
    const reclaimed = mayReclaim ? this.#handover.reclaim() : null;
    if (reclaimed === null) {
      this.#finish(reason);
      return;
    }

    this.#isReclaiming = true;
    void reclaimed.then(() => this.#finish(reason));
  }

  /** Drains pending terminal reports before exiting. Otherwise they would appear as input at the shell prompt. */
  #drainAndEnd(reason: ExitReason): void {
    const { stdout, pacer } = this.#options;
    const hasTerminal = !this.#hasExited && !reason.isTerminalGone;
    if (hasTerminal) stdout.write(disableMouseAndFocusReports);

    const drained = hasTerminal ? (pacer?.drain() ?? null) : null;
    this.#isDraining = drained !== null;
    if (drained === null) this.end(reason);
    else void drained.then(() => this.end(reason));
  }

  #finish(reason: ExitReason): void {
    const { stdout, stderr, exit } = this.#options;
    if (this.#hasExited) return;
    this.#hasExited = true;

    if (!this.job.isStopped()) this.#handover.resetNow();
    this.job.close();
    // Force the process to exit within a second, whatever is still running.
    setTimeout(() => exit(reason.code), 800).unref();
    // Remove our handlers later. Ink's signal handler runs next, and kills the process if it is the only one left.
    setImmediate(this.#stopWatching);
    this.#stopIntercepting();

    try {
      this.#app?.unmount();
      if (!reason.isTerminalGone) stdout.write(defaultTerminalModes);
    } catch {
      // The terminal has been closed in the meantime.
    }

    if (reason.error !== undefined) stderr.write(`${formatFatalError(reason.error)}\n`);
    this.#exitStatus.resolve(reason.code);
  }

  #fail(error: unknown): void {
    this.end({ code: 1, error });
  }

  #onSignal(signal: (typeof signals)[number]): void {
    const reason = { code: 128 + constants.signals[signal] };
    // While a console is open, Ctrl+C and Ctrl+\ are meant for the program running in it.
    const isInConsole = this.#handover.isHandedOver() && !this.job.isStopped();
    if (isInConsole && (signal === 'SIGINT' || signal === 'SIGQUIT')) this.#handover.handleInterrupt();
    else if (signal === 'SIGHUP') this.#exitOnHangup(reason);
    else this.exitGracefully(reason);
  }

  /** Listens to the process and to the terminal's streams. Returns a function that stops listening. */
  #watchProcess(): () => void {
    const { stdin, stdout } = this.#options;
    const fail = (error: unknown): void => this.#fail(error);
    const onUncaught = (error: unknown): void => (areInternalErrorsFatal() ? fail(error) : reportUncaughtError(error));
    const hangUp = (): void => this.#exitOnHangup(hangupExitReason);
    const onOutputError = (error: NodeJS.ErrnoException): void =>
      terminalGoneCodes.has(error.code ?? '') ? hangUp() : fail(error);

    const handlers: Subscription[] = [
      ...signals.map((signal): Subscription => [process, signal, () => this.#onSignal(signal)]),
      [process, 'uncaughtException', onUncaught],
      [process, 'unhandledRejection', onUncaught],
      [stdout, 'error', onOutputError],
      [stdin, 'error', hangUp],
      [stdin, 'end', hangUp],
      [stdin, 'close', hangUp],
      // Covers a direct `process.exit`. Terminal writes are synchronous, so the restore sequences still arrive.
      [process, 'exit', (code: number) => this.#finish({ code })],
      [process, 'SIGCONT', () => this.#repaint()],
    ];
    for (const [emitter, event, handler] of handlers) emitter.on(event, handler as () => void);

    return () => {
      for (const [emitter, event, handler] of handlers) {
        // Keep the error listeners, so that another stream error during exit does not become an uncaught exception.
        if (event !== 'error') emitter.off(event, handler as () => void);
      }
    };
  }

  /** Takes the terminal back from the shell after SIGCONT, and simulates a resize so that every row is written again. */
  #repaint(): void {
    if (this.#hasExited || this.#handover.isHandedOver()) return;

    const { stdin, stdout } = this.#options;
    if (stdin.isTTY) {
      // The shell has left raw mode without Node's knowledge, and Node skips setting a mode that it thinks is set.
      stdin.setRawMode(false);
      stdin.setRawMode(true);
    }
    stdout.write(`${inkModes}${this.#modes}${this.#rawModes}${clearScreen}`);
    stdout.emit('resize');
  }
}

/** Formats a fatal error with its stack trace, since it indicates a bug in paws-top. */
const formatFatalError = (error: unknown): string =>
  error instanceof Error ? (error.stack ?? error.message) : String(error);
