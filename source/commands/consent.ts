/** The one rule by which a command gets consent to a change. manual/scripting.md states it. */

import process from 'node:process';
import { createInterface } from 'node:readline/promises';
import { StackError } from '../base/errors.ts';
import { sanitizeLine, sanitizeLines } from '../base/format.ts';
import { findTerminal } from '../trust/terminal.ts';

/** A function that asks the user a question and returns the reply, or null if there is no terminal. */
export type TerminalPrompt = ((question: string) => Promise<string>) | null;

export type ConsentFlags = { readonly yes?: boolean | undefined; readonly yesRemote?: boolean | undefined };

type ConsentRequest = {
  /** The name of the engine or the cluster, which a person must type; null on this machine. */
  readonly remote: string | null;
  /** What is confirmed, as in "this plan requires --yes". */
  readonly subject?: string;
  /** Shown above the question, if the caller has not printed a plan. */
  readonly summary?: string;
  /** What a person must type on this machine. By default, `y` is enough. */
  readonly word?: string | undefined;
  /** Saves a snapshot. Set it if the change loses data, so that a person is offered one first. */
  readonly saveSnapshot?: (() => Promise<void>) | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly prompt?: TerminalPrompt;
};

/** Whether the flags confirm a change, so that nobody is asked. */
export const isConfirmedByFlag = ({ yes, yesRemote }: ConsentFlags, remote: string | null): boolean =>
  yesRemote === true || (yes === true && remote === null);

/** @throws StackError `usage` in a script that lacks the flag, `precondition` if the person does not agree */
export async function requireConsent(flags: ConsentFlags, request: ConsentRequest): Promise<void> {
  const {
    remote,
    subject = 'this plan',
    summary,
    saveSnapshot,
    signal,
    prompt = createTerminalPrompt(signal),
  } = request;
  if (isConfirmedByFlag(flags, remote)) return;
  if (prompt === null) {
    const [where, flag] = remote === null ? ['', '--yes'] : [` on ${remote}`, '--yes-remote'];
    const message = `nothing was changed: without a terminal, ${subject}${where} requires ${flag}`;
    throw new StackError('usage.confirmation-required', message);
  }

  const word = remote ?? request.word;
  const question = word === undefined ? 'Apply this plan? [y/N] ' : `Type ${word} to confirm: `;
  const offer = saveSnapshot && 'Type s to save a snapshot first.';
  const typed = (await prompt([summary, offer, question].filter((line) => line !== undefined).join('\n'))).trim();
  if (saveSnapshot !== undefined && typed === 's') {
    await saveSnapshot();
    return requireConsent(flags, { ...request, saveSnapshot: undefined });
  }
  if (!signal?.aborted && (word === undefined ? isYes(typed) : typed === word)) return;
  const why = word === undefined ? 'cancelled' : `the input did not match "${word}"`;
  throw new StackError('precondition.not-confirmed', `${why}; nothing was changed`);
}

/** Deleting the data of a user's project needs more than consent to its plan. @throws StackError `precondition` */
export function requireDataLossFlag(project: string, flags: { readonly allowDataLoss?: boolean }): void {
  if (flags.allowDataLoss) return;
  const message = `nothing was changed: deleting the data of your project "${project}" requires --allow-data-loss`;
  throw new StackError('precondition.volatile-data', sanitizeLine(message));
}

const isYes = (typed: string): boolean => /^y(es)?$/i.test(typed.trim());

/** Asks a question whose default is no. A script gets that default. */
export async function askToConfirm(question: string, signal: AbortSignal | undefined): Promise<boolean> {
  return isYes((await createTerminalPrompt(signal)?.(`${question} [y/N] `)) ?? '');
}

/** Whether a person can be asked. Plans go to standard error, so that must be the terminal. */
export const hasTerminal = (): boolean => findTerminal(process.env) === process.stderr;

export function createTerminalPrompt(signal: AbortSignal | undefined): TerminalPrompt {
  if (!hasTerminal()) return null;
  return async (question) => {
    const lines = createInterface({ input: process.stdin, output: process.stderr });
    // While readline is active, Ctrl+C arrives as a key press, so raise the signal explicitly.
    lines.once('SIGINT', () => process.kill(process.pid, 'SIGINT'));
    try {
      return await lines.question(sanitizeLines(question), signal === undefined ? {} : { signal });
    } catch {
      return '';
    } finally {
      lines.close();
    }
  };
}
