/** Matches terminal mode changes such as `ESC[?25l`, which Ink writes separately from its frames. */
const modePattern = /^(\x1b\[\?\d+[hl])*$/;
/** Matches the sequences, such as `ESC[2K`, with which Ink erases the previous frame (log-update.js). */
const erasePattern = /^(\x1b\[[\d;]*[AGHJK])+/;
/** Matches Ink's markers for synchronized output. They are dropped, because the row writer sends its own. */
const synchronizationPattern = /^\x1b\[\?2026[hl]$/;
const enterAlternateScreen = '\x1b[?1049h';
const leaveAlternateScreen = '\x1b[?1049l';

type FrameListener = {
  /** The text is empty if Ink has only erased its frame. */
  onFrame(text: string): void;
  /** Ink has left the alternate screen, to exit or to suspend. */
  onLeave(): void;
};

/** Returns a stream for Ink to draw on. Frames go to the listener; only mode changes reach the terminal. */
export function divertFrames(stdout: NodeJS.WriteStream, { onFrame, onLeave }: FrameListener): NodeJS.WriteStream {
  let hasLeft = false;

  function write(text: string, onWritten?: () => void): boolean {
    if (text === enterAlternateScreen) hasLeft = false;
    if (text === leaveAlternateScreen) {
      // Ink leaves once more if it exits while it is suspended, which would move the shell's cursor.
      if (hasLeft) return true;
      hasLeft = true;
      onLeave();
    }
    if (synchronizationPattern.test(text)) return true;
    if (modePattern.test(text)) return stdout.write(text, onWritten);

    onFrame(text.replace(erasePattern, ''));
    return true;
  }
  return new Proxy(stdout, { get: (target, key) => (key === 'write' ? write : Reflect.get(target, key)) });
}
