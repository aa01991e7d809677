/** `up` and `down` on a platform that deploys the included stack by itself, which at present means Kubernetes. */

import { StackError, shellExitCodes } from '../../base/errors.ts';
import { createLocalImageBuilder } from '../../changes/included/local-images.ts';
import type { ProgressReporter } from '../../changes/progress.ts';
import { diagnoseProject } from '../../changes/wait/diagnosis.ts';
import { waitForHealthyServices } from '../../changes/wait/services.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Deployer } from '../../platform/deployment.ts';
import type { Platform } from '../../platform/platform.ts';
import { invalidValueError } from '../flags.ts';
import { assertRemovalIsSafe, confirmAndApply, describeRemoval, describeUpdate } from './deployed-change.ts';
import type { DownOptions } from './down.ts';
import type { UpOptions } from './options.ts';
import { createProgressReporter } from './progress.ts';

type Options = Pick<UpOptions, 'host' | 'env' | 'stderr' | 'color' | 'signal' | 'project'>;
type Context = {
  readonly platform: Platform;
  readonly deployer: Deployer;
  readonly progress: ProgressReporter;
  readonly signal: AbortSignal;
};

/** Connects, calls `run` with progress output, and returns the exit code. */
async function withDeployer(options: Options, run: (context: Context) => Promise<void>): Promise<number> {
  const { host, env, stderr, color, signal = new AbortController().signal } = options;
  const platform = await connectPlatform({ host, env });
  const progress = createProgressReporter({ output: stderr, env, color });
  try {
    if (platform.deployer === undefined) throw new StackError('internal', `${platform.address} has no deployer`);
    progress.note(`context ${platform.machine.name}, namespace ${options.project}, ${await platform.version()}`);
    await run({ platform, deployer: platform.deployer, progress, signal });
    progress.close('done');
    return 0;
  } catch (error) {
    progress.close('failed');
    if (!signal.aborted) throw error;
    stderr.write('interrupted; run the command again to continue\n');
    return shellExitCodes.interrupted;
  } finally {
    platform.close();
  }
}

export async function up(options: UpOptions): Promise<number> {
  if ((options.profile ?? 'full') !== 'full') throw invalidValueError('Kubernetes supports only the profile "full"');
  return withDeployer(options, async ({ platform, deployer, progress, signal }) => {
    const project = options.project ?? '';
    const effects = describeUpdate(selectShipped(await platform.list(project)).length);
    const withBuiltImages = createLocalImageBuilder({ env: options.env, project: options.project, signal, progress });
    await confirmAndApply(options, { platform, project, effects }, () =>
      deployer.deploy({ signal, progress, withBuiltImages }),
    );

    const diagnose = () => diagnoseProject(project, options.openDependencies, 'orchestrator');
    const waiting = { platform, project: { name: project }, progress, signal, diagnose };
    await waitForHealthyServices({ ...options, ...waiting, services: [] });
  });
}

/** Only the included stack is removed from the namespace. */
const selectShipped = (all: readonly ContainerDetails[]) => all.filter(({ origin }) => origin.isShipped);

export const down = (options: DownOptions): Promise<number> =>
  withDeployer(options, async ({ platform, deployer, progress, signal }) => {
    const { volumes } = options;
    const project = options.project ?? '';
    const containers = selectShipped(await platform.list(project));
    if (!volumes) await assertRemovalIsSafe({ ...options, progress }, { platform, project }, containers);
    const effects = describeRemoval(containers.length, volumes);
    await confirmAndApply(options, { platform, project, effects }, () =>
      deployer.remove({ signal, progress, volumes }),
    );
  });
