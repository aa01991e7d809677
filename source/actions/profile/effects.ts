import { formatBytes, formatList } from '../../base/format.ts';
import { servicesInProfile } from '../../engine/compose/compose-file.ts';
import { roleOfComposeService } from '../../systems/find/stack-discovery.ts';
import type { MemberCountChange, PlannedSwitchover } from '../../systems/kit/actions/scale-down.ts';
import { type SystemWithOperations, sortDependentsFirst } from '../operable-systems.ts';
import type { ProfilePlanInput } from './plan-input.ts';
import type { DepartingContainer } from './remove-services.ts';

type Change = {
  readonly facts: ProfilePlanInput;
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
      (one) => one.scaleDown?.effects?.(change.facts.stackState, sizesOf(one, change)) ?? [],
    ),
    ...memoryWarnings(change),
  ];
}

function applicationOutages(departing: readonly DepartingContainer[]): readonly string[] {
  const names = departing.filter(({ role }) => role === null || role === 'backend').map(({ service }) => service);
  return names.length === 0 ? [] : [`${formatList(names)} will no longer be available`];
}

/** Whether members of the system leave or join, and how many remain, according to the compose file. */
function sizesOf({ system }: SystemWithOperations, { facts, wanted, departing, starting }: Change): MemberCountChange {
  const isMember = (service: Parameters<typeof roleOfComposeService>[0]) => roleOfComposeService(service) === system;
  return {
    removesMembers: departing.some(({ role }) => role === system),
    addsMembers: facts.project.file.services.some((service) => starting.includes(service.name) && isMember(service)),
    remaining: servicesInProfile(facts.project.file, wanted).filter(isMember).length,
  };
}

/** Warns only of a certain memory shortage. An unmeasured service counts a quarter of its limit (typical usage). */
function memoryWarnings({ facts, starting, departing }: Change): readonly string[] {
  const { availableBytes, savedMemoryUsage, project, stackState } = facts;
  if (availableBytes === null) return [];
  const limits = new Map(project.file.services.map((service) => [service.name, service.memoryLimitBytes ?? 0]));
  const needs = starting.reduce((sum, name) => sum + (savedMemoryUsage[name] ?? (limits.get(name) ?? 0) / 4), 0);
  const frees = departing.reduce(
    (sum, { name }) => sum + (stackState?.report.containers.find((row) => row.name === name)?.memoryBytes ?? 0),
    0,
  );
  if (needs <= availableBytes + frees) return [];
  return [
    `the new services need ${formatBytes(needs)} of memory, but this machine has only ${formatBytes(availableBytes)} available`,
  ];
}

/** Describes the effects that cannot be predicted because services were not recognised. Pure. */
export function describeUnknownEffects(
  { systems, stackState, containers }: ProfilePlanInput,
  departing: readonly DepartingContainer[],
): readonly string[] {
  const unrecognised = departing.filter(({ role }) => role === null).map(({ service }) => service);
  const holding = systems.filter(({ holdsData }) => holdsData);
  const watched = holding.some(({ system }) => stackState?.snapshot[system]?.length);
  const titles = formatList(holding.map(({ title }) => title)).replace(' and ', ' or ');
  const noDataStore = `no ${titles} was recognised, so the leader and the risk of data loss are unknown`;
  const subject = `${formatList(unrecognised)} ${unrecognised.length === 1 ? 'was' : 'were'}`;
  return [
    ...(containers.length > 0 && !watched ? [noDataStore] : []),
    ...(unrecognised.length > 0 ? [`${subject} not recognised and will be stopped without a switchover`] : []),
  ];
}
