import { createComposeRunner, loadComposeProject } from '../../platform/compose/compose.ts';
import { listComposeProfiles, listImageNames } from '../../platform/compose/compose-file.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { DeployOptions, WithBuiltImages } from '../../platform/deployment.ts';
import { openEngineInstaller } from '../../platform/providers.ts';

type Options = DeployOptions & { readonly env: NodeJS.ProcessEnv; readonly project: string | null };

/** Builds the included stack's images for Kubernetes. It uses the default container engine, but starts no service. */
export function createLocalImageBuilder(options: Options): WithBuiltImages {
  const { progress, signal } = options;
  // A cluster's pods always use this tag.
  const env = { ...options.env, PAWS_IMAGE_TAG: 'latest' };

  return async (images, use) => {
    const project = await loadComposeProject({ project: options.project, composeFile: null, env });
    const installer = await openEngineInstaller({
      host: null,
      env,
      project,
      install: false,
      progress,
      signal,
      connect: connectPlatform,
    });
    progress.step('engine');

    const setup = await installer.ensureEngine();
    try {
      progress.done(await setup.platform.version());

      const services = project.file.services.filter((service) =>
        listImageNames(service).some((name) => images.includes(name)),
      );
      const profiles = listComposeProfiles(project.file);
      const build = await setup.planImageBuild(project, services);
      await build?.run(createComposeRunner(setup.run, { command: setup.compose.command, project, env, profiles }));
      await setup.ensureFaultImage(project.name);
      if (build !== null) await setup.pruneReplacedImages();

      await use(setup.run);
    } finally {
      setup.platform.close();
    }
  };
}
