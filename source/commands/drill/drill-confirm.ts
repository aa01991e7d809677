import process from 'node:process';
import { createInterface } from 'node:readline/promises';
import { StackError } from '../../base/errors.ts';
import type { DrillFacts, DrillPlan } from '../../systems/contract/drills/types.ts';
import type { Flags } from '../flags.ts';

/** A function that asks the user a question and returns the reply, or null if there is no terminal. */
export type TerminalPrompt = ((question: string) => Promise<string>) | null;

/** Several drills that one confirmation covers. */
type DrillSequence = { readonly name: string; readonly plan: DrillPlan } & Pick<DrillPlan, 'commands'>;

/**
 * Asks the user to confirm a drill by typing the target's name, unless `--yes` was given. For a remote engine, the user
 * must type the host name, unless `--yes-remote` was given.
 * @throws StackError `usage` without a terminal, `precondition` if the user types something else
 */
export async function promptToConfirmDrill(
  { flags, confirm, signal }: { readonly flags: Flags; readonly confirm: TerminalPrompt; readonly signal: AbortSignal },
  { remote, areServersLocal }: Pick<DrillFacts, 'remote' | 'areServersLocal'>,
  run: DrillPlan | DrillSequence,
): Promise<void> {
  const isSequence = 'name' in run;
  // `remote` is the engine's host, or null if it is local. A single plan already holds the word to type, in `confirm`.
  const expected = isSequence ? (remote ?? run.name) : run.confirm;
  const title = isSequence ? run.name : `${run.drill.id}: ${run.drill.does}`;

  // `areServersLocal` is set only for members given by loopback addresses. It is false if a port may be a tunnel.
  const isLocal = remote === null || areServersLocal === true;
  const isConfirmedByFlag = flags.yesRemote || (isLocal && flags.yes);
  if (isConfirmedByFlag) return;
  if (confirm === null) {
    const subject = remote === null ? 'the drill' : `a drill on ${remote}`;
    const flag = isLocal ? '--yes' : '--yes-remote';
    const why = areServersLocal === false ? ', since the port may be a tunnel or a proxy to another machine' : '';
    throw new StackError(
      'usage.confirmation-required',
      `cannot confirm ${subject} without a terminal; use ${flag}${why}`,
    );
  }

  const summary = [title, ...(run.commands ?? [])].join('\n  ');
  const typed = await confirm(`${summary}\nType ${expected} to confirm: `);
  if (signal.aborted || typed.trim() !== expected)
    throw new StackError('precondition.not-confirmed', `the input did not match "${expected}"; the drill was not run`);
}

/** Creates a prompt on the given terminal; null if the streams are not TTYs. */
export function createTerminalPrompt(
  input: NodeJS.ReadStream,
  output: NodeJS.WriteStream,
  signal: AbortSignal,
): TerminalPrompt {
  if (input.isTTY !== true || output.isTTY !== true) return null;
  return async (question) => {
    const lines = createInterface({ input, output });
    // While readline is active, Ctrl+C arrives as a key press, so raise the signal explicitly.
    lines.once('SIGINT', () => process.kill(process.pid, 'SIGINT'));
    try {
      return await lines.question(question, { signal });
    } catch {
      return '';
    } finally {
      lines.close();
    }
  };
}
