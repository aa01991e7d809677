/** Finds which of a project's services are servers, and where each keeps its data. The guard's answer counts first. */
import { posix } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { findDataDirectory, findHostDirectory, needsOwnDirectory, readDataSetup } from '../../guard/directories.ts';
import { listMovedDirectories } from '../../guard/moved-data.ts';
import { findSystem } from '../../guard/start-order.ts';
import { readStackStorage } from '../../guard/storage.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerData, MemberData } from '../../model/guard.ts';
import { findPlace } from '../../platform/compose/project/mounts.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { runStackDiscovery } from '../../systems/find/stack-discovery.ts';
import type { Service } from './services.ts';
import type { ServerIdentity } from './store.ts';
import { readRelease } from './versions.ts';

export type Server = {
  readonly identity: ServerIdentity;
  /** Empty if they are unknown. */
  readonly directories: readonly string[];
  /** What the guard knows, for a member with a container. */
  readonly data: MemberData | undefined;
};

export type Servers = {
  /** By the name of the service. */
  readonly servers: ReadonlyMap<string, Server>;
  readonly access: readonly MemberAccess[];
};

async function describeServer(
  platform: Platform,
  service: Service,
  container: ContainerData | undefined,
): Promise<Server | null> {
  const { name, startup, read, details, mounts } = service;
  const members = Object.values(container?.data ?? {});
  if (members.length === 0 && !needsOwnDirectory(startup)) return null;

  const setup = await readDataSetup(startup, read);
  const declared = setup?.directory ?? findDataDirectory(startup);
  const located = members.flatMap(({ places = [] }) => places.map(({ directory }) => directory));
  // Where the guard has looked in vain, an uncertain setting may name an empty folder instead of the one with the data.
  const isDoubtful = members.length > 0 && !setup?.isCertain && details?.container.state !== 'created';
  const isKnown = declared !== null && setup?.isCertain !== false;
  const loads = setup?.loads ?? posix.basename((details && findHostDirectory(details)) ?? '');
  const lookup = isKnown ? posix.join(findPlace(declared, mounts)?.subpath ?? '', loads) : undefined;
  const moved = details === null ? [] : await listMovedDirectories(platform, details);
  const { product, version } = readRelease(service);
  return {
    identity: { service: name, product, versions: version === undefined ? [] : [version], lookup },
    directories: located.length > 0 || declared === null || isDoubtful ? located : [...moved, declared],
    data: members[0],
  };
}

/** `all` has the containers of the whole engine. @throws StackError */
export async function readServers(
  dependencies: ActionDependencies,
  services: readonly Service[],
  all: readonly ContainerDetails[],
): Promise<Servers> {
  const { platform, project } = dependencies;
  const lasting = services.filter(({ details }) => !details?.origin.isOneOff);
  const containers = lasting.flatMap(({ details }) => details ?? []);
  const polled = dependencies.stackState()?.report.containers ?? [];
  const isMember = (details: ContainerDetails): boolean =>
    findSystem(details) !== undefined ||
    polled.some(({ name, role }) => name === details.container.name && role !== null && role !== 'backend');
  const members = containers.filter(isMember);
  // `dependencies.access` would leave out the clusters that `--cluster` does not name.
  const { access } = members.length > 0 ? await runStackDiscovery(platform, all, { project }) : { access: [] };
  const storage = await readStackStorage(platform, members, access);

  const servers = new Map<string, Server>();
  for (const service of lasting) {
    const data = storage[service.details?.container.name ?? ''];
    if (data?.failedRead !== undefined)
      throw new StackError('rejected', `cannot find the data of ${data.name}: ${data.failedRead}; try again`);
    const server = await describeServer(platform, service, data);
    if (server !== null) servers.set(service.name, server);
  }
  return { servers, access };
}
