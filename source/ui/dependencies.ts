import type { ServiceReader } from '../evidence/services/types.ts';
import type { LogPipeline } from '../logs/types.ts';
import type { DrillReport } from '../model/drills/report.ts';
import type { RecordingControls, TimeTravel } from '../monitor/types.ts';
import type { StackChoice } from '../platform/platform.ts';
import type { AttachController } from '../rehearsal/attach/types.ts';
import type {
  ConnectionStringSource,
  ConsoleFinder,
  PasswordPrompts,
} from '../systems/contract/actions/console-types.ts';
import type { ActionController } from '../systems/contract/actions/types.ts';
import type { Doctor } from '../systems/contract/diagnosis/check.ts';
import type { DrillController } from '../systems/contract/drills/types.ts';
import type { SessionMonitor } from '../systems/contract/sessions.ts';
import type { ThemeSettings } from '../text/theme.ts';

export type ScreenPreferences = { readonly theme: ThemeSettings; readonly opensOnTopology: boolean };

/** Where the project's files are. `folder` is ready to show, with `~` for the home folder. */
export type Checkout = { readonly folder: string; readonly branch: string | null };
export type CheckoutStore = { get(): Checkout | null; subscribe(listener: () => void): () => void };

export type StackSwitcher = {
  list(): Promise<readonly StackChoice[]>;
  /** Makes paws-top start again with these flags when the screen closes. */
  restartOnExit(flags: readonly string[]): void;
};

/** The optional services that the UI can use besides monitoring. If a service is null, its keys are unavailable. */
export type UiDependencies = {
  readonly drills: DrillController | null;
  /** Creates the log pipeline when the first log is opened. The UI does not close the pipeline; the caller must. */
  readonly logs: (() => Promise<LogPipeline>) | null;
  readonly services: ServiceReader | null;
  readonly actions: ActionController | null;
  readonly attach: AttachController | null;
  readonly consoles: ConsoleFinder | null;
  readonly connections: ConnectionStringSource | null;
  readonly passwords: PasswordPrompts | null;
  readonly doctor: Doctor | null;
  readonly sessions: SessionMonitor | null;
  /** Navigates history or a recording. If null, only the monitor's live view is available. */
  readonly timeTravel: TimeTravel | null;
  /** The message shown when a key that changes the stack is pressed, or null if changes are allowed. */
  readonly readOnlyReason: string | null;
  /** Returns the report of the last drill that ended by `at`. Set only when replaying a recording with reports. */
  readonly reportAt: ((at: number) => DrillReport | null) | null;
  /** The recorder that `R` starts and stops, or null if recording is not possible, as in a replay. */
  readonly recording: RecordingControls | null;
  readonly stacks: StackSwitcher | null;
  /** Whether the members were given by address, which is known before the first data arrives. */
  readonly isByAddress: boolean;
  /** Returns the other folder that the project belongs to, so that changes are refused; null if there is none. */
  readonly readOtherFolder: () => string | null;
  /** Its value changes only when the folder or the branch does. */
  readonly checkout: CheckoutStore;
  /** The database and host of the address that the user gave, if any. */
  readonly addressTitle: string | null;
};

export const noUiDependencies: UiDependencies = {
  drills: null,
  logs: null,
  services: null,
  actions: null,
  attach: null,
  consoles: null,
  connections: null,
  passwords: null,
  doctor: null,
  sessions: null,
  timeTravel: null,
  readOnlyReason: null,
  reportAt: null,
  recording: null,
  stacks: null,
  isByAddress: false,
  readOtherFolder: () => null,
  checkout: { get: () => null, subscribe: () => () => {} },
  addressTitle: null,
};

/** Returns which features have their keys enabled. A replay enables live-only keys too, so they can show an error. */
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
    timeTravel: timeTravel !== null,
    replay,
    hasDrillReports: reportAt !== null,
    canAttach: dependencies.attach !== null,
    canSwitchStack: dependencies.stacks !== null,
    canTypePasswords: dependencies.passwords !== null,
    isByAddress: dependencies.isByAddress,
    addressTitle: dependencies.addressTitle,
    canRecord: recording !== null,
    readOnlyReason,
  } as const;
}
