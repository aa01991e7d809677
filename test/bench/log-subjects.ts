import { generatedLinePattern } from '../helpers/log-generator.ts';
import { openTerminal, type PtyTerminal, type TerminalOptions } from '../helpers/pty.ts';
import { selectService } from '../helpers/select-service.ts';

/** A program under test that displays a service's log live. */
export type LogSubject = {
  readonly name: string;
  /** Opens the program and resolves once lines of that service are on screen. */
  open(service: string, options: TerminalOptions): Promise<PtyTerminal>;
  /** Returns the newest displayed line's number and write time (epoch ms); null if there is none. */
  newest(terminal: PtyTerminal): { readonly number: number; readonly at: number } | null;
  /** Keys to press in rotation, each with a check for its effect on screen; null if the program takes no keys. */
  readonly keys: readonly { readonly chord: string; readonly shows: (screen: string) => boolean }[] | null;
  readonly quit: readonly string[];
};

const everyLine = new RegExp(generatedLinePattern, 'g');

function newestIn(text: string): { number: number; at: number } | null {
  let newest: { number: number; at: number } | null = null;
  for (const [, number, at] of text.matchAll(everyLine)) {
    if (newest === null || Number(number) > newest.number) newest = { number: Number(number), at: Number(at) };
  }
  return newest;
}

export const pawsTop: LogSubject = {
  name: 'paws-top',
  async open(service, options) {
    const terminal = await selectService(service, options);
    terminal.press('l');
    await terminal.waitFor(generatedLinePattern, 30_000);
    return terminal;
  },
  newest: (terminal) => newestIn(terminal.screen()),
  keys: [
    { chord: 'f', shows: (screen) => /^╭Logs .* · paused/m.test(screen) },
    { chord: 'f', shows: (screen) => /^╭Logs .* · following/m.test(screen) },
  ],
  quit: ['^C'],
};

export const composeLogs: LogSubject = {
  name: 'docker compose logs -f',
  async open(service, options) {
    const terminal = openTerminal({
      command: 'docker',
      args: ['compose', '-p', 'paws', 'logs', '-f', '--tail', '100', service],
      ...options,
      // It prints so much that terminal emulation would dominate the measurement.
      emulate: false,
    });
    await terminal.waitFor(() => generatedLinePattern.test(terminal.sent()), 30_000);
    return terminal;
  },
  newest: (terminal) => newestIn(terminal.sent().slice(-4_000)),
  keys: null,
  quit: ['^C'],
};
