import { replaceTop, type UiState } from '../layers.ts';

/** Shows the result of copying a connection string until the next key press. */
export function copied(state: UiState, said: string): UiState {
  const top = state.layers.at(-1);
  return top?.kind === 'connections' ? replaceTop(state, { ...top, said }) : state;
}

/** Marks the connection list as loaded and shows the error message, if there is one. */
export function surveyed(state: UiState, trouble: string | null): UiState {
  const top = state.layers.at(-1);
  return top?.kind === 'connections' ? replaceTop(state, { ...top, looking: false, said: trouble ?? top.said }) : state;
}

/** Shows a message on top of the screen until the next key press. */
export const noted = (state: UiState, text: string, trouble = false): UiState => ({
  ...state,
  note: { text, trouble },
});

/** Clears the messages shown since the previous key press. */
export function unnoted(state: UiState): UiState {
  const top = state.layers.at(-1);
  const hushed = top?.kind === 'connections' && top.said !== null ? replaceTop(state, { ...top, said: null }) : state;
  return hushed.note === null ? hushed : { ...hushed, note: null };
}
