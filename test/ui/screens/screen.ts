import { Console } from 'node:console';
import { PassThrough, Writable } from 'node:stream';
import { onTestFinished } from 'vitest';
import type { StackEvent } from '../../../source/base/events.ts';
import type { ServiceReader } from '../../../source/evidence/services/types.ts';
import type { LogPipeline } from '../../../source/logs/types.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Report } from '../../../source/model/report.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import type { MetricHistory, StackView } from '../../../source/model/view.ts';
import { createMetricHistory } from '../../../source/monitor/history.ts';
import type { Monitor, MonitorStore, RecordingControls, TimeTravel } from '../../../source/monitor/types.ts';
import type { AttachController } from '../../../source/rehearsal/attach/types.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import type { ConnectionStringSource, ConsoleFinder } from '../../../source/systems/contract/actions/console-types.ts';
import type { ActionController } from '../../../source/systems/contract/actions/types.ts';
import type { Doctor } from '../../../source/systems/contract/diagnosis/check.ts';
import type { DrillController } from '../../../source/systems/contract/drills/types.ts';
import type { SessionMonitor } from '../../../source/systems/contract/sessions.ts';
import type { CheckoutStore, StackSwitcher } from '../../../source/ui/dependencies.ts';
import type { Clock } from '../../../source/ui/frame/use-view.ts';
import { loadUiModules, runTerminalUi } from '../../../source/ui/run.tsx';
import { createJobControl } from '../../../source/ui/terminal/job-control.ts';
import type { NotificationMethod } from '../../../source/ui/terminal/notifications.ts';
import { createTerminalEmulator } from '../../helpers/emulator.ts';
import { healthySnapshot, now } from '../../helpers/snapshots.ts';

// Frames show local time, so fix the time zone.
process.env.TZ = 'UTC';
// Ink creates its own console, and Vitest's console has no `Console` constructor.
Object.assign(console, { Console });
const ownConsole = { ...console };

// The screen loads these on demand. Here that includes compiling them, which must not count against a test's time limits.
await loadUiModules();
await import('../../../source/ui/activity/contents.ts');
await import('../../../source/ui/overview/LogPane.tsx');
await import('../../../source/ui/OpenLayer.tsx');
await import('../../../source/ui/frame/own-start.ts');

export type ScreenTestOptions = {
  readonly size?: readonly [columns: number, rows: number];
  readonly view?: StackView | null;
  readonly env?: Readonly<Record<string, string>>;
  readonly readOnly?: boolean;
  readonly drills?: DrillController;
  readonly logs?: LogPipeline | (() => Promise<LogPipeline>);
  readonly actions?: ActionController;
  readonly attach?: AttachController;
  readonly services?: ServiceReader;
  readonly doctor?: Doctor;
  readonly sessions?: SessionMonitor;
  readonly consoles?: ConsoleFinder;
  readonly connections?: ConnectionStringSource;
  /** Builds the history navigation on top of the store through which the test publishes views. */
  readonly timeTravel?: (store: MonitorStore) => TimeTravel;
  readonly readOnlyReason?: string;
  readonly checkout?: CheckoutStore;
  readonly readOtherFolder?: () => string;
  readonly reportAt?: (at: number) => DrillReport | null;
  readonly recording?: RecordingControls;
  readonly notify?: NotificationMethod;
  readonly stacks?: StackSwitcher;
  readonly refresh?: Monitor['refresh'];
  readonly readPlatform?: Monitor['readPlatform'];
};

/** The UI as a user sees it: real Ink rendered by a terminal emulator, with a fake store and clock. */
export type TestScreen = {
  /** Returns the visible text without trailing blanks. Throws if it is empty, so that a blank frame cannot pass a test. */
  text(): string;
  /** Resolves with the visible text as soon as it meets the condition. */
  until(condition: RegExp | ((text: string) => boolean)): Promise<string>;
  /** Sends raw input bytes, as a terminal would. */
  type(bytes: string): void;
  show(view: StackView | null): void;
  resize(columns: number, rows: number): Promise<void>;
  /** Advances the clock and runs the timers that are due. */
  advanceTime(ms: number): void;
  /** Returns the number of pending timers. */
  timers(): number;
  /** Returns all output, including escape codes. */
  raw(): string;
  /** Returns how many of our queries the terminal has answered. */
  replies(): number;
  /** Resolves with the exit status. */
  readonly ended: Promise<number>;
  readonly stdin: PassThrough;
  readonly stdout: Writable;
  readonly calls: { refresh: number; firstFrame: number; stopJob: number; sampled: (ReadonlySet<string> | null)[] };
  activeModes(): readonly string[];
  errors(): string;
};

function recordFiveMinutes(report: Report, until: number): MetricHistory {
  const history = createMetricHistory();
  for (let point = 60; point >= 0; point -= 1) history.record(report, until - point * 5_000);
  return history;
}

/** Builds the view that the monitor would produce for a snapshot. Its history costs most, so it is built on first use. */
export function viewOf(snapshot: Snapshot = healthySnapshot(), events: readonly StackEvent[] = []): StackView {
  const report = assessSnapshot(snapshot);
  let history: MetricHistory | undefined;
  return {
    snapshot,
    report,
    events,
    incidents: [],
    get history() {
      history ??= recordFiveMinutes(report, snapshot.at);
      return history;
    },
  };
}

export async function openScreen(options: ScreenTestOptions = {}): Promise<TestScreen> {
  const [columns, rows] = options.size ?? [120, 40];
  const terminal = createTerminalEmulator(columns, rows);
  const watchers = new Set<() => void>();
  let written = '';
  const stdout = new Writable({
    write(chunk: Buffer, _encoding, done) {
      written += chunk.toString();
      // Translate newlines, as a terminal's line discipline does (ONLCR).
      terminal.write(chunk.toString().replaceAll('\n', '\r\n'), () => {
        done();
        for (const check of watchers) check();
      });
    },
  });
  Object.assign(stdout, { columns, rows, isTTY: true });
  const stdin = Object.assign(new PassThrough(), {
    isTTY: true,
    setRawMode: () => stdin,
    ref: () => {},
    unref: () => {},
  });
  let replies = 0;
  terminal.onReply((data) => {
    stdin.write(data);
    replies += 1;
  });
  let stderrText = '';
  const stderr = new Writable({
    write(chunk: Buffer, _encoding, done) {
      stderrText += chunk.toString();
      done();
    },
  });

  let view = options.view === undefined ? viewOf() : options.view;
  const listeners = new Set<() => void>();
  const calls: TestScreen['calls'] = { refresh: 0, firstFrame: 0, stopJob: 0, sampled: [] };
  const time = testClock(view?.snapshot.at ?? now);
  const started = Promise.withResolvers<void>();

  const store: MonitorStore = {
    get: () => view,
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  const { logs } = options;
  const monitor = {
    store,
    start: () => {},
    refresh: async () => {
      calls.refresh += 1;
      await options.refresh?.();
    },
    sampleOnly: (names: ReadonlySet<string> | null) => calls.sampled.push(names),
    readPlatform: options.readPlatform ?? (() => null),
  };
  const ended = runTerminalUi({
    monitor,
    readOnly: options.readOnly ?? false,
    dependencies: {
      ...options,
      logs: typeof logs === 'object' ? async () => logs : (logs ?? null),
      timeTravel: options.timeTravel?.(store) ?? null,
    },
    notify: options.notify ?? null,
    color: true,
    stdin: stdin as unknown as NodeJS.ReadStream,
    stdout: stdout as unknown as NodeJS.WriteStream,
    stderr,
    env: { TERM: 'xterm-256color', LANG: 'C.UTF-8', ...options.env },
    clock: time.clock,
    exit: () => {},
    // The real one would stop the test runner.
    createJob: (isConsoleOpen) => ({
      ...createJobControl(isConsoleOpen),
      continueJob() {},
      async stopUntilForeground() {
        calls.stopJob += 1;
      },
    }),
    onFirstFrame() {
      calls.firstFrame += 1;
      started.resolve();
    },
  });

  const text = (): string => {
    const shown = terminal.text();
    if (shown.trim() === '') throw new Error('the screen is empty');
    return shown;
  };
  const until: TestScreen['until'] = (condition) =>
    new Promise((resolve, reject) => {
      const check = () => {
        const shown = terminal.text();
        if (!(typeof condition === 'function' ? condition(shown) : condition.test(shown))) return;
        clearTimeout(timer);
        watchers.delete(check);
        resolve(shown);
      };
      const timer = setTimeout(() => {
        watchers.delete(check);
        reject(new Error(`not on screen: ${condition}\n${terminal.text()}`));
      }, 10_000);
      watchers.add(check);
      check();
    });

  onTestFinished(async () => {
    // The second Ctrl+C is needed if a drill is running.
    stdin.write('\x03');
    stdin.write('\x03');
    await ended;
    Object.assign(console, ownConsole); // Ink restores it incorrectly if two screens were open at once
  });
  await Promise.race([started.promise, ended]);
  if (calls.firstFrame === 0) throw new Error(`the screen did not open: ${stderrText}`);
  await until((shown) => shown.trim() !== '');
  return {
    text,
    until,
    type: (bytes) => stdin.write(bytes),
    show(next) {
      view = next;
      if (next !== null) time.set(next.snapshot.at);
      for (const listener of listeners) listener();
    },
    async resize(nextColumns, nextRows) {
      terminal.resize(nextColumns, nextRows);
      Object.assign(stdout, { columns: nextColumns, rows: nextRows });
      stdout.emit('resize');
      await until((shown) => shown.split('\n').length <= nextRows);
    },
    advanceTime: time.advanceTime,
    timers: time.timers,
    raw: () => written,
    replies: () => replies,
    ended,
    stdin,
    stdout,
    calls,
    activeModes: terminal.leftovers,
    errors: () => stderrText,
  };
}

/** A fake clock that only advances when the test moves it. */
function testClock(start: number): {
  clock: Clock;
  set(at: number): void;
  advanceTime(ms: number): void;
  timers(): number;
} {
  let at = start;
  const waiting = new Map<() => void, number>();
  return {
    clock: {
      now: () => at,
      after(ms, callback) {
        const due = () => callback();
        waiting.set(due, at + ms);
        return () => waiting.delete(due);
      },
    },
    timers: () => waiting.size,
    set(next) {
      at = next;
    },
    advanceTime(ms) {
      at += ms;
      for (const [callback, due] of waiting) {
        if (due > at) continue;
        waiting.delete(callback);
        callback();
      }
    },
  };
}
