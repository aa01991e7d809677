/** Saves a snapshot as a part of something else that the user has confirmed, such as the restore of a backup. */
import type { SystemName } from '../base/topology.ts';
import type { ActionDependencies, ActionRunContext } from '../systems/contract/actions/types.ts';
import { createActionProgress, toRunProgress } from './progress.ts';
import { type Proposal, proposeChange } from './propose.ts';
import { runChange } from './run.ts';
import { toSession } from './session.ts';
import { formatRestoreCommand } from './snapshots/save.ts';

/** With a `system`, it is an automatic snapshot of only that system's servers. @throws StackError */
export const proposeSave = (dependencies: ActionDependencies, system?: SystemName): Promise<Proposal> =>
  proposeChange(toSession(dependencies), { kind: 'snapshot', verb: 'save', ...(system && { beforeImport: system }) });

/** It accepts no harm. Returns what it has saved, and the command that brings that back. @throws StackError */
export async function saveFirst(
  proposal: Proposal,
  context: Pick<ActionRunContext, 'dependencies' | 'log' | 'showOutput' | 'signal'>,
): Promise<Readonly<Record<'text' | 'command', string>>> {
  const { dependencies, signal } = context;
  const run = { session: toSession(dependencies), progress: toRunProgress(createActionProgress(context)), signal };
  const { text, snapshots } = await runChange(
    proposal,
    { plan: proposal.plans[0], by: 'flag', accepts: () => false },
    run,
  );
  return { text: text ?? '', command: formatRestoreCommand({ name: snapshots[0]?.name ?? '' }) };
}
