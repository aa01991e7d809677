import { nonCoreContainers, servicesInEveryProfile } from '../../actions/stack-core.ts';
import { StackError } from '../../base/errors.ts';
import { plural } from '../../base/format.ts';
import type { ComposeProject } from '../../engine/compose/compose.ts';
import type { RunSubprocess } from '../../engine/run.ts';
import type { ContainerDetails } from '../../engine/types.ts';
import { recogniseContainerRole } from '../../systems/find/recognise.ts';
import { type LeadershipMover, listMovableSystems } from './leadership-mover.ts';
import type { Progress } from './progress.ts';

/**
 * Before shutdown, moves leadership to the core members (those in every profile) and stops the others, so that any
 * profile can start from the data. If the move fails, prints a note; `up` then starts the extra members it needs.
 */
export async function moveLeadersToCoreMembers(options: {
  readonly project: Pick<ComposeProject, 'name' | 'file'>;
  readonly containers: readonly ContainerDetails[];
  readonly mover: LeadershipMover;
  readonly progress: Progress;
  readonly cli: RunSubprocess;
  readonly signal?: AbortSignal | undefined;
}): Promise<void> {
  const { project, containers, mover, progress, cli, signal } = options;
  const core = servicesInEveryProfile(project);
  const nonCore = nonCoreContainers(containers, core);
  const nonCoreRoles = nonCore.map(recogniseContainerRole);
  if (!(await listMovableSystems()).some((system) => nonCoreRoles.includes(system))) return;
  progress.step('leaders');
  try {
    const count = await mover.move(project.name, core);
    progress.done(`${count === 0 ? 'already on' : `moved ${count} to`} members that are in every profile`);
  } catch (error) {
    signal?.throwIfAborted();
    if (!(error instanceof StackError)) throw error;
    const consequence = '`up` with a smaller profile will temporarily start extra members';
    progress.note(`cannot move the leaders (${error.message}); ${consequence}`);
    return;
  }
  progress.step('stop');
  const stopping = `${plural(nonCore.length, 'container')} outside the smallest profile`;
  progress.detail(stopping);
  await cli(['stop', ...nonCore.map(({ container }) => container.id)], { signal });
  progress.done(stopping);
}
