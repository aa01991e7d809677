/** State changes for the menu of connection strings, and for the status message, which all features use. */
import { replaceTopLayer, type UiState, updateTopLayer } from '../layers.ts';

/** Shows the result of copying a connection string until the next key press. */
export const showCopyResult = (state: UiState, message: string): UiState =>
  updateTopLayer(state, 'connections', () => ({ message }));

/** Marks the connection list as loaded and shows the error message, if there is one. */
export const finishLoadingConnectionStrings = (state: UiState, errorMessage: string | null): UiState =>
  updateTopLayer(state, 'connections', ({ message }) => ({ isLoading: false, message: errorMessage ?? message }));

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
