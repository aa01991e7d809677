/** `paws-top snapshot`: lists, saves, restores and deletes snapshots of the project's volumes. */

import {
  describeSnapshot,
  listSnapshots,
  planSnapshotChange,
  type SnapshotVerb,
} from '../../actions/snapshots/request.ts';
import type { SavedSnapshot } from '../../actions/snapshots/store.ts';
import { StackError, shellExitCodes, toProblem } from '../../base/errors.ts';
import { findRemoteName } from '../../platform/platform.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { cell, formatTable, rightAlignedCell } from '../../text/plain-table.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { requireConsent } from '../consent.ts';
import { invalidValueError } from '../flags.ts';
import { runUntilAborted } from '../until-aborted.ts';
import type { SnapshotFlags } from './declaration.ts';
import { printPlan } from './print-plan.ts';
import { createProgressReporter } from './progress.ts';
import { openProjectDependencies } from './with-project.ts';

const verbs = ['list', 'save', 'restore', 'delete'] as const;

const toJson = ({ name, createdAt, branch, size, kind, sources }: SavedSnapshot) => ({
  name,
  createdAt,
  branch,
  size,
  isAutomatic: kind !== 'manual',
  sources: sources.map((source) => ('volume' in source ? { volume: source.volume.name } : { folder: source.folder })),
});

const printJson = ({ stdout }: CommandDependencies<SnapshotFlags>, fields: object): Promise<void> =>
  stdout.write(`${JSON.stringify({ schema: 1, ...fields }, null, 2)}\n`);

/** @throws StackError */
export async function snapshotCommand(command: CommandDependencies<SnapshotFlags>): Promise<number> {
  const [word = 'list', name] = command.args;
  const verb = verbs.find((known) => known === word);
  if (verb === undefined) throw invalidValueError(`snapshot requires list, save, restore or delete, but got "${word}"`);
  if (verb === 'list' && name !== undefined)
    throw new StackError('usage.unexpected-argument', 'snapshot list takes no NAME');
  if (name === undefined && (verb === 'restore' || verb === 'delete'))
    throw new StackError(
      'usage.missing-argument',
      `snapshot ${verb} requires a NAME; \`paws-top snapshot list\` shows them`,
    );

  const changesNothing = verb === 'list' || command.flags.dryRun;
  const signal = changesNothing ? command.createInterruptSignal() : command.createMutationSignal();
  let close: () => unknown = () => {};
  try {
    const opened = await runUntilAborted(signal, () => openProjectDependencies(command));
    close = opened.close;
    if (verb === 'list') await printList(command, await listSnapshots(opened.dependencies, signal));
    else await change(command, opened.dependencies, { verb, name, signal });
    return 0;
  } catch (error) {
    if (!signal.aborted) throw error;
    command.stderr.write(`${error instanceof StackError ? toProblem(error).message : 'interrupted'}\n`);
    return shellExitCodes.interrupted;
  } finally {
    await close();
  }
}

async function printList(
  command: CommandDependencies<SnapshotFlags>,
  snapshots: readonly SavedSnapshot[],
): Promise<void> {
  const { flags, stdout, stderr } = command;
  if (flags.json) return printJson(command, { snapshots: snapshots.map(toJson) });
  if (snapshots.length === 0) return void stderr.write('no snapshots; `paws-top snapshot save` makes one\n');

  const rows = snapshots
    .map((snapshot) => describeSnapshot(snapshot, Date.now()))
    .map(({ name, age, size, branch }) => [cell(name), rightAlignedCell(age), rightAlignedCell(size), cell(branch)]);
  const head = ['NAME', rightAlignedCell('AGE'), rightAlignedCell('SIZE'), 'BRANCH'];
  // A clipped name could not be restored.
  await stdout.write(`${formatTable(head, rows, { ...stdout, width: Number.POSITIVE_INFINITY }).join('\n')}\n`);
}

type Request = { readonly verb: SnapshotVerb; readonly name: string | undefined; readonly signal: AbortSignal };

async function change(
  command: CommandDependencies<SnapshotFlags>,
  dependencies: ActionDependencies,
  { verb, name, signal }: Request,
): Promise<void> {
  const { flags, stdout, stderr, env, color } = command;
  const planned = await planSnapshotChange(dependencies, verb, name, signal);
  printPlan(flags.dryRun ? stdout.stream : stderr, planned.effects);
  if (flags.dryRun) return;
  const remote = findRemoteName(dependencies.platform);
  if (planned.needsConsent || remote !== null) await requireConsent(flags, { remote, signal });

  const progress = createProgressReporter({ output: stderr, env, color });
  progress.step(verb);
  try {
    const { text, snapshot } = await planned.run({
      dependencies,
      signal,
      log: progress.note,
      showOutput: progress.detail,
    });
    progress.done('');
    progress.close('done');
    await (flags.json ? printJson(command, { snapshot: toJson(snapshot) }) : stdout.write(`${text}\n`));
  } catch (error) {
    progress.close('failed');
    throw error;
  }
}
