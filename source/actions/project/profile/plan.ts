/** Plans a change of profiles: its steps, its effects, and the reasons why it cannot run. */

import type { ErrorCode } from '../../../base/errors.ts';
import { formatList } from '../../../base/format.ts';
import { findWorstLevel } from '../../../base/levels.ts';
import { shell } from '../../../base/quoting.ts';
import type { SystemName } from '../../../base/topology.ts';
import { serverProblemsOf } from '../../../model/finding.ts';
import type { MemberRowBase } from '../../../model/report.ts';
import { inferActiveProfile } from '../../../platform/compose/active-profile.ts';
import type { AddressChoice } from '../../../platform/compose/choose-addresses.ts';
import type { ComposeService } from '../../../platform/compose/compose-file.ts';
import { traitsOf } from '../../../platform/compose/project/traits.ts';
import type { PlannedSwitchover, ProfileChangeStep } from '../../../systems/contract/actions/scale-down.ts';
import { containerRowOfTarget, memberOfTarget } from '../../../systems/contract/actions/targets.ts';
import type { ActionDependencies, ActionPreview } from '../../../systems/contract/actions/types.ts';
import { recogniseComposeService } from '../../../systems/find/recognise.ts';
import { sortInRemovalOrder } from '../departures.ts';
import type { PreparedChange } from '../prepare.ts';
import { formatRemoveCommands } from '../remove-services.ts';
import type { Blocker, Departure, PlannedChange, PrintablePlan } from '../types.ts';
import { describeProfileEffects, describeUnknownEffects, estimateMemory, type MemoryEstimate } from './effects.ts';
import { isChangeStillSettling, type ProfilePlanInput, readProfilePlanInput } from './plan-input.ts';
import { planLeadershipMoves } from './plan-switchovers.ts';
import type { ProfileRequest } from './selection.ts';

/** A plan with what it takes to run it. Unlike the plan, it holds secrets. */
export type PreparedProfileChange = {
  readonly plan: ProfilePlan;
  /** null if all wanted services run. */
  readonly start: PreparedChange | null;
  /** In the order of the plan's steps. */
  readonly departures: readonly Departure[];
  readonly portChoices: readonly AddressChoice[];
  /** The verdict is known, and no earlier change is still taking effect. */
  readonly isSettled: boolean;
};

/** Changes nothing. The request's profiles must be defined. @throws StackError */
export async function prepareProfileChange(
  dependencies: ActionDependencies,
  request: ProfileRequest,
): Promise<PreparedProfileChange> {
  const { input, start } = await readProfilePlanInput(dependencies, request);
  const serverProblems = serverProblemsOf(input.stackState?.report.verdict ?? { reasons: [] });
  const isSettled = findWorstLevel(serverProblems) !== 'unknown' && !isChangeStillSettling(input);
  const plan = planProfileChange(input, request);
  const removed = plan.steps.filter(({ kind }) => kind === 'remove').flatMap(({ names }) => names);
  const departures = input.departures.toSorted((a, b) => removed.indexOf(a.service) - removed.indexOf(b.service));
  return { plan, start, departures, portChoices: input.portChoices ?? [], isSettled };
}

/**
 * Puts the planner's starts and departures into steps, and adds what a cluster needs: leadership moves to the members
 * that stay. After an interruption, a new plan contains the remaining steps. Pure.
 */
export function planProfileChange(input: ProfilePlanInput, request: ProfileRequest): ProfilePlan {
  const { systems, project, stackState, containers, settings, selection, start } = input;
  const wanted = typeof request === 'string' ? request : selection.profiles.join(',');
  const staying = new Set(input.staying.map(({ name }) => name));
  const starting = [...new Set(start?.changes.map(({ service }) => service))];
  const changesMembers = involvesMembers(input, starting);
  const { moves, blockers: moveBlockers } =
    stackState === null || !changesMembers
      ? { moves: [], blockers: [] }
      : planLeadershipMoves(systems, stackState, staying, settings);
  const departing = orderDepartures(input, moves);
  // The services that hold a port or a name of a new one are removed before the start, and all others after it.
  const early = departing.filter(({ makesWay }) => makesWay);
  const late = departing.filter(({ makesWay }) => !makesWay);
  const moveSteps = moves.flatMap(({ system, steps }) => steps(settings[system] ?? {}));
  // Leadership normally moves after the start, but it must move before any member is removed.
  const movesFirst = early.some(({ role }) => role !== null);
  const steps: readonly ProfileChangeStep[] = [
    ...(movesFirst ? moveSteps : []),
    ...early.map((container) => removeStep(input, container)),
    ...startStep(start, starting),
    ...(movesFirst ? [] : moveSteps),
    ...late.map((container) => removeStep(input, container)),
    ...forgetSteps(input, staying, departing),
  ];
  const isAlreadyActive = steps.length === 0 && (!changesMembers || stackState?.report.verdict.level === 'ok');
  const existing = containers.map(({ service }) => service);
  const memberBlockers = [
    ...pausedBlockers(input),
    ...unresponsiveBlockers(input, staying),
    ...moveBlockers.map((message): Blocker => ({ code: 'precondition.cannot-remove-members', message })),
  ];
  const blockers = changesMembers ? collectBlockers(input, wanted, memberBlockers) : input.blockers;
  const { effects, losses, table } = describeProfileEffects({ input, starting, departing, moves });
  const isAddition = typeof request !== 'string' && request.remove.length === 0 && departing.length === 0;

  return {
    from: inferActiveProfile(project.file, existing).profile,
    to: wanted,
    profiles: { before: input.activeProfiles, after: selection.profiles, configuredButOff: selection.profilesOff },
    services: [...staying],
    starts: start?.changes ?? [],
    changesMembers,
    steps: isAlreadyActive ? [] : [...steps, awaitStep(wanted)],
    memory: estimateMemory({ input, starting, departing }),
    moves: moves.map(({ system, from, to }) => ({ system, from, to })),
    effects: [
      ...(traitsOf(project).hasOneProfile ? [] : (start?.effects ?? [])),
      ...effects,
      ...selection.effects,
      ...(input.portChoices ?? []).flatMap(({ note }) => note ?? []),
    ],
    dialog: { losses: [...(start?.losses ?? []), ...losses, ...selection.effects], table },
    isExpected: isAddition && losses.length === 0 && input.isPlainStart === true,
    unknown: describeUnknownEffects(input, departing),
    missing: blockers.map(({ message }) => message),
    missingCodes: blockers.map(({ code }) => code),
  };
}

/** Whether the change concerns a database or a proxy. Otherwise their health neither blocks it nor is waited for. */
function involvesMembers({ project, containers, departures }: ProfilePlanInput, starting: readonly string[]): boolean {
  const isRemoved = (name: string): boolean => departures.some(({ service }) => service === name);
  const changed = project.file.services.filter(({ name }) => starting.includes(name) || isRemoved(name));
  const isMember = (service: ComposeService): boolean =>
    recogniseComposeService(service) !== null ||
    containers.some(({ role, service: name }) => name === service.name && role !== null);
  // `hasOneProfile` marks the included stack, whose profiles are sizes of one cluster.
  return traitsOf(project).hasOneProfile || changed.some(isMember);
}

/** Sorts the departures for removal. The former leader goes before the synchronous replicas, so commits stall only once. */
function orderDepartures(
  { systems, stackState, departures }: ProfilePlanInput,
  moves: readonly PlannedSwitchover[],
): readonly Departure[] {
  return sortInRemovalOrder(departures, ({ name: container }) => {
    if (stackState === null) return false;

    const member = memberOfTarget({ container }, stackState);
    const isSyncStandby = systems.find(({ system }) => system === member?.system)?.leadership?.isSyncStandby;
    if (member === null || isSyncStandby === undefined) return false;

    const move = moves.find(({ system }) => system === member.system);
    // The roles after a switchover are not known yet, so every member but the former leader counts as synchronous.
    return move === undefined ? isSyncStandby(member.name, stackState.report) : member.name !== move.from;
  });
}

function startStep(start: PrintablePlan | null, starting: readonly string[]): readonly ProfileChangeStep[] {
  if (start === null || starting.length === 0) return [];
  return [
    {
      kind: 'start',
      names: starting,
      text: `start ${formatList(starting)}`,
      literal: start.commands.join('; '),
    },
  ];
}

const removeStep = ({ project }: ProfilePlanInput, container: Departure): ProfileChangeStep => ({
  kind: 'remove',
  names: [container.service],
  text: `stop and remove ${container.service}; its named volumes are kept`,
  literal: formatRemoveCommands(project, container),
});

/** Returns the steps that make the remaining members forget the permanently removed ones. */
function forgetSteps(
  { systems, stackState }: ProfilePlanInput,
  staying: ReadonlySet<string>,
  departing: readonly Departure[],
): readonly ProfileChangeStep[] {
  const removedRoles = new Set(departing.map(({ role }) => role));
  return systems.flatMap(({ system, scaleDown }) => {
    const members = stackState?.snapshot[system] ?? [];
    const names: string[] = [];
    for (const member of members) {
      const row = stackState === null ? null : containerRowOfTarget(member, stackState);
      if (row?.service && row.state === 'running' && staying.has(row.service)) names.push(row.service);
    }
    return scaleDown?.forget?.step(names, removedRoles, stackState) ?? [];
  });
}

const awaitStep = (wanted: string): ProfileChangeStep => ({
  kind: 'await',
  names: [],
  text:
    wanted === '' ? 'wait until the change is complete' : `wait until all services of profile "${wanted}" are healthy`,
  literal: '',
});

/** Returns the blockers. If the stack must first be started with `up`, that is the only one reported. */
function collectBlockers(input: ProfilePlanInput, wanted: string, others: readonly Blocker[]): readonly Blocker[] {
  const unique = new Map([...input.blockers, ...others].map((blocker) => [blocker.message, blocker]));
  if (!isDataStoreDown(input)) return [...unique.values()];
  const { name } = input.project;
  const start = traitsOf(input.project).hasOneProfile
    ? shell`paws-top up ${wanted} --project ${name}`
    : 'paws-top up .';
  const message = `a database cluster of "${name}" is completely down; run ${start} to start it safely`;
  return [{ code: 'precondition.stack-not-running', message }];
}

/** Whether all members of a data store are down. Only `up` can then choose a leader by comparing their data. */
function isDataStoreDown({ systems, project, containers }: ProfilePlanInput): boolean {
  const roles = project.file.services.map((service) => recogniseComposeService(service));
  return systems.some(({ system, holdsData }) => {
    const members = containers.filter((container) => container.role === system);
    const isCluster = members.length > 1 || roles.filter((role) => role === system).length > 1;
    if (!holdsData || !isCluster) return false;
    // A user's project that has only other containers may not use this store.
    if (members.length === 0) return traitsOf(project).hasOneProfile || containers.length === 0;
    return members.every(({ state }) => state === 'exited' || state === 'created' || state === 'dead');
  });
}

function pausedBlockers({ containers }: ProfilePlanInput): readonly Blocker[] {
  const names = containers.filter(({ state }) => state === 'paused').map(({ service }) => service);
  if (names.length === 0) return [];
  const problem = names.length === 1 ? 'is paused; unpause it' : 'are paused; unpause them';
  return [{ code: 'precondition.paused', message: `${formatList(names)} ${problem} first` }];
}

/** Reports remaining members that do not respond: they must be healthy before any service is removed. */
function unresponsiveBlockers(
  { systems, stackState, departures }: ProfilePlanInput,
  staying: ReadonlySet<string>,
): readonly Blocker[] {
  if (departures.length === 0 || stackState === null) return [];

  const rows = systems.flatMap(({ system }) => [...(stackState.report[system]?.members ?? [])] as MemberRowBase[]);
  const blockers: Blocker[] = [];
  for (const { name, container, reading } of rows) {
    const row = stackState.report.containers.find((candidate) => candidate.name === container);
    const keepsRunning = row?.state === 'running' && row.service !== null && staying.has(row.service);
    if (reading === 'ok' || !keepsRunning) continue;

    const message = `${name} is needed in the new profile but did not answer; wait for it to recover, or restart it`;
    blockers.push({ code: 'precondition.member-unresponsive', message });
  }
  return blockers;
}

export type ProfilePlan = {
  /** The current profile, inferred from the containers; null if there are none or no profile matches. */
  readonly from: string | null;
  /** The profile's name. After `--add` or `--remove`, the names of all active profiles, joined by commas. */
  readonly to: string;
  readonly profiles: Readonly<Record<'before' | 'after' | 'configuredButOff', readonly string[]>>;
  /** The services that are not removed. */
  readonly services: readonly string[];
  /** The containers that the step `start` creates or starts. */
  readonly starts: readonly PlannedChange[];
  readonly changesMembers: boolean;
  readonly steps: readonly ProfileChangeStep[];
  readonly memory: MemoryEstimate;
  readonly moves: readonly { readonly system: SystemName; readonly from: string; readonly to: string }[];
  /** Messages that describe what stays available, the expected downtime and any loss of redundancy. */
  readonly effects: readonly string[];
  /** How the screen arranges the effects. It is not part of the JSON output. */
  readonly dialog?: Pick<ActionPreview, 'losses' | 'table'>;
  /** The plan only starts what the user has named, so it needs no consent. Not part of the JSON output. */
  readonly isExpected?: boolean;
  /** Messages about effects that cannot be predicted because services were not recognised. */
  readonly unknown: readonly string[];
  /** Messages that explain why the plan cannot run now; empty if it can. */
  readonly missing: readonly string[];
  /** The code of each message in `missing`. */
  readonly missingCodes: readonly ErrorCode[];
};
