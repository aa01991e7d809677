/** `up --swarm` and `down --swarm`. */

import { existsSync } from 'node:fs';
import { includedStackName } from '../../base/topology.ts';
import type { ProgressReporter } from '../../changes/progress.ts';
import { diagnoseProject } from '../../changes/wait/diagnosis.ts';
import { waitForHealthyServices } from '../../changes/wait/services.ts';
import { type ComposeProject, loadComposeProject } from '../../platform/compose/compose.ts';
import { servicesInProfile } from '../../platform/compose/compose-file.ts';
import { readServiceContainers } from '../../platform/compose/project/find.ts';
import { secretsFilePath } from '../../platform/compose/secrets.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { Deployer } from '../../platform/deployment.ts';
import type { Platform } from '../../platform/platform.ts';
import { openSwarmDeployer } from '../../platform/providers.ts';
import { requireDataLossFlag } from '../consent.ts';
import { conflictingFlagsError, invalidValueError } from '../flags.ts';
import { announceProject } from '../target/announce.ts';
import { runStackCommand } from '../until-aborted.ts';
import { assertRemovalIsSafe, confirmAndApply, describeRemoval, describeUpdate } from './deployed-change.ts';
import type { DownOptions } from './down.ts';
import type { UpOptions } from './options.ts';
import { createProgressReporter } from './progress.ts';

type Options = Pick<UpOptions, 'project' | 'composeFile' | 'host' | 'env' | 'stderr' | 'color' | 'signal'>;
type Context = {
  readonly project: ComposeProject;
  readonly progress: ProgressReporter;
  readonly signal: AbortSignal;
  /** The engine that represents the whole swarm. */
  readonly platform: Platform;
  readonly deployer: Deployer;
};

const profile = 'full';

export function up(options: UpOptions): Promise<number> {
  if ((options.profile ?? profile) !== profile)
    throw invalidValueError(`--swarm supports only the profile "${profile}"`);
  if (options.observe) throw conflictingFlagsError('cannot use --observe with --swarm; use `paws-top metrics` instead');
  return runSwarmCommand(options, async (context) => {
    const { platform, project, progress, signal, deployer } = context;
    const effects = describeUpdate((await readServiceContainers(platform, project.name)).length);
    await confirmAndApply(options, { platform, project: project.name, effects }, () =>
      deployer.deploy({ signal, progress }),
    );

    const services = servicesInProfile(project.file, profile);
    const diagnose = () => diagnoseProject(project.name, options.openDependencies, 'orchestrator');
    await waitForHealthyServices({ ...options, ...context, services, diagnose });
    options.stderr.write(`${project.name} is up: ${services.length} tasks\n`);
    return 0;
  });
}

export const down = (options: DownOptions): Promise<number> =>
  runSwarmCommand({ ...options, install: false }, async ({ platform, project, deployer, progress, signal }) => {
    const { volumes, env } = options;
    const { name } = project;
    const containers = await readServiceContainers(platform, name);
    // `--project` can also name a stack that the user has deployed.
    const isIncludedName = name === includedStackName(env) || existsSync(secretsFilePath(env, name));
    const isIncluded = containers.length === 0 ? isIncludedName : containers.every(({ origin }) => origin.isShipped);
    if (!volumes) await assertRemovalIsSafe({ ...options, progress }, { platform, project: name }, containers);
    else if (!isIncluded) requireDataLossFlag(name, options);

    const effects = describeRemoval(containers.length, volumes);
    await confirmAndApply(options, { platform, project: name, effects }, () =>
      deployer.remove({ signal, progress, volumes }),
    );
    return 0;
  });

/** Runs a command on the swarm and returns its exit code. Throws the same errors as `up` with Compose. */
async function runSwarmCommand(
  options: Options & Pick<UpOptions, 'install'>,
  work: (context: Context) => Promise<number>,
): Promise<number> {
  const { host, env, install, stderr, color, signal = new AbortController().signal } = options;
  if (options.composeFile !== null)
    throw conflictingFlagsError(
      '--swarm works only with the included stack; for your own stack, use docker stack deploy',
    );

  const project = await loadComposeProject(options);
  announceProject(stderr, project.name);
  const progress = createProgressReporter({ output: stderr, env, color });
  let platform: Platform | undefined;
  const interruptHint = 'run the same command again to continue';

  return runStackCommand({ stderr, signal, progress, interruptHint }, async () => {
    platform = await connectPlatform(options);
    const { deployer } = await openSwarmDeployer(platform, { project, host, env, install, signal });
    return work({ project, progress, signal, platform, deployer });
  }).finally(() => platform?.close());
}
