/** Reads what the guard's rules need to judge some changes. Every plan, action and deployment asks through this file. */
import { fallbackOnStackError } from '../base/errors.ts';
import { storageKeyOf } from '../base/topology.ts';
import { addFailoverLosses } from '../guard/crash-losses.ts';
import { findDetachedData, findFateAtNextStart } from '../guard/fate.ts';
import { guardChanges } from '../guard/guard.ts';
import { dataRulesBySystem } from '../guard/rules.ts';
import { readStackStorage } from '../guard/storage.ts';
import type { MemberAccess } from '../model/access.ts';
import type { ContainerChange, GuardAnswer, MemberData, StackChange } from '../model/guard.ts';
import type { StackState } from '../model/view.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { labelConfiguredMembers, loadStackProjectFile } from '../systems/find/project-config.ts';
import { recogniseContainerRole } from '../systems/find/recognise.ts';
import { attachProcessLists, runStackDiscovery } from '../systems/find/stack-discovery.ts';
import { readState, type Session } from './session.ts';

export type GuardedStack = Pick<Session, 'project' | 'connection' | 'openDependencies' | 'omitsUninspected'> & {
  readonly engine: { readonly platform: Platform };
};

/**
 * Judges each list of changes, which are alternatives. Each read is made only if the one before shows a need, because they
 * are slow: discovery runs only if a member is changed, and the members are polled only if their roles matter.
 */
export async function askGuard(
  stack: GuardedStack,
  alternatives: readonly (readonly StackChange[])[],
): Promise<readonly GuardAnswer[]> {
  const {
    project,
    connection,
    engine: { platform },
  } = stack;
  const planned = alternatives.flat().flatMap(({ containers }) => containers);
  const movesLeader = alternatives.flat().some((change) => change.movesLeader);
  if (planned.length === 0 && !movesLeader) return alternatives.map((changes) => guardChanges(changes, null, {}));

  // `list` returns the containers of all projects. Its argument only says which of them it must be able to inspect.
  const all = await (connection?.containers() ?? platform.list(stack.omitsUninspected ? [] : project));
  const containers = connection ? all : all.filter(({ container }) => container.project === project);
  const changed = containers.filter(({ container }) => planned.some((other) => other.container === container.name));
  const known = connection?.stackState() ?? null;
  const concernsMember = known ? mayBeMember(planned, known) : await includesMember(platform, all, changed);
  if (!movesLeader && !concernsMember) {
    const storage = await readStackStorage(platform, changed, []);
    return alternatives.map((changes) => guardChanges(changes, null, storage));
  }

  // An invalid project file must not keep a stack from being changed; the containers' own settings then decide.
  const discover = async () => (await runStackDiscovery(platform, all, { project })).access;
  const access = await (connection?.access() ?? discover().catch(fallbackOnStackError([])));
  const storage = await readStackStorage(platform, containers, access);
  const running = access.filter(({ member }) => storage[member.container]?.isRunning !== false);
  let reading: Promise<StackState | null> | undefined;
  const read = () => (reading ??= readState(stack));
  const needsRoles = planned.some(
    (change) =>
      Object.values(storage[change.container]?.data ?? {}).some((data) => isAtRisk(change, data)) ||
      mayLeaveTwoLeaders(change, running),
  );
  const state = known ?? (needsRoles ? await read() : null);
  const complete = (changes: readonly StackChange[]) =>
    Promise.all(changes.map((change) => addFailoverLosses(change, running, read)));
  return (await Promise.all(alternatives.map(complete))).map((changes) => guardChanges(changes, state, storage));
}

/** A container that the monitor has not seen may be anything. */
const mayBeMember = (planned: readonly ContainerChange[], { snapshot }: StackState): boolean =>
  planned.some(({ container }) => snapshot.containers.find(({ name }) => name === container)?.role !== null);

function mayLeaveTwoLeaders({ container }: ContainerChange, running: readonly MemberAccess[]): boolean {
  const system = running.find(({ member }) => storageKeyOf(member) === container)?.member.system;
  if (system === undefined || dataRulesBySystem.get(system)?.leavesTwoLeaders === undefined) return false;
  return running.filter(({ member }) => member.system === system).length > 1;
}

/** Whether the data may go with its container, or the next container may not load it or not find it. */
function isAtRisk(planned: ContainerChange, data: MemberData): boolean {
  if (data.isEmpty) return false;
  if (data.fates.remove.outcome !== 'kept') return true;
  return findFateAtNextStart(planned, data).outcome !== 'kept' || findDetachedData(planned, data) !== null;
}

/**
 * Whether one of the `changed` containers runs a member, judging by its details, its processes and the project file.
 * `runStackDiscovery` could tell that too, but it runs Compose and looks for logins, which would slow down every
 * rebuild of an application.
 */
async function includesMember(
  platform: Platform,
  all: readonly ContainerDetails[],
  changed: readonly ContainerDetails[],
): Promise<boolean> {
  const ids = changed.map(({ container }) => container.id);
  const inspected = await attachProcessLists(platform, all, changed[0]?.container.project ?? null);
  const projectFile = await loadStackProjectFile(changed, inspected).catch(fallbackOnStackError(null));
  const labelled = projectFile === null ? inspected : labelConfiguredMembers(projectFile, inspected);
  return [...changed, ...labelled].some(
    (details) => ids.includes(details.container.id) && recogniseContainerRole(details) !== null,
  );
}
