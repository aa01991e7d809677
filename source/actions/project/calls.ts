/**
 * Turns a selection into Compose commands. A plain `up` would run finished jobs again, reset the scale, and replace any
 * dependency that differs. So images are made first, then containers are created, and then exactly those are started.
 * Pure.
 */
import { collectDependencies, isAlive, type Selection } from './select.ts';
import type { ComposeCall, ProjectFacts, ServiceFacts } from './types.ts';

const withoutImageWork = ['--no-build', '--pull', 'never'];

type Draft = { readonly facts: ProjectFacts; readonly selection: Selection };

const isResized = ({ selection }: Draft, service: ServiceFacts): boolean =>
  selection.running.has(service) && service.containers.length !== selection.scaleOf(service);
const getsContainer = (draft: Draft, service: ServiceFacts): boolean =>
  draft.selection.replaced.has(service) || isResized(draft, service);

export function listCalls(facts: ProjectFacts, selection: Selection): readonly ComposeCall[] {
  const draft = { facts, selection };
  const services = facts.services.filter(({ isProvider }) => !isProvider);
  const created = services.filter((service) => getsContainer(draft, service));
  const running = services.filter((service) => selection.running.has(service) && selection.scaleOf(service) > 0);
  const paused = running.filter(({ containers }) => containers.some(({ state }) => state === 'paused'));
  const starting = running.filter((service) => getsContainer(draft, service) || !service.containers.every(isAlive));
  const imageCalls = listImageCalls(draft, [...created, ...selection.rebuilt]);

  return [
    ...imageCalls,
    ...splitByInput(paused).map((group) => createCall(draft, 'resume', ['unpause'], group)),
    ...splitByInput(created).flatMap((group) => listCreateCalls(draft, group, imageCalls)),
    ...listStartCalls(draft, starting),
    ...splitByInput([...selection.restarted]).map((group) => ({
      ...createCall(draft, 'restart', ['restart', '--no-deps'], group),
      awaits: listAwaited(draft, group),
    })),
  ];
}

const splitByInput = (services: readonly ServiceFacts[]): readonly (readonly ServiceFacts[])[] => [
  ...Map.groupBy(services, ({ input }) => input).values(),
];

function createCall(
  { facts, selection }: Draft,
  step: ComposeCall['step'],
  args: readonly string[],
  services: readonly ServiceFacts[],
): ComposeCall {
  // Compose rejects a project in which an enabled service requires a disabled one.
  const profiles = new Set(facts.profiles);
  const enabled = facts.services.filter(
    (service) => service.profiles.length === 0 || service.profiles.some((name) => profiles.has(name)),
  );
  for (const service of [...services, ...collectDependencies([...services, ...enabled], selection.dependenciesOf)]) {
    const [first] = service.profiles;
    if (first !== undefined && !service.profiles.some((name) => profiles.has(name))) profiles.add(first);
  }
  return {
    step,
    input: services[0]?.input ?? 0,
    profiles: [...profiles],
    args,
    services: services.map(({ name }) => name),
    awaits: [],
  };
}

/** Follows `pull_policy` for the containers that are created (compose-spec, 05-services.md and build.md). */
function listImageCalls(draft: Draft, created: readonly ServiceFacts[]): readonly ComposeCall[] {
  const pulled: ServiceFacts[] = [];
  const built: ServiceFacts[] = [];
  const pulledOrBuilt: ServiceFacts[] = [];
  for (const [name, users] of Map.groupBy(created, ({ image }) => image.name)) {
    const builder = [...users, ...draft.facts.services].find(({ image }) => image.name === name && image.isBuilt);
    const service = builder ?? (users[0] as ServiceFacts);
    const { exists, pullPolicy } = service.image;
    const isRebuilt = users.some((user) => draft.selection.rebuilt.has(user));
    if (exists && !isRebuilt && pullPolicy !== 'always' && pullPolicy !== 'build') continue;

    if (builder === undefined) pulled.push(service);
    else if (isRebuilt || pullPolicy === 'never' || pullPolicy === 'build') built.push(service);
    else pulledOrBuilt.push(service);
  }

  return [
    ...splitByInput(pulled).map((group) => createCall(draft, 'pull', ['pull'], group)),
    ...splitByInput(pulledOrBuilt).map((group) => createCall(draft, 'pull', ['pull', '--ignore-pull-failures'], group)),
    ...pulledOrBuilt.map((service) => ({
      ...createCall(draft, 'build', ['build'], [service]),
      unlessPulled: service.image.name,
    })),
    ...splitByInput(built).map((group) => createCall(draft, 'build', ['build'], group)),
  ];
}

function listCreateCalls(
  draft: Draft,
  services: readonly ServiceFacts[],
  imageCalls: readonly ComposeCall[],
): readonly ComposeCall[] {
  const { facts, selection } = draft;
  const isAnyReplaced = services.some((service) => selection.replaced.has(service));
  const forced = services.filter(
    (service) => isAnyReplaced && (selection.replaced.has(service) || service.containers.length === 0),
  );
  const others = services.filter((service) => !forced.includes(service));
  const renewed = facts.services.filter(({ name }) => imageCalls.some((call) => call.services.includes(name)));

  function toCall(group: readonly ServiceFacts[], flag: string): ComposeCall {
    const dependencies = [...collectDependencies(group, selection.dependenciesOf)].filter(
      (service) => !group.includes(service),
    );
    // The dry run comes before the build, and cannot show that a new image would get a dependency replaced.
    const isAtRisk = ({ image, differences }: ServiceFacts): boolean =>
      differences.length > 0 || renewed.some((other) => other.image.name === image.name);
    const isIsolated = dependencies.some(
      (service) =>
        service.input !== group[0]?.input || isResized(draft, service) || (group === forced && isAtRisk(service)),
    );
    // A provider gives its dependents their variables, so it must be part of the call.
    const named = [...group, ...dependencies.filter(({ isProvider }) => isProvider)];
    const args = ['up', '--no-start', ...withoutImageWork, flag, ...listScaleArgs(draft, [...group, ...dependencies])];
    const call = createCall(draft, 'create', args, named);
    return isIsolated || named.length > group.length ? isolate(call) : call;
  }

  const calls: ComposeCall[] = [];
  if (forced.length > 0) calls.push(toCall(forced, '--force-recreate'));
  if (others.length > 0) calls.push(toCall(others, '--no-recreate'));
  return calls;
}

/**
 * Keeps a call away from the services that it does not name. This is the second choice, because Compose then records
 * no dependencies, and in older versions the user's next `up` replaces the container once more.
 */
export function isolate(call: ComposeCall): ComposeCall {
  const isForOther = (arg: string): boolean =>
    arg.startsWith('--scale=') && !call.services.includes(arg.split('=')[1] ?? '');
  return { ...call, args: [...call.args.filter((arg) => !isForOther(arg)), '--no-deps'] };
}

function listScaleArgs({ selection }: Draft, services: readonly ServiceFacts[]): readonly string[] {
  const scaled = services.filter((service) => selection.scaleOf(service) !== service.declaredScale);
  return scaled.map((service) => `--scale=${service.name}=${selection.scaleOf(service)}`);
}

/**
 * Compose orders the services of one call by itself. It cannot if the chain between two of them leads through a service
 * that the call leaves out, such as a finished migration, so the second then gets a later call.
 */
function listStartCalls(draft: Draft, starting: readonly ServiceFacts[]): readonly ComposeCall[] {
  const turns = new Map<ServiceFacts, number>();
  function findTurn(service: ServiceFacts): number {
    if (turns.has(service)) return turns.get(service) ?? 0;
    // Compose rejects a cycle later, with a better message.
    turns.set(service, 0);
    const after = draft.selection.dependenciesOf(service).map((dependency) => {
      const sharesCall = starting.includes(service) && service.input === dependency.input;
      return findTurn(dependency) + (starting.includes(dependency) && !sharesCall ? 1 : 0);
    });
    turns.set(service, Math.max(0, ...after));
    return Math.max(0, ...after);
  }

  const ordered = starting.toSorted((a, b) => findTurn(a) - findTurn(b));
  return [...Map.groupBy(ordered, findTurn).values()].flatMap(splitByInput).map((group) => {
    const args = ['up', '--detach', ...withoutImageWork, '--no-recreate', '--no-deps', ...listScaleArgs(draft, group)];
    return { ...createCall(draft, 'start', args, group), awaits: listAwaited(draft, group) };
  });
}

/** A finished job passes its own conditions on: its dependents usually need the database that it needed. */
function listAwaited({ facts, selection }: Draft, group: readonly ServiceFacts[]): ComposeCall['awaits'] {
  const isLeftOutJob = (service: ServiceFacts): boolean => service.isJob && !selection.running.has(service);
  const jobs = collectDependencies(group, (service) => selection.dependenciesOf(service).filter(isLeftOutJob));
  const outside = facts.services.filter(
    (service) => selection.running.has(service) && !group.includes(service) && !service.isProvider,
  );
  return [...group, ...jobs]
    .flatMap(({ dependsOn }) => dependsOn)
    .filter(
      ({ service, condition, isRequired }) =>
        isRequired && condition !== 'started' && outside.some(({ name }) => name === service),
    )
    .map(({ service, condition }) => ({ service, condition }));
}
