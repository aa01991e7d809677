/** What a change of profiles means for the clusters: who leads afterwards, who goes first, and what is in the way. Pure. */
import { findWorstLevel } from '../../base/levels.ts';
import { serverProblemsOf } from '../../model/finding.ts';
import type { MemberRowBase } from '../../model/report.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import type { PlannedSwitchover, ProfileChangeStep } from '../../systems/contract/actions/scale-down.ts';
import { containerRowOfTarget, memberOfTarget } from '../../systems/contract/actions/targets.ts';
import { recogniseComposeService } from '../../systems/find/recognise.ts';
import type { Blocker } from '../blockers.ts';
import { sortInRemovalOrder } from '../compose/departures.ts';
import type { Departure } from '../compose/types.ts';
import { planLeadershipMoves } from '../leaders/plan-switchovers.ts';
import type { Line } from '../progress.ts';
import type { ForgetStep } from '../steps/leaders.ts';
import { isMember, type ProfileInput, type RemovalInput } from './input.ts';

export type Handover = {
  /** A member that may lead is removed. */
  readonly isNeeded: boolean;
  readonly moves: readonly PlannedSwitchover[];
  readonly lines: readonly Line[];
  /** In the order of their removal. */
  readonly departures: readonly Departure[];
  readonly blockers: readonly Blocker[];
  /** The verdict is known, and no earlier change is still taking effect. */
  readonly isSettled: boolean;
};

const toLine = ({ literal, ...line }: ProfileChangeStep): Line => ({
  ...line,
  commands: literal === '' ? [] : [literal],
});

/** `starting` are the services that start first. A stopped member among them may lead by the time of its removal. */
export function planHandover(input: RemovalInput, starting: readonly string[] = []): Handover {
  const { systems, stackState, settings } = input;
  const staying = new Set(input.staying.map(({ name }) => name));
  const mayLead = (departure: Departure): boolean =>
    isMember(departure) && (departure.state === 'running' || starting.includes(departure.service));
  const isNeeded = input.departures.some(mayLead);
  if (!isNeeded || stackState === null)
    return { isNeeded, moves: [], lines: [], departures: orderDepartures(input, []), blockers: [], isSettled: true };

  const { moves, blockers } = planLeadershipMoves(systems, stackState, staying, settings);
  const isKnown = findWorstLevel(serverProblemsOf(stackState.report.verdict)) !== 'unknown';
  const obstacles = blockers.map((message): Blocker => ({ code: 'precondition.cannot-remove-members', message }));
  return {
    isNeeded,
    moves,
    lines: moves.flatMap(({ system, steps }) => steps(settings[system] ?? {})).map(toLine),
    departures: orderDepartures(input, moves),
    blockers: [...listUnresponsive(input, staying), ...obstacles].map((blocker) => ({ ...blocker, mayPass: true })),
    isSettled: isKnown && !isChangeStillSettling(input),
  };
}

/** Whether an earlier change is still taking effect, so that a plan made now could soon be outdated. */
export function isChangeStillSettling(input: Pick<RemovalInput, 'systems' | 'stackState' | 'settings'>): boolean {
  const { systems, stackState, settings } = input;
  if (stackState === null) return false;
  return systems.some(({ system, scaleDown }) => scaleDown?.isChangePending?.(stackState, settings[system] ?? {}));
}

const roleOf = ({ containers }: ProfileInput, service: ComposeService): Departure['role'] =>
  recogniseComposeService(service) ?? containers.find(({ service: name }) => name === service.name)?.role ?? null;

/** Whether one of these services is a database or a proxy. */
export const hasMember = (input: ProfileInput, names: readonly string[]): boolean =>
  input.project.file.services.some(
    (service) => names.includes(service.name) && isMember({ role: roleOf(input, service) }),
  );

/** Whether a system has several members before or after the change. */
export function hasCluster(input: ProfileInput): boolean {
  const hasPeers = (all: readonly Pick<Departure, 'role'>[]): boolean =>
    [...Map.groupBy(all.filter(isMember), ({ role }) => role).values()].some(({ length }) => length > 1);
  return hasPeers(input.containers) || hasPeers(input.staying.map((service) => ({ role: roleOf(input, service) })));
}

/** Sorts the departures for removal. The former leader goes before the synchronous replicas, so commits stall only once. */
function orderDepartures(
  { systems, stackState, departures }: RemovalInput,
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

/** Returns the steps that make the remaining members forget the permanently removed ones. */
export function planForgetting({ systems, stackState, staying, departures }: RemovalInput): readonly ForgetStep[] {
  const removedRoles = new Set(departures.map(({ role }) => role));
  return systems.flatMap(({ system, scaleDown: { forget: rule } = {} }): readonly ForgetStep[] => {
    const rows = (stackState?.snapshot[system] ?? []).flatMap(
      (member) => (stackState && containerRowOfTarget(member, stackState)) ?? [],
    );
    const running = rows.filter(({ state }) => state === 'running').map(({ service }) => service ?? '');
    const names = running.filter((service) => staying.some(({ name }) => name === service));
    const step = rule?.step(names, removedRoles, stackState);
    return rule && step ? [{ kind: 'forget', rule, line: toLine(step) }] : [];
  });
}

/** Reports remaining members that do not respond: they must be healthy before any service is removed. */
function listUnresponsive({ systems, stackState }: RemovalInput, staying: ReadonlySet<string>): readonly Blocker[] {
  if (stackState === null) return [];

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
