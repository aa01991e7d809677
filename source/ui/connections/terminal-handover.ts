/** Lends the terminal to another program, such as psql, and repairs whatever modes that program leaves behind. */
import { openSync } from 'node:fs';
import { setImmediate as tick } from 'node:timers/promises';
import { ReadStream } from 'node:tty';
import type { TtySettingsAccessor } from '../../base/process/interactive.ts';
import { withTimeout } from '../../base/wait.ts';
import type { FramePacer } from '../terminal/frame-pacer.ts';

/** Passed to the code that temporarily controls the terminal. */
export type HandoverSession = {
  /** Aborted when paws-top needs the terminal back. */
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
  /** Resolves when the user presses Enter or Ctrl+C. */
  readonly waitForEnter: () => Promise<void>;
};

export type TerminalHandover = {
  readonly isHandedOver: () => boolean;
  /**
   * Hands the terminal over while `during` runs. `suspend` is Ink's function that releases and reacquires the screen.
   * Afterwards the terminal is reset and the screen is redrawn. Rethrows errors from `during`.
   */
  handOver(suspend: SuspendTerminal, during: (session: HandoverSession) => Promise<void>): Promise<void>;
  /** Asks the other program to release the terminal and waits up to 1.5 s. Returns null if paws-top already has it. */
  reclaim(): Promise<void> | null;
  /** Resets the terminal synchronously, for a process that exits without waiting. */
  resetNow(): void;
  /** Handles Ctrl+C. It resolves a pending `waitForEnter`, and otherwise does nothing. */
  handleInterrupt(): void;
};

export type SuspendTerminal = (during: () => Promise<void>) => Promise<unknown>;

type Options = {
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: NodeJS.WriteStream;
  readonly pacer?: Pick<FramePacer, 'drain' | 'resume'>;
  /** Escape sequences that set the terminal modes the UI needs. */
  readonly modes: string;
  /** The modes to restore only after Ink is back in raw mode. */
  readonly rawModes?: string;
  /** Saves and restores the terminal driver's settings. Defaults to stty. */
  readonly settings?: TtySettingsAccessor;
  readonly openInput?: () => ReadStream;
};

const reclaimTimeoutMs = 1_500;

/**
 * Disables all mouse and focus reporting modes (see xterm's ctlseqs). A killed program leaves them enabled, and the
 * terminal then sends every click as input.
 */
export const disableMouseAndFocusReports = '\x1b[?9;1000;1001;1002;1003;1004;1005;1006;1015;1016l';

/** Send this only in raw mode: some terminals report their focus at once, and the report would be echoed. */
export const enableFocusReports = '\x1b[?1004h';

/** Restores the terminal modes that the next program expects: no reports, and line wrap on. */
export const defaultTerminalModes = `${disableMouseAndFocusReports}\x1b[?7h`;
/**
 * Sets the modes the UI needs. Line wrap is off: if the terminal measures a line wider than we do and wraps it, all
 * later updates land a row too low. Only clicks and the wheel are reported, in SGR encoding, which has no width limit.
 */
export const uiTerminalModes = (mouse: boolean): string => `${mouse ? '\x1b[?1000;1006h' : ''}\x1b[?7l`;

/** Resets the other terminal state that a killed program may leave behind. */
const resetSequence = [
  '\x1b7\x1b[r\x1b8', // scroll region; the cursor is saved and restored, because setting the region moves it
  '\x1b[>4m\x1b[?1l\x1b>', // keyboard modes
  disableMouseAndFocusReports,
  '\x1b[?2004l', // bracketed paste
  '\x1b[?2026l', // synchronized output
  '\x1b[?5l', // reverse video
  '\x1b[4l', // insert mode
  '\x0f\x1b(B', // line-drawing characters
  '\x1b[0m', // colour
  '\x1b[0 q\x1b[?25h', // cursor style and visibility
].join('');

/** Creates an object that hands the terminal over to other programs, one at a time. */
export function createTerminalHandover(options: Options): TerminalHandover {
  const { stdin, stdout, pacer, modes, rawModes = '' } = options;
  let { settings } = options;
  /** The handover in progress, or null while paws-top has the terminal. */
  let session: { readonly abort: AbortController; readonly ended: Promise<void>; restore(): void } | null = null;
  /** Ends the pending `waitForEnter`, if there is one. */
  let endEnterWait: (() => void) | null = null;

  /** Waits for Enter on a second stream, so that Ink's input stream stays untouched. */
  const waitForEnter = (): Promise<void> =>
    new Promise((resolve) => {
      const input = (options.openInput ?? openInput)();

      const done = (): void => {
        endEnterWait = null;
        input.destroy();
        // This poll of the event loop may report Enter for stdin too, because libuv removes a stopped reader lazily
        // (uv__io_poll), and a child that inherits stdin makes it blocking (uv__process_child_init). If Ink resumed
        // now, its read would stop the whole process until the next key.
        setImmediate(resolve);
      };

      endEnterWait = done;
      input.once('data', done);
      input.once('end', done);
      input.once('error', done);
    });

  return {
    isHandedOver: () => session !== null,

    async handOver(suspend, during) {
      // Wait for the previous handover to end. Its program has exited, but Ink may still be redrawing.
      while (session !== null) await session.ended;
      const abort = new AbortController();
      const { promise: ended, resolve } = Promise.withResolvers<void>();
      let savedSettings: string | null = null;
      // There is nothing to restore until the program has the terminal. After that, `restore` acts only once.
      let isRestored = true;

      const restore = (): void => {
        if (isRestored) return;
        isRestored = true;
        if (savedSettings !== null) settings?.restore(savedSettings);
        // The program may have stopped in the middle of a line, where the shell's prompt would later appear.
        stdout.write(`${resetSequence}${modes}\r\n`);
      };

      session = { abort, ended, restore };
      try {
        stdout.write(disableMouseAndFocusReports);
        // Wait for the terminal's replies to our status queries, which the other program would read as input.
        await pacer?.drain();
        settings ??= (await import('../../base/process/interactive.ts')).stty;
        if (abort.signal.aborted) return;

        await suspend(async () => {
          // Ink has stopped listening, but its pending read would consume the next key. Pausing stdin cancels that read.
          await tick();
          stdin.pause();
          await tick();
          savedSettings = settings?.save() ?? null;
          isRestored = false;
          stdout.write(defaultTerminalModes);
          try {
            await during({ signal: abort.signal, print: (text) => stdout.write(text), waitForEnter });
          } finally {
            restore();
          }
        });
        if (!abort.signal.aborted) stdout.write(rawModes);
      } finally {
        session = null;
        pacer?.resume();
        resolve();
      }
    },

    reclaim() {
      if (session === null) return null;
      const { abort, ended } = session;
      abort.abort();
      endEnterWait?.();
      return withTimeout(ended, reclaimTimeoutMs, () => {});
    },

    resetNow() {
      session?.restore();
    },

    handleInterrupt() {
      endEnterWait?.();
    },
  };
}

const openInput = (): ReadStream => new ReadStream(openSync('/dev/tty', 'r'));
