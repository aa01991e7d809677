/** Drives the screen on this worker's stack. */
import { onTestFinished } from 'vitest';
import { testProcessMarker } from '../../helpers/drill.ts';
import { openTerminal, type PtyTerminal, type TerminalOptions } from '../../helpers/pty.ts';
import { containerOf, projectArgs } from '../../helpers/stack.ts';

/** Starts paws-top for one test, and waits until the screen shows `ready`. */
export async function openScreen(ready: RegExp, options: TerminalOptions = {}): Promise<PtyTerminal> {
  const terminal = openTerminal({ ...options, args: [...projectArgs, ...(options.args ?? [])] });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(ready, 45_000);
  return terminal;
}

/** Waits until the drill menu's search has put this drill first, and it can run. */
export async function waitForReadyDrill(terminal: PtyTerminal, id: string): Promise<void> {
  await terminal.waitFor(new RegExp(`READY │\\n.*\\byes │[^]*── ${id} ─`), 30_000);
}

/** Starts the UI on a healthy stack and selects one drill in the menu. */
export async function openDrillMenuAt(id: string): Promise<PtyTerminal> {
  const terminal = await openScreen(/● OK/, { env: testProcessMarker });
  terminal.press('!');
  await terminal.waitFor(/Failure drills ── \d+ drills/);
  terminal.press(id);
  await waitForReadyDrill(terminal, id);
  return terminal;
}

/** Confirms the open dialog, waits for the action to end and closes the dialog. Returns the result message. */
export async function confirmAction(terminal: PtyTerminal, choice: string): Promise<string> {
  await terminal.waitFor(new RegExp(`› ${choice}`), 30_000);
  const ended = /[✔✖] (Done|Failed) after.*/;
  terminal.press('Enter');
  // The dialog asks again if the state has just changed, which happens because members apply a setting one by one.
  for (let shown = 0; shown < 3; shown += 1) {
    await terminal.waitFor((screen) => ended.test(screen) || /The stack has changed/.test(screen), 90_000);
    if (ended.test(terminal.screen())) break;
    terminal.press('Enter');
    await terminal.waitFor((screen) => !/The stack has changed/.test(screen));
  }
  const result = ended.exec(terminal.screen())?.[0] ?? terminal.screen();
  terminal.press('Esc');
  await terminal.waitFor((screen) => !ended.test(screen));
  return result;
}

/** Returns the passwords of PostgreSQL, Patroni and Redis. */
export async function readPasswords(): Promise<readonly string[]> {
  const all = await Promise.all(
    ['patroni1', 'redis1'].map(async (service) => (await (await containerOf(service)).inspect()).Config.Env),
  );
  return [...new Set(all.flat().flatMap((entry) => /PASSWORD=(.+)/.exec(entry)?.[1] ?? []))];
}
