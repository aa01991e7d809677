import { replaceTop, type UiState } from '../layers.ts';

/** Shows the result of copying a connection string until the next key press. */
export function withCopyResult(state: UiState, said: string): UiState {
  const top = state.layers.at(-1);
  return top?.kind === 'connections' ? replaceTop(state, { ...top, said }) : state;
}

/** Marks the connection list as loaded and shows the error message, if there is one. */
export function withConnectionsLoaded(state: UiState, trouble: string | null): UiState {
  const top = state.layers.at(-1);
  return top?.kind === 'connections' ? replaceTop(state, { ...top, looking: false, said: trouble ?? top.said }) : state;
}

/** Shows a message on top of the screen until the next key press. */
export const withNote = (state: UiState, text: string, trouble = false): UiState => ({
  ...state,
  note: { text, trouble },
});

/** Clears the messages shown since the previous key press. */
export function withoutNote(state: UiState): UiState {
  const top = state.layers.at(-1);
  const cleared = top?.kind === 'connections' && top.said !== null ? replaceTop(state, { ...top, said: null }) : state;
  return cleared.note === null ? cleared : { ...cleared, note: null };
}
