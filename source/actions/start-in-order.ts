/** Starts or unpauses existing containers without a project's plan, in the order that their data calls for. */
import { StackError } from '../base/errors.ts';
import { displayName } from '../base/replicas.ts';
import { plainStackName } from '../base/topology.ts';
import { describeStarts } from '../guard/ignored-data.ts';
import { describeStoredMember } from '../guard/start-order.ts';
import { assertNoUnfinishedRestore } from '../journal/unfinished-restore.ts';
import type { StackChange } from '../model/guard.ts';
import { requireCapability } from '../platform/platform.ts';
import { assignReplicaNames } from '../platform/replicas.ts';
import { anyOrder, type StartContext, type StartOrder } from '../systems/contract/actions/start-order.ts';
import type { ActionDependencies } from '../systems/contract/actions/types.ts';
import { openStartJournal } from './start-journal.ts';

export type ResumingVerb = 'start' | 'unpause';

/** Finds the order in which the named containers must be started or unpaused. @throws StackError */
export async function orderContainers(
  dependencies: ActionDependencies,
  names: readonly string[],
  leader: string | null = null,
): Promise<StartOrder> {
  if (dependencies.platform.openFiles === undefined) return anyOrder;
  const containers = assignReplicaNames(await dependencies.containers()).filter(({ origin }) => !origin.isOneOff);
  const project =
    containers.find(({ container }) => names.includes(container.name))?.container.project ?? plainStackName;
  const journal = await openStartJournal({ env: process.env, platform: dependencies.platform, project });
  return journal.order((platform) => {
    const source = { platform, access: dependencies.access };
    const members = containers.map((details) =>
      describeStoredMember(source, details, names.includes(details.container.name)),
    );
    return members.filter((member) => member !== null);
  }, leader);
}

/** Describes to the guard which data a start or an unpause of these containers would put at risk. */
export async function describeResumeToGuard(
  dependencies: ActionDependencies,
  verb: ResumingVerb,
  names: readonly string[],
): Promise<readonly StackChange[]> {
  const [{ dangers, doubts }, starts] = await Promise.all([
    orderContainers(dependencies, names),
    verb === 'start' ? describeStarts(dependencies, names) : [],
  ]);
  return [...starts, { containers: [], dangers, doubts }];
}

/**
 * Starts or unpauses the containers stage by stage. It does not wait for each container, because an etcd or Patroni member
 * cannot become healthy without its peers. `leaders` are known to have every write, should the order ask. @throws StackError
 */
export async function startInOrder(
  context: StartContext,
  verb: ResumingVerb,
  names: readonly string[],
  leaders?: readonly string[],
): Promise<void> {
  const { dependencies, log, signal, isAccepted } = context;
  await assertNoUnfinishedRestore(dependencies.env, dependencies.project, dependencies.platform.address);
  const proven = await orderContainers(dependencies, names);
  const leader = leaders?.find((name) => proven.candidates.includes(name));
  const { stages, dangers, overwritten, damagedFiles, journal } =
    leader === undefined ? proven : await orderContainers(dependencies, names, leader);
  // The order has been read again since the guard judged it, so it may have a new danger. For example, a failed read
  // yields a danger and no stages, and going on would start all members at once.
  const refused = dangers.find((danger) => !isAccepted?.(danger));
  if (refused !== undefined) throw new StackError('precondition.action-refused', refused.text);

  const { saveBeforeLoad, saveBeforeStart, toTaskContext } = await import('./snapshots/before-start.ts');
  // `leaders` come from a snapshot, which has that data already.
  if (leaders === undefined && verb === 'start') {
    const starts = await describeStarts(dependencies, names);
    await saveBeforeLoad(
      context,
      starts.flatMap(({ unproven = [] }) => unproven),
    );
  }
  if (!leaders?.length) await saveBeforeStart(context, overwritten, damagedFiles);

  const rows = dependencies.stackState()?.report.containers ?? [];
  async function resume(containers: readonly string[]): Promise<void> {
    for (const name of containers) {
      signal.throwIfAborted();
      await requireCapability(dependencies.platform, 'control')[verb](name);
      const row = rows.find((candidate) => candidate.name === name);
      log(`${row === undefined ? name : displayName(row)} ${verb === 'start' ? 'started' : 'unpaused'}`);
    }
  }

  const namesWithoutStage = names.filter((name) => !stages.some(({ containers }) => containers.includes(name)));
  await journal?.begin();
  await resume(namesWithoutStage);
  for (const { containers, task } of stages) {
    await resume(containers);
    await task?.run(toTaskContext(context));
  }
  await journal?.end();
}
