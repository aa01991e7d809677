/**
 * Defines the UI's state (`UiState`), what the components tell the key handlers (`ScreenLayout`), and the pure
 * functions on them that all features share. The field `top` of a layer is its first visible line, and `index` is its
 * selected menu item.
 */

import type { ProjectCommand } from '../base/project-command.ts';
import type { Container } from '../base/topology.ts';
import type { KeyIntent } from '../keys/types.ts';
import type { GraphSpan } from '../model/view.ts';
import type { StackChoice } from '../platform/platform.ts';
import type { PasswordQuestion } from '../systems/contract/actions/console-types.ts';
import type { DrillPlan } from '../systems/contract/drills/types.ts';
import type { PaneId } from '../systems/contract/pane.ts';
import type { SessionView } from '../systems/contract/sessions.ts';
import type { SortableColumn, SortOrder } from '../text/table.ts';
import type { ActionLayer, MenuEntry, RowTarget } from './actions/action-types.ts';
import { featureAvailability, noUiDependencies } from './dependencies.ts';
import type { LogDialogLayer, LogDisplayOptions, LogEntryLayer, LogLayer, LogLayout } from './logs/log-types.ts';
import type { SessionDetailLayer, SessionListLayer } from './sessions/session-types.ts';
import type { TraceLayer, TraceLayout, TraceListLayer } from './trace/types.ts';

/** A screen, menu or dialog stacked above the overview. The last layer is on top and receives the keys. */
export type Layer =
  | Readonly<{ kind: 'detail'; pane: PaneId; key: string; top: number; filter: string; leadsWithGraphs?: true }>
  | { readonly kind: 'help' | 'events'; readonly top: number; readonly filter: string }
  /** With `stacks`, it lists the stacks to switch to instead of the commands. */
  | Readonly<{ kind: 'palette'; index: number; filter: string; stacks?: StackListing }>
  | { readonly kind: 'sort'; readonly index: number; readonly columns: readonly SortableColumn[] }
  | { readonly kind: 'dialog'; readonly name: string; readonly top: number }
  | Readonly<{ kind: 'password'; question: PasswordQuestion; typed: string; error: null }>
  /** A root cause and its fix. `step` counts the moves through the causes, which wrap around. */
  | { readonly kind: 'finding'; readonly step: number; readonly top: number }
  | Readonly<{ kind: 'project-command'; command: ProjectCommand; target: RowTarget; top: number }>
  | DrillLayer
  | LogLayer
  | LogEntryLayer
  | LogDialogLayer
  | ActionLayer
  | TraceLayer
  | SessionListLayer
  | SessionDetailLayer;

export type StackListing =
  | { readonly state: 'loading' }
  | { readonly state: 'listed'; readonly choices: readonly StackChoice[] }
  | { readonly state: 'failed'; readonly message: string };

export type LayerOfKind<Kind extends Layer['kind']> = Extract<Layer, { kind: Kind }>;

/** These layers fill the screen. All others are dialogs and menus. */
const pageKinds = [
  'detail',
  'finding',
  'events',
  'help',
  'drills',
  'drill',
  'doctor',
  'sessions',
  'session',
  'log',
  'log-entry',
  'trace',
  'trace-row',
  'trace-cut',
  'rehearsal',
] as const;
export type PageLayer = LayerOfKind<(typeof pageKinds)[number]>;
export type DialogLayer = Exclude<Layer, PageLayer>;
const isPage = (layer: Layer): layer is PageLayer => pageKinds.some((kind) => kind === layer.kind);

/** Returns the visible layers: the top page, if any, and the dialog above it. `pageState` is the state without dialogs. */
export function splitLayers(state: UiState) {
  const topLayer = state.layers.at(-1);
  if (topLayer === undefined || isPage(topLayer)) return { page: topLayer, dialog: undefined, pageState: state };
  const layers = state.layers.slice(0, state.layers.findLastIndex(isPage) + 1);
  return { page: layers.findLast(isPage), dialog: topLayer, pageState: { ...state, layers, typing: false } };
}

export type DrillLayer =
  /** The drill menu. `drill` is the selected drill's id, or null for the first. `member` is the selected row's. */
  | {
      readonly kind: 'drills';
      readonly drill: string | null;
      readonly filter: string;
      readonly member?: string;
      /** Counts the steps through the pages of the drill's details, which wrap around. */
      readonly detailsStep?: number;
    }
  /** Asks for confirmation of a drill, or explains why it cannot run. `plan` is the plan that the user was shown. */
  | Readonly<{ kind: 'confirm'; plan: DrillPlan; top: number; typed: string; error: DrillConfirmationError | null }>
  /** A drill's progress. `top` is the first visible line, or null to show the summary and the newest events. */
  | { readonly kind: 'drill'; readonly top: number | null }
  | Readonly<{ kind: 'heal'; stage: 'confirming' | 'healing' | 'done'; message: readonly string[]; top: number }>
  /** Shown when the user quits while a drill or action is running. */
  | { readonly kind: 'leave' };

type DrillConfirmationError =
  | { readonly kind: 'wrong' }
  /** Roles changed after the dialog opened. `from` names the previous targets. */
  | { readonly kind: 'moved'; readonly from: string }
  | { readonly kind: 'refused'; readonly text: string };

/** A message shown above all layers until the next key press. Unless it is an error, it also expires by itself. */
export type StatusMessage = { readonly text: string; readonly isError: boolean };

export type UiState = ReturnType<typeof featureAvailability> & {
  readonly layers: readonly Layer[];
  readonly pane: PaneId;
  readonly zoomed: boolean;
  /** The selected row's key, per pane. The default is the first row, or the newest in the timeline. */
  readonly selected: Readonly<Partial<Record<PaneId, string>>>;
  /** The selected row's index, per pane. If that row disappears, the row now at this index is selected. */
  readonly selectedIndexes: Readonly<Partial<Record<PaneId, number>>>;
  readonly filters: Readonly<Partial<Record<PaneId, string>>>;
  readonly sorts: Readonly<Partial<Record<PaneId | SessionView, SortOrder>>>;
  /** Whether the user is typing a filter. The value `replace` means that the next key replaces the existing text. */
  readonly typing: boolean | 'replace';
  /** The panes in which the user has placed the selection. In the others, it goes to a row that fails. */
  readonly placedIn: Readonly<Partial<Record<PaneId, true>>>;
  /** The user has chosen a row, so the overview shows the log of its service. */
  readonly hasChosenRow: boolean;
  readonly showStopped: boolean;
  readonly isPaused: boolean;
  readonly shouldQuit: boolean;
  /** True while a manual refresh polls all members. */
  readonly refreshing: boolean;
  /** The displayed moment in a live stack's history (epoch ms). Null in the live view and during a replay. */
  readonly past: number | null;
  /** The result of the last key press. The next key press clears it. */
  readonly statusMessage: StatusMessage | null;
  /** Keys of the marked rows, per pane. */
  readonly marks: Readonly<Partial<Record<PaneId, readonly string[]>>>;
  /** Whether Tab may type the name that the open dialog asks for. */
  readonly canFillIn: boolean;
  /** The containers as they were when the last action was confirmed. They show which ones that action has started. */
  readonly containersBeforeAction: readonly Container[];
  /** The time span of the graphs on the detail screen. */
  readonly graphSpan: GraphSpan;
  readonly logDisplay: LogDisplayOptions;
  /** The time (epoch ms) that a newly opened log scrolls to once its lines have loaded. Null after that. */
  readonly pendingLogTime: number | null;
};

/** The topology diagram, which replaces all panes while it has the focus. It uses the row keys of the member panes. */
export const topologyPane: PaneId = 'topology';

export const initialUiState: UiState = {
  ...featureAvailability(noUiDependencies),
  layers: [],
  pane: 'containers',
  zoomed: false,
  selected: {},
  selectedIndexes: {},
  filters: {},
  sorts: {},
  typing: false,
  placedIn: {},
  hasChosenRow: false,
  showStopped: false,
  isPaused: false,
  shouldQuit: false,
  refreshing: false,
  past: null,
  statusMessage: null,
  marks: {},
  canFillIn: false,
  containersBeforeAction: [],
  graphSpan: '10m',
  logDisplay: { timestamps: 'time', wrap: false, raw: false, ansi: true, context: 0 },
  pendingLogTime: null,
};

/** The target under the mouse: a pane's row (`summary` if the pane is collapsed), or a selectable line of the top layer. */
export type MouseTarget =
  | { readonly pane: PaneId; readonly key: string | null; readonly summary: boolean }
  | { readonly pane: null; readonly index: number | null };

/** What the components show, as far as key handling depends on it. They report it with `useKeyLayout`. */
export type ScreenLayout = {
  /** The panes of the overview, in their order. */
  readonly panes: readonly PaneId[];
  /** The panes that are left out of the overview until their key is pressed. */
  readonly otherPanes?: readonly PaneId[];
  /** Whether the clients or the statements are visible, and must therefore be polled. */
  readonly showsActivity?: boolean;
  /** The container in the overview's log pane. Null for all, and undefined if that pane is not shown. */
  readonly logContainer?: string | null | undefined;
  /** True if an error prevented drawing the dialog, or everything below the header. */
  readonly isUndrawn?: boolean;
  /** Row keys of the focused pane, in display order. */
  readonly keys: readonly string[];
  /** Those of the `keys` whose rows have failed. */
  readonly failingKeys?: readonly string[];
  /** The number of lines in the top layer or, if it is a menu, the number of choices. */
  readonly lines: number;
  /** Number of lines visible at once. */
  readonly page: number;
  /** The first visible line of an action's output until the user scrolls. The default shows its end. */
  readonly openingTop?: number;
  /** Columns that the focused pane can be sorted by. */
  readonly sortable: readonly SortableColumn[];
  /** Names of the visible containers, or null if no container list is shown. */
  readonly containers: readonly string[] | null;
  /** The drills in the open menu, in display order. */
  readonly plans: readonly DrillPlan[];
  /** Whether a drill is running, or is done and not yet dismissed. */
  readonly drill: 'running' | 'done' | null;
  /** Whether an action is running, or has ended and is not yet dismissed. */
  readonly action: 'running' | 'ended' | null;
  /** The entries of the open action menu, in display order. */
  readonly menuEntries: readonly MenuEntry[];
  /** The intent of each line in the open command palette. */
  readonly commands: readonly KeyIntent[];
  /** Layout of the open log, even if a dialog covers it. */
  readonly log: LogLayout | null;
  /** For each row of an opened log entry, the index of the line that it is part of. */
  readonly entryLineOfRow?: readonly number[];
  readonly trace?: TraceLayout;
  /** The services that a log can show, in menu order. */
  readonly services: readonly string[];
  /** Returns the range of lines that the row `keys[index]` occupies when it is selected. `to` is exclusive. */
  readonly linesOf?: (index: number) => { readonly from: number; readonly to: number };
  /** Returns the mouse target at a zero-based row and column, or null if there is none. */
  readonly mouseTargetAt: (row: number, column: number) => MouseTarget | null;
};

export const emptyLayout: ScreenLayout = {
  panes: [],
  keys: [],
  lines: 0,
  page: 1,
  sortable: [],
  containers: null,
  plans: [],
  drill: null,
  action: null,
  menuEntries: [],
  commands: [],
  log: null,
  services: [],
  mouseTargetAt: () => null,
};

/** Returns the key of the focused pane's selected row, or undefined if the pane is empty. */
export function selectedRowKey(state: UiState, keys: readonly string[]): string | undefined {
  const selected = state.selected[state.pane];
  if (selected !== undefined && keys.includes(selected)) return selected;
  if (state.pane === 'timeline') return keys.findLast((key) => !isIncident(key)) ?? keys.at(-1);
  return keys[clampIndex(state.selectedIndexes[state.pane] ?? 0, keys.length - 1)];
}

/** Moves the focus to the first pane if the stack lacks the focused pane. Otherwise returns the same state. */
export const ensureFocusedPaneExists = (state: UiState, panes: ScreenLayout['panes']): UiState =>
  panes.includes(state.pane) || state.pane === topologyPane ? state : { ...state, pane: panes[0] ?? 'containers' };

/**
 * Stores the key and index of the selected row, so that it stays selected when rows are inserted above it. A selection
 * that the user has not placed goes to a failing row first. The timeline is exempt: it follows the newest event until
 * the user moves. Returns the same state if nothing changed.
 */
export function pinRowSelection(state: UiState, keys: readonly string[], failingKeys: readonly string[] = []): UiState {
  const { pane, selected, selectedIndexes } = state;
  const shown = selectedRowKey(state, keys);
  if (shown === undefined || pane === 'timeline' || state.layers.length > 0) return state;

  const isPlaced = state.placedIn[pane] === true || Boolean(state.marks[pane]?.length);
  const key = isPlaced || failingKeys.includes(shown) ? shown : (failingKeys[0] ?? shown);
  const index = keys.indexOf(key);
  if (selected[pane] === key && selectedIndexes[pane] === index) return state;
  return { ...state, selected: { ...selected, [pane]: key }, selectedIndexes: { ...selectedIndexes, [pane]: index } };
}

/** Returns an incident's row key: the id of its first event, prefixed to distinguish it from that event's key. */
export const incidentRowKey = (id: number): string => `incident ${id}`;
const isIncident = (key: string): boolean => key.startsWith('incident ');
export const eventIdFromRowKey = (key: string): string => (isIncident(key) ? key.slice('incident '.length) : key);

/** Returns the key of the selected event. The timeline and the events screen share one selection. */
export const selectedEventKey = (state: UiState, keys: readonly string[]): string | undefined =>
  selectedRowKey({ ...state, pane: 'timeline' }, keys);

/** Returns the filter of the top layer, or of the focused pane if no layer is open. */
export function activeFilterText(state: UiState): string {
  const topLayer = state.layers.at(-1);
  if (topLayer === undefined) return state.filters[state.pane] ?? '';
  return 'filter' in topLayer ? topLayer.filter : '';
}

/** Returns the table that the sort keys apply to. */
export const activeTableId = ({ layers, pane }: UiState): PaneId | SessionView =>
  layers.find((layer) => layer.kind === 'sessions')?.view ?? pane;

export const closeTopLayer = (state: UiState): UiState => ({
  ...state,
  layers: state.layers.slice(0, -1),
  typing: false,
});

export const replaceTopLayer = (state: UiState, layer: Layer): UiState => ({
  ...state,
  layers: [...state.layers.slice(0, -1), layer],
});

/** Changes the top layer if it is of this kind. Otherwise returns the same state. */
export function updateTopLayer<Kind extends Layer['kind']>(state: UiState, kind: Kind, change: LayerChange<Kind>) {
  const topLayer = state.layers.at(-1);
  return topLayer?.kind === kind
    ? replaceTopLayer(state, { ...topLayer, ...change(topLayer as LayerOfKind<Kind>) })
    : state;
}
type LayerChange<Kind extends Layer['kind']> = (layer: LayerOfKind<Kind>) => Partial<LayerOfKind<Kind>>;

const identifyLayer = (layer: Layer): string => (layer.kind === 'dialog' ? `dialog ${layer.name}` : layer.kind);

/** Opens a layer, and removes any lower one of the same kind and name. If such a layer is on top, only closes it. */
export function toggleLayer(state: UiState, layer: Layer): UiState {
  const others = state.layers.filter((other) => identifyLayer(other) !== identifyLayer(layer));
  const isOnTop = others.at(-1) !== state.layers.at(-1);
  return isOnTop ? closeTopLayer(state) : { ...state, typing: false, layers: [...others, layer] };
}

/** Limits a value to the range from 0 to `last`. Returns 0 if `last` is negative. */
export const clampIndex = (value: number, last: number): number => Math.max(0, Math.min(value, last));

/** Selects a row of the focused pane. If the overview has a log pane, that pane shows this row's log from now on. */
export function chooseRow(state: UiState, key: string, { logContainer }: ScreenLayout): UiState {
  const hasLogPane = logContainer !== undefined;
  const hasChosenRow = state.hasChosenRow || hasLogPane;
  const placedIn = { ...state.placedIn, [state.pane]: true as const };
  return { ...state, hasChosenRow, placedIn, selected: { ...state.selected, [state.pane]: key } };
}

/** Moves the selection in the focused pane by `by` rows; a negative value moves up. */
export function moveRowSelection(state: UiState, by: number, layout: ScreenLayout): UiState {
  const selected = selectedRowKey(state, layout.keys);
  if (selected === undefined) return state;
  const index = clampIndex(layout.keys.indexOf(selected) + by, layout.keys.length - 1);
  return chooseRow(state, layout.keys[index] ?? selected, layout);
}

/** Selects the row at `index` in a trace's list. Infinity makes the list follow the newest statement again. */
export function selectTraceRow(state: UiState, layer: TraceListLayer, index: number, { trace }: ScreenLayout): UiState {
  if (index === Infinity) return replaceTopLayer(state, { ...layer, selected: null });
  const row = trace?.rows[clampIndex(index, trace.rows.length - 1)];
  return row === undefined ? state : replaceTopLayer(state, { ...layer, selected: row.latest.number });
}
