/** Lists the *departures*: the containers that a change of profiles removes, before or after the start. Pure. */
import { sanitizeLine } from '../../base/format.ts';
import { compareByName } from '../../base/topology.ts';
import { isWildcardAddress } from '../../platform/address.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import { servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import { listServiceContainers } from '../../platform/compose/project/find.ts';
import type { ProjectLaunch } from '../../platform/compose/project/launch.ts';
import type { ContainerDetails, ListedContainer } from '../../platform/container.ts';
import { isInspected } from '../../platform/platform.ts';
import { systemNames } from '../../systems/by-system.ts';
import { recogniseContainerRole } from '../../systems/find/recognise.ts';
import type { Blocker } from '../blockers.ts';
import { isAlive } from './select.ts';
import { type Binding, listNeededBindings } from './taken-ports.ts';
import type { Departure, DeparturePlan, PlannedChange, ProjectPlan, ProjectRequest } from './types.ts';

type Start = { readonly changes: readonly PlannedChange[]; readonly services: readonly ResolvedLaunchService[] };

/**
 * Finds the services that stay and those that depart. A departure *makes way*, and so goes before the start, if it holds a
 * port or a container name that a starting service needs.
 */
export function planDepartures(
  launch: ProjectLaunch,
  request: ProjectRequest,
  start: Start = { changes: [], services: [] },
): DeparturePlan & Pick<ProjectPlan, 'effects' | 'blockers'> {
  const { project, services, orphans } = launch;
  const staying = selectStaying(launch, request);
  // A holder is a service that has a port or a container name which a starting service needs.
  const holders = request.removes === undefined ? [] : findHolders(launch, start);
  const existing = [...services.flatMap(({ containers }) => containers), ...orphans];
  const departures = listDepartures(project, staying, existing).map((departure) => ({
    ...departure,
    makesWay: holders.some(({ service }) => service === departure.service),
  }));

  const leaving = holders.filter((holder) => departures.some(({ service }) => service === holder.service));
  // A holder that stays blocks the plan, unless containers may be replaced. That may free the port, so Compose decides.
  const blocking = request.replaces === 'none' ? holders.filter((holder) => !leaving.includes(holder)) : [];
  return {
    staying,
    departures,
    effects: [...Map.groupBy(leaving, ({ service }) => service)].map(([service, [first]]) =>
      sanitizeLine(`Removes ${service} before the start, because ${first?.clash}.`),
    ),
    blockers: blocking.map(toBlocker),
  };
}

/**
 * Returns the names of the services that stay. `removes` says which services outside the active `profiles` depart: none
 * if it is absent, all, or those of `removes.profiles`. With `includesServers`, the others depart too, except jobs.
 */
function selectStaying(
  launch: ProjectLaunch,
  { removes, profiles = launch.profiles }: ProjectRequest,
): readonly string[] {
  const { file } = launch.project;
  const all = file.services.map(({ name }) => name);
  const enabled = servicesInAnyProfile(file, profiles).map(({ name }) => name);
  if (removes === undefined) return all;
  if (removes === 'all') return enabled;

  return all.filter((name) => {
    const service = launch.services.find(({ declared }) => declared.name === name);
    if (service === undefined || service.containers.length === 0) return enabled.includes(name);
    const ownProfiles = service.declared.profiles;
    if (ownProfiles.length === 0 || ownProfiles.some((profile) => profiles.includes(profile))) return true;
    const isSwitchedOff = ownProfiles.some((profile) => removes.profiles.includes(profile));
    return !isSwitchedOff && (service.isJob || !removes.includesServers);
  });
}

/** Lists the containers of the services that the files declare and that do not stay, in the order of their removal. */
export function listDepartures(
  { name: project, file }: Pick<ComposeProject, 'name' | 'file'>,
  staying: readonly string[],
  containers: readonly ContainerDetails[],
): readonly Departure[] {
  const leaving = file.services.map(({ name }) => name).filter((name) => !staying.includes(name));
  const departing = listServiceContainers(containers, project).filter(({ container }) =>
    leaving.includes(container.service ?? ''),
  );
  return sortInRemovalOrder(departing.map((details) => ({ ...describeContainer(details), makesWay: false })));
}

export const describeContainer = (details: ListedContainer): Omit<Departure, 'makesWay'> => ({
  name: details.container.name,
  service: details.container.service ?? details.container.name,
  role: isInspected(details) ? recogniseContainerRole(details) : null,
  state: details.container.state,
});

/** Returns the containers that the services of these departures have now. */
export const selectDeparting = (
  departures: readonly Pick<Departure, 'service'>[],
  containers: readonly ContainerDetails[],
): readonly ContainerDetails[] =>
  containers.filter(
    ({ container, origin }) => !origin.isOneOff && departures.some(({ service }) => service === container.service),
  );

/** Sorts by `order`. A synchronous replica goes after the other members of its system, so that commits do not stall twice. */
export function sortInRemovalOrder<Item extends Pick<Departure, 'name' | 'role'>>(
  containers: readonly Item[],
  isSynchronous: (container: Item) => boolean = () => false,
): readonly Item[] {
  return containers.toSorted(
    (a, b) =>
      order.indexOf(a.role) - order.indexOf(b.role) ||
      Number(isSynchronous(a)) - Number(isSynchronous(b)) ||
      compareByName(b, a),
  );
}

/** Removal order: clients before servers, Sentinels before Redis (to avoid a failover), and etcd last. */
const order: readonly Departure['role'][] = [null, 'backend', ...systemNames.toReversed()];

/** One of the project's own services, which has a port or a container name that a starting service needs. */
type Holder = {
  readonly service: string;
  readonly code: 'precondition.port-in-use' | 'precondition.name-in-use';
  /** A clause such as "two needs port 80, which one has". */
  readonly clash: string;
};

function isPublishing({ container, ports }: ContainerDetails, needed: Binding): boolean {
  const overlaps = (ip: string | null): boolean =>
    ip === needed.hostIp || [ip ?? '', needed.hostIp].some(isWildcardAddress);
  return isAlive(container) && ports.some(({ hostIp, hostPort }) => hostPort === needed.hostPort && overlaps(hostIp));
}

function findHolders(launch: ProjectLaunch, { changes, services }: Start): readonly Holder[] {
  const changed = changes.map(({ service }) => service);
  const starting = services.filter(({ declared }) => changed.includes(declared.name));
  const others = launch.services.filter(({ declared }) => !changed.includes(declared.name));

  const holders: Holder[] = [];
  for (const service of starting) {
    const bindings = listNeededBindings(service, changes);
    const name = service.containers.length === 0 ? service.resolved.container_name : undefined;
    for (const { declared, containers } of others) {
      function add(code: Holder['code'], what: string): void {
        const clash = `${service.declared.name} needs ${what}, which ${declared.name} has`;
        holders.push({ service: declared.name, code, clash });
      }
      const binding = bindings.find((needed) => containers.some((details) => isPublishing(details, needed)));
      if (binding !== undefined) add('precondition.port-in-use', `port ${binding.hostPort}`);
      else if (containers.some(({ container }) => container.name === name))
        add('precondition.name-in-use', `the container name ${name}`);
    }
  }
  return holders;
}

const toBlocker = ({ service, code, clash }: Holder): Blocker => ({
  code,
  message: sanitizeLine(`${clash}; switch the profile of ${service} off too, or change one of the two services`),
});
