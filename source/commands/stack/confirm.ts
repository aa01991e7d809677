/** Prints a plan and asks for consent, for the commands that change a project. */
import process from 'node:process';
import type { ProgressOutput } from '../../actions/project/progress.ts';
import { StackError } from '../../base/errors.ts';
import { wrapWithHangingIndent } from '../../text/plain-table.ts';
import { createTerminalPrompt } from '../drill/drill-confirm.ts';

export function printPlan(output: ProgressOutput, effects: readonly string[], commands: readonly string[] = []): void {
  const width = Math.max(40, output.columns ?? 100);
  const lines = effects.flatMap((text) => wrapWithHangingIndent('  - ', text, width));
  // Commands are not wrapped, so that they can be copied.
  const commandLines = commands.length === 0 ? [] : ['commands', ...commands.map((command) => `  ${command}`)];
  output.write(`${['plan', ...lines, ...commandLines].join('\n')}\n`);
}

export const hasTerminal = (): boolean => process.stdin.isTTY && process.stderr.isTTY;

/** @throws StackError `usage` if there is no terminal to ask on */
export async function askToConfirm(question: string, signal = new AbortController().signal): Promise<boolean> {
  const prompt = createTerminalPrompt(process.stdin, process.stderr, signal);
  if (prompt === null)
    throw new StackError(
      'usage.confirmation-required',
      'nothing was changed: without a terminal, this plan requires --yes',
    );
  const answer = await prompt(`${question} [y/N] `);
  return /^y(es)?$/i.test(answer.trim());
}

/** @throws StackError unless the user agrees */
export async function requireConsent(question: string, signal: AbortSignal | undefined): Promise<void> {
  if (await askToConfirm(question, signal)) return;
  throw new StackError('precondition.not-confirmed', 'cancelled; nothing was changed');
}
