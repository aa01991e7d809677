/**
 * Finds members whose containers could not be recognised, by asking the store in which they register, as Patroni does
 * in etcd.
 */
import { findMemberByAddress } from '../../base/members.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { systemNames } from '../by-system.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import { conclusiveContainerRole } from './recognise.ts';

type MemberRegistration = Pick<ContainerDetails, 'env'> & { readonly container: string; readonly system: string };

/** Registered members by name. Entries are never removed, since etcd may be unreachable or expire a dead member's key. */
const registrations = new Map<string, MemberRegistration>();

/** Labels the unidentified containers that a system lists as members. Returns all containers, or null if none matches. */
export async function identifyRegisteredContainers(
  all: readonly ContainerDetails[],
  access: readonly MemberAccess[],
): Promise<readonly ContainerDetails[] | null> {
  // A plain PostgreSQL server counts as unidentified, because it may have a manager whose program was not recognised.
  const identified = access.filter(({ member }) => !systems[member.system].discovery.isPostgresServer);
  const memberContainers = new Set(identified.map(({ member }) => member.container));
  const unidentified = all.filter(
    (details) => conclusiveContainerRole(details) === undefined && !memberContainers.has(details.container.name),
  );
  if (unidentified.length === 0) return null;

  const candidates = unidentified.map((details) => ({
    name: details.container.name,
    aliases: listContainerNames(details),
    details,
  }));
  const lookups = systemNames.map(async (system) => {
    const { discovery }: System = systems[system];
    const members = (await discovery.members?.(access)) ?? [];
    return members.map((member) => ({ ...member, system }));
  });
  const membersBySystem = await Promise.all(lookups);
  for (const { name, address, env, system } of membersBySystem.flat()) {
    const details = findMemberByAddress(candidates, address)?.details;
    if (details !== undefined) registrations.set(`${system} ${name}`, { container: details.container.id, env, system });
  }

  const registrationById = new Map([...registrations.values()].map((entry) => [entry.container, entry]));
  if (!unidentified.some(({ container }) => registrationById.has(container.id))) return null;

  return all.map((details) => {
    const registration = registrationById.get(details.container.id);
    if (registration === undefined || !unidentified.includes(details)) return details;
    const { env, system } = registration;
    return { ...details, env: { ...env, ...details.env }, origin: { ...details.origin, system } };
  });
}

const listContainerNames = ({ container, hostname, networks }: ContainerDetails): readonly string[] =>
  [container.service, hostname, ...networks.flatMap(({ address, aliases }) => [address, ...aliases])]
    .filter((name) => name !== null && name !== '')
    .map((name) => String(name).toLowerCase());
