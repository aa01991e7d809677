import { replaceTopLayer, type UiState } from '../layers.ts';

/** Shows the result of copying a connection string until the next key press. */
export function showCopyResult(state: UiState, message: string): UiState {
  const top = state.layers.at(-1);
  return top?.kind === 'connections' ? replaceTopLayer(state, { ...top, message }) : state;
}

/** Marks the connection list as loaded and shows the error message, if there is one. */
export function finishLoadingConnectionStrings(state: UiState, errorMessage: string | null): UiState {
  const top = state.layers.at(-1);
  return top?.kind === 'connections'
    ? replaceTopLayer(state, { ...top, isLoading: false, message: errorMessage ?? top.message })
    : state;
}

/** Shows a message below the header until the next key press. */
export const withStatusMessage = (state: UiState, text: string, isError = false): UiState => ({
  ...state,
  statusMessage: { text, isError },
});

/** Clears the messages shown since the previous key press. */
export function withoutStatusMessage(state: UiState): UiState {
  const top = state.layers.at(-1);
  const cleared =
    top?.kind === 'connections' && top.message !== null ? replaceTopLayer(state, { ...top, message: null }) : state;
  return cleared.statusMessage === null ? cleared : { ...cleared, statusMessage: null };
}
