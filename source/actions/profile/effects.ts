import { bytes, list } from '../../base/format.ts';
import { servicesOf } from '../../engine/compose/compose-file.ts';
import { roleOf } from '../../systems/find/survey.ts';
import type { MemberCountChange, PlannedSwitchover } from '../../systems/kit/actions/scale-down.ts';
import { type OperableSystem, sortDependentsFirst } from '../operable-systems.ts';
import type { ProfileFacts } from './facts.ts';
import type { DepartingContainer } from './leave-remove.ts';

type Change = {
  readonly facts: ProfileFacts;
  readonly wanted: string;
  readonly starting: readonly string[];
  readonly departing: readonly DepartingContainer[];
  readonly moves: readonly PlannedSwitchover[];
};

/** Describes the affected members, the expected downtime and any loss of redundancy. Pure. */
export function describeProfileEffects(change: Change): readonly string[] {
  const { starting, departing, moves } = change;
  if (starting.length === 0 && departing.length === 0) return ['all services of this profile are already running'];
  return [
    ...moves.map(({ effect }) => effect),
    ...(departing.length === 0 ? ['no downtime: running services are not affected'] : []),
    ...applicationOutages(departing),
    ...sortDependentsFirst(change.facts.systems).flatMap(
      (one) => one.leaving?.effects?.(change.facts.seen, sizesOf(one, change)) ?? [],
    ),
    ...memoryWarnings(change),
  ];
}

function applicationOutages(departing: readonly DepartingContainer[]): readonly string[] {
  const names = departing.filter(({ role }) => role === null || role === 'backend').map(({ service }) => service);
  return names.length === 0 ? [] : [`${list(names)} will no longer be available`];
}

/** Whether members of the system leave or join, and how many remain, according to the compose file. */
function sizesOf({ system }: OperableSystem, { facts, wanted, departing, starting }: Change): MemberCountChange {
  const isMember = (service: Parameters<typeof roleOf>[0]) => roleOf(service) === system;
  return {
    leave: departing.some(({ role }) => role === system),
    come: facts.project.file.services.some((service) => starting.includes(service.name) && isMember(service)),
    left: servicesOf(facts.project.file, wanted).filter(isMember).length,
  };
}

/** Warns only of a certain memory shortage. An unmeasured service counts a quarter of its limit (typical usage). */
function memoryWarnings({ facts, starting, departing }: Change): readonly string[] {
  const { availableBytes, knownMemory, project, seen } = facts;
  if (availableBytes === null) return [];
  const limits = new Map(project.file.services.map((service) => [service.name, service.memoryLimitBytes ?? 0]));
  const needs = starting.reduce((sum, name) => sum + (knownMemory[name] ?? (limits.get(name) ?? 0) / 4), 0);
  const frees = departing.reduce(
    (sum, { name }) => sum + (seen?.report.containers.find((row) => row.name === name)?.memoryBytes ?? 0),
    0,
  );
  if (needs <= availableBytes + frees) return [];
  return [
    `the new services need ${bytes(needs)} of memory, but this machine has only ${bytes(availableBytes)} available`,
  ];
}

/** Describes the effects that cannot be predicted because services were not recognised. Pure. */
export function describeUnknownEffects(
  { systems, seen, containers }: ProfileFacts,
  departing: readonly DepartingContainer[],
): readonly string[] {
  const unrecognised = departing.filter(({ role }) => role === null).map(({ service }) => service);
  const holding = systems.filter(({ holdsData }) => holdsData);
  const watched = holding.some(({ system }) => seen?.snapshot[system]?.length);
  const titles = list(holding.map(({ title }) => title)).replace(' and ', ' or ');
  const noDataStore = `no ${titles} was recognised, so the leader and the risk of data loss are unknown`;
  const subject = `${list(unrecognised)} ${unrecognised.length === 1 ? 'was' : 'were'}`;
  return [
    ...(containers.length > 0 && !watched ? [noDataStore] : []),
    ...(unrecognised.length > 0 ? [`${subject} not recognised and will be stopped without a switchover`] : []),
  ];
}
