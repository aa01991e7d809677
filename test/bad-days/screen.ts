/** The one screen that stays open, and the keys that a user presses on it. */
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import type { Problem } from './oracles.ts';
import type { Stack } from './stack.ts';

export type Screen = {
  readonly terminal: PtyTerminal;
  hasExited(): boolean;
  /** Returns the exit and the first internal error since the last call. */
  takeProblems(): Problem[];
};

export type PlanOutcome = {
  /** `stopped` covers a refusal, a question about losing data, and a failure. */
  readonly result: 'done' | 'stopped' | 'not-offered';
  readonly output: string;
  readonly confirmations: number;
};

export const internalError = /(internal error|bug in paws-top|\/dist\/\S+\.js:\d+).{0,200}/i;

export function openScreen({ program, project }: Stack): Screen {
  const problems: Problem[] = [];
  let hasExited = false;
  const terminal = openTerminal({
    command: process.execPath,
    args: [program, '--project', project],
    onOutput(data) {
      const shown = internalError.exec(data.toString())?.[0];
      if (shown !== undefined && problems.length === 0)
        problems.push({ code: 'internal-error', text: `the screen showed ${JSON.stringify(shown)}` });
    },
  });
  void terminal.exit.then(({ code, signal }) => {
    hasExited = true;
    problems.push({ code: 'screen-exited', text: `the screen exited with ${signal ?? code}` });
  });
  return { terminal, hasExited: () => hasExited, takeProblems: () => problems.splice(0) };
}

const causePage = /Cause and fix/;
const choice = /^[ │]+› \S/m;
/** A dialog whose every other choice loses data selects "cancel". */
const refusal = /cannot run now|Type \S+ and press Enter|› cancel/;
const ended = /[✔✖] (Done|Failed) after/;
const changed = /The stack has changed/;

/** Presses `f` and Enter, confirms the dialog, and waits for the result. */
export async function runOfferedPlan(terminal: PtyTerminal, timeoutMs: number): Promise<PlanOutcome> {
  const shows =
    (...patterns: readonly RegExp[]) =>
    (screen: string) =>
      patterns.some((pattern) => pattern.test(screen));

  terminal.press('f');
  await terminal.waitFor(causePage);
  const page = terminal.screen();
  if (/code +patroni\.maintenance/.test(page)) {
    // Its own action would end the mode, which comes after the start.
    await closeLayers(terminal);
    terminal.press('u');
  } else if (/action +Enter: /.test(page)) {
    terminal.press('Enter');
  } else {
    return { result: 'not-offered', output: page, confirmations: 0 };
  }

  await terminal.waitFor(shows(choice, refusal), timeoutMs);
  const dialog = terminal.screen();
  if (refusal.test(dialog)) return { result: 'stopped', output: dialog, confirmations: 0 };

  let confirmations = 0;
  do {
    terminal.press('Enter');
    confirmations += 1;
    await terminal.waitFor((screen) => !changed.test(screen));
    await terminal.waitFor(shows(ended, changed, refusal), timeoutMs);
  } while (!shows(ended, refusal)(terminal.screen()) && confirmations < 3);

  const end = terminal.screen();
  const result = /✔ Done after/.test(end) ? 'done' : 'stopped';
  return { result, output: [page, dialog, end].join('\n\n'), confirmations };
}

/** Returns to the overview, which is the only view whose footer does not offer Esc. */
export async function closeLayers(terminal: PtyTerminal): Promise<void> {
  const describeLayer = (screen: string) => `${screen.trimEnd().split('\n').at(-1)}`;
  while (/\bEsc\b/.test(describeLayer(terminal.screen()))) {
    const layer = describeLayer(terminal.screen());
    terminal.press('Esc');
    await terminal.waitFor((screen) => describeLayer(screen) !== layer);
  }
}
