/** Finds the members that a change interrupts or starts, and those that the wait after it must ask. */

import { formatList } from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import { dataRulesBySystem } from '../../guard/rules.ts';
import { systemNames } from '../../systems/by-system.ts';
import { recogniseComposeService } from '../../systems/find/recognise.ts';
import { systemByName } from '../../systems/systems.ts';
import { listMovableSystems } from '../operable-systems.ts';
import type { PreparedChange } from './prepare.ts';

export type MemberService = { readonly service: string; readonly system: SystemName; readonly isRunning: boolean };

function listMemberServices({ launch }: PreparedChange): readonly MemberService[] {
  const members: MemberService[] = [];
  for (const { declared, containers } of launch.services.filter(({ isJob }) => !isJob)) {
    const role = recogniseComposeService(declared);
    const system = systemNames.find((name) => name === role);
    const isRunning = containers.some(({ container }) => container.state === 'running');
    if (system !== undefined) members.push({ service: declared.name, system, isRunning });
  }
  return members;
}

/** Splits the running members by whether the plan takes them down, and finds the systems whose leader can move. */
async function findInterruptions(change: PreparedChange) {
  const stopping = change.plan.changes.filter(({ kind }) => ['replace', 'restart', 'remove'].includes(kind));
  const running = listMemberServices(change).filter(({ isRunning }) => isRunning);
  const interrupted = running.filter((member) => stopping.some(({ service }) => service === member.service));
  const staying = running.filter((member) => !interrupted.includes(member));
  const movableSystems = interrupted.length === 0 ? [] : await listMovableSystems(running.map(({ system }) => system));
  const movable = interrupted.filter(
    ({ system }) => movableSystems.includes(system) && staying.some((other) => other.system === system),
  );
  return { staying, movable, unprotected: interrupted.filter((member) => !movable.includes(member)) };
}

export async function describeInterruptions(change: PreparedChange): Promise<readonly string[]> {
  const { movable, unprotected } = await findInterruptions(change);
  const formatNames = (members: readonly MemberService[]): string => formatList(members.map(({ service }) => service));
  const sentences: string[] = [];
  if (movable.length > 0)
    sentences.push(`Leadership first moves away from ${formatNames(movable)}, if another member can take over.`);
  if (unprotected.length > 0) sentences.push(`Expect downtime for the clients of ${formatNames(unprotected)}.`);
  return sentences;
}

/** Returns the services to which leadership can move from the members that go down; null if it need not or cannot move. */
export async function findSuccessors(change: PreparedChange): Promise<readonly string[] | null> {
  const { staying, movable } = await findInterruptions(change);
  return movable.length === 0 ? null : staying.map(({ service }) => service);
}

export const listStartedMembers = (change: PreparedChange): readonly MemberService[] =>
  listMemberServices(change).filter((member) =>
    change.plan.changes.some(({ service, outcome }) => service === member.service && outcome === 'runs'),
  );

/** Whether the whole project is asked for, and has a cluster such as Patroni with its etcd, or Redis with its Sentinels. */
export function startsWholeCluster(change: PreparedChange): boolean {
  if (change.request.services !== null || change.request.starts !== 'all') return false;
  const running = listMemberServices(change).filter(({ isRunning }) => isRunning);
  const systems = [...listStartedMembers(change), ...running].map(({ system }) => system);
  return systems.some((system) => systemByName(system)?.dependsOn?.some((other) => systems.includes(other)));
}

/** Lists the containers of the started members, if the change ends with a wait for the verdict. */
export function listClusterContainers(change: PreparedChange): readonly string[] {
  if (!startsWholeCluster(change)) return [];
  const services = listStartedMembers(change).map(({ service }) => service);
  return change.plan.changes.filter(({ service }) => services.includes(service)).map(({ container }) => container);
}

/**
 * Lists the clusters whose quorum must be awaited separately, because the change does not wait for the verdict, as for
 * an etcd without Patroni. Empty unless the whole project is started.
 */
export function listQuorumSystems(change: PreparedChange): readonly SystemName[] {
  const { services, starts } = change.request;
  if (services !== null || starts !== 'all' || startsWholeCluster(change)) return [];
  const running = listMemberServices(change).filter(({ isRunning }) => isRunning);
  const members = [...listStartedMembers(change), ...running];
  const isCluster = (system: SystemName): boolean =>
    new Set(members.filter((member) => member.system === system).map(({ service }) => service)).size > 1;
  return systemNames.filter((system) => dataRulesBySystem.get(system)?.quorum !== undefined && isCluster(system));
}

/**
 * Lists the servers that must answer. Those among the `awaited` containers that already run count too, or a second `up`
 * would pass where the first has failed. A cluster's members are left to its verdict or its quorum.
 */
export function listAwaitedMembers(
  change: PreparedChange,
  awaited: readonly { readonly name: string }[],
): readonly MemberService[] {
  const started = listStartedMembers(change);
  if (startsWholeCluster(change) || listQuorumSystems(change).length > 0) return started;
  const services = change.launch.services
    .filter(({ containers }) => containers.some(({ container }) => awaited.some(({ name }) => name === container.name)))
    .map(({ declared }) => declared.name);
  return listMemberServices(change).filter(
    ({ service, isRunning }) =>
      started.some((member) => member.service === service) ||
      (isRunning && services.includes(service) && change.plan.staying.includes(service)),
  );
}
