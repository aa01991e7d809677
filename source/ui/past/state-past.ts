import { changesStack } from '../../keys/resolve.ts';
import type { Intent } from '../../keys/types.ts';
import type { Layer, UiState } from '../layers.ts';
import { formatTimeOfDay } from '../overview/timeline.ts';

/** The layers that can show a past state. The others describe only the present. */
const historyLayers: ReadonlySet<Layer['kind'] | undefined> = new Set([undefined, 'detail', 'events']);
const layersKeptInHistory: ReadonlySet<Layer['kind']> = new Set(['detail', 'events', 'help', 'log']);

/** Whether the top layer follows the displayed time. */
export const isHistoryLayerOnTop = (layers: UiState['layers']): boolean => historyLayers.has(layers.at(-1)?.kind);

/** Whether the playback keys are active. */
export const canControlPlayback = ({ replay, layers }: UiState): boolean =>
  replay && (isHistoryLayerOnTop(layers) || layers.at(-1)?.kind === 'help');

/** Sets the displayed time (epoch ms; null for live). Leaving the live view closes the layers that only work live. */
export function withDisplayedTime(state: UiState, at: number | null): UiState {
  if (state.past === at) return state;
  const keptLayers =
    state.past === null ? state.layers.filter(({ kind }) => layersKeptInHistory.has(kind)) : state.layers;
  return { ...state, past: at, layers: keptLayers, holding: at === null && state.holding };
}

/** Returns why a key is refused at the displayed time, or null if it is allowed. This is the only place that decides it. */
export function refusalOf(state: UiState, intent: Intent): string | null {
  if (changesStack(intent) && state.frozen !== null) return state.frozen;
  if (state.replay) return replayRefusalOf(intent);
  if (state.past === null || (!changesStack(intent) && !liveOnlyIntents.has(intent.ui))) return null;
  return `this is ${formatTimeOfDay(state.past)}: Esc returns to now, then press it again`;
}

/** Read-only intents that still need the live stack. */
const liveOnlyIntents: ReadonlySet<Intent['ui']> = new Set(['doctor', 'connections', 'sessions', 'refresh']);

function replayRefusalOf({ ui }: Intent): string | null {
  switch (ui) {
    case 'logs':
    case 'log-jump':
      return 'this is a recording: it holds no logs';
    case 'connections':
      return 'this is a recording: there is nothing to connect to';
    case 'sessions':
      return 'this is a recording: it holds no sessions';
    case 'doctor':
      return 'this is a recording: there is no machine to examine';
    case 'refresh':
      return 'this is a recording: there is nobody to ask';
    case 'record':
      return 'this is a recording already';
    default:
      return null;
  }
}

/** Intents of the history and replay keys. */
export type PastIntent =
  | { readonly ui: 'step'; readonly to: 'second' | 'event' | 'incident'; readonly by: 1 | -1 }
  /** Return to the live view, go to the selected event, play or pause, show the drill report, or start or stop recording. */
  | { readonly ui: 'now' | 'go' | 'play' | 'report' | 'record' }
  /** Doubles or halves the playback speed. */
  | { readonly ui: 'speed'; readonly by: 1 | -1 };
