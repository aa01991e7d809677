import type { ProjectCommand } from '../../base/project-command.ts';
import type { DescriptionBlock, LogFeed, ServiceReader } from '../../evidence/services/types.ts';
import type { LogPipeline } from '../../logs/types.ts';
import type { StackView } from '../../model/view.ts';
import type { PlaybackControls, TimePosition } from '../../monitor/types.ts';
import type { Doctor } from '../../systems/kit/check.ts';
import type { ConnectionString } from '../../systems/kit/console-types.ts';
import type {
  DrillPlan,
  DrillProgress,
  DrillReport,
  JournalEntry,
  LeaseReading,
} from '../../systems/kit/drills/types.ts';
import type { Pane, PaneId } from '../../systems/kit/pane.ts';
import type { SessionsState } from '../../systems/kit/sessions.ts';
import type { Action, ActionProgress } from '../../systems/kit/types.ts';
import type { FrameStyle } from '../../text/box.ts';
import type { Theme } from '../../text/theme.ts';
import type { ScreenLayout, UiState } from '../layers.ts';
import type { LogFilterMenuLayer, LogLayer } from '../logs/log-types.ts';
import type { AttachDialog, TraceLayer } from '../trace/types.ts';
import type { Panel } from './panel.ts';

/** Code that is loaded lazily, after the first frame. Each field is null or absent until it is loaded. */
export type LazyUiParts = {
  readonly drawLayers: ((model: ScreenModel, body: AreaSize) => RenderedScreen) | null;
  readonly logs: LogsModel | null;
  readonly drawLogPane?: (container: string | null, area: FramedArea, model: ScreenModel) => readonly string[];
  readonly logFeed?: LogFeed | undefined;
  /** The configuration and the processes of the container whose details are open. */
  readonly description?: { readonly container: string; readonly blocks: readonly DescriptionBlock[] } | undefined;
  readonly trace?: TraceModel;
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
  readonly theme: Theme;
  /** True while quitting waits for a drill to be healed or for an action to reach a safe point. */
  readonly isExitPending: boolean;
  /** `drills`, `actions`, `connections`, `doctor` and `sessions` are null if that feature is unavailable. */
  readonly drills: DrillsModel | null;
  readonly actions: ActionsModel | null;
  readonly connections: readonly ConnectionString[] | null;
  readonly doctor: Pick<Doctor, 'latest' | 'status'> | null;
  readonly projectCommands?: readonly ProjectCommand[];
  readonly services?: Pick<ServiceReader, 'findHost'> | null;
  readonly sessions?: SessionsState | null;
};

export type PlaybackState = Pick<PlaybackControls, 'name' | 'speed'> & TimePosition;

export type DrillsModel = {
  /** Returns a plan for each drill, or null while the prerequisites are being checked. Called only for the menu. */
  readonly plans: (member?: string) => readonly DrillPlan[] | null;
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

/** Rendered lines, each as wide as the terminal, and the layout information that the reducer needs. */
export type RenderedScreen = { readonly lines: readonly string[]; readonly layout: ScreenLayout };

/** The size of the area between header and footer. */
export type AreaSize = { readonly columns: number; readonly lines: number };

export type FramedArea = AreaSize & { readonly frame: FrameStyle };

/** A menu at the bottom of the screen: its lines, the number of choices, and a lookup from line to choice. */
export type Menu = {
  readonly lines: readonly string[];
  readonly choices: number;
  readonly choiceAt: (line: number) => number | null;
};

/** The log data and the functions that draw it. It is loaded when the first log is opened. */
export type LogsModel = {
  readonly logs: LogPipeline;
  readonly screen: (layer: LogLayer, model: ScreenModel, body: AreaSize) => RenderedScreen;
  readonly menu: (layer: LogFilterMenuLayer, model: ScreenModel, room: number) => Menu;
};

/** The trace or rehearsal of a client, and the functions that draw it. It is loaded when the user first asks for one. */
export type TraceModel = {
  readonly attachedClient: string | null;
  draw(layer: TraceLayer, model: ScreenModel, body: AreaSize): RenderedScreen | null;
  drawDialog(layer: AttachDialog, model: ScreenModel, room: number): Panel;
  describeBanner(model: ScreenModel): string | null;
  withExactFigures(polled: SessionsState | null, view: StackView | null, state: UiState): SessionsState | null;
};
