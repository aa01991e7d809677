/** Implements `EngineInstaller` and `ComposeEngine` for Docker and Podman. */
import type { ComposeEngine, EngineInstaller, EngineInstallerOptions } from '../../compose/engine.ts';
import { ensureEngine } from '../setup/setup.ts';
import type { RootfsBuild } from './base-image.ts';
import { checkImageFreshness, pruneReplacedImages } from './images.ts';
import { buildStackImages, type PrepareContext, planRootfsBuildDuringInstall, runUpPreflight } from './prepare.ts';

export function createEngineInstaller(options: EngineInstallerOptions): EngineInstaller {
  const { progress, project } = options;
  // If the engine has to be installed, the base image's root filesystem is built at the same time.
  const earlyBuild = (project && planRootfsBuildDuringInstall({ ...options, project })) ?? undefined;
  return {
    async ensureEngine() {
      const setup = await ensureEngine({
        ...options,
        log: progress.note,
        onDetail: progress.detail,
        early: earlyBuild,
      });
      return createComposeEngine({ ...options, setup }, earlyBuild?.startedBuild() ?? null);
    },
    cleanUp: async () => earlyBuild?.end(),
  };
}

function createComposeEngine(
  context: EngineInstallerOptions & Pick<PrepareContext, 'setup'>,
  rootfsBuild: RootfsBuild | null,
): ComposeEngine {
  const { setup, signal, env, progress } = context;
  return {
    ...setup,
    prepareStart: ({ project, profile }, services, willBuild) =>
      runUpPreflight({ ...context, project, profile }, services, willBuild),
    async planImageBuild(project, services) {
      const images = await checkImageFreshness({ project, services, cli: setup.cli });
      const outdated = images.filter(({ state }) => state !== 'current');
      if (outdated.length === 0) return null;

      // `context.project` is the stack. Its build deletes the root filesystem, so a project that is built later, such
      // as that of `up --observe`, cannot use it.
      const rootfs = project === context.project ? rootfsBuild : null;
      return {
        run: (compose) =>
          buildStackImages({ ...context, project: context.project ?? project }, compose, outdated, rootfs),
      };
    },
    async ensureFaultImage(project) {
      const { ensureNettoolsImage } = await import('../faults/nettools.ts');
      progress.step('tools');
      await ensureNettoolsImage({
        platform: setup.platform,
        tools: setup,
        env,
        project,
        signal,
        onStep: progress.detail,
      });
      progress.done('the image for network faults is up to date');
    },
    pruneReplacedImages: () => pruneReplacedImages(setup.cli, signal),
  };
}
