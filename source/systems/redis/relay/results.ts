/** Reads from Redis's answers whether commands took effect (Redis documentation, "Transactions"). */
import type { CommandResult, Fate } from '../../contract/relay/effects.ts';
import { isScript } from './commands.ts';
import { splitElements } from './wire.ts';

/** How much of an answer's beginning is read to classify it. */
export const inspectedBytes = 128;
/** An error, or nothing but nulls, zeros and lists of them. */
export const emptyAnswer = /^-|^(([*~%]-?\d+|\$-1|_|:0)\r\n)+$/;
/** A script that fails with one of these has written nothing. After any other error, its writes so far remain. */
const errorsBeforeWriting = ['NOSCRIPT', 'READONLY', 'LOADING', 'NOAUTH', 'BUSY', 'OOM'];

/** The result of a command whose answer was not seen. `fate` says whether the command took effect. */
export const withoutAnswer = (fate: Fate): CommandResult => ({ rows: null, error: null, fate });

/** `rows` is 1 if the command found or changed anything. */
export function readResult(command: string, answer: Buffer): CommandResult {
  const start = answer.toString('latin1', 0, inspectedBytes);
  const [name = ''] = command.split(' ', 1);
  if (start.startsWith('-')) {
    const error = /^-([A-Z]+)\b/.exec(start)?.[1] ?? 'ERR';
    const mayHaveWritten = isScript(name) && !errorsBeforeWriting.includes(error);
    return { rows: null, error, fate: mayHaveWritten ? 'unknown' : 'rolled-back' };
  }
  // EXEC answers null if a watched key has changed.
  const isAborted = name === 'DISCARD' || (name === 'EXEC' && !/^\*\d/.test(start));
  return { rows: emptyAnswer.test(start) ? 0 : 1, error: null, fate: isAborted ? 'rolled-back' : 'committed' };
}

/**
 * Returns a result for each command after MULTI. `execAnswer` may be only the beginning of a long answer, and the
 * commands whose answers are cut off have run too.
 */
export function readQueuedResults(commands: readonly string[], execAnswer: Buffer): readonly CommandResult[] {
  const elements = splitElements(execAnswer);
  return commands.map((command, index) => {
    const element = elements[index];
    return element === undefined ? withoutAnswer('committed') : readResult(command, element);
  });
}
