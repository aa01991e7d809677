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
  readonly coming: readonly string[];
  readonly leavers: readonly DepartingContainer[];
  readonly moves: readonly PlannedSwitchover[];
};

/** Describes in sentences the affected members, the expected downtime and any loss of redundancy. Pure. */
export function describeProfileEffects(change: Change): readonly string[] {
  const { coming, leavers, moves } = change;
  if (coming.length === 0 && leavers.length === 0) return ['everything of it is there already'];
  return [
    ...moves.map(({ effect }) => effect),
    ...(leavers.length === 0 ? ['nothing is interrupted: what runs is not touched'] : []),
    ...applicationOutages(leavers),
    ...sortDependentsFirst(change.facts.systems).flatMap(
      (one) => one.leaving?.effects?.(change.facts.seen, sizesOf(one, change)) ?? [],
    ),
    ...memoryWarnings(change),
  ];
}

function applicationOutages(leavers: readonly DepartingContainer[]): readonly string[] {
  const names = leavers.filter(({ role }) => role === null || role === 'backend').map(({ service }) => service);
  return names.length === 0 ? [] : [`${list(names)} no longer answer${names.length === 1 ? 's' : ''}`];
}

/** Whether members of the system leave or join, and how many remain, according to the compose file. */
function sizesOf(
  { system }: OperableSystem,
  { facts: { project }, wanted, leavers, coming }: Change,
): MemberCountChange {
  const of = (service: Parameters<typeof roleOf>[0]) => roleOf(service) === system;
  return {
    leave: leavers.some(({ role }) => role === system),
    come: project.file.services.some((service) => coming.includes(service.name) && of(service)),
    left: servicesOf(project.file, wanted).filter(of).length,
  };
}

/** Warns only of a certain memory shortage. An unmeasured service counts a quarter of its limit (typical usage). */
function memoryWarnings({ facts, coming, leavers }: Change): readonly string[] {
  const { availableBytes, knownMemory, project, seen } = facts;
  if (availableBytes === null) return [];
  const limits = new Map(project.file.services.map((service) => [service.name, service.memoryLimitBytes ?? 0]));
  const needs = coming.reduce((sum, name) => sum + (knownMemory[name] ?? (limits.get(name) ?? 0) / 4), 0);
  const frees = leavers.reduce(
    (sum, { name }) => sum + (seen?.report.containers.find((row) => row.name === name)?.memoryBytes ?? 0),
    0,
  );
  if (needs <= availableBytes + frees) return [];
  return [`this machine has ${bytes(availableBytes)} of memory left, and what starts needs ${bytes(needs)}`];
}

/** Describes in sentences the effects that cannot be predicted because services were not recognised. Pure. */
export function describeUnknownEffects(
  { systems, seen, containers }: ProfileFacts,
  leavers: readonly DepartingContainer[],
): readonly string[] {
  const unrecognised = leavers.filter(({ role }) => role === null).map(({ service }) => service);
  const holding = systems.filter(({ holdsData }) => holdsData);
  const watched = holding.some(({ system }) => seen?.snapshot[system]?.length);
  const any = list(holding.map(({ title }) => title)).replace(' and ', ' or ');
  return [
    ...(containers.length > 0 && !watched
      ? [`no ${any} was recognised: what leads, and what would be lost, is not known`]
      : []),
    ...(unrecognised.length > 0
      ? [
          `what ${list(unrecognised)} ${unrecognised.length === 1 ? 'is' : 'are'} doing is not known: stopped as Compose would`,
        ]
      : []),
  ];
}
