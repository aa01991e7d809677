import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { withoutHostSuffix } from '../../base/topology.ts';
import { warnOnce } from '../../base/warnings.ts';
import {
  assignLogReplicaNames,
  isLogSourceSelected,
  type LogOrigin,
  logSourceName,
  toLogOrigin,
} from '../../logs/source-names.ts';
import type { LogSource } from '../../logs/types.ts';
import {
  createInspectionError,
  lendWithListing,
  listAllContainersOn,
  selectUninspected,
} from '../../platform/listing.ts';
import type { Platform } from '../../platform/platform.ts';
import { describeFailedInspection, isInspected } from '../../platform/platform.ts';
import { selectStack } from '../../systems/find/select-stack.ts';
import { findStack } from '../../systems/find/stacks.ts';
import type { GlobalFlags } from '../flags.ts';
import type { LogsFlags } from './declaration.ts';

export type LogsCommandOptions = {
  readonly flags: GlobalFlags & LogsFlags;
  /** The services to read. An empty list selects all services. */
  readonly services: readonly string[];
  readonly connect: () => Promise<Platform>;
  readonly stdout: NodeJS.WritableStream & { readonly isTTY?: boolean };
  readonly color: boolean;
  readonly print: (line: string) => void;
  readonly interrupted: AbortSignal;
};

/** Connects and resolves the selected services. @throws StackError `usage` for an unknown service, or `no-engine` */
export async function resolveLogSelection({ flags, services, connect }: LogsCommandOptions, follows = true) {
  const platform = await connect();
  const all = await listAllContainersOn(platform, flags.project);
  const { name } = await selectStack(all, { purpose: 'watch', project: flags.project ?? null, env: process.env });
  const { containers } = findStack(all.filter(isInspected), name);
  const inspected = containers.map(({ details }) => toLogOrigin(details));
  // Warn about a container that cannot be inspected, and read the others, unless the user asked for that one.
  const uninspectedContainers = selectUninspected(all, name);
  const named = assignLogReplicaNames([...uninspectedContainers.map(toLogOrigin), ...inspected]);
  const isAskedFor = named
    .slice(0, uninspectedContainers.length)
    .flatMap(namesOfOrigin)
    .some((sourceName) => services.some((service) => selectsName(service, sourceName)));
  if (uninspectedContainers.length > 0 && (isAskedFor || containers.length === 0))
    throw createInspectionError(uninspectedContainers, 'try again');
  for (const { container, failure } of uninspectedContainers)
    warnOnce(describeFailedInspection(container.name, failure));

  const available = named.slice(uninspectedContainers.length);
  if (available.length === 0)
    throw new StackError('precondition.no-stack', `cannot read logs: no containers found in project "${name}"`);

  const wanted = resolveLogServiceNames(services, available);
  return {
    services: wanted,
    /** Container names of the selected services. */
    containers: available.filter((origin) => isLogSourceSelected(origin, wanted)).map(({ container }) => container),
    project: name,
    // A reader that follows must list the containers after it has subscribed to their events, or it could miss one.
    connect: reuseFirstConnection(follows ? platform : lendWithListing(platform, all), connect),
  };
}

const namesOfOrigin = (origin: LogOrigin): readonly string[] => [origin.service, logSourceName(origin)];

/** A name without `@host` selects that service on every host. */
const selectsName = (wanted: string, name: string): boolean => name === wanted || withoutHostSuffix(name) === wanted;

/** Wraps `connect` so that its first call returns an engine that is already connected. */
export function reuseFirstConnection(platform: Platform, connect: () => Promise<Platform>): () => Promise<Platform> {
  const unused = [platform];
  return async () => unused.pop() ?? connect();
}

/** Returns the source names that `wanted` selects, or null (all) if it is empty. @throws StackError `usage` for an unknown name */
export function resolveLogServiceNames(wanted: readonly string[], available: readonly LogOrigin[]): string[] | null {
  const names = [...new Set(available.flatMap(namesOfOrigin))].sort();
  const matchingNames = (service: string) => names.filter((name) => selectsName(service, name));
  const unknown = wanted.find((service) => matchingNames(service).length === 0);
  if (unknown !== undefined)
    throw new StackError(
      'usage.unknown-service',
      `unknown service "${unknown}"; available: ${sanitizeLine(names.join(', '))}`,
    );
  return wanted.length === 0 ? null : wanted.flatMap(matchingNames);
}

/** A registry of log sources, numbered by first appearance. */
export type LogSourceRegistry = {
  /** Replaced by a new array on every change. */
  readonly all: readonly LogSource[];
  get(index: number): LogSource | null;
  numberOf(origin: LogOrigin): number;
};

export function createLogSourceRegistry(): LogSourceRegistry {
  let sources: readonly LogSource[] = [];
  const numbers = new Map<string, number>();
  return {
    get all() {
      return sources;
    },
    get: (index) => sources[index] ?? null,
    numberOf(origin) {
      const index = numbers.get(origin.container) ?? sources.length;
      numbers.set(origin.container, index);
      // A source gets a replica name when its service is scaled up.
      if (index === sources.length || sources[index]?.replica !== origin.replica) {
        sources = sources.toSpliced(index, 1, { ...origin, index });
      }
      return index;
    },
  };
}
