/**
 * Selects the services that a change starts, replaces or leaves out. It selects as `docker compose up` does, with these
 * exceptions, which the manual lists too. Pure.
 *
 * | what                                         | unlike with Compose alone      | by                     |
 * | -------------------------------------------- | ------------------------------ | ---------------------- |
 * | a manual scale, a profile that is on by hand | stays                          | `--scale`, `--profile` |
 * | a dependency that runs                       | is not restarted               | leaving it out         |
 * | a finished job that is marked `manual`       | is not repeated                | leaving it out         |
 * | any `manual` job, once the project has data  | does not run                   | leaving it out         |
 * | a value that paws-top saw a shell set        | stays                          | the environment        |
 * | a service that is tied to a replaced one     | follows it, even if not named  | naming it              |
 *
 * `recovery/` adds the order of members, and lost networks.
 */
import type { ContainerFacts, ProjectFacts, ProjectRequest, ServiceFacts } from './types.ts';

type Services = ReadonlySet<ServiceFacts>;

export type Selection = {
  /** The services that the request is about. */
  readonly targets: readonly ServiceFacts[];
  /** The targets and their dependencies, except those that run. Their images are pulled and built. */
  readonly scope: readonly ServiceFacts[];
  /** The services whose containers Compose may create and replace as it sees fit. */
  readonly open: Services;
  /** The services that must run afterwards, or complete, whether or not they run now. */
  readonly running: Services;
  /** The services that Compose is expected to replace, going by its hashes. */
  readonly replaced: Services;
  /** Running services that ask to restart with one that is replaced. */
  readonly restarted: Services;
  /** The jobs that are left out: finished ones, and manual ones that could overwrite data. */
  readonly keptJobs: readonly ServiceFacts[];
  /** The `keptJobs` that Compose alone would run. */
  readonly skippedJobs: readonly ServiceFacts[];
  /** The `keptJobs` that a service waits for. The user is offered to run them. */
  readonly offeredJobs: readonly ServiceFacts[];
  scaleOf(service: ServiceFacts): number;
  /** Returns the direct and indirect dependencies that count under the active profiles. */
  dependenciesOf(services: Iterable<ServiceFacts>): readonly ServiceFacts[];
};

export const isAlive = ({ state }: Pick<ContainerFacts, 'state'>): boolean =>
  ['running', 'restarting', 'paused'].includes(state);
export const isUp = ({ containers }: ServiceFacts): boolean => containers.some(isAlive);
export const exists = ({ containers }: ServiceFacts): boolean => containers.length > 0;
export const isEnabled = ({ profiles }: ServiceFacts, active: readonly string[]): boolean =>
  profiles.length === 0 || profiles.some((profile) => active.includes(profile));
/** A job has *ended* if all its containers have exited, and has *finished* if they all did so with status 0. */
export const hasEnded = (service: ServiceFacts): boolean =>
  service.isJob && exists(service) && service.containers.every(({ state }) => state === 'exited');
export const hasFinished = (service: ServiceFacts): boolean =>
  hasEnded(service) && service.containers.every(({ exitCode }) => exitCode === 0);

export function selectServices(facts: ProjectFacts, request: ProjectRequest): Selection {
  const dependenciesOf = createDependencyFinder(facts);
  const targets = facts.services.filter(
    (service) => request.services?.includes(service.name) ?? isInProject(facts, service),
  );
  // Compose alone would not include a service whose profile is off, even if it has a container.
  const isComposeTarget = (service: ServiceFacts): boolean =>
    request.services?.includes(service.name) ?? isEnabled(service, facts.profiles);

  const isChosen = (service: ServiceFacts): boolean => request.repeatsJobs === true && targets.includes(service);
  /** Whether it is a manual job that could overwrite data. It may have run before, whatever its container shows. */
  const endangersData = (service: ServiceFacts): boolean =>
    service.isManual === true && facts.hasData === true && !isChosen(service);
  /** A replacement would run such a job from its beginning. */
  const mustRunOn = (service: ServiceFacts): boolean => endangersData(service) && isUp(service) && !request.runsJobs;

  /** Whether the service is a job that need not run for its own sake. */
  function isDone(service: ServiceFacts): boolean {
    if (endangersData(service)) return !isUp(service);
    if (!hasEnded(service) || isChosen(service)) return false;
    // Without data, a manual job that has failed is tried again if its profile is on.
    if (service.isManual) return hasFinished(service) || !isEnabled(service, facts.profiles);
    return !isComposeTarget(service);
  }

  const wanted = targets.filter((service) => !isDone(service));
  const dependencies = dependenciesOf(wanted);
  const isDeclined = (job: ServiceFacts): boolean =>
    job.isManual === true && (hasFinished(job) || endangersData(job)) && !request.runsJobs;
  const isKept = (service: ServiceFacts): boolean =>
    isDone(service) && (isDeclined(service) || !dependencies.includes(service));
  const scope = [...new Set([...targets, ...dependencies.filter((service) => service.isJob || !isUp(service))])];
  const replaceable = scope.filter((service) => !isKept(service) && !mustRunOn(service));
  const replaced = selectReplaced(facts, request, targets, replaceable);

  const dueJobs = dependencies.filter((service) => (hasEnded(service) || isDone(service)) && !isKept(service));
  const requested = wanted.filter((service) => request.starts === 'all' || isDueToStart(service, replaced));
  const starting = [...requested, ...dueJobs, ...[...replaced].filter(isUp)];
  const needed = dependenciesOf(starting).filter((service) => !isKept(service));
  const running = new Set([...starting, ...needed, ...wanted.filter(isUp)]);
  const keptJobs = scope.filter((service) => isKept(service) && !running.has(service));

  const isOpen = (service: ServiceFacts): boolean =>
    !keptJobs.includes(service) &&
    !mustRunOn(service) &&
    !service.isUninspected &&
    (exists(service) || running.has(service));
  const restartsWithReplaced = ({ dependsOn }: ServiceFacts): boolean =>
    [...replaced].some(
      (other) => running.has(other) && dependsOn.some(({ service, restarts }) => restarts && service === other.name),
    );
  const servers = facts.services.filter((service) => isUp(service) && !service.isJob && !replaced.has(service));
  const appliesScale = (service: ServiceFacts): boolean =>
    request.replaces === 'changed' && scope.includes(service) && running.has(service);
  function scaleOf(service: ServiceFacts): number {
    // With a scale of 0, Compose creates no container for a job that is left out, and still records who depends on it.
    if (keptJobs.includes(service) && !exists(service)) return 0;
    return (appliesScale(service) ? service.editedScale : null) ?? service.scale;
  }
  return {
    targets,
    scope,
    open: new Set([...scope.filter(isOpen), ...needed.filter((service) => !exists(service)), ...replaced]),
    running,
    replaced,
    restarted: new Set(servers.filter(restartsWithReplaced)),
    keptJobs,
    skippedJobs: keptJobs.filter((job) => isComposeTarget(job) || dependencies.includes(job)),
    offeredJobs: keptJobs.filter((job) => dependencies.includes(job)),
    scaleOf,
    dependenciesOf,
  };
}

/** A service that was started by its name belongs to the project, although its profile is off. */
const isInProject = ({ profiles, droppedProfiles }: ProjectFacts, service: ServiceFacts): boolean =>
  isEnabled(service, profiles) || (exists(service) && !isEnabled(service, droppedProfiles));

function createDependencyFinder({ services, profiles }: ProjectFacts): Selection['dependenciesOf'] {
  const byName = new Map(services.map((service) => [service.name, service]));
  return (dependents) => {
    const found = new Set<ServiceFacts>();
    // The loop also visits the services that it adds.
    const visited = new Set(dependents);
    for (const { dependsOn } of visited) {
      for (const { service, isRequired } of dependsOn) {
        const dependency = byName.get(service);
        if (dependency === undefined || !(isRequired || isEnabled(dependency, profiles))) continue;
        found.add(dependency);
        visited.add(dependency);
      }
    }
    return [...found];
  };
}

/**
 * Whether a stopped service starts with `starts: 'new'`, which otherwise leaves it stopped. It does if it is new, if it is a
 * job that is not manual, or if a replacement may cure the crash that has stopped it or has kept it from ever starting.
 */
function isDueToStart(service: ServiceFacts, replaced: Services): boolean {
  // A status of 128 or more means that a signal has ended the container, as after `docker stop`.
  const hasCrashed = ({ containers }: ServiceFacts): boolean =>
    containers.some(({ exitCode }) => exitCode !== null && exitCode > 0 && exitCode < 128);
  if (service.isNew || (service.isJob && !service.isManual)) return true;
  if (replaced.has(service) && hasCrashed(service)) return true;
  const hasNeverStarted = service.containers.some(({ state }) => state === 'created');
  return hasNeverStarted && [...replaced].some(hasCrashed);
}

/** Returns the `candidates` that are forced or outdated, and the services that must be replaced along with those. */
function selectReplaced(
  facts: ProjectFacts,
  { replaces, renewsVolumes }: ProjectRequest,
  targets: readonly ServiceFacts[],
  candidates: readonly ServiceFacts[],
): Services {
  // In the versions of Compose that replace dependents, `--renew-anon-volumes` replaces nothing by itself.
  const forces = replaces === 'all' || (renewsVolumes === true && !facts.replacesDependents);
  const isForced = (service: ServiceFacts): boolean => forces && targets.includes(service);
  // A changed job that has ended is replaced even with `replaces: 'none'`, so that new code meets no old migration.
  const isOutdated = (service: ServiceFacts): boolean =>
    service.differences.length > 0 && (replaces !== 'none' || hasEnded(service));
  const replaced = new Set(candidates.filter(exists).filter((service) => isForced(service) || isOutdated(service)));

  const cascades = facts.replacesDependents && replaces !== 'none';
  const mayFollow = cascades ? candidates.filter(({ isUninspected }) => !isUninspected) : [];
  // The loop also visits the services that it adds.
  for (const { name } of replaced) {
    const attached = facts.services.filter((other) => other.attachedTo.includes(name) && !hasEnded(other));
    const following = mayFollow.filter(({ dependsOn }) => dependsOn.some(({ service }) => service === name));
    for (const service of [...attached, ...following].filter(exists)) replaced.add(service);
  }
  return replaced;
}
