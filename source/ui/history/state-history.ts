import { formatTimeOfDay } from '../../base/format.ts';
import { isStackChangingIntent } from '../../keys/resolve.ts';
import type { KeyIntent } from '../../keys/types.ts';
import type { Layer, UiState } from '../layers.ts';

/** The layers (pages and dialogs) that can show a past state. `undefined` is the overview, with no layer open. */
const historyLayers: ReadonlySet<Layer['kind'] | undefined> = new Set([undefined, 'detail', 'events']);
const layersKeptInHistory: ReadonlySet<Layer['kind']> = new Set(['detail', 'events', 'help', 'log', 'log-entry']);

/** Whether the top layer can show the stack as it was at an earlier time. */
export const isHistoryLayerOnTop = (layers: UiState['layers']): boolean => historyLayers.has(layers.at(-1)?.kind);

export const canControlPlayback = ({ replay, layers }: UiState): boolean =>
  replay && (isHistoryLayerOnTop(layers) || layers.at(-1)?.kind === 'help');

/** Sets the displayed time (epoch ms; null for live). Leaving the live view closes the layers that only work live. */
export function withDisplayedTime(state: UiState, at: number | null): UiState {
  if (state.past === at) return state;
  const keptLayers =
    state.past === null ? state.layers.filter(({ kind }) => layersKeptInHistory.has(kind)) : state.layers;
  return { ...state, past: at, layers: keptLayers, isPaused: at === null && state.isPaused };
}

/** Returns why a key is refused in read-only mode, in a replay or while viewing history. Null if it is allowed. */
export function blockedIntentReason(state: UiState, intent: KeyIntent): string | null {
  if (isStackChangingIntent(intent) && state.readOnlyReason !== null) return state.readOnlyReason;
  if (state.replay) return replayRefusals[intent.ui] ?? null;
  if (state.past === null || (!isStackChangingIntent(intent) && !liveOnlyIntents.has(intent.ui))) return null;
  return `not available while viewing ${formatTimeOfDay(state.past)}; press Esc for the live view`;
}

/** Read-only intents that still need the live stack. */
const liveOnlyIntents: ReadonlySet<KeyIntent['ui']> = new Set([
  'doctor',
  'connections',
  'sessions',
  'refresh',
  'password',
]);

const replayRefusals: Readonly<Partial<Record<KeyIntent['ui'], string>>> = {
  logs: 'logs are not available in a replay',
  'log-jump': 'logs are not available in a replay',
  connections: 'connection strings are not available in a replay',
  sessions: 'sessions are not available in a replay',
  doctor: 'the doctor is not available in a replay',
  refresh: 'cannot poll the members in a replay',
  record: 'cannot record during a replay',
};
