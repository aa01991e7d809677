/** Injects, confirms and undoes a fault that is a pair of commands. */
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { formatCommand } from '../../base/redact/arguments.ts';
import { pause, repeatUntil, withTimeout } from '../../base/wait.ts';
import type { InjectedFault, PreparedFault } from '../faults/injector.ts';
import type { CommandUndo, FaultSign } from '../faults/undo-steps.ts';
import { type Observation, observeFault, probePort } from './observe.ts';
import { type CommandOptions, describeFailure, runCommand, runSuccessfully } from './run-command.ts';

/** The commands of one fault on one member, with their placeholders filled in. */
export type FaultCommands = CommandOptions & {
  readonly name: string;
  readonly run: readonly string[];
  readonly undo: readonly string[];
  /** What shows that the fault is in place: ports that stop answering, or a check command that exits with 0. */
  readonly sign: FaultSign;
  /** Changes nothing, and fails if `run` or `undo` would. `hint` says what to do then. */
  readonly preflight?: { readonly argv: readonly string[]; readonly hint: string };
  /** True for a fault that affects clients long before the ports close, such as a clean shutdown. */
  readonly isGradual?: boolean;
};

/** How long a fault may take to show after its command has ended. */
export const maxEffectDelayMs = 30_000;
const intervalMs = { ports: 50, check: 250 };
const intervalOf = (sign: FaultSign): number => ('ports' in sign ? intervalMs.ports : intervalMs.check);

/** Lists every command that the fault can run, in order. */
export function describeCommands({ preflight, run, sign, undo }: FaultCommands): readonly string[] {
  return [
    ...(preflight === undefined ? [] : [`first: ${formatCommand(preflight.argv)}`]),
    `run: ${formatCommand(run)}`,
    ...('check' in sign ? [`check: ${formatCommand(sign.check)}`] : []),
    `undo: ${formatCommand(undo)}`,
  ];
}

/** @throws StackError `precondition` */
export async function prepareCommandFault(commands: FaultCommands): Promise<PreparedFault<CommandUndo>> {
  const { name, preflight, undo: argv, folder, timeoutMs } = commands;
  if (preflight !== undefined) {
    const result = await runCommand(preflight.argv, commands);
    const message = `${describeFailure(preflight.argv, result)}; ${preflight.hint}`;
    if (result.exitCode !== 0) throw new StackError('precondition.command-failed', message);
  }

  const sign = await withoutUnreachablePorts(commands.sign);
  const { isUntouched, text } = await observeFault(sign, commands);
  if (!isUntouched) {
    const message = `a fault on ${name} could not be confirmed: before it is injected, ${text}`;
    throw new StackError('precondition.fault-unobservable', message);
  }

  return {
    undo: [{ op: 'command', name, argv, folder, timeoutMs, sign }],
    inject: (signal) => injectFault({ ...commands, sign }, signal),
  };
}

/** Drops the ports that do not answer even before the fault. The first port, which is the member's own, is always kept. */
async function withoutUnreachablePorts(sign: FaultSign): Promise<FaultSign> {
  if (!('ports' in sign)) return sign;
  const states = await Promise.all(sign.ports.map(probePort));
  return { ports: sign.ports.filter((_, index) => index === 0 || states[index] === 'answers') };
}

/**
 * Observes the member while the command runs, until the command has succeeded and the fault is in place. A command may
 * need seconds to log in, so the fault counts from when the member was last seen untouched. A gradual fault counts from
 * the command's start.
 */
async function injectFault(commands: FaultCommands, interrupt?: AbortSignal): Promise<InjectedFault> {
  const { name, run, sign, timeoutMs, isGradual } = commands;
  // Aborting this ends the command if the observation stops, and ends the observation if the command fails.
  const ended = new AbortController();
  const signal = interrupt === undefined ? ended.signal : AbortSignal.any([interrupt, ended.signal]);
  let beganAt = Date.now();
  let commandEndedAt: number | null = null;
  runSuccessfully(run, commands, signal).then(
    () => {
      commandEndedAt = performance.now();
    },
    (error: unknown) => ended.abort(error),
  );

  try {
    for (;;) {
      const askedAt = Date.now();
      const { isInPlace, isUntouched, text } = await observeFault(sign, commands, signal);
      signal.throwIfAborted();
      if (isUntouched && !isGradual) beganAt = askedAt;
      if (commandEndedAt !== null && isInPlace)
        return { at: beganAt, source: 'paws-top', confirmed: Promise.resolve() };

      if (commandEndedAt !== null && performance.now() - commandEndedAt > Math.min(timeoutMs, maxEffectDelayMs)) {
        const problem = `${formatCommand(run)} succeeded, but the fault on ${name} is not in place: ${text}`;
        const hint = 'check that the command hits this member, and that nothing restarts it';
        throw new StackError('rejected.fault-ineffective', `${problem}; ${hint}`);
      }
      await pause(intervalOf(sign), signal);
    }
  } finally {
    ended.abort();
  }
}

/** Treats a failed check as "not undone yet", because a check may fail until the member's machine is back. */
function toUnverified(error: unknown): Pick<Observation, 'isUndone' | 'text'> {
  if (error instanceof StackError) return { isUndone: false, text: error.message };
  throw error;
}

/** Limits the observation that precedes an undo, so that a slow check cannot delay the undo. */
const firstObservationTimeoutMs = 3_000;

type UndoRequest = Omit<CommandUndo, 'op'> & {
  /** The fault's own command failed or never ran. Whatever stopped it, such as a refused login, fails the undo too. */
  readonly wasNeverInjected?: boolean;
};

/**
 * Returns a description of what was done; null if no fault was visible, although it may still take effect later.
 * @throws StackError unless the member is seen to be back
 */
export function undoCommandFault(step: UndoRequest, signal?: AbortSignal): Promise<string | null> {
  return existsSync(step.folder) ? runAndVerifyUndo(step, signal) : undoWithoutFolder(step, signal);
}

/**
 * Runs an undo whose working directory no longer exists. Most commands do not depend on it, so the undo runs in an
 * empty temporary folder, where a relative path cannot refer to the wrong file.
 */
async function undoWithoutFolder(step: UndoRequest, signal?: AbortSignal): Promise<string | null> {
  const { argv, sign } = step;
  const missingFolderError = (reason: string): StackError => {
    const problem = `the folder ${sanitizeLine(step.folder)} no longer exists, and ${reason}`;
    return new StackError('precondition.command-not-started', `${problem}; create it again, then run paws-top heal`);
  };
  const words = 'check' in sign ? [...argv, ...sign.check] : argv;
  if (words.some((word) => word.includes('..'))) throw missingFolderError('a command refers to its parent');

  const moved = { ...step, folder: await mkdtemp(join(tmpdir(), 'paws-top-undo-')) };
  try {
    // A check that depends on the missing folder would always report "no fault". Trust it only if it sees the fault now.
    const canVerify = 'ports' in sign || (await observeFault(sign, moved, signal)).isInPlace;
    if (canVerify) return await runAndVerifyUndo(moved, signal);
  } catch (error) {
    throw error instanceof StackError ? missingFolderError(error.message) : error;
  } finally {
    await rm(moved.folder, { recursive: true, force: true });
  }
  throw missingFolderError('the check sees no fault without it');
}

async function runAndVerifyUndo(step: UndoRequest, signal?: AbortSignal): Promise<string | null> {
  const { name, argv, sign, timeoutMs } = step;
  const observe = () => observeFault(sign, step, signal).catch(toUnverified);
  const before = await withTimeout(observe(), firstObservationTimeoutMs, () => null);
  const result = await runCommand(argv, step, signal);
  const hasUndoFailed = result.exitCode !== 0;
  // A port that answers proves that the member is back. A check's exit code 1 does not outweigh a failed undo, because
  // many programs also exit with 1 when they fail, for example after their login has expired.
  if (hasUndoFailed && 'check' in sign && !step.wasNeverInjected)
    throw new StackError('rejected.command-failed', describeFailure(argv, result));

  const wait = { intervalMs: intervalMs.check, timeoutMs, signal };
  const { isUndone, text } = await repeatUntil(observe, (seen) => seen.isUndone || hasUndoFailed, wait);
  signal?.throwIfAborted();
  if (isUndone && before?.isUndone) return null;
  if (isUndone && hasUndoFailed) return `${name} shows no fault, although ${describeFailure(argv, result)}`;
  if (isUndone) return `${name} is back after ${formatCommand(argv)}`;
  if (hasUndoFailed) throw new StackError('rejected.command-failed', describeFailure(argv, result));

  const message = `${formatCommand(argv)} succeeded, but ${name} is not back: ${text}; check its log`;
  throw new StackError('rejected.undo-ineffective', message);
}
