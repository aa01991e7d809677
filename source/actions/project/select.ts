/** Decides which services a request touches. Everything else must stay as it is. Pure. */
import type { ContainerFacts, ProjectFacts, ProjectRequest, ServiceFacts } from './types.ts';

export type Selection = {
  /** The services that the request is about. */
  readonly targets: readonly ServiceFacts[];
  /** Those that must run afterwards, or complete, whether or not they run now. */
  readonly running: ReadonlySet<ServiceFacts>;
  readonly replaced: ReadonlySet<ServiceFacts>;
  readonly rebuilt: ReadonlySet<ServiceFacts>;
  /** Running services that ask to restart with one that is replaced. */
  readonly restarted: ReadonlySet<ServiceFacts>;
  /** The jobs that Compose alone would run again. */
  readonly keptJobs: ReadonlySet<ServiceFacts>;
  scaleOf(service: ServiceFacts): number;
  /** Returns the dependencies that count under the active profiles. */
  dependenciesOf(service: ServiceFacts): readonly ServiceFacts[];
};

export const isAlive = ({ state }: Pick<ContainerFacts, 'state'>): boolean =>
  ['running', 'restarting', 'paused'].includes(state);
const isUp = ({ containers }: ServiceFacts): boolean => containers.some(isAlive);
const hasEnded = ({ isJob, containers }: ServiceFacts): boolean =>
  isJob && containers.length > 0 && containers.every(({ state }) => state === 'exited');
const hasFinished = (service: ServiceFacts): boolean =>
  hasEnded(service) && service.containers.every(({ exitCode }) => exitCode === 0);

export function selectServices(facts: ProjectFacts, request: ProjectRequest): Selection {
  const byName = new Map(facts.services.map((service) => [service.name, service]));
  const isInActiveProfile = ({ profiles }: ServiceFacts): boolean =>
    profiles.length === 0 || profiles.some((profile) => facts.profiles.includes(profile));
  const targets = facts.services.filter((service) =>
    request.services === null
      ? isInActiveProfile(service) || service.containers.length > 0
      : request.services.includes(service.name),
  );

  function dependenciesOf({ dependsOn }: ServiceFacts): readonly ServiceFacts[] {
    const dependencies: ServiceFacts[] = [];
    for (const { service, isRequired } of dependsOn) {
      const dependency = byName.get(service);
      if (dependency !== undefined && (isRequired || isInActiveProfile(dependency))) dependencies.push(dependency);
    }
    return dependencies;
  }

  const isRepeated = (service: ServiceFacts): boolean => request.repeatsJobs === true && targets.includes(service);
  // A job that failed is tried again if it is part of the project's start.
  const isKept = (service: ServiceFacts): boolean =>
    !isRepeated(service) && (isInActiveProfile(service) ? hasFinished(service) : hasEnded(service));
  const changeable = targets.filter((service) => !isKept(service));
  // A finished job gets its new image too, or it would later run again with the old code.
  const rebuilt = new Set(targets.filter(({ image }) => image.isBuilt && request.builds));
  const replaced = selectReplaced(facts, request, changeable, rebuilt);
  const scaleOf = (service: ServiceFacts): number =>
    request.replaces === 'changed' && changeable.includes(service)
      ? (service.editedScale ?? service.scale)
      : service.scale;

  const running = new Set([...replaced].filter(isUp));
  const keptJobs = new Set(targets.filter(isKept));
  const requested = changeable.filter((service) => request.starts === 'all' || isDueToStart(service, replaced));
  for (const service of requested) running.add(service);

  // A service that already runs gets along with its dependencies as they are.
  const starting = requested.filter((service) => !isUp(service) && scaleOf(service) > 0);
  for (const dependency of collectDependencies(starting, dependenciesOf)) {
    if (hasFinished(dependency) && !isRepeated(dependency)) keptJobs.add(dependency);
    else running.add(dependency);
  }
  for (const service of running) keptJobs.delete(service);

  const restartsWithReplaced = ({ dependsOn }: ServiceFacts): boolean =>
    [...replaced].some(
      (other) => running.has(other) && dependsOn.some(({ service, restarts }) => restarts && service === other.name),
    );
  const servers = facts.services.filter((service) => isUp(service) && !service.isJob && !replaced.has(service));
  const restarted = new Set(servers.filter(restartsWithReplaced));
  return { targets, running, replaced, rebuilt, restarted, keptJobs, scaleOf, dependenciesOf };
}

function isDueToStart(service: ServiceFacts, replaced: ReadonlySet<ServiceFacts>): boolean {
  const hasCrashed = ({ containers }: ServiceFacts): boolean =>
    containers.some(({ exitCode }) => exitCode !== null && exitCode > 0 && exitCode < 128);
  const isHeldUp = service.containers.some(({ state }) => state === 'created') && [...replaced].some(hasCrashed);
  const isRescaled = service.editedScale !== null && isUp(service);
  return service.isNew || isRescaled || isHeldUp || (replaced.has(service) && hasCrashed(service));
}

function selectReplaced(
  facts: ProjectFacts,
  { replaces }: ProjectRequest,
  candidates: readonly ServiceFacts[],
  rebuilt: ReadonlySet<ServiceFacts>,
): ReadonlySet<ServiceFacts> {
  const newImages = [...rebuilt].map(({ image }) => image.name);
  const isChanged = ({ differences, image }: ServiceFacts): boolean =>
    differences.length > 0 || newImages.includes(image.name);
  const existing = candidates.filter(({ containers }) => containers.length > 0);
  const replaced = new Set(
    existing.filter((service) => replaces === 'all' || (replaces === 'changed' && isChanged(service))),
  );

  // The loop also visits the services that it adds.
  for (const { name } of replaced) {
    const attached = facts.services.filter(
      (other) => other.attachedTo.includes(name) && other.containers.length > 0 && !hasEnded(other),
    );
    for (const service of attached) replaced.add(service);
  }
  return replaced;
}

/** Returns the direct and indirect dependencies of these services. */
export function collectDependencies(
  services: readonly ServiceFacts[],
  dependenciesOf: Selection['dependenciesOf'],
): ReadonlySet<ServiceFacts> {
  const dependencies = new Set(services.flatMap(dependenciesOf));
  for (const service of dependencies) for (const next of dependenciesOf(service)) dependencies.add(next);
  return dependencies;
}
