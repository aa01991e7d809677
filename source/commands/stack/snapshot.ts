/** `paws-top snapshot`: lists, saves, restores, deletes and prunes snapshots of the project's volumes. */

import { StackError, shellExitCodes, toProblem } from '../../base/errors.ts';
import { shell } from '../../base/quoting.ts';
import type { SnapshotRequest } from '../../changes/request.ts';
import { toSession } from '../../changes/session.ts';
import { describeDiskUse, describeSnapshot, listSnapshots } from '../../changes/snapshots/list.ts';
import { selectSnapshots } from '../../changes/snapshots/origin.ts';
import { readServices } from '../../changes/snapshots/services.ts';
import type { SavedSnapshot, Source } from '../../changes/snapshots/store.ts';
import { summariseResult } from '../../changes/summary.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { cell, formatTable, rightAlignedCell } from '../../text/plain-table.ts';
import { confirm, propose } from '../change/confirm.ts';
import { exitCodeOfResult } from '../change/exit-codes.ts';
import { runAsOneStep } from '../change/run.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { conflictingFlagsError, invalidValueError } from '../flags.ts';
import { runUntilAborted } from '../until-aborted.ts';
import type { SnapshotFlags } from './declaration.ts';
import { createProgressReporter } from './progress.ts';
import { openProjectDependencies } from './with-project.ts';

const verbs = ['list', 'save', 'restore', 'delete', 'prune'] as const;

function describeSource(source: Source): object {
  if ('volume' in source) return { volume: source.volume.name };
  return 'folder' in source ? { folder: source.name } : { container: source.container, folder: source.path };
}

const toJson = ({ name, createdAt, branch, origin, size, kind, sources }: SavedSnapshot) => ({
  name,
  createdAt,
  branch,
  savedIn: origin?.folder ?? null,
  size,
  isAutomatic: kind !== 'manual',
  sources: sources.map(describeSource),
});

const printJson = ({ stdout }: CommandDependencies<SnapshotFlags>, fields: object): Promise<void> =>
  stdout.write(`${JSON.stringify({ schema: 1, ...fields }, null, 2)}\n`);

/** @throws StackError */
export async function snapshotCommand(command: CommandDependencies<SnapshotFlags>): Promise<number> {
  const [word = 'list', name] = command.args;
  const verb = verbs.find((known) => known === word);
  if (verb === undefined)
    throw invalidValueError(`snapshot requires list, save, restore, delete or prune, but got "${word}"`);
  const { savedIn } = command.flags;
  if ((verb === 'list' || verb === 'prune') && name !== undefined)
    throw new StackError('usage.unexpected-argument', `snapshot ${verb} takes no NAME`);
  if (verb === 'save' && savedIn !== undefined) throw conflictingFlagsError('snapshot save does not take --saved-in');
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
    if (verb !== 'list')
      return await change(command, opened.dependencies, { kind: 'snapshot', verb, name, savedIn }, signal);
    await printList(command, opened.dependencies, signal);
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
  dependencies: ActionDependencies,
  signal: AbortSignal,
): Promise<void> {
  const { flags, stdout, stderr } = command;
  const { savedIn } = flags;
  const project = await readServices(dependencies);
  const list = await listSnapshots(dependencies, project, { signal, savedIn });
  const snapshots = savedIn === undefined ? list.snapshots : selectSnapshots(list.snapshots, { ...project, savedIn });
  const { total: diskBytes, freed: automaticBytes } = list.disk;
  if (flags.json) return printJson(command, { snapshots: snapshots.map(toJson), diskBytes, automaticBytes });
  if (snapshots.length === 0) return void stderr.write('no snapshots; `paws-top snapshot save` makes one\n');

  const described = snapshots.map((snapshot) => describeSnapshot(snapshot, project.origin, Date.now()));
  const head = ['NAME', rightAlignedCell('AGE'), rightAlignedCell('SIZE'), 'BRANCH'];
  if (described.some(({ folder }) => folder !== '')) head.push('SAVED IN');
  const rows = described.map(({ name, age, size, branch, folder }) =>
    [cell(name), rightAlignedCell(age), rightAlignedCell(size), cell(branch), cell(folder)].slice(0, head.length),
  );
  // A clipped name could not be restored.
  await stdout.write(`${formatTable(head, rows, { ...stdout, width: Number.POSITIVE_INFINITY }).join('\n')}\n`);
  const prune =
    savedIn === undefined ? 'paws-top snapshot prune' : shell`paws-top snapshot prune --saved-in ${savedIn}`;
  stderr.write(`${describeDiskUse(list)}${list.prunable.length === 0 ? '' : ` To delete those: ${prune}`}\n`);
}

async function change(
  context: CommandDependencies<SnapshotFlags>,
  dependencies: ActionDependencies,
  request: SnapshotRequest,
  signal: AbortSignal,
): Promise<number> {
  const { flags, stdout, stderr, env, color } = context;
  const progress = createProgressReporter({ output: stderr, env, color });
  const session = { ...toSession(dependencies), waitTimeoutMs: flags.waitTimeout };
  const command = { session, flags, stdout: stdout.stream, stderr, progress, signal };
  const proposal = await propose(command, request);
  const [plan] = proposal.plans;
  const consent = await confirm(command, plan);
  if (flags.dryRun) return 0;

  const result = await runAsOneStep(command, request.verb, proposal, consent);
  progress.done('');
  progress.close('done');
  const described = result.snapshots.map(toJson);
  const fields = request.verb === 'prune' ? { snapshots: described } : { snapshot: described[0] };
  await (flags.json ? printJson(context, fields) : stdout.write(`${summariseResult(request, plan, result)}\n`));
  return exitCodeOfResult(result);
}
