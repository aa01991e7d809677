import { createListeners } from '../monitor/store.ts';
/** A mouse event at a cell (0-based row and column). `wheelSteps` is negative for scrolling up, and 0 for a click. */
export type TerminalMouseEvent = { readonly row: number; readonly column: number; readonly wheelSteps: number };

/** Parses an SGR mouse report; null for other reports and for ignored events such as a button release. */
function parseMouseAction(report: string, times = 1): TerminalMouseEvent | null {
  const [, button, column, row] = /\[<(\d+);(\d+);(\d+)M$/.exec(report) ?? [];
  const steps = stepsByButton[button ?? ''];
  return steps === undefined ? null : { row: Number(row) - 1, column: Number(column) - 1, wheelSteps: steps * times };
}

/** Maps SGR button codes to wheel steps (0 is a left click). Events with Shift, Alt or Ctrl are ignored. */
const stepsByButton: Readonly<Record<string, number>> = { 0: 0, 64: -1, 65: 1 };

/** Help entries for the mouse, in the same shape as the key entries that they are shown with. */
export const mouseHelp = {
  title: 'Mouse',
  entries: [
    { keys: 'click', help: 'Select a row, pane or menu item; a click never runs an action' },
    { keys: 'wheel', help: 'Scroll the pane or list under the pointer' },
    { keys: 'Shift+drag', help: 'Select text (iTerm2: Option+drag; macOS Terminal: Fn+drag; --no-mouse: drag)' },
  ],
} as const;

/** Converts the terminal's mouse reports to events, preserving their order relative to key presses. */
export type MouseEmitter = {
  /** Call this with each report from the terminal and the number of times it was repeated. */
  handleReport(report: string, times: number): void;
  subscribe(listener: (event: TerminalMouseEvent) => void): () => void;
};

export function createMouseEmitter(): MouseEmitter {
  const listeners = createListeners<[TerminalMouseEvent]>();
  return {
    handleReport(report, times) {
      const event = parseMouseAction(report, times);
      if (event !== null) listeners.notify(event);
    },
    subscribe: listeners.subscribe,
  };
}
