import xterm from '@xterm/headless';

/** A terminal emulator that exposes the visible screen and any terminal modes that were not restored for the shell. */
export function createTerminalEmulator(cols: number, rows: number) {
  const terminal = new xterm.Terminal({ cols, rows, allowProposedApi: true, scrollback: 1000 });
  let cursorShown = true;
  /** What a real terminal keeps showing during synchronized output (mode 2026), while the next frame arrives. */
  let previousFrame = '';

  function readBuffer(): string {
    const { active } = terminal.buffer;
    const lines = Array.from({ length: terminal.rows }, (_, row) =>
      (active.getLine(active.viewportY + row)?.translateToString(true, 0, terminal.cols) ?? '').trimEnd(),
    );
    return lines.join('\n').trimEnd();
  }
  const text = (): string => (terminal.modes.synchronizedOutputMode ? previousFrame : readBuffer());

  for (const final of ['h', 'l']) {
    terminal.parser.registerCsiHandler({ prefix: '?', final }, (parameters) => {
      if (parameters.includes(25)) cursorShown = final === 'h';
      if (parameters.includes(2026) && final === 'h') previousFrame = text();
      return false;
    });
  }
  // xterm.js 6.0 drops a character if a chunk ends after its continuation byte 0x80, as in the middle of `–` or `…`.
  const decoder = new TextDecoder();
  return {
    write: (data: string | Uint8Array, done: () => void) =>
      terminal.write(typeof data === 'string' ? data : decoder.decode(data, { stream: true }), done),
    resize: (columns: number, lines: number) => terminal.resize(columns, lines),
    /** Subscribes to the terminal's replies to the program's queries, such as status requests. */
    onReply: (listener: (data: string) => void) => {
      terminal.onData(listener);
    },
    text,
    inverseRow(fromColumn = 2): number {
      const { active } = terminal.buffer;
      const inverse = (row: number, column: number) =>
        (active
          .getLine(active.viewportY + row)
          ?.getCell(column)
          ?.isInverse() ?? 0) !== 0;
      return Array.from({ length: terminal.rows }, (_, row) => row).findIndex((row) =>
        Array.from({ length: 12 }, (_, column) => column + fromColumn).every((column) => inverse(row, column)),
      );
    },
    leftovers(): string[] {
      const { modes, buffer } = terminal;
      const wrong: Record<string, boolean> = {
        'alternate screen': buffer.active.type === 'alternate',
        'hidden cursor': !cursorShown,
        'no line wrap': !modes.wraparoundMode,
        'mouse reports': modes.mouseTrackingMode !== 'none',
        'focus reports': modes.sendFocusMode,
        'bracketed paste': modes.bracketedPasteMode,
        'application cursor keys': modes.applicationCursorKeysMode,
        'synchronized output': modes.synchronizedOutputMode,
      };
      return Object.keys(wrong).filter((what) => wrong[what]);
    },
  };
}
