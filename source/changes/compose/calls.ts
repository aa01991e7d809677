/**
 * Writes the Compose commands (*calls*) for a selection of services. Images come first, so that the guard sees them before
 * a container changes. If possible, one *plain* `up` then does the rest, and Compose decides what to replace. If that
 * would touch a service that the selection leaves out, *explicit* calls name each service. `preview.ts` chooses. Pure.
 */
import { exists, isAlive, isEnabled, type Selection } from './select.ts';
import type { ComposeCall, PlanStep, ProjectFacts, ProjectRequest, ServiceFacts } from './types.ts';

/** What a plan is made from: the project as it is, the user's request, and the services that were selected for it. */
export type Draft = { readonly facts: ProjectFacts; readonly request: ProjectRequest; readonly selection: Selection };
type Services = readonly ServiceFacts[];

/** Groups the services by their files and variables, because one Compose command can have only one such input. */
export const splitByInput = (services: Services): readonly Services[] => [
  ...Map.groupBy(services, ({ input }) => input).values(),
];
export const isComposeCall = (call: PlanStep): call is ComposeCall => 'args' in call;
export const isImageCall = (call: PlanStep): call is ComposeCall & { readonly step: 'pull' | 'build' } =>
  call.step === 'pull' || call.step === 'build';
export const isIsolated = ({ args }: ComposeCall): boolean => args.includes('--no-deps');

const isResized = ({ selection }: Draft, service: ServiceFacts): boolean =>
  selection.running.has(service) && !service.isProvider && service.containers.length !== selection.scaleOf(service);
/** Whether the plan creates, replaces or removes a container of this service. */
export const getsContainer = (draft: Draft, service: ServiceFacts): boolean =>
  draft.selection.replaced.has(service) || isResized(draft, service);

/** Returns the services of a call with their dependencies, which Compose loads even if it then leaves them out. */
export function listLoaded({ facts, selection }: Draft, call: ComposeCall): Services {
  const named = facts.services.filter(({ name }) => call.services.includes(name));
  return [...new Set([...named, ...selection.dependenciesOf(named)])];
}

/** Builds a call for these services, with every profile that they and their dependencies need. */
export function createCall(
  { facts, selection }: Draft,
  step: ComposeCall['step'],
  args: readonly string[],
  services: Services,
): ComposeCall {
  // Compose rejects a project in which an enabled service requires a disabled one.
  const profiles = [...facts.profiles];
  const enabled = facts.services.filter((service) => isEnabled(service, profiles));
  for (const service of [...services, ...selection.dependenciesOf([...services, ...enabled])]) {
    if (!isEnabled(service, profiles)) profiles.push(...service.profiles.slice(0, 1));
  }
  return {
    step,
    input: services[0]?.input ?? 0,
    profiles,
    args,
    services: services.map(({ name }) => name),
    awaits: [],
  };
}

/** `--pull` overrides a service's pull policy, except for an image that is only ever built. */
const pullPolicyOf = ({ pull }: ProjectRequest, { image }: ServiceFacts): string =>
  image.isBuilt && image.pullPolicy === 'never' ? 'never' : (pull ?? image.pullPolicy);
/** Whether the pull policy pulls or builds even if the image exists (compose-spec, 05-services.md). */
const refreshesImage = (policy: string): boolean => !['missing', 'if_not_present', 'never'].includes(policy);

/** Returns the services whose images are built, and those whose images Compose may pull or build by its own rules. */
export function findImageWork(draft: Draft): Readonly<Record<'built' | 'fetched', Services>> {
  const { facts, request, selection } = draft;
  if (request.hasImages) return { built: [], fetched: [] }; // the pulls and builds are done already

  const mayBeReplaced = (service: ServiceFacts): boolean =>
    request.replaces !== 'none' && exists(service) && selection.scope.includes(service);
  const needingImage = facts.services.filter((service) => getsContainer(draft, service) || mayBeReplaced(service));
  const missing = needingImage.filter(({ image }) => !image.exists).map(({ image }) => image.name);
  // A missing image may be one that another service builds.
  const builders = facts.services.filter(({ image }) => image.isBuilt && missing.includes(image.name));
  const candidates = [...new Set([...needingImage, ...builders])];

  const built = candidates.filter(
    ({ image }) => image.isBuilt && (request.builds || (!image.exists && image.pullPolicy === 'never')),
  );
  const notBuilt = candidates.filter(({ image }) => !built.some((builder) => builder.image.name === image.name));
  // Only Compose knows whether an image's variants exist, such as that for another platform.
  const fetched = notBuilt.filter(
    (service) =>
      !service.image.exists ||
      refreshesImage(pullPolicyOf(request, service)) ||
      (service.image.hasVariants && getsContainer(draft, service)),
  );
  return { built, fetched };
}

/**
 * `docker compose pull` has other rules than `up` for tags, platforms and hooks (docker/compose, pkg/compose/create.go).
 * So the images are fetched with an `up` whose flags keep it from changing any container.
 */
export function listImageCalls(draft: Draft): readonly ComposeCall[] {
  const { pull, skipsCache } = draft.request;
  const { built, fetched } = findImageWork(draft);
  const pullArgs = ['up', '--no-start', '--no-recreate', '--no-deps', ...(pull ? [`--pull=${pull}`] : [])];
  // Each service is scaled to the number of containers that it has now, so that this `up` creates none.
  const countContainers = ({ containers }: ServiceFacts): number => containers.length;
  return [
    ...splitByInput(fetched).map((group) =>
      createCall(draft, 'pull', [...pullArgs, ...listScaleArgs(group, countContainers)], group),
    ),
    ...splitByInput(built).map((group) =>
      createCall(draft, 'build', skipsCache ? ['build', '--no-cache'] : ['build'], group),
    ),
  ];
}

function listScaleArgs(services: Services, scaleOf: Selection['scaleOf']): readonly string[] {
  const scaled = [...new Set(services)].filter((service) => scaleOf(service) !== service.declaredScale);
  return scaled.map((service) => `--scale=${service.name}=${scaleOf(service)}`);
}

/** Builds an `up` that creates containers without starting them. `toStartCall` turns it into one that starts them. */
export function createUpCall(draft: Draft, flags: readonly string[], services: Services): ComposeCall {
  const { facts, request, selection } = draft;
  const args = ['up', '--no-start', ...flags];
  // A second pull could bring an image that the guard has not seen.
  if (request.pull === 'never' || facts.services.some(({ image }) => refreshesImage(image.pullPolicy)))
    args.push('--pull=never');
  if (request.renewsVolumes && !flags.includes('--no-recreate')) args.push('--renew-anon-volumes');
  args.push(...listScaleArgs([...services, ...selection.dependenciesOf(services)], selection.scaleOf));
  return createCall(draft, 'create', args, services);
}

/**
 * Returns the call in which Compose alone decides which of the `open` services to create or replace. Returns null if
 * one call cannot cover them, or if the project must always name what it replaces, as the included stack does.
 */
export function writePlainCall(draft: Draft): ComposeCall | null {
  const { facts, request, selection } = draft;
  const open = [...selection.open];
  const implied = selection.dependenciesOf(open);
  // Compose includes the dependencies by itself, so a dependency is named only if it is a target too.
  const named = open.filter((service) => selection.targets.includes(service) || !implied.includes(service));
  const flags = { none: ['--no-recreate'], changed: [], all: ['--force-recreate'] }[request.replaces];
  const hasOneInput = splitByInput([...open, ...implied]).length === 1;
  return named.length > 0 && hasOneInput && !facts.namesReplacements ? createUpCall(draft, flags, named) : null;
}

/** Returns calls that name exactly the services that need a container. */
export function writeExplicitCalls(draft: Draft): readonly ComposeCall[] {
  const { facts, selection } = draft;
  function toCall(group: Services, flag: string): ComposeCall {
    const dependencies = selection.dependenciesOf(group).filter((service) => !group.includes(service));
    // A provider service runs a program instead of a container. It sets its dependents' variables, so it is included.
    const call = createUpCall(draft, [flag], [...group, ...dependencies.filter(({ isProvider }) => isProvider)]);
    return dependencies.some(({ input }) => input !== call.input) ? isolate(call) : call;
  }

  const due = facts.services.filter((service) => getsContainer(draft, service));
  return splitByInput(due).flatMap((services) => {
    // A service without a container joins the call of the replaced services, if there is such a call.
    const isAnyReplaced = services.some((service) => selection.replaced.has(service));
    const isForced = (service: ServiceFacts): boolean =>
      isAnyReplaced && (selection.replaced.has(service) || !exists(service));
    const byFlag = Map.groupBy(services, (service) => (isForced(service) ? '--force-recreate' : '--no-recreate'));
    return [...byFlag].map(([flag, group]) => toCall(group, flag));
  });
}

/**
 * Adds `--no-deps`, so that the call affects only the services that it names. This is the last resort, because Compose
 * then records no dependencies, and in older versions the next `up` replaces the container once more.
 */
export function isolate(call: ComposeCall): ComposeCall {
  const isForOther = (arg: string): boolean =>
    arg.startsWith('--scale=') && !call.services.includes(arg.split('=')[1] ?? '');
  return { ...call, args: [...call.args.filter((arg) => !isForOther(arg)), '--no-deps'] };
}

/** Replaces `--no-start`, which `createUpCall` puts right after `up`. */
const toStartCall = (call: ComposeCall): ComposeCall => ({
  ...call,
  step: 'start',
  args: call.args.with(1, '--detach'),
});

/** The services to unpause, start and restart, and whether the calls that create containers have anything to do. */
export type Work = Readonly<Record<'resumed' | 'started' | 'restarted', Services> & { needsCreation: boolean }>;

/** Returns all calls that change containers, in order: unpause, create, start and restart. */
export function completeCalls(draft: Draft, creations: readonly ComposeCall[], work: Work): readonly ComposeCall[] {
  const { needsCreation, resumed, started, restarted } = work;
  /** Whether this call could also do the starting: it covers all that must start, and would start nothing else. */
  function startsExactly(call: ComposeCall): boolean {
    const loaded = listLoaded(draft, call);
    const keepsRunning = (service: ServiceFacts): boolean => !service.isJob && service.containers.every(isAlive);
    const startsAll = started.every((service) => loaded.includes(service));
    const startsNoOther = loaded.every((service) => started.includes(service) || keepsRunning(service));
    return !isIsolated(call) && startsAll && startsNoOther;
  }

  const isOneCommand = started.length > 0 && creations.length === 1 && creations.every(startsExactly);
  const separate = [...(needsCreation ? creations : []), ...listStartCalls(draft, started)];
  return [
    ...splitByInput(resumed).map((group) => createCall(draft, 'resume', ['unpause'], group)),
    ...(isOneCommand ? creations.map(toStartCall) : separate),
    ...listRestartCalls(draft, restarted),
  ];
}

export function listRestartCalls(draft: Draft, restarted: Services): readonly ComposeCall[] {
  return splitByInput(restarted).map((group) => ({
    ...createCall(draft, 'restart', ['restart', '--no-deps'], group),
    awaits: listAwaited(draft, group),
  }));
}

/**
 * Returns the calls that start these services, and no others. Compose orders the services of one call by itself. It cannot
 * if the chain between two of them leads through a service that the call leaves out, such as a finished migration. So
 * each service gets a *turn*, counted from 0, and each turn has calls of its own.
 */
export function listStartCalls(draft: Draft, starting: Services): readonly ComposeCall[] {
  const turns = new Map<ServiceFacts, number>();
  function findTurn(service: ServiceFacts): number {
    const knownTurn = turns.get(service);
    if (knownTurn !== undefined) return knownTurn;
    // This provisional value ends the recursion in a cycle, which Compose rejects later with a better message.
    turns.set(service, 0);
    const direct = draft.facts.services.filter(({ name }) => service.dependsOn.some((other) => other.service === name));
    const earliestTurns = direct.map((dependency) => {
      const canShareCall = starting.includes(service) && service.input === dependency.input;
      const needsEarlierCall = starting.includes(dependency) && !canShareCall;
      return findTurn(dependency) + (needsEarlierCall ? 1 : 0);
    });
    const turn = Math.max(0, ...earliestTurns);
    turns.set(service, turn);
    return turn;
  }

  const ordered = starting.toSorted((a, b) => findTurn(a) - findTurn(b));
  return [...Map.groupBy(ordered, findTurn).values()].flatMap(splitByInput).map((group) => {
    const call = isolate(createUpCall(draft, ['--no-recreate'], group));
    return { ...toStartCall(call), awaits: listAwaited(draft, group) };
  });
}

/**
 * Lists the `depends_on` conditions that paws-top must await before a call, because it leaves those services out.
 * The conditions of a skipped job are included, because the job's dependents usually need the same database.
 */
function listAwaited({ selection }: Draft, group: Services): ComposeCall['awaits'] {
  const dependencies = selection.dependenciesOf(group).filter((service) => !group.includes(service));
  const skippedJobs = dependencies.filter((service) => service.isJob && !selection.running.has(service));
  const runningDependencies = dependencies.filter((service) => selection.running.has(service) && !service.isProvider);
  return [...group, ...skippedJobs]
    .flatMap(({ dependsOn }) => dependsOn)
    .filter(
      ({ service, condition, isRequired }) =>
        isRequired && condition !== 'started' && runningDependencies.some(({ name }) => name === service),
    )
    .map(({ service, condition }) => ({ service, condition }));
}
