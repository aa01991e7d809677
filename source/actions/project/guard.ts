/** Asks the guard whether a plan or a removal would destroy data, and turns its answer into refusals and warnings. */

import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { addFailoverLosses } from '../../guard/crash-losses.ts';
import { toDoubt } from '../../guard/doubt.ts';
import { checkReads, describeFailedRead } from '../../guard/failed-reads.ts';
import { findDetachedData, findFateAtNextStart } from '../../guard/fate.ts';
import { describeRefusal, guardChanges, harmCodes } from '../../guard/guard.ts';
import { describeRemoval, describeTakeDown } from '../../guard/removal.ts';
import { readStackStorage } from '../../guard/storage.ts';
import type { ContainerChange, Danger, DataDoubt, GuardAnswer, MemberData, StackChange } from '../../model/guard.ts';
import type { StackState } from '../../model/view.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { labelConfiguredMembers, loadStackProjectFile } from '../../systems/find/project-config.ts';
import { recogniseContainerRole } from '../../systems/find/recognise.ts';
import { attachProcessLists, runStackDiscovery } from '../../systems/find/stack-discovery.ts';
import { isImageCall } from './calls.ts';
import { selectDeparting } from './departures.ts';
import { pollProject } from './diagnosis.ts';
import type { ActionDependenciesOpener } from './leadership-mover.ts';
import { describeReplacement } from './next-container.ts';
import { checkPlannedStart } from './planned-start.ts';
import type { PreparedChange } from './prepare.ts';
import type { PreparedProfileChange, ProfilePlan } from './profile/plan.ts';
import type { ProgressReporter } from './progress.ts';
import type { Departure } from './types.ts';

export type Removal = {
  readonly platform: Platform;
  readonly project: string;
  /** The user has allowed the removal of containers that cannot be inspected, so only the others are judged. */
  readonly omitsUninspected?: boolean;
  readonly isTakeDown?: boolean;
  /** Picks the containers to remove from those of the project. */
  select(containers: readonly ContainerDetails[]): readonly ContainerDetails[];
};

export const toRemoval = (platform: Platform, project: string, departures: readonly Departure[]): Removal => ({
  platform,
  project,
  select: (containers) => selectDeparting(departures, containers),
});

const disruptions = { replace: 'recreate', restart: 'restart', remove: 'remove' } as const;

/**
 * Describes a plan as one change for the guard, because all its containers may go down at once. The result lists the
 * containers that go down, and the risks that are known already.
 */
export async function describeToGuard({
  plan,
  services,
  request,
  engine,
  facts,
}: PreparedChange): Promise<StackChange> {
  const containers: ContainerChange[] = [];
  const dangers: Danger[] = [...(facts.order?.dangers ?? []), ...(plan.sharedData ?? []).map((text) => toDoubt(text))];
  const doubts: DataDoubt[] = [...(facts.order?.doubts ?? [])];
  const unproven: string[] = [];
  const builds = plan.calls.filter(isImageCall).filter(({ step }) => step === 'build');
  const built = builds.flatMap((call) => call.services);
  const builtImages = services
    .filter(({ declared }) => built.includes(declared.name))
    .map(({ imageName }) => imageName);
  for (const change of plan.changes) {
    const { container, kind, service: name } = change;
    const service = services.find(({ declared }) => declared.name === name);
    const nextOptions = { ...request, awaitsBuild: builtImages.includes(service?.imageName ?? '') };
    // `reads.platform` records a failed read of the engine, which becomes a danger below.
    const reads = checkReads(engine.platform);
    if (service) {
      const answer = await checkPlannedStart(reads.platform, service, change, nextOptions);
      dangers.push(...answer.dangers);
      doubts.push(...answer.doubts);
      if (answer.isUnproven) unproven.push(container);
    }

    const current = service?.containers.find((details) => details.container.name === container);
    const replacement =
      kind === 'replace' && service && current
        ? await describeReplacement(reads.platform, service, current, nextOptions)
        : {};
    if (kind === 'replace' || kind === 'restart' || kind === 'remove')
      containers.push({ container, disruption: disruptions[kind], ...replacement });

    const failure = reads.failure();
    if (failure !== null) dangers.push(describeFailedRead(name, failure));
  }
  return { containers, dangers, doubts, unproven };
}

/**
 * Gathers the guard's input, and asks it. Each step is taken only if the one before shows a need, because they are slow:
 * discovery runs only if a member is changed, and the members are polled for their roles only if one would lose its data.
 */
async function askGuard(
  { platform, project, omitsUninspected }: Omit<Removal, 'select'>,
  describe: (containers: readonly ContainerDetails[]) => StackChange,
  openDependencies: ActionDependenciesOpener,
): Promise<GuardAnswer> {
  // `list` returns the containers of all projects. Its argument only says which of them it must be able to inspect: it
  // throws if it cannot inspect one of those, and leaves out any other that it cannot inspect.
  const mustBeInspected = omitsUninspected ? [] : project;
  const all = await platform.list(mustBeInspected);
  const containers = all.filter(({ container }) => container.project === project);
  const change = describe(containers);
  const changed = containers.filter(({ container }) =>
    change.containers.some((other) => other.container === container.name),
  );
  if (changed.length === 0) return guardChanges([change], null, {});

  if (!(await includesMember(platform, all, changed)))
    return guardChanges([change], null, await readStackStorage(platform, changed, []));

  // An invalid project file must not keep a stack from being changed; the containers' own settings then decide.
  const { access } = await runStackDiscovery(platform, all, { project }).catch(fallbackOnStackError({ access: [] }));
  const storage = await readStackStorage(platform, containers, access);
  const mayLoseData = change.containers.some((planned) =>
    Object.values(storage[planned.container]?.data ?? {}).some((data) => isAtRisk(planned, data)),
  );
  let polled: Promise<StackState | null> | undefined;
  const readState = () => (polled ??= pollProject(project, openDependencies).catch(fallbackOnStackError(null)));
  const running = access.filter(({ member }) => storage[member.container]?.isRunning !== false);
  const completed = await addFailoverLosses(change, running, readState);
  return guardChanges([completed], mayLoseData ? await readState() : null, storage);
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

function guardRemoval(removal: Removal, openDependencies: ActionDependenciesOpener): Promise<GuardAnswer> {
  const describe = removal.isTakeDown ? describeTakeDown : describeRemoval;
  return askGuard(removal, (containers) => describe(removal.select(containers)), openDependencies);
}

/**
 * Adds the guard's answer to the plan of a profile change. A danger that is not allowed goes into `missing`, which
 * lists the reasons why the plan cannot run.
 */
export async function guardProfilePlan(
  { plan, start, departures }: PreparedProfileChange,
  dependencies: ActionDependencies,
  isDataLossAllowed: boolean,
): Promise<ProfilePlan> {
  const { platform, project } = dependencies;
  const removal = toRemoval(platform, project, departures);
  const openDependencies = async () => ({ dependencies, close: () => {} });
  // As in `up`, a start that is blocked is not judged.
  const mayStart = start !== null && start.plan.changes.length > 0 && plan.missing.length === 0;
  const startAnswers = mayStart ? [await guardChange(start, openDependencies)] : [];
  const answers = [...startAnswers, await guardRemoval(removal, openDependencies)];
  const dangers = answers.flatMap((answer) => answer.dangers);
  const warnings = answers.flatMap((answer) => answer.warnings);

  const accepted = isDataLossAllowed ? dangers : [];
  const refused = isDataLossAllowed ? [] : dangers;
  return {
    ...plan,
    effects: [...plan.effects, ...accepted.map(({ text }) => text), ...warnings],
    missing: [...plan.missing, ...refused.map(describeRefusal)],
    missingCodes: [...plan.missingCodes, ...refused.map(({ harm }) => harmCodes[harm])],
  };
}

export type GuardOptions = {
  readonly allowDataLoss?: boolean;
  /** The caller will ask a person about the guard's doubts, so they are printed and not refused. */
  readonly asksAboutDoubts?: boolean;
  /** The texts of the doubts that a person has accepted. */
  readonly acceptedDoubts?: readonly string[];
  readonly openDependencies: ActionDependenciesOpener;
  readonly progress: Pick<ProgressReporter, 'note'>;
};

export function isAllowed(
  { isDoubt, text }: Danger,
  options: Omit<GuardOptions, 'openDependencies' | 'progress'>,
): boolean {
  const { allowDataLoss = false, asksAboutDoubts = false, acceptedDoubts = [] } = options;
  return allowDataLoss || (isDoubt === true && (asksAboutDoubts || acceptedDoubts.includes(text)));
}

/** Prints and returns the guard's answer. @throws StackError `precondition` if data would be lost, and that is not allowed */
export async function assertRemovalIsSafe(removal: Removal, options: GuardOptions): Promise<GuardAnswer> {
  const answer = await guardRemoval(removal, options.openDependencies);
  if (!answer.dangers.every((danger) => isAllowed(danger, options))) {
    const lines = ['nothing was removed:', ...answer.dangers.map(describeRefusal), ...answer.warnings];
    throw new StackError(harmCodes['data-loss'], lines.join('\n'));
  }
  printAnswer(answer, options);
  return answer;
}

/** Says what a plan would cost. The stack is opened and polled only if a member would lose its data. */
export async function guardChange(
  change: PreparedChange,
  openDependencies: ActionDependenciesOpener,
  { switchesOverFirst = false }: { readonly switchesOverFirst?: boolean } = {},
): Promise<GuardAnswer & Pick<StackChange, 'unproven'>> {
  const stackChange = { ...(await describeToGuard(change)), switchesOverFirst };
  const stack = { platform: change.engine.platform, project: change.plan.project };
  const answer =
    stackChange.containers.length === 0
      ? guardChanges([stackChange], null, {})
      : await askGuard(stack, () => stackChange, openDependencies);
  return { ...answer, unproven: stackChange.unproven ?? [] };
}

/** @throws StackError `precondition` that lists the dangers, if there are any */
export function assertNoDangers(dangers: GuardAnswer['dangers']): void {
  if (dangers.length === 0) return;
  const advice = dangers.every(({ hasFix }) => hasFix) ? '' : 'undo the edit or back the data up; ';
  const hint = `${advice}to go on regardless, pass --allow-data-loss`;
  const lines = ['nothing was changed:', ...dangers.map(({ text }) => text), hint];
  throw new StackError(harmCodes['data-loss'], lines.join('\n'));
}

/** Prints and returns the guard's answer. @throws StackError `precondition` if data would be lost, and that is not allowed */
export async function assertChangeIsSafe(change: PreparedChange, options: GuardOptions): Promise<GuardAnswer> {
  const answer = await guardChange(change, options.openDependencies);
  if (!answer.dangers.every((danger) => isAllowed(danger, options))) assertNoDangers(answer.dangers);
  printAnswer(answer, options);
  return answer;
}

export const listRemarks = ({ dangers, warnings }: GuardAnswer): readonly string[] => [
  ...dangers.map(({ text }) => text),
  ...warnings,
];

function printAnswer(answer: GuardAnswer, { progress }: GuardOptions): void {
  for (const text of listRemarks(answer)) progress.note(text);
}
