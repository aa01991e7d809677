/**
 * Compares each service's containers with its Compose files, to plan a change and to mark changed services on the screen.
 * `resolveServices` first lets Compose fill in the files' variables. `readDifferences` then compares the hash of each
 * resolved service with the one in its containers' labels, and names what differs.
 */

import { posix } from 'node:path';
import type { ContainerDetails } from '../../container.ts';
import type { ImageDetails } from '../../platform.ts';
import { filterReplaced } from '../replaced-images.ts';
import {
  type ComposeInput,
  createInputRunner,
  type ProjectEngine,
  type ResolvedConfig,
  type ResolvedService,
  readResolvedConfig,
  readServiceHashes,
} from './config.ts';
import { identifyFiles } from './definitions.ts';
import { compareSettings, type Difference } from './differences.ts';
import { dryRunTimeoutMs, parseComposeSteps } from './dry-run.ts';
import type { LaunchedService, ProjectLaunch } from './launch.ts';
import { compareMounts } from './mounts.ts';

/**
 * What becomes of the values that containers got from a shell. `keep`: they stay. `update`: they stay, unless this
 * process's environment sets the variable. `reset`: only this environment and the files count.
 */
export type ValueChoice = 'keep' | 'update' | 'reset';

/** A service with its definition as `docker compose config` prints it (`resolved`), and its image if that is present. */
export type ResolvedLaunchService = LaunchedService & {
  /** Services with equal inputs share one object. */
  readonly input: ComposeInput;
  readonly config: ResolvedConfig;
  readonly resolved: ResolvedService;
  readonly imageName: string;
  readonly image: ImageDetails | null;
};

/** Lets Compose resolve the services that have containers or are in these profiles. @throws StackError */
export async function resolveServices(
  engine: ProjectEngine,
  launch: ProjectLaunch,
  profiles: readonly string[],
  valueChoice: ValueChoice,
): Promise<readonly ResolvedLaunchService[]> {
  const started = launch.services.filter(({ containers }) => containers.length > 0);
  // One profile is enough to enable a service.
  const profilesOfStarted = started.flatMap(({ declared }) => declared.profiles.slice(0, 1));
  const neededProfiles = [...new Set([...profiles, ...profilesOfStarted])];
  const inspectImage = createImageInspector(engine);

  const groups = groupByInput(launch, valueChoice, engine.env).map(async ({ input, services }) => {
    // Enabling every profile fails if an inactive service lacks its env file. Then enable only the needed ones.
    const config = await readResolvedConfig(engine, input, ['*']).catch(() =>
      readResolvedConfig(engine, input, neededProfiles),
    );
    const enabled = services.filter(({ declared }) => declared.name in config.services);
    return Promise.all(
      enabled.map(async (service) => {
        const resolved = addInjectedVariables(service, config);
        const imageName = resolved.image ?? `${input.project.name}-${service.declared.name}`;
        return { ...service, input, config, resolved, imageName, image: await inspectImage(imageName) };
      }),
    );
  });
  return (await Promise.all(groups)).flat();
}

/**
 * Adds the variables that Compose injects for models and providers, which `config` omits (docker/compose,
 * pkg/compose/model.go and plugins.go). They are copied from the container, because computing them would run the
 * providers' programs.
 */
function addInjectedVariables({ declared, containers }: LaunchedService, config: ResolvedConfig): ResolvedService {
  const service = config.services[declared.name] ?? {};
  const env = containers[0]?.env ?? {};
  const providers = Object.keys(service.depends_on ?? {}).filter((name) => config.services[name]?.provider);
  const provided = Object.entries(env).filter(([name]) =>
    providers.some((provider) => name.startsWith(`${provider.toUpperCase()}_`)),
  );
  // A resolved configuration writes `$` as `$$`, which a replacement string in turn writes as `$$$$`.
  const injected = Object.fromEntries(provided.map(([name, value]) => [name, value.replaceAll('$', '$$$$')]));
  for (const [model, names] of Object.entries(service.models ?? {})) {
    const prefix = model.toUpperCase().replaceAll('-', '_');
    const endpoint = names?.endpoint_var || `${prefix}_URL`;
    injected[endpoint] = env[endpoint] ?? '';
    injected[names?.model_var || `${prefix}_MODEL`] = config.models?.[model]?.model ?? '';
  }
  return Object.keys(injected).length === 0
    ? service
    : { ...service, environment: { ...injected, ...service.environment } };
}

/** Returns a function that inspects each image only once. */
function createImageInspector({ platform }: ProjectEngine): (nameOrId: string) => Promise<ImageDetails | null> {
  const images = new Map<string, Promise<ImageDetails | null> | undefined>();
  return async (nameOrId) => {
    if (!images.has(nameOrId)) images.set(nameOrId, platform.inspectImage?.(nameOrId));
    return images.get(nameOrId) ?? null;
  };
}

/**
 * Groups the services that can be resolved with the same files and shell variables, so that Compose runs once for each
 * group. A service keeps the shell values that its container shows. For other variables, it borrows the values of the
 * other services. A borrowed value that the service does not use is harmless.
 */
function groupByInput({ services }: ProjectLaunch, valueChoice: ValueChoice, env: NodeJS.ProcessEnv) {
  const isKept = (name: string): boolean =>
    valueChoice === 'keep' || (valueChoice === 'update' && (name === 'PWD' || env[name] === undefined));
  // If several services lend the same variable, the newest value comes last, and wins.
  const oldestFirst = services.toSorted(
    (a, b) => (a.containers[0]?.createdAt ?? 0) - (b.containers[0]?.createdAt ?? 0),
  );
  const withValues = oldestFirst.filter(({ shellValues }) => Object.keys(shellValues).length > 0);
  const groups = new Map<string, { input: ComposeInput; services: LaunchedService[] }>();

  for (const service of services) {
    const { project, shellValues, visibleVariables } = service;
    const neighbours = withValues.filter((other) => other.project.path === project.path);
    const borrowed = neighbours
      .flatMap((lender) => Object.entries(lender.shellValues))
      .filter(([name]) => !visibleVariables.includes(name));
    const entries = [...borrowed, ...Object.entries(shellValues)];
    const values = Object.fromEntries(entries.filter(([name]) => isKept(name)));

    const key = JSON.stringify([identifyFiles(project), Object.entries(values).sort()]);
    const group = groups.get(key) ?? { input: { project, values }, services: [] };
    group.services.push(service);
    groups.set(key, group);
  }
  return [...groups.values()];
}

/** Returns the differences of these services by name. `all` has every service of the project. @throws StackError */
export async function readDifferences(
  engine: ProjectEngine,
  services: readonly ResolvedLaunchService[],
  all: readonly ResolvedLaunchService[] = services,
): Promise<ReadonlyMap<string, readonly Difference[]>> {
  const started = services.filter(({ containers }) => containers.length > 0);
  const [hashes, outdated] = await Promise.all([
    readExpectedHashes(engine, started, all),
    findOutdatedImages(engine, started),
  ]);
  const inspectImage = createImageInspector(engine);

  const entries = started.map(async ({ declared, containers, resolved, config, image }) => {
    const withOtherHash = containers.find(({ origin }) => origin.revision !== hashes.get(declared.name));
    const hashMatches = withOtherHash === undefined;
    const details = (withOtherHash ?? containers[0]) as ContainerDetails;
    const { imageId } = details;
    const oldImage = imageId === undefined || imageId === image?.id ? image : await inspectImage(imageId);

    const remounts = compareMounts(resolved, config, details, (image ?? oldImage)?.volumes ?? []);
    const mountDifferences = remounts.map((remount) => ({ kind: 'mount' as const, ...remount }));
    const differences: Difference[] = [];
    if (hashMatches) {
      // Renaming a top-level volume does not change the service's hash, so named volumes are still compared.
      differences.push(...mountDifferences.filter(({ path }) => hasNamedVolumeAt(resolved, path)));
    } else {
      differences.push(...compareSettings(resolved, details, oldImage?.env ?? null), ...mountDifferences);
      // The kind `settings` stands for a difference that only the hash shows.
      if (differences.length === 0) differences.push({ kind: 'settings' });
    }

    const hasOtherImageName = differences.some(({ kind }) => kind === 'image');
    if (!hasOtherImageName && containers.some((replica) => outdated.includes(replica)))
      differences.push({ kind: 'newer-image' });
    return [declared.name, differences] as const;
  });
  const differencesByName = new Map(await Promise.all(entries));

  // If only the hash differs, confirm the difference with a dry run of Compose. Do the same for `use_api_socket`, whose
  // additions `config` omits.
  const doubtful = started.filter(
    ({ declared, resolved }) =>
      resolved.use_api_socket || differencesByName.get(declared.name)?.some(({ kind }) => kind === 'settings'),
  );
  for (const group of Map.groupBy(doubtful, ({ input }) => input).values())
    for (const name of await findUnchanged(engine, group)) differencesByName.set(name, []);
  return differencesByName;
}

const hasNamedVolumeAt = ({ volumes = [] }: ResolvedService, path: string): boolean =>
  volumes.some(
    ({ type, source, target }) => type === 'volume' && Boolean(source) && posix.resolve('/', target) === path,
  );

/** Returns the services that Compose's dry run would not replace. They must share one input. */
async function findUnchanged(
  engine: ProjectEngine,
  services: readonly ResolvedLaunchService[],
): Promise<readonly string[]> {
  const { input, config } = services[0] as ResolvedLaunchService;
  // A provider's program would run even in a dry run (docker/compose, pkg/compose/plugins.go).
  if (Object.values(config.services).some(({ provider, models }) => provider !== undefined || models !== undefined))
    return [];

  const compose = createInputRunner(engine, input, []);
  const names = services.map(({ declared }) => declared.name);
  const args = ['--dry-run', 'up', '--no-start', '--no-build', '--pull', 'never', ...names];
  const { exitCode, stdout, stderr } = await compose(args, { timeoutMs: dryRunTimeoutMs });
  if (exitCode !== 0) return [];

  const { replaced } = parseComposeSteps(`${stdout}\n${stderr}`);
  const unchanged = services.filter(
    ({ containers }) => !containers.some(({ container }) => replaced.includes(container.name)),
  );
  return unchanged.map(({ declared }) => declared.name);
}

/** Returns the hash that each service's containers would have in their labels if they matched the files. */
async function readExpectedHashes(
  engine: ProjectEngine,
  services: readonly ResolvedLaunchService[],
  all: readonly ResolvedLaunchService[],
): Promise<ReadonlyMap<string, string | undefined>> {
  const hashes = new Map<string, string | undefined>();
  const groups = [...Map.groupBy(services, ({ config }) => config)].map(async ([config, group]) => {
    const asCreated = Object.fromEntries(
      group.map((service) => [service.declared.name, adjustAsCreated(service, all)]),
    );
    const { project } = (group[0] as ResolvedLaunchService).input;
    const answer = await readServiceHashes(engine, project, {
      ...config,
      services: { ...config.services, ...asCreated },
    });
    for (const name of Object.keys(asCreated)) hashes.set(name, answer.get(name));
  });
  await Promise.all(groups);
  return hashes;
}

/**
 * Repeats what Compose does to a service before it hashes it (pkg/compose/convergence.go): it replaces references to
 * services with container ids. Older versions, such as 2.26, also hash the dependencies that `--no-deps` has left.
 */
function adjustAsCreated(
  { resolved, containers }: ResolvedLaunchService,
  all: readonly ResolvedLaunchService[],
): ResolvedService {
  const findId = (name: string): string =>
    all.find(({ declared }) => declared.name === name)?.containers.at(-1)?.container.id ?? name;
  const adjusted: Record<string, unknown> = { ...resolved };
  for (const key of ['network_mode', 'ipc', 'pid'] as const)
    adjusted[key] = resolved[key]?.replace(/^service:(.*)/, (_, name: string) => `container:${findId(name)}`);

  // The label has entries such as `db:service_healthy:false`.
  const label = containers[0]?.labels['com.docker.compose.depends_on'] ?? '';
  const recorded = label.split(',').map((entry) => entry.replace(/:.*/, ''));
  const dependencies = Object.entries(resolved.depends_on ?? {});
  adjusted.depends_on = Object.fromEntries(dependencies.filter(([name]) => recorded.includes(name)));
  return adjusted;
}

/** Returns the containers whose image name now stands for another image, as after a pull or a build. */
async function findOutdatedImages(
  { cli }: ProjectEngine,
  services: readonly ResolvedLaunchService[],
): Promise<readonly ContainerDetails[]> {
  const ids = new Map<string, string>();
  const suspects: ContainerDetails[] = [];
  for (const { containers, image } of services) {
    if (image === null) continue;
    for (const details of containers.filter(({ imageId = '' }) => !image.id.endsWith(imageId))) {
      ids.set(details.container.image, image.id);
      suspects.push(details);
    }
  }
  return filterReplaced(cli, suspects, ids);
}

/**
 * Returns the services whose containers differ from their files. `retagged` has all services whose files name another
 * image, finished jobs included. @throws StackError
 */
export async function findChangedServices(
  engine: ProjectEngine,
  launch: ProjectLaunch,
): Promise<Readonly<Record<'changed' | 'retagged', readonly string[]>>> {
  const services = await resolveServices(engine, launch, launch.profiles, 'keep');
  const differences = await readDifferences(engine, services);
  // A finished job that nothing waits for has nothing to apply. Its next run uses the current files.
  const needed = new Set(
    services.filter(({ isJob, containers }) => containers.some(({ container }) => !isJob || container.exitCode !== 0)),
  );
  // The loop also visits the services that it adds.
  for (const { resolved } of needed)
    for (const other of services.filter(({ declared }) => declared.name in (resolved.depends_on ?? {})))
      needed.add(other);

  const isChanged = (service: ResolvedLaunchService): boolean => {
    const { declared, containers, appliedScale } = service;
    if (!needed.has(service)) return false;
    const isScaleEdited = containers.length > 0 && appliedScale !== declared.scale;
    return isScaleEdited || (differences.get(declared.name) ?? []).some(({ kind }) => kind !== 'newer-image');
  };
  const retagged = [...differences.keys()].filter((name) =>
    differences.get(name)?.some(({ kind }) => kind === 'image'),
  );
  return { changed: services.filter(isChanged).map(({ declared }) => declared.name), retagged };
}
