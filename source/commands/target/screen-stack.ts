/**
 * The screen selects its stack to watch it, which is allowed from any folder. Whatever changes that stack, or reveals
 * its passwords, first asks here whether a command in the same folder would be allowed to.
 */

import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { includedStackName } from '../../base/topology.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { Monitor } from '../../monitor/types.ts';
import { selectProject } from '../../platform/compose/project/select.ts';
import type { Action } from '../../systems/contract/actions/types.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { rejectIfReadOnly } from '../flags.ts';
import { isStackGiven, selectStackName } from './select.ts';

type Screen = Pick<CommandDependencies, 'flags' | 'env'> & { readonly monitor: Pick<Monitor, 'store'> };

/** Asks the engine anew, because another folder may take the project over at any time. @throws StackError */
export async function assertMayChange(screen: Screen, action?: Pick<Action, 'id'>): Promise<void> {
  const { flags, env, monitor } = screen;
  const shown = monitor.store.get()?.snapshot;
  // The end of this screen's own watch changes nothing, and must always be possible.
  if (isStackGiven(flags) || action?.id === 'stack.unwatch') return;

  const isStart = action?.id === 'stack.up';
  const startsIncluded = isStart && ['', includedStackName(env)].includes(shown?.stack ?? '');
  try {
    assertIsShown(await selectStackName(screen, startsIncluded ? 'start' : 'change'), shown);
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    // The dialog of a first start asks for the file that a command needs as a flag.
    if (isStart && error.code === 'usage.no-compose-file' && (await isNeverStarted(shown, env))) return;
    if (error.code !== 'precondition.foreign-project' && error.code !== 'usage.ambiguous-stack') throw error;
    const message = error.message.replace(/$/m, ', or press C to choose it');
    // The screen shows a refusal as one paragraph. The further lines may end in a list.
    throw new StackError(error.code, message.replaceAll(':\n- ', ': ').replaceAll(/\n(- )?/g, '; '));
  }
}

/** The screen stays with the stack that it found first, while a command selects anew. @throws StackError */
function assertIsShown(selected: string | undefined, shown: Snapshot | undefined): void {
  if (!shown?.stack || selected === shown.stack) return;
  // A command finds no stack, so it can change the included one, or the servers of a project file.
  if (selected === undefined && (shown.project === undefined || shown.project.isShipped)) return;

  const advice = `if you mean it, add ${shell`--project ${shown.stack}`}`;
  const message = `a command in this folder no longer selects the project "${shown.stack}"; ${advice}`;
  throw new StackError('precondition.foreign-project', sanitizeLine(message));
}

async function isNeverStarted(shown: Snapshot | undefined, env: NodeJS.ProcessEnv): Promise<boolean> {
  if (shown === undefined || shown.containers.some(({ state }) => state !== 'missing')) return false;
  return (await selectProject({ project: shown.stack || null, containers: [], env }))?.start === undefined;
}

/** The runner's check, once it has the lock. It allows what any action may, as the controller has judged this one. */
export async function permitPlan(screen: Screen): Promise<void> {
  rejectIfReadOnly(screen.flags);
  await assertMayChange(screen, { id: 'stack.up' });
}
