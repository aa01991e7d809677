import { defaultIncludedProfile } from '../../actions/project/included/checks.ts';
import {
  loadGivenProject,
  meansIncludedStack,
  selectProjectName,
  suggestFolder,
} from '../../actions/project/intended-project.ts';
import { createLeadershipMover } from '../../actions/project/leadership-mover.ts';
import { StackError } from '../../base/errors.ts';
import { retryOnce } from '../../base/wait.ts';
import { requireProfile } from '../../platform/compose/active-profile.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { ComposeEngine } from '../../platform/compose/engine.ts';
import { findComposeProject } from '../../platform/compose/project/find.ts';
import { assertNoOtherWatch } from '../../platform/compose/watch-lock.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { ListedContainer, UninspectedContainer } from '../../platform/container.ts';
import {
  createDetailsNeededError,
  listAllContainersOn,
  omitUninspected,
  requireInspected,
} from '../../platform/listing.ts';
import { openEngineInstaller } from '../../platform/providers.ts';
import { conflictingFlagsError } from '../flags.ts';
import { announceProject } from '../target/announce.ts';
import { runStackCommand } from '../until-aborted.ts';
import { findOwnProjectFlag } from './arguments.ts';
import type { UpOptions } from './options.ts';
import { createProgressReporter } from './progress.ts';
import { startProfile, startProject } from './up-change.ts';

/**
 * Starts the engine and the project, and waits until the project is healthy. Idempotent.
 * Returns 0 on success, 1 on failure, 130 if interrupted. @throws StackError `usage`, `no-engine`, `not-permitted`
 */
export async function up(options: UpOptions): Promise<number> {
  const { stderr, env, folder = null } = options;
  // Guess the project before connecting. The guess is certain only for the included stack and for `--compose-file`. In
  // the other cases, only the engine can tell which project a name or a folder means.
  const guessedProject = folder === null ? await loadGivenProject(options) : null;
  const certainProject = meansIncludedStack(options) || options.composeFile !== null ? guessedProject : null;
  if (certainProject !== null) checkFlags(certainProject, options);
  if (guessedProject !== null) announceProject(stderr, guessedProject.name);
  stderr.write(await suggestFolder('up', options));

  const progress = createProgressReporter({ output: stderr, env, color: options.color });
  const mover = createLeadershipMover({ ...options, progress });
  let setup: ComposeEngine | null = null;
  const connect = options.connect ?? connectPlatform;
  const installer = await openEngineInstaller({ ...options, project: guessedProject, progress, connect });
  const interruptHint = `any containers already started will keep running; run ${folder === null ? '`paws-top up`' : 'the command'} again to continue`;
  // Existing containers take their Compose files from the named folder, or else from their own labels.
  const defaultFileChoice = folder ? 'folder' : 'labels';
  const files = options.composeFile === null ? defaultFileChoice : 'given';

  const watches = options.watch === true && !options.dryRun;
  let startedProject = '';

  const code = await runStackCommand({ ...options, progress, mover, interruptHint }, async () => {
    // A dry run must not install or start an engine, so fail here if none is running.
    if (options.dryRun) (await connect(options)).close();
    progress.step('engine');
    setup = await installer.ensureEngine();
    progress.done(`${await setup.platform.version()}, Compose ${setup.compose.version}`);

    const { platform } = setup;
    const listed = await retryOnce(() => listAllContainersOn(platform));
    const name = await selectProjectName('up', options, listed);
    const { containers, platform: checkedPlatform } = await requireDetails(platform, listed, name, options);
    const { omitted = [] } = checkedPlatform;
    setup = { ...setup, platform: checkedPlatform };
    if (guessedProject === null) announceProject(stderr, name);
    // `isReplaceable` marks an orchestrator's containers. On a Docker engine, those are Swarm tasks.
    if (containers.some(({ container, origin }) => container.project === name && origin.isReplaceable))
      throw new StackError('precondition.swarm-stack', `"${name}" is a Swarm stack: add --swarm`);

    const query = { project: name, folder, composeFile: options.composeFile, env, mayFetch: true };
    // `isShipped` marks the included stack, for which the project loaded before connecting is preferred.
    const found = certainProject?.isShipped
      ? certainProject
      : await findComposeProject({ ...query, containers: [...containers, ...omitted] });
    const project = found.isShipped ? (guessedProject ?? found) : found;
    checkFlags(project, options);
    if (watches) await assertNoOtherWatch(project.name, env);
    const profile = options.profile ?? (project.isShipped ? defaultIncludedProfile : null);
    rejectIfVerdictIsNeeded(omitted, { ...options, profile });
    const context = { ...options, project, files, profile, progress, mover, setup, containers } as const;
    await (profile === null ? startProject(context) : startProfile(context, profile));
    startedProject = project.name;
    return 0;
  }).finally(async () => {
    // Remove the files of an image build that the installer began. After an interrupt, the next run removes them.
    if (!options.signal?.aborted) await installer.cleanUp();
    setup?.platform.close();
  });
  if (code !== 0 || !watches) return code;

  const { watchInForeground } = await import('../../compose-watch/command.ts');
  const services = options.services?.length ? options.services : null;
  return watchInForeground({ ...options, project: startedProject, services, connect: () => connect(options) });
}

/**
 * Returns the containers' details, and fails if one of the project's cannot be inspected. With `--allow-data-loss`, it
 * instead returns a platform that leaves such containers out, and lists them in `omitted`.
 */
async function requireDetails(
  platform: ComposeEngine['platform'],
  listed: readonly ListedContainer[],
  project: string,
  { allowDataLoss }: UpOptions,
) {
  if (!allowDataLoss) return { platform, containers: await requireInspected(platform, listed, project) };
  const lenient = await omitUninspected(platform, project);
  return { platform: lenient, containers: await lenient.list(project) };
}

/** Refuses a start that ends with a health check of the whole stack, if some containers could not be inspected. */
function rejectIfVerdictIsNeeded(omitted: readonly UninspectedContainer[], options: UpOptions): void {
  const { profile, composeFile, services = [] } = options;
  const promisesVerdict = profile !== null || (composeFile !== null && services.length === 0);
  if (promisesVerdict && omitted.length > 0) throw createDetailsNeededError(omitted);
}

function checkFlags({ file, isShipped }: ComposeProject, options: UpOptions): void {
  const { profile, observe, services = [] } = options;
  if (profile !== null) requireProfile(file, profile);
  if (observe && !isShipped)
    throw conflictingFlagsError(
      '--observe works only with the included stack; for your own stack, use `paws-top metrics`',
    );
  const ownProjectFlag = findOwnProjectFlag(options);
  if (isShipped && ownProjectFlag !== undefined)
    throw conflictingFlagsError(`${ownProjectFlag} is for your own project; name its folder, as in \`paws-top up .\``);
  const isSelected = (name: string): boolean => services.length === 0 || services.includes(name);
  if (options.watch && !file.services.some(({ name, isWatchable }) => isWatchable && isSelected(name)))
    throw conflictingFlagsError('--watch needs a service that declares develop.watch; add that to the Compose file');
  if (profile !== null && services.length > 0)
    throw conflictingFlagsError('give either a profile or --service, not both');
}
