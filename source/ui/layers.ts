import type { Intent } from '../keys/types.ts';
import type { Span } from '../monitor/types.ts';
import type { DrillPlan } from '../systems/kit/drills/types.ts';
import type { PaneId } from '../systems/kit/pane.ts';
import type { SessionView } from '../systems/kit/sessions.ts';
import type { Sort, Sortable } from '../text/table.ts';
import type { ActionLayer, Offer } from './actions/action-types.ts';
import type { LogLayer, LogLook, LogShown } from './logs/log-types.ts';
import { keysFor, noMeans } from './means.ts';
import type { ListLayer, RowLayer } from './sessions/feature.ts';

/** What lies over the overview. The last one is on top and gets the keys. */
export type Layer =
  | {
      readonly kind: 'detail';
      readonly pane: PaneId;
      readonly key: string;
      readonly top: number;
      readonly filter: string;
    }
  | { readonly kind: 'help' | 'events'; readonly top: number; readonly filter: string }
  | { readonly kind: 'palette'; readonly index: number; readonly filter: string }
  | { readonly kind: 'sort'; readonly index: number }
  | DrillLayer
  | LogLayer
  | LogDialogLayer
  | ActionLayer
  | ListLayer
  | RowLayer;

/** What drills put over it. */
export type DrillLayer =
  /** The menu; `drill` is the id of the selected one, null: the first. */
  | { readonly kind: 'drills'; readonly drill: string | null; readonly filter: string }
  /** Asks before a drill is started, or says why it can't be. `plan` is what the person was shown. */
  | {
      readonly kind: 'confirm';
      readonly plan: DrillPlan;
      readonly typed: string;
      readonly trouble: ConfirmTrouble | null;
    }
  /** A drill as it goes. `top`: the first line shown; null: from the beginning, and the newest of the timeline. */
  | { readonly kind: 'drill'; readonly top: number | null }
  | { readonly kind: 'heal'; readonly stage: 'asking' | 'healing' | 'done'; readonly said: readonly string[] }
  /** A drill runs, and somebody wants to quit. */
  | { readonly kind: 'leave' };

/** What is asked over a log. `trouble`: what was wrong with what was typed. */
export type LogDialogLayer =
  /** Toggles. `changed`: since it was opened, so that Enter keeps what was toggled. */
  | { readonly kind: 'log-levels' | 'log-services'; readonly index: number; readonly changed: boolean }
  | { readonly kind: 'log-time' | 'log-save'; readonly typed: string; readonly trouble: string | null };

export type ConfirmTrouble =
  | { readonly kind: 'wrong' }
  /** Roles moved since: whom it was about. */
  | { readonly kind: 'moved'; readonly from: string }
  | { readonly kind: 'refused'; readonly text: string };

/** A sentence over everything. `trouble`: something ended by itself, so it stays until a key is pressed. */
export type Note = { readonly text: string; readonly trouble: boolean };

export type UiState = ReturnType<typeof keysFor> & {
  readonly layers: readonly Layer[];
  readonly pane: PaneId;
  readonly zoomed: boolean;
  /** By pane, the key of the selected row; a pane without one has its first (the timeline its newest) selected. */
  readonly selected: Readonly<Partial<Record<PaneId, string>>>;
  /** By pane, in which place among the rows the selected one stood: when it goes, the one there is next. */
  readonly places: Readonly<Partial<Record<PaneId, number>>>;
  readonly filters: Readonly<Partial<Record<PaneId, string>>>;
  readonly sorts: Readonly<Partial<Record<PaneId | SessionView, Sort>>>;
  /** Printable keys go into the filter on top; `anew`: the first of them takes the place of what is there. */
  readonly typing: boolean | 'anew';
  readonly showStopped: boolean;
  readonly holding: boolean;
  readonly ended: boolean;
  /** Everybody is being asked. */
  readonly refreshing: boolean;
  /** The moment that shows while the stack goes on, epoch ms; null: now, or a recording. */
  readonly past: number | null;
  /** What came of the last key; it goes with the next one. */
  readonly note: Note | null;
  /** By pane, keys of the rows that are marked. */
  readonly marks: Readonly<Partial<Record<PaneId, readonly string[]>>>;
  /** How far back the graphs of a detail go. */
  readonly graphSpan: Span;
  readonly logLook: LogLook;
  /** The moment that an opened log is to show as soon as its lines are there, epoch ms; null once it does. */
  readonly logGoal: number | null;
};

export const initialState: UiState = {
  ...keysFor(noMeans),
  layers: [],
  pane: 'containers',
  zoomed: false,
  selected: {},
  places: {},
  filters: {},
  sorts: {},
  typing: false,
  showStopped: false,
  holding: false,
  ended: false,
  refreshing: false,
  past: null,
  note: null,
  marks: {},
  graphSpan: '10m',
  logLook: { stamps: 'time', wrap: false, raw: false, ansi: true, context: 0 },
  logGoal: null,
};

/** What is under the mouse: a row of a pane, of which one line alone may show; or on the top layer a line that can be chosen. */
export type Spot =
  | { readonly pane: PaneId; readonly key: string | null; readonly summary: boolean }
  | { readonly pane: null; readonly index: number | null };

/** What the last frame showed, as far as an intent depends on it. */
export type Shown = {
  /** Panes that the stack has. */
  readonly panes: readonly PaneId[];
  /** Keys of the focused pane's rows, in their order. */
  readonly keys: readonly string[];
  /** Lines of the layer on top, or choices of its menu. */
  readonly lines: number;
  /** Lines that are visible at once. */
  readonly page: number;
  /** Columns that the focused pane can be sorted by. */
  readonly sortable: readonly Sortable[];
  /** Names of the containers on screen; null where there is no list of them. */
  readonly containers: readonly string[] | null;
  /** Drills of the menu on top, in its order. */
  readonly plans: readonly DrillPlan[];
  /** Whether a drill runs, or is done and not yet dismissed. */
  readonly drill: 'running' | 'done' | null;
  /** Whether an action runs, or has ended and is not yet dismissed. */
  readonly action: 'running' | 'ended' | null;
  /** Actions of the menu on top, in its order. */
  readonly offers: readonly Offer[];
  /** What the lines of the palette on top ask for. */
  readonly commands: readonly Intent[];
  /** Of the log on top, or under what asks something of it. */
  readonly log: LogShown | null;
  /** Services that a log may be of, in the order of its menu. */
  readonly services: readonly string[];
  /** On which lines the row with that place among `keys` stands once it is selected, the last one not included. */
  readonly linesOf?: (index: number) => { readonly from: number; readonly to: number };
  /** What is at a cell, both counted from 0; null: nothing that the mouse could mean. */
  readonly spotAt: (row: number, column: number) => Spot | null;
};

export const nothingShown: Shown = {
  panes: [],
  keys: [],
  lines: 0,
  page: 1,
  sortable: [],
  containers: null,
  plans: [],
  drill: null,
  action: null,
  offers: [],
  commands: [],
  log: null,
  services: [],
  spotAt: () => ({ pane: null, index: null }),
};

/** The row that is selected in the focused pane, or undefined when it has none. */
export function selectedKey(state: UiState, keys: readonly string[]): string | undefined {
  const selected = state.selected[state.pane];
  if (selected !== undefined && keys.includes(selected)) return selected;
  if (state.pane === 'timeline') return keys.findLast((key) => !isIncident(key)) ?? keys.at(-1);
  return keys[clamp(state.places[state.pane] ?? 0, keys.length - 1)];
}

/** With a pane in focus that the stack has. The same state where nothing is new. */
export const inSight = (state: UiState, panes: Shown['panes']): UiState =>
  panes.includes(state.pane) ? state : { ...state, pane: 'containers' };

/**
 * With the selected row of the focused pane remembered, and its place: whoever was shown as selected stays so, whatever comes
 * before it. Not on the timeline, where it is the newest until somebody moves. The same state where nothing is new.
 */
export function settled(state: UiState, keys: readonly string[]): UiState {
  const { pane, selected, places } = state;
  const key = selectedKey(state, keys);
  if (key === undefined || pane === 'timeline' || state.layers.length > 0) return state;
  const place = keys.indexOf(key);
  if (selected[pane] === key && places[pane] === place) return state;
  return { ...state, selected: { ...selected, [pane]: key }, places: { ...places, [pane]: place } };
}

/** Incidents have keys among those of events: that of their first event, told apart. */
export const incidentKey = (id: number): string => `incident ${id}`;
const isIncident = (key: string): boolean => key.startsWith('incident ');
/** The event whose moment a key of the timeline is about. */
export const eventIdOf = (key: string): string => (isIncident(key) ? key.slice('incident '.length) : key);

/** The event that is selected, on the timeline and among all events. */
export const selectedEvent = (state: UiState, keys: readonly string[]): string | undefined =>
  selectedKey({ ...state, pane: 'timeline' }, keys);

/** The filter on top: the layer's, else the focused pane's. */
export function filterOf(state: UiState): string {
  const top = state.layers.at(-1);
  if (top === undefined) return state.filters[state.pane] ?? '';
  return 'filter' in top ? top.filter : '';
}

/** The table that sorting is about. */
export const sortedIn = ({ layers, pane }: UiState): PaneId | SessionView =>
  layers.find((layer) => layer.kind === 'sessions')?.view ?? pane;

export const closeTop = (state: UiState): UiState => ({ ...state, layers: state.layers.slice(0, -1), typing: false });

export const replaceTop = (state: UiState, layer: Layer): UiState => ({
  ...state,
  layers: [...state.layers.slice(0, -1), layer],
});

/** A layer on top, in place of one of its kind that lies further down; pressed again, its own key closes it. */
export function layered(state: UiState, layer: Layer): UiState {
  if (state.layers.at(-1)?.kind === layer.kind) return closeTop(state);
  return { ...state, typing: false, layers: [...state.layers.filter(({ kind }) => kind !== layer.kind), layer] };
}

export const clamp = (value: number, last: number): number => Math.max(0, Math.min(value, last));

/** Selects so many rows further down, or up, in the focused pane. */
export function movedInRows(state: UiState, by: number, shown: Shown): UiState {
  const selected = selectedKey(state, shown.keys);
  if (selected === undefined) return state;
  const index = clamp(shown.keys.indexOf(selected) + by, shown.keys.length - 1);
  return { ...state, selected: { ...state.selected, [state.pane]: shown.keys[index] ?? selected } };
}
