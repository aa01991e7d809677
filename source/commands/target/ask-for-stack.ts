import process from 'node:process';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { listStackNames } from '../../systems/find/stacks.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { createTerminalPrompt } from '../consent.ts';
import { listCandidates } from './select.ts';

/**
 * Lets a person choose the stack after `selectStack` has thrown `ambiguity`. Returns null if the question is interrupted.
 * @throws `ambiguity` in a script
 */
export async function askForStack(
  ambiguity: StackError,
  options: Pick<CommandDependencies, 'flags' | 'env'>,
): Promise<string | null> {
  const interrupted = new AbortController();
  const prompt = createTerminalPrompt(interrupted.signal);
  if (prompt === null) throw ambiguity;

  const names = listStackNames(await listCandidates(options));
  const lines = names.map((name, index) => `  ${index + 1}  ${sanitizeLine(name)}\n`);
  // The listener must not outlive the question, or it would swallow a Ctrl+C that is meant for the command.
  const interrupt = (): void => interrupted.abort();
  process.once('SIGINT', interrupt);
  process.stderr.write(`${ambiguity.message}\n${lines.join('')}`);
  const typed = (await prompt('Type a number or a name: ')).trim();
  process.off('SIGINT', interrupt);
  if (interrupted.signal.aborted) return null;

  const chosen = names.includes(typed) ? typed : names[Number(typed) - 1];
  if (chosen === undefined)
    throw new StackError('precondition.not-confirmed', 'no stack was chosen; nothing was changed');
  return chosen;
}
