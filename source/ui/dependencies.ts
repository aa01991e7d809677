import type { LogPipeline } from '../logs/types.ts';
import type { RecordingControls, TimeTravel } from '../monitor/types.ts';
import type { Doctor } from '../systems/kit/check.ts';
import type { ConnectionStringSource, Consoles } from '../systems/kit/console-types.ts';
import type { DrillController, DrillReport } from '../systems/kit/drills/types.ts';
import type { SessionMonitor } from '../systems/kit/sessions.ts';
import type { ActionController } from '../systems/kit/types.ts';

/** The optional services that the UI can use besides monitoring. If a service is null, its keys are unavailable. */
export type UiDependencies = {
  readonly drills: DrillController | null;
  /** Creates the logs service when the first log is opened. The provider of this function must close it. */
  readonly logs: (() => Promise<LogPipeline>) | null;
  readonly actions: ActionController | null;
  readonly consoles: Consoles | null;
  readonly connections: ConnectionStringSource | null;
  readonly doctor: Doctor | null;
  readonly sessions: SessionMonitor | null;
  /** Navigates history or a recording. If null, only the monitor's live view is available. */
  readonly timeTravel: TimeTravel | null;
  /** Why changes are disabled, or null. If set, the keys that change the stack remain and show this message. */
  readonly readOnlyReason: string | null;
  /** Returns the report of the last drill that ended by that time. Null unless replaying a recording that has reports. */
  readonly reportAt: ((at: number) => DrillReport | null) | null;
  /** The recorder that `R` starts and stops. If null, the key is unavailable, or in a replay it explains why. */
  readonly recording: RecordingControls | null;
};

export const noUiDependencies: UiDependencies = {
  drills: null,
  logs: null,
  actions: null,
  consoles: null,
  connections: null,
  doctor: null,
  sessions: null,
  timeTravel: null,
  readOnlyReason: null,
  reportAt: null,
  recording: null,
};

/** Returns which groups of keys are available. During a replay they all are, and they explain why they do nothing. */
export function featureAvailability(dependencies: UiDependencies) {
  const { drills, logs, actions, connections, doctor, sessions, timeTravel, readOnlyReason, reportAt, recording } =
    dependencies;
  const replay = timeTravel !== null && timeTravel.play !== null;
  return {
    drills: drills !== null || replay,
    logs: logs !== null || replay,
    actions: actions !== null || replay,
    doctor: doctor !== null || replay,
    sessions: sessions !== null || replay,
    connections: connections !== null || replay,
    /** Whether history can be browsed. `replay` is true if a recording is being played back. */
    timeTravel: timeTravel !== null,
    replay,
    hasDrillReports: reportAt !== null,
    canRecord: recording !== null,
    readOnlyReason,
  } as const;
}
