import { changesStack } from '../../keys/resolve.ts';
import type { Intent } from '../../keys/types.ts';
import type { Layer, UiState } from '../layers.ts';
import { clock } from '../overview/timeline.ts';

/** The layers that can show a past state. The others describe only the present. */
const timeless: ReadonlySet<Layer['kind'] | undefined> = new Set([undefined, 'detail', 'events']);
const alongside: ReadonlySet<Layer['kind']> = new Set(['detail', 'events', 'help', 'log']);

/** Whether the top layer follows the displayed time. */
export const isTimeless = (layers: UiState['layers']): boolean => timeless.has(layers.at(-1)?.kind);

/** Whether the playback keys are active. */
export const isPlayed = ({ replay, layers }: UiState): boolean =>
  replay && (isTimeless(layers) || layers.at(-1)?.kind === 'help');

/** Sets the displayed time (epoch ms; null for live). Leaving the live view closes the layers that only work live. */
export function placedAt(state: UiState, at: number | null): UiState {
  if (state.past === at) return state;
  const left = state.past === null ? state.layers.filter(({ kind }) => alongside.has(kind)) : state.layers;
  return { ...state, past: at, layers: left, holding: at === null && state.holding };
}

/** Returns why a key is refused at the displayed time, or null if it is allowed. This is the only place that decides it. */
export function refusalOf(state: UiState, intent: Intent): string | null {
  if (changesStack(intent) && state.frozen !== null) return state.frozen;
  if (state.replay) return ofRecording(intent);
  if (state.past === null || (!changesStack(intent) && !present.has(intent.ui))) return null;
  return `this is ${clock(state.past)}: Esc returns to now, then press it again`;
}

/** Read-only intents that still need the live stack. */
const present: ReadonlySet<Intent['ui']> = new Set(['doctor', 'connections', 'sessions', 'refresh']);

function ofRecording({ ui }: Intent): string | null {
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
