/** The steps of `up` before any container starts: secrets, preflight checks and image builds. */
import { plural } from '../../../base/format.ts';
import { createSubprocessRunner, type RunSubprocess } from '../../../base/process/run.ts';
import { retryOnce } from '../../../base/wait.ts';
import { type ComposeProject, queryTimeoutMs, type RunCompose } from '../../compose/compose.ts';
import type { ComposeService } from '../../compose/compose-file.ts';
import type { PreparedStart } from '../../compose/engine.ts';
import { publishesOnThisMachine, runPreflightChecks } from '../../compose/preflight.ts';
import { type EnsureSecretsOutcome, ensureSecrets } from '../../compose/secrets.ts';
import type { StepProgress } from '../../deployment.ts';
import type { EngineWithTools } from '../../engine-cli.ts';
import { appendSystemDirsToPath } from '../../programs.ts';
import { projectStateDir } from '../../state-dir.ts';
import { dataFolderQuery, listProjectVolumes } from '../cli-queries.ts';
import { readEngineNetworks } from '../networks.ts';
import { readMachineInfo } from '../setup/setup-machine.ts';
import { readStaleNatRules, removeStaleNatRules } from '../stale-nat-rules.ts';
import { settleAddresses } from './addresses.ts';
import {
  baseImageCacheKey,
  ensureBaseImage,
  type RootfsBuild,
  rootfsBuildPackages,
  startRootfsBuild,
} from './base-image.ts';
import { canUseBuildKit } from './builder.ts';
import { buildImages, type ImageFreshness } from './images.ts';

export type PrepareContext = {
  readonly env: NodeJS.ProcessEnv;
  readonly signal?: AbortSignal | undefined;
  readonly project: ComposeProject;
  readonly profile: string | null;
  readonly progress: StepProgress;
  readonly setup: EngineWithTools;
};

/** Ensures the secrets exist, chooses free addresses, and runs the preflight checks. */
export async function runUpPreflight(
  context: PrepareContext,
  services: readonly ComposeService[],
  willBuild: boolean,
): Promise<PreparedStart> {
  const { project, progress, setup } = context;
  const containers = await retryOnce(() => setup.platform.list(project.name));
  if (project.isShipped) {
    const outcome = await ensureSecrets({
      file: project.file,
      project: project.name,
      env: context.env,
      platform: setup.platform,
      userVariables: project.variables,
      containers: containers.filter(({ container }) => container.project === project.name),
      volumes: async () => {
        const namesByKey = await listProjectVolumes(setup.cli, project.name);
        return [...namesByKey.values()];
      },
    });
    if (outcome !== 'kept') progress.note(describeSecretsOutcome(outcome, projectStateDir(context.env, project.name)));
  }

  const [networks, info] = await Promise.all([
    readEngineNetworks(setup.cli),
    setup.cli(dataFolderQuery, { timeoutMs: queryTimeoutMs }),
  ]);

  const settled = await settleAddresses(context, { services, containers, networks });
  const problems = await runPreflightChecks({
    ...settled,
    profile: context.profile,
    networks,
    local: setup.platform.local,
    hasLocalPorts: publishesOnThisMachine(setup.platform),
    willBuild,
    dataFolder: info.exitCode === 0 ? info.stdout.trim() : null,
    availableBytes: setup.platform.local ? process.availableMemory() : null,
  });
  if (setup.platform.local) await clearStaleRules({ ...context, project: settled.project });
  return { project: settled.project, problems };
}

function describeSecretsOutcome(outcome: Exclude<EnsureSecretsOutcome, 'kept'>, folder: string): string {
  if (outcome === 'none-needed') return 'no passwords need to be generated';
  const verbs = { made: 'generated', completed: 'added missing', recovered: 'recovered' };
  return `${verbs[outcome]} passwords and saved them in ${folder}`;
}

/**
 * Removes the NAT rules of deleted networks, which make connections between members appear to come from the gateway. A
 * failure is only reported, because the stack can still start with them.
 */
async function clearStaleRules({ project, progress, setup }: PrepareContext): Promise<void> {
  const subnets = project.file.subnets.map(({ cidr }) => cidr);
  const rules = await readStaleNatRules(setup.run, subnets);
  if (rules === null || rules.length === 0) return;
  const failure = await removeStaleNatRules(setup.run, rules);
  const what = `${plural(rules.length, 'NAT rule')} left by deleted networks`;
  progress.note(failure === null ? `removed ${what}` : `cannot remove ${what}: ${failure}`);
}

/**
 * Prepares to build the base image's root filesystem while the engine is being installed, since a new engine has no
 * images. Returns null unless this is the included stack with its default Debian base image. Call `end` to clean up.
 */
export function planRootfsBuildDuringInstall(
  options: Omit<PrepareContext, 'profile' | 'setup'> & { readonly run?: RunSubprocess },
) {
  const { env, project, progress, signal, run = createSubprocessRunner(appendSystemDirsToPath(env)) } = options;
  if (!project.isShipped || baseImageCacheKey(project.variables.PAWS_BASE_IMAGE) !== '') return null;

  let build: RootfsBuild | null = null;
  return {
    packages: rootfsBuildPackages,
    /** The installer calls this once it has installed `packages`. */
    begin() {
      const task = progress.startBackgroundTask('debian');
      const workFolder = projectStateDir(env, project.name);
      const { note: log, detail: onDetail } = task;
      build = startRootfsBuild({ run, machine: readMachineInfo(env), workFolder, log, onDetail, signal });
      build.archive.then(
        () => task.done('built a minimal Debian system for the images'),
        () => task.done(''), // the error is reported where the archive is awaited
      );
    },
    /** Returns the root filesystem's build; null if it has not begun, as when the engine was already installed. */
    startedBuild: () => build,
    end: async () => build?.end(),
  };
}

/** Builds the base image, then the images that are missing or stale. */
export async function buildStackImages(
  context: Omit<PrepareContext, 'profile'>,
  compose: RunCompose,
  images: readonly ImageFreshness[],
  rootfsBuild: RootfsBuild | null,
): Promise<void> {
  const { project, progress, setup, env, signal } = context;
  progress.step('base');
  const baseImage = await ensureBaseImage({
    configuredImage: project.variables.PAWS_BASE_IMAGE,
    cli: setup.cli,
    run: setup.run,
    machine: readMachineInfo(env),
    workFolder: projectStateDir(env, project.name),
    log: progress.note,
    onDetail: progress.detail,
    rootfsBuild,
    signal,
  });
  progress.done(baseImage);

  const removed = rootfsBuild?.end(); // free the disk space of the root filesystem early
  progress.step('images');
  for (const state of ['stale', 'missing'] as const) {
    const names = images.filter((image) => image.state === state).map(({ name }) => name);
    const reason = state === 'stale' ? 'source files have changed' : 'missing';
    if (names.length > 0) progress.note(`building ${names.join(', ')} (${reason})`);
  }

  const isPodman = !(await setup.platform.version()).startsWith('Docker');
  const inParallel = await canUseBuildKit({ cli: setup.cli, env, isPodman, composeVersion: setup.compose.version });
  if (!inParallel && !isPodman)
    progress.note('building one image at a time; parallel builds need BuildKit, with buildx 0.17 or later');
  await buildImages({ project, images, compose, baseImage, inParallel, env, signal, onStep: progress.detail });
  await removed;
  progress.done(`built ${plural(images.length, 'image')}`);
}
