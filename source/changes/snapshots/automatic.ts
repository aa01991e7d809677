/** Plans the automatic snapshots of only those servers whose data a change is about to overwrite or remove. */

import { StackError } from '../../base/errors.ts';
import type { SystemName } from '../../base/topology.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { systemByName } from '../../systems/systems.ts';
import type { SnapshotContext } from './halt.ts';
import { createMemorySaver } from './memory.ts';
import { narrowSurvey, selectSystems } from './narrow.ts';
import { formatRestoreCommand, planCopy, type SavePlan, saveSnapshot } from './save.ts';
import { listNames, planSave } from './save-plan.ts';
import { nameContainer, type ProjectServices, type Service } from './services.ts';
import { measureRoom, withStore } from './store.ts';
import { nameServerData, type Survey, surveyProject } from './survey.ts';

const refuse = (why: string): never => {
  throw new StackError('precondition.action-refused', why);
};

/** @throws StackError unless the survey has data of each of these services */
function assertHasData({ sources, omitted }: Survey, services: readonly Service[]): void {
  for (const { name } of services) {
    if (sources.some((source) => source.server !== undefined && source.services.includes(name))) continue;
    const own = omitted.filter(({ service }) => service === name);
    const cause = own.find(({ remedy }) => remedy !== undefined) ?? own[0];
    refuse(`a snapshot would lack ${nameServerData(name)}${cause === undefined ? '' : ` (${cause.why})`}`);
  }
}

/** Plans the snapshot before a backup is loaded into a system's leader. @throws StackError if there can be none */
export async function planBeforeImport(
  dependencies: ActionDependencies,
  system: SystemName,
  project: ProjectServices,
): Promise<SavePlan> {
  const [whole, connections] = await Promise.all([surveyProject(dependencies, project), dependencies.access()]);
  const containers = connections.filter(({ member }) => member.system === system).map(({ member }) => member.container);
  const members = whole.services.filter(({ details }) => containers.includes(details?.container.name ?? ''));
  if (members.length === 0) refuse('the server is not a part of this project');
  const stores = selectSystems(systemByName(system)?.dependsOn ?? [], whole.services);
  const survey = narrowSurvey(whole, [...members, ...stores]);
  assertHasData(survey, members);
  const plan = await planSave(dependencies, survey);

  // The server shares that disk, and would crash if it filled up. The backup needs room too.
  const { signal } = new AbortController();
  const { free, needed } = await withStore({ ...dependencies, ...plan, signal, isReadOnly: true }, measureRoom);
  if (free < 2 * needed) refuse(`the engine's disk has no room for a snapshot of ${listNames(members)}`);
  return plan;
}

/**
 * Saves the data that the removal of these containers would lose. `stop` must stop them, so that the snapshot has the last
 * write. Returns the command that brings the data back. The caller holds the stack's lock. @throws StackError
 */
export async function saveBeforeRemoval(
  context: SnapshotContext,
  containers: readonly string[],
  stop: () => Promise<unknown>,
): Promise<string> {
  const { dependencies, signal } = context;
  const whole = await surveyProject(dependencies);
  const own = whole.services.filter((service) => containers.includes(nameContainer(service, dependencies.project)));
  const plan = planCopy(narrowSurvey(whole, own));
  assertHasData(plan, own);
  // This fails before anything has stopped if no image will do. The stop may also kill a server before it has saved.
  await withStore({ ...dependencies, ...plan, signal }, (store) =>
    createMemorySaver(context, store, plan.containers)(),
  );
  await stop();
  return formatRestoreCommand(await saveSnapshot(context, { ...plan, containers: [] }, { kind: 'before-down' }));
}
