import type { ComponentType, ReactNode } from 'react';
import type { ProjectCommand } from '../../base/project-command.ts';
import type { DescriptionBlock, LogFeed, ServiceReader } from '../../evidence/services/types.ts';
import type { LogPipeline } from '../../logs/types.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { Finding } from '../../model/finding.ts';
import type { StackView } from '../../model/view.ts';
import type { PlaybackControls, TimePosition } from '../../monitor/types.ts';
import type { ConnectionString } from '../../systems/contract/actions/console-types.ts';
import type { Action, ActionProgress } from '../../systems/contract/actions/types.ts';
import type { Doctor } from '../../systems/contract/diagnosis/check.ts';
import type { DrillPlan, DrillProgress, JournalEntry, LeaseReading } from '../../systems/contract/drills/types.ts';
import type { Pane, PaneId } from '../../systems/contract/pane.ts';
import type { SessionsState } from '../../systems/contract/sessions.ts';
import type { Theme } from '../../text/theme.ts';
import type { Checkout } from '../dependencies.ts';
import type { DialogLayer, Layer, LayerOfKind, PageLayer, UiState } from '../layers.ts';
import type { LogDialogLayer } from '../logs/log-types.ts';
import type { LogPaneProps } from '../overview/LogPane.tsx';
import type { AttachDialog, TraceLayer } from '../trace/types.ts';

/** Code that is loaded lazily, after the first frame. Each field is null or absent until it is loaded. */
export type LazyUiParts = {
  readonly layerViews: LayerViews | null;
  readonly logs: LogsModel | null;
  readonly LogPane?: ComponentType<LogPaneProps> | undefined;
  readonly logFeed?: LogFeed | undefined;
  /** The configuration and the processes of the container whose details are open. */
  readonly description?: { readonly container: string; readonly blocks: readonly DescriptionBlock[] } | undefined;
  readonly trace?: TraceModel | undefined;
  /** Computes the model's `start`. */
  readonly findOwnStart?: (model: ModelPart<'actions'>) => OwnStart | null;
  /** The functions that build the content of the clients, statements and errors panes. */
  readonly activityContents?: Readonly<Record<PaneId, Pane['content']>>;
};

/** All input needed to draw a frame. The same model always produces the same lines. */
export type ScreenModel = LazyUiParts & {
  /** The latest view, or the frozen one while the display is paused. Null until the first view arrives. */
  readonly view: StackView | null;
  readonly state: UiState;
  readonly columns: number;
  readonly rows: number;
  /** The displayed moment (epoch ms). Ages and uptimes are relative to it. */
  readonly now: number;
  /** The real time (epoch ms). Defaults to `now`. */
  readonly clock?: number;
  /** Playback state, or null if no recording is being replayed. */
  readonly play?: PlaybackState | null;
  /** Returns the drill report of the recording being replayed, or null if there is none. */
  readonly recordedDrillReport?: () => DrillReport | null;
  /** The recording in progress, or null if there is none. */
  readonly recording?: { readonly since: number; readonly bytes: number } | null;
  readonly refreshing: boolean;
  readonly readOnly: boolean;
  /** The other folder that the project belongs to. */
  readonly otherFolder?: string | null;
  readonly checkout?: Checkout | null;
  readonly theme: Theme;
  /** True while quitting waits for a drill to be healed or for an action to reach a safe point. */
  readonly isExitPending: boolean;
  /** The texts of the recent internal errors, oldest first. */
  readonly internalErrors?: readonly string[];
  /** `drills`, `actions`, `connections`, `doctor` and `sessions` are null if that feature is unavailable. */
  readonly drills: DrillsModel | null;
  readonly actions: ActionsModel | null;
  readonly connections: readonly ConnectionString[] | null;
  readonly doctor: Pick<Doctor, 'latest' | 'status'> | null;
  readonly projectCommands?: readonly ProjectCommand[];
  readonly services?: Pick<ServiceReader, 'findHost'> | null;
  readonly sessions?: SessionsState | null;
  /** Null or absent unless the screen says STARTING. */
  readonly start?: OwnStart | null;
};

/** The progress of a start, on the screen or elsewhere. It exists only while that start explains every problem. */
export type OwnStart = {
  /** The services that are not ready or, once all are, the systems. Empty if there is no container yet, or all is ready. */
  readonly waitsFor: readonly string[];
  /** The verdict's first problem, shown as the current step. Null if it only says nothing runs, or containers are being created. */
  readonly step: Finding | null;
};

export type PlaybackState = Pick<PlaybackControls, 'name' | 'speed'> & TimePosition;

export type DrillsModel = {
  /** Returns a plan for each drill, or null while the prerequisites are being checked. Called only for the menu. */
  readonly plans: (member?: string) => readonly DrillPlan[] | null;
  /** When the leader's lease ends. */
  readonly lease?: LeaseReading | null;
  readonly progress: DrillProgress | null;
  /** Returns the applications that are health-checked during a drill. Defaults to none. */
  readonly checkedApps?: () => readonly string[];
  /** The faults that drills, and the changes that interrupted actions, have left unhealed. */
  readonly journal: readonly JournalEntry[];
};

export type ActionsModel = {
  /** Returns all actions. Called only while a menu is open. */
  readonly list: () => readonly Action[];
  /** The action that is running, or that has ended and is not yet dismissed. */
  readonly progress: ActionProgress | null;
};

/** The view, the UI state, and the named fields of the model. */
export type ModelPart<Field extends keyof ScreenModel = never> = Pick<ScreenModel, 'view' | 'state' | Field>;
export type MenuModel = ModelPart<'actions' | 'drills' | 'trace' | 'projectCommands'>;
export type LayerProps<Kind extends Layer['kind']> = { readonly layer: LayerOfKind<Kind> };
export type OpenLayerProps<Shown> = { readonly layer: Shown; readonly model: ScreenModel };

export type LayerViews = {
  readonly OpenPage: ComponentType<OpenLayerProps<PageLayer | undefined>>;
  readonly OpenDialog: ComponentType<OpenLayerProps<DialogLayer>>;
  readonly listNodeKeys: (view: StackView | null) => readonly string[];
};

export type LogPageProps<Kind extends 'log' | 'log-entry' = 'log' | 'log-entry'> = LayerProps<Kind> &
  ModelPart<'now'> & { readonly logs: LogPipeline };
export type LogDialogProps = Readonly<{ layer: LogDialogLayer; logs: LogPipeline; state: UiState }>;

/** The log data and its components. It is loaded when the first log is opened. */
export type LogsModel = {
  readonly logs: LogPipeline;
  readonly Page: ComponentType<LogPageProps>;
  readonly Dialog: ComponentType<LogDialogProps>;
};

/** The trace or rehearsal of a client, and its components. It is loaded when the user first asks for one. */
export type TraceModel = {
  readonly attachedClient: string | null;
  renderPage(layer: TraceLayer, isPaused: boolean): ReactNode;
  readonly Dialog: ComponentType<AttachDialog>;
  /** Returns the fault or the rehearsal that is active, and how to end it; null if there is none. */
  describeActiveFault(): string | null;
  /** Returns the notice below the header, such as `ATTACHED to web`; null if there is no trace or rehearsal. */
  describeBanner(model: ScreenModel): string | null;
  /** While a client is traced, replaces the polled statements with the trace's own counts. */
  withExactFigures(polled: SessionsState | null, view: StackView | null, state: UiState): SessionsState | null;
};
