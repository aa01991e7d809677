import { saveSnapshotFirst } from '../../actions/changes/snapshot-offer.ts';
import { StackError, shellExitCodes } from '../../base/errors.ts';
import { includedStackName } from '../../base/topology.ts';
import { loadDumpOperations } from '../../changes/operable-systems.ts';
import { findRemoteName } from '../../platform/platform.ts';
import { inPlaceChoice, type RestoreSettings, throwAsUnchanged } from '../../systems/contract/actions/operations.ts';
import type { Action, ActionContext, ActionDependencies, ActionPreview } from '../../systems/contract/actions/types.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { isConfirmedByFlag, requireConsent } from '../consent.ts';
import { runUntilAborted } from '../until-aborted.ts';
import type { RestoreFlags } from './declaration.ts';
import { createProgressReporter } from './progress.ts';
import { runBackupOrRestore } from './with-project.ts';

/**
 * `paws-top restore FILE`: prints what will be replaced, asks for confirmation, and restores the backup. Exits 0 on
 * success, 1 on failure, 130 if interrupted. @throws StackError `usage`, `no-engine`
 */
export async function restoreCommand(context: CommandDependencies<RestoreFlags>): Promise<number> {
  const { flags, args, stderr } = context;
  const [file] = args;
  if (file === undefined) throw new StackError('usage.missing-argument', 'restore requires a backup FILE to read');
  if (flags.verify && flags.inPlace)
    throw new StackError(
      'usage.conflicting-flags',
      '--verify keeps the old data, so it cannot be used with --in-place',
    );

  const signal = context.createMutationSignal();
  const { check } = await loadDumpOperations();
  try {
    await runUntilAborted(signal, () => check(file, flags.database, signal));
  } catch (error) {
    if (!signal.aborted) throwAsUnchanged(error);
    stderr.write('interrupted; nothing was changed\n');
    return shellExitCodes.interrupted;
  }

  return runBackupOrRestore(context, signal, (dependencies) =>
    confirmAndRestore(context, dependencies, { file, signal }),
  );
}

type RestoreRequest = { readonly file: string; readonly signal: AbortSignal };

const toSettings = ({ flags }: CommandDependencies<RestoreFlags>): RestoreSettings => ({
  isAlwaysInPlace: flags.inPlace,
  database: flags.database,
  isVerifyOnly: flags.verify,
});

/** paws-top does not restore into a server that it knows only by address. Returns the error that says so, or else null. */
async function findAddressRefusal(
  command: CommandDependencies<RestoreFlags>,
  dependencies: ActionDependencies,
  { file, signal }: RestoreRequest,
): Promise<StackError | null> {
  const state = dependencies.stackState();
  const operations = await loadDumpOperations(state, command.flags.cluster);
  return operations.findAddressRefusal(state, { ...toSettings(command), file, signal });
}

type PlannedRestore = { readonly action: Action; readonly context: ActionContext; readonly preview: ActionPreview };

/** Previews the restore, which changes nothing. @throws StackError if the file cannot be restored now */
async function planRestore(
  command: CommandDependencies<RestoreFlags>,
  dependencies: ActionDependencies,
  { file, signal }: RestoreRequest,
): Promise<PlannedRestore> {
  const { system, selectSource, createRestoreAction } = await loadDumpOperations(
    dependencies.stackState(),
    command.flags.cluster,
  );
  const action = saveSnapshotFirst(createRestoreAction(toSettings(command)));
  // The result is not needed. This call waits for a primary, and throws if there is none.
  await selectSource(dependencies);
  const stackState = dependencies.stackState();
  if (stackState === null) throw new StackError('precondition.no-stack', `stack "${dependencies.project}" not found`);

  const target = { name: system, system, member: null, container: null };
  const context: ActionContext = { targets: [target], input: file, stackState, dependencies };
  const obstacle = action.unavailable(target, stackState);
  if (obstacle !== null) throw new StackError('precondition.action-unavailable', `cannot restore now: ${obstacle}`);

  const preview = await runUntilAborted(signal, () => action.preview(context));
  if (preview.refused !== null) throw new StackError('precondition.action-refused', preview.refused);
  return { action, context, preview };
}

async function confirmAndRestore(
  command: CommandDependencies<RestoreFlags>,
  dependencies: ActionDependencies,
  request: RestoreRequest,
): Promise<number> {
  const { flags, stdout, stderr, env, color } = command;
  const { file, signal } = request;
  const refusal = await findAddressRefusal(command, dependencies, request).catch(throwAsUnchanged);
  if (refusal !== null) throw refusal;
  // A restore overwrites data, so it does not choose between the folder's project and the stack of this variable.
  if (
    env.PAWS_PROJECT &&
    (flags.project ?? flags.composeFile) === undefined &&
    includedStackName(env) !== dependencies.project
  )
    throw new StackError(
      'usage.ambiguous-stack',
      `PAWS_PROJECT names "${includedStackName(env)}", but this folder selects "${dependencies.project}"; name the one that you mean with --project`,
    );
  const { action, context, preview } = await planRestore(command, dependencies, request).catch(throwAsUnchanged);
  const { effects, choices } = preview;
  await stdout.write(`${effects.join('\n')}\n`);

  // The preview offers an in-place restore if the disk cannot hold both copies. That needs --in-place, not only --yes.
  const isInPlace = choices.includes(inPlaceChoice);
  const remote = findRemoteName(dependencies.platform);
  if (isInPlace && isConfirmedByFlag(flags, remote) && !flags.inPlace) {
    const message = 'this restore must drop the old data first, which requires --in-place; nothing was changed';
    throw new StackError('precondition.in-place-required', message);
  }
  const summary = isInPlace ? { summary: `This will ${inPlaceChoice.label}.` } : {};
  const word = dependencies.project;
  await requireConsent(flags, { remote, subject: 'restoring', ...summary, word, signal });

  const progress = createProgressReporter({ output: stderr, env, color });
  progress.step('restore');

  // Print each phase as a note, because in a pipe, details are limited to one in ten seconds.
  function log(phase: string): void {
    progress.detail('');
    progress.note(phase);
  }

  try {
    const choice = isInPlace ? inPlaceChoice.id : (choices[0]?.id ?? '');
    const result = await action.run({ ...context, choice, signal, log, showOutput: progress.detail });
    progress.done(file);
    progress.close('done');
    await stdout.write(`${result}\n`);
    return 0;
  } catch (error) {
    progress.close('failed');
    throw error;
  }
}
