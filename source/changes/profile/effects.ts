/** Describes what a change of profiles does to members and clients, and how much memory it needs. Pure. */
import { formatBytes, formatFullList, formatList } from '../../base/format.ts';
import { isApplication, type SystemName } from '../../base/topology.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import type { MemberCountChange, PlannedSwitchover } from '../../systems/contract/actions/scale-down.ts';
import type { ActionPreview } from '../../systems/contract/actions/types.ts';
import { recogniseComposeService } from '../../systems/find/recognise.ts';
import type { Departure } from '../compose/types.ts';
import { sortDependentsFirst } from '../operable-systems.ts';
import type { MemoryEstimate } from './details.ts';
import type { ProfileInput } from './input.ts';

type Change = {
  readonly input: ProfileInput;
  /** The names of the services that start. */
  readonly starting: readonly string[];
  readonly departing: readonly Departure[];
  readonly moves: readonly PlannedSwitchover[];
};

/**
 * `losses` repeats those `effects` that are a cost: switchovers, a shortage of memory and, only if a service is removed,
 * the effects on clients.
 */
export function describeProfileEffects(change: Change): Required<Pick<ActionPreview, 'effects' | 'losses' | 'table'>> {
  const { input, starting, departing, moves } = change;
  const rows = [
    ...(input.start?.change.plan.table.rows ?? []),
    ...departing.map(({ service }) => ({ service, action: 'stop, remove', reason: 'in no active profile' })),
  ];
  const removed = `Stops and removes ${formatFullList(departing.map(({ name }) => name))}.`;
  const removals = departing.length === 0 ? [] : [removed];
  const table = { rows, sentences: [...(input.start?.change.plan.table.sentences ?? []), ...removals] };
  if (starting.length === 0 && departing.length === 0)
    return { effects: ['no service has to start or stop'], losses: [], table };

  const switchovers = moves.map(({ effect }) => effect);
  const effectsOnClients = [
    ...applicationOutages(change),
    ...sortDependentsFirst(input.systems).flatMap(
      ({ system, scaleDown }) => scaleDown?.effects?.(input.stackState, countMembers(system, change)) ?? [],
    ),
  ];
  const memory = memoryWarnings(change);
  const onlyStarts = departing.length === 0;
  const interrupts = input.start?.change.plan.changes.some(({ kind }) => kind === 'replace' || kind === 'restart');
  const summary = onlyStarts && !interrupts ? ['no downtime: running services are not affected'] : removals;
  const losses = [...switchovers, ...(onlyStarts ? [] : effectsOnClients), ...memory];
  return { effects: [...switchovers, ...summary, ...effectsOnClients, ...memory], losses, table };
}

/** Names the departing services that nothing stands in for: applications, and the last members of a database. */
function applicationOutages({ input, departing }: Change): readonly string[] {
  const remainingRoles = input.staying.map((service) => recogniseComposeService(service));
  const isLastCopy = ({ role }: Departure): boolean =>
    input.systems.some(({ system, holdsData }) => system === role && holdsData) && !remainingRoles.includes(role);
  const gone = departing.filter((container) => isApplication(container) || isLastCopy(container));
  const names = [...new Set(gone.map(({ service }) => service))];
  return names.length === 0 ? [] : [`${formatList(names)} will no longer be available`];
}

/** Returns whether the system gains or loses members, and how many remain, according to the compose file. */
function countMembers(system: SystemName, { input, departing, starting }: Change): MemberCountChange {
  const isMember = (service: ComposeService) => recogniseComposeService(service) === system;
  return {
    removesMembers: departing.some(({ role }) => role === system),
    addsMembers: input.project.file.services.some((service) => starting.includes(service.name) && isMember(service)),
    remaining: input.staying.filter(isMember).length,
  };
}

/** A service that was never measured is assumed to use `shareOfLimit` of its limit. */
export function estimateMemory(
  { input, starting, departing }: Omit<Change, 'moves'>,
  shareOfLimit = 1,
): MemoryEstimate {
  const { project, stackState, savedMemoryUsage, availableBytes } = input;
  const limits = new Map(project.file.services.map((service) => [service.name, service.memoryLimitBytes ?? 0]));
  const neededBytes = (name: string): number => savedMemoryUsage[name] ?? (limits.get(name) ?? 0) * shareOfLimit;
  const usedBytes = (name: string) => stackState?.report.containers.find((row) => row.name === name)?.memoryBytes ?? 0;
  return {
    needsBytes: starting.reduce((sum, name) => sum + neededBytes(name), 0),
    freesBytes: departing.reduce((sum, { name }) => sum + usedBytes(name), 0),
    measured: starting.every((name) => savedMemoryUsage[name] !== undefined),
    availableBytes,
  };
}

const typicalShareOfLimit = 1 / 4;

/** Warns if typical usage exceeds the available memory. */
function memoryWarnings(change: Change): readonly string[] {
  const { needsBytes, freesBytes, availableBytes } = estimateMemory(change, typicalShareOfLimit);
  if (availableBytes === null || needsBytes <= availableBytes + freesBytes) return [];

  return [`the new services need ${formatBytes(needsBytes)} of memory, which is more than this machine has available`];
}

/** Describes the effects that cannot be predicted because services were not recognised. */
export function describeUnknownEffects(
  { systems, stackState, containers }: ProfileInput,
  departing: readonly Departure[],
): readonly string[] {
  const unrecognised = departing.filter(({ role }) => role === null).map(({ service }) => service);
  const dataStores = systems.filter(({ holdsData }) => holdsData);
  const hasDataStore = dataStores.some(({ system }) => stackState?.snapshot[system]?.length);

  const effects: string[] = [];
  if (containers.length > 0 && !hasDataStore) {
    const titles = formatList(dataStores.map(({ title }) => title)).replace(' and ', ' or ');
    effects.push(`no ${titles} was recognised, so the leader and the risk of data loss are unknown`);
  }
  if (unrecognised.length > 0) {
    const verb = unrecognised.length === 1 ? 'was' : 'were';
    effects.push(`${formatList(unrecognised)} ${verb} not recognised and will be stopped without a switchover`);
  }
  return effects;
}
