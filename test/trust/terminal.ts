import { expect } from 'vitest';
import { openTerminal, type TerminalOptions } from '../helpers/pty.ts';

const questionPattern = /Trust this (file|certificate)\? \[y\/N\] /g;

/** Runs paws-top in a terminal, and gives each question the same reply. With `until`, it then presses Ctrl+C. */
export async function runAndReply(options: TerminalOptions, reply: string, until?: RegExp) {
  let output = '';
  let questions = 0;
  const terminal = openTerminal({
    columns: 200,
    ...options,
    onOutput(data) {
      output += data.toString();
      // Each question begins with its details, whereas readline may draw the prompt more than once.
      const asked = output.split(/on your behalf:|The certificate of/).slice(1);
      for (; questions < asked.filter((text) => text.match(questionPattern)).length; questions += 1)
        terminal.press(reply);
    },
  });

  const timer = setTimeout(terminal.close, 90_000);
  try {
    // A failure is soft, so that one run shows every command that fails.
    if (until !== undefined) {
      await terminal.waitFor(until).catch((error: Error) => expect.soft(error.message).toBeNull());
      await terminal.quit();
    }
    const { code } = await terminal.exit;
    return { code, output, questions, leftovers: terminal.leftovers() };
  } finally {
    clearTimeout(timer);
  }
}
