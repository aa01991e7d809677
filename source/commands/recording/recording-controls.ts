import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { StackError, toProblem } from '../../base/errors.ts';
import { formatDate, formatTimeOfDay } from '../../base/format.ts';
import type { SessionRecorder } from '../../monitor/recording/recorder.ts';
import { createListeners } from '../../monitor/store.ts';
import type { MonitorStore, RecordingControls } from '../../monitor/types.ts';
import { projectStateDir } from '../../platform/state-dir.ts';

export type RecordingControlsOptions = {
  readonly env: NodeJS.ProcessEnv;
  readonly store: MonitorStore;
  /** Returns the stack's project name, or '' if no stack has been found yet. */
  readonly project: () => string;
  readonly version: string;
  /** Returns the current time in epoch ms. */
  readonly now: () => number;
};

/**
 * Creates the controls with which the UI starts and stops recordings. One recording runs at a time, each in a new file
 * in the project's state directory. The recorder module is loaded on first use.
 */
export function createRecordingControls(options: RecordingControlsOptions): RecordingControls {
  const { env, store, project, version, now } = options;
  const listeners = createListeners<[errorMessage: string | null]>();
  let current: { path: string; recorder: SessionRecorder; failed: () => StackError | null } | null = null;
  let isStarting = false;

  async function begin(): Promise<string> {
    const at = now();
    const folder = join(projectStateDir(env, project() || 'paws'), 'recordings');
    await mkdir(folder, { recursive: true, mode: 0o700 }).catch((error: unknown) => {
      throw new StackError('precondition.cannot-write', `cannot create the directory ${folder}`, { cause: error });
    });

    const path = uniquePath(folder, formatFileTimestamp(at));
    const [{ startRecorder }, { createDrillReportWatcher }] = await Promise.all([
      import('../../monitor/recording/recorder.ts'),
      import('./recording-drills.ts'),
    ]);
    const drillReports = createDrillReportWatcher(env, project);
    let failure: StackError | null = null;

    // Called only if recording fails. If `stop` has already cleared `current`, it throws the failure itself.
    const onEnd = (error: StackError): void => {
      failure = error;
      if (current?.path !== path) return;
      current = null;
      listeners.notify(error.message);
    };

    const recorder = startRecorder({ path, store, now, version, drillReports, onEnd });
    current = { path, recorder, failed: () => failure };
    listeners.notify(null);
    return path;
  }

  return {
    async start() {
      if (current !== null) return current.path;
      if (isStarting) throw new StackError('precondition.already-recording', 'a recording is already starting');
      isStarting = true;
      return begin().finally(() => {
        isStarting = false;
      });
    },
    async stop() {
      const ending = current;
      current = null;
      if (ending === null) return;

      listeners.notify(null);
      await ending.recorder.stop();
      // The final flush may have failed.
      const failure = ending.failed();
      if (failure !== null) throw failure;
    },
    state: () =>
      current === null ? null : { path: current.path, since: current.recorder.since, bytes: current.recorder.bytes },
    subscribe: listeners.subscribe,
  };
}

/** Stops any active recording when the TUI exits, and prints the file path or the error. */
export async function stopRecordingOnExit(recording: RecordingControls, print: (line: string) => void): Promise<void> {
  const active = recording.state();
  if (active === null) return;
  try {
    await recording.stop();
    print(`recorded to ${active.path}`);
  } catch (error) {
    print(toProblem(error).message);
  }
}

/** Adds a numeric suffix if the file exists, since several recordings can start within one second. */
function uniquePath(folder: string, name: string): string {
  let path = join(folder, `${name}.paws`);
  for (let nth = 2; existsSync(path); nth += 1) path = join(folder, `${name}-${nth}.paws`);
  return path;
}

/** Formats local time as `2026-11-24T21-03-58`, without colons because some file systems reject them. */
const formatFileTimestamp = (at: number): string => `${formatDate(at)}T${formatTimeOfDay(at).replaceAll(':', '-')}`;
