import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { constants as system } from 'node:os';
import { join } from 'node:path';
import { spawn } from '@lydell/node-pty';
import { createTerminalEmulator } from './emulator.ts';
import { slowLink } from './slow-link.ts';

/** Simulates a user: runs a program in a real pseudo-terminal and renders it with a terminal emulator. */
export type PtyTerminal = {
  readonly pid: number;
  /** The visible lines, without trailing blanks. */
  screen(): string;
  /** Returns the row that starts in inverse video, as a selection does, or -1. */
  inverseRow(fromColumn?: number): number;
  /**
   * Resolves once the screen satisfies the condition, with the arrival time of the bytes that caused it (fractional
   * epoch ms). Rejects with the current screen if the program exits first, or after `timeoutMs`.
   */
  waitFor(condition: RegExp | ((screen: string) => boolean), timeoutMs?: number): Promise<number>;
  /** Sends a named key (`Enter`, `Esc`, `Tab`, `⇧Tab`, `↑`, `PgDn`, `^C` …) or literal text. Returns the time in epoch ms. */
  press(chord: string): number;
  resize(columns: number, rows: number): void;
  signal(name: NodeJS.Signals): void;
  /** Closes the terminal while the program runs, as a lost connection does. */
  hangUp(): void;
  /** Presses Ctrl+C, so that the program can clean up, and kills it if it has not exited after 30 s. For teardowns. */
  quit(): Promise<void>;
  /** Kills the program if it is still running. */
  close(): Promise<void>;
  readonly exit: Promise<TerminalExit>;
  /** Bytes written to the terminal so far. */
  bytes(): number;
  /** Returns the most recent raw output, including escape sequences. */
  sent(): string;
  /** Returns the number of bytes still in transit to the terminal; 0 without a `link`. */
  bytesInTransit(): number;
  /** Calls the listener with each chunk's arrival time and size after the chunk is rendered. */
  onDrawn(listener: (arrivedAt: number, bytes: number) => void): void;
  /** Returns terminal input that the program did not read, which a shell would treat as typed. Call it after the exit. */
  unread(): string;
  /** Returns the terminal modes that the program failed to restore. Call it after the exit. */
  leftovers(): readonly string[];
};

/** `at` is the exit time in epoch ms, accurate to 10 ms. `signal` is a signal name or null. */
export type TerminalExit = { readonly code: number; readonly signal: string | null; readonly at: number };

export type TerminalOptions = {
  readonly args?: readonly string[];
  readonly columns?: number;
  readonly rows?: number;
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Default: the current Node executable. */
  readonly command?: string;
  readonly cwd?: string;
  /** Simulated bandwidth to the terminal in bytes per second; faster output is queued. Default: unlimited. */
  readonly link?: number;
  /** If false, the output is not rendered, only counted and kept raw (`sent`). Default: true. */
  readonly emulate?: boolean;
  /** Receives all output with its arrival time. */
  readonly onOutput?: (data: Buffer, arrivedAt: number) => void;
};

/** The path of the built CLI. */
export const cli = join(import.meta.dirname, '..', '..', 'dist', 'cli.js');

const keptCharacters = 200_000;

const keys: Record<string, string> = {
  Enter: '\r',
  Esc: '\x1b',
  Tab: '\t',
  '⇧Tab': '\x1b[Z',
  Space: ' ',
  Backspace: '\x7f',
  '↑': '\x1b[A',
  '↓': '\x1b[B',
  '→': '\x1b[C',
  '←': '\x1b[D',
  PgUp: '\x1b[5~',
  PgDn: '\x1b[6~',
  Home: '\x1b[H',
  End: '\x1b[F',
};

const bytesOf = (chord: string): string =>
  keys[chord] ?? (/^\^[A-Z]$/.test(chord) ? String.fromCharCode(chord.charCodeAt(1) - 64) : chord);

/** Returns fractional epoch ms, as in the engine's events. */
export const now = (): number => performance.timeOrigin + performance.now();

/** Returns this process's environment without the test runner's and CI's variables, as in a user's shell. */
export function plainEnvironment(changes: Readonly<Record<string, string | undefined>> = {}): Record<string, string> {
  const inherited = Object.entries(process.env).filter(
    ([name]) =>
      !/^(CI|GITHUB_.*|VITEST.*|TEST|NODE_ENV|NODE_OPTIONS|FORCE_COLOR|NO_COLOR|COLORTERM|TMUX|npm_.*)$/.test(name),
  );
  const merged = { ...Object.fromEntries(inherited), TERM: 'xterm-256color', LANG: 'C.UTF-8', ...changes };
  return Object.fromEntries(
    Object.entries(merged).filter((entry): entry is [string, string] => entry[1] !== undefined),
  );
}

/** Starts paws-top (or `command`) in a terminal of its own. */
export function openTerminal(options: TerminalOptions = {}): PtyTerminal {
  const { columns: cols = 120, rows = 40 } = options;
  const args = options.command === undefined ? [cli, ...(options.args ?? [])] : [...(options.args ?? [])];
  const screenOf = createTerminalEmulator(cols, rows);
  const child = spawn(options.command ?? process.execPath, args, {
    cols,
    rows,
    cwd: options.cwd ?? process.cwd(),
    env: plainEnvironment(options.env),
    encoding: null,
  });
  // Held open so that the terminal's settings can still be read when the program has ended.
  const { ptsName } = child as unknown as { ptsName: string };
  const slave = openSync(ptsName, constants.O_RDWR | constants.O_NOCTTY | constants.O_NONBLOCK);
  let slaveOpen = true;
  const closeSlave = () => {
    if (slaveOpen) closeSync(slave);
    slaveOpen = false;
  };

  let bytes = 0;
  let sent = '';
  const listeners = new Set<(arrivedAt: number, size: number) => void>();
  const arrive = (data: Buffer) => {
    const arrivedAt = now();
    bytes += data.length;
    sent = (sent + data.toString()).slice(-keptCharacters);
    options.onOutput?.(data, arrivedAt);
    screenOf.write(options.emulate === false ? '' : data, () => {
      for (const listener of listeners) listener(arrivedAt, data.length);
    });
  };
  const link = options.link === undefined ? null : slowLink(options.link, arrive);
  // With `encoding: null`, node-pty emits Buffers despite its type declarations.
  child.onData((data) => (link?.send ?? arrive)(data as unknown as Buffer));

  let exitState: { at: number; settings: string } | null = null;
  let unread = '';
  const watch = setInterval(() => {
    if (isAlive(child.pid)) return;
    exitState = { at: now(), settings: slaveOpen ? settingsOf(ptsName) : '' };
    if (slaveOpen) unread = inputOf(ptsName, slave);
    clearInterval(watch);
  }, 10);
  const exit = new Promise<TerminalExit>((resolve) => {
    child.onExit(({ exitCode, signal }) => {
      exitState ??= { at: now(), settings: '' };
      clearInterval(watch);
      closeSlave();
      link?.flush();
      const { at } = exitState;
      screenOf.write('', () => resolve({ code: exitCode, signal: signalName(signal), at }));
    });
  });

  screenOf.onReply((data) => {
    if (exitState === null) child.write(data);
    else unread += data;
  });

  const waitFor: PtyTerminal['waitFor'] = (condition, timeoutMs = 30_000) =>
    new Promise((resolve, reject) => {
      const fulfilled = () => {
        if (screenOf.leftovers().includes('synchronized output')) return false; // incomplete frame
        const screen = screenOf.text();
        return typeof condition === 'function' ? condition(screen) : condition.test(screen);
      };
      if (fulfilled()) {
        resolve(now());
        return;
      }
      const end = () => {
        clearTimeout(timer);
        listeners.delete(checkScreen);
      };
      const checkScreen = (arrivedAt: number) => {
        if (!fulfilled()) return;
        end();
        resolve(arrivedAt);
      };
      const timer = setTimeout(() => {
        end();
        reject(new Error(`not on screen within ${timeoutMs} ms: ${condition}\n${screenOf.text()}`));
      }, timeoutMs);
      listeners.add(checkScreen);
      void exit.then(({ code, signal }) => {
        if (!listeners.has(checkScreen)) return;
        end();
        reject(new Error(`exited with ${signal ?? code} before it showed ${condition}\n${screenOf.text()}`));
      });
    });

  return {
    pid: child.pid,
    screen: screenOf.text,
    inverseRow: screenOf.inverseRow,
    waitFor,
    press(chord) {
      const at = now();
      child.write(bytesOf(chord));
      return at;
    },
    resize(columns, lines) {
      child.resize(columns, lines);
      screenOf.resize(columns, lines);
    },
    signal: (name) => {
      process.kill(child.pid, name);
    },
    hangUp() {
      closeSlave();
      (child as unknown as { _socket: { destroy(): void } })._socket.destroy();
    },
    async quit() {
      if (exitState === null) child.write('\x03');
      const killTimer = setTimeout(() => child.kill('SIGKILL'), 30_000);
      await exit.finally(() => clearTimeout(killTimer));
    },
    async close() {
      if (exitState === null && isAlive(child.pid)) process.kill(child.pid, 'SIGKILL');
      await exit;
    },
    exit,
    bytes: () => bytes,
    sent: () => sent,
    bytesInTransit: () => link?.bytesInTransit() ?? 0,
    onDrawn: (listener) => {
      listeners.add(listener);
    },
    unread: () => unread,
    leftovers: () => [
      ...screenOf.leftovers(),
      ...(exitState === null ? ['still running'] : rawModeOf(exitState.settings)),
    ],
  };
}

/** Lists the disabled tty settings that a shell needs: line mode, echo, Ctrl+C as a signal, newline translation. */
function rawModeOf(settings: string): string[] {
  if (settings === '') return [];
  return ['-icanon', '-echo', '-isig', '-opost', '-icrnl'].filter((flag) => settings.split(/\s+/).includes(flag));
}

const settingsOf = (terminal: string): string => execFileSync('stty', ['-a', '-F', terminal], { encoding: 'utf8' });

/** Reads the pending terminal input, even without a newline. */
function inputOf(terminal: string, file: number): string {
  execFileSync('stty', ['-F', terminal, '-icanon', 'min', '0', 'time', '0']);
  const buffer = Buffer.alloc(4_096);
  try {
    return buffer.toString('utf8', 0, readSync(file, buffer));
  } catch (error) {
    // A process that outlived the program has restored line mode, in which a blocking read would never return.
    if (error instanceof Error && 'code' in error && error.code === 'EAGAIN') return '';
    throw error;
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

function signalName(number: number | undefined): string | null {
  if (!number) return null;
  return Object.entries(system.signals).find(([, value]) => value === number)?.[0] ?? String(number);
}
