/** The steps that the planner adds for the included stack: its preparation, and its stop if it holds a needed port. */

import { StackError } from '../../base/errors.ts';
import { shell } from '../../base/quoting.ts';
import { withStackLock } from '../../journal/stack-lock.ts';
import { type AddressChoice, applyAddressChoices } from '../../platform/compose/choose-addresses.ts';
import { type ComposeProject, createComposeRunner } from '../../platform/compose/compose.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import type { ComposeEngine } from '../../platform/compose/engine.ts';
import { readServiceContainers } from '../../platform/compose/project/find.ts';
import { openEngineInstaller } from '../../platform/providers.ts';
import { assertNameIsFree } from '../included/checks.ts';
import { checkMachineCanRun } from '../machine.ts';
import { changesNothing, type StepContext, type StepKind } from './step.ts';

async function openSetup(
  project: ComposeProject,
  { session: { setup, engine }, progress, signal }: Pick<StepContext, 'session' | 'progress' | 'signal'>,
): Promise<ComposeEngine> {
  if (setup !== undefined) return setup;
  const { env, platform } = engine;
  const options = { env, host: platform.address, project, install: false, progress, signal };
  return (await openEngineInstaller({ ...options, connect: async () => platform })).ensureEngine();
}

/** Stores the passwords, chooses free addresses, checks the machine, and builds the images that are missing or stale. */
export type PrepareStep = {
  readonly kind: 'prepare';
  readonly project: ComposeProject;
  readonly profile: string;
  readonly services: readonly ComposeService[];
};

export const prepare: StepKind<PrepareStep> = {
  ...changesNothing,
  describe: ({ profile, project }) => [
    {
      kind: 'prepare',
      names: [],
      text: 'check the machine, and build the images',
      commands: [shell`paws-top up ${profile} --project ${project.name}`],
    },
  ],
  async run({ project: given, profile, services }, { session, progress, signal }) {
    const { env } = session.engine;
    const setup = await openSetup(given, { session, progress, signal });
    await assertNameIsFree(given, setup.cli, env);
    const build = await setup.planImageBuild(given, services);
    const hasBuilt = build !== null;
    const project = await checkMachineCanRun({ project: given, profile, progress, setup }, services, {
      willBuild: hasBuilt,
    });
    // The runner refers to the secrets file, which the check has written.
    await build?.run(
      createComposeRunner(setup.run, { command: setup.compose.command, project, env, profiles: [profile] }),
    );
    return { prepared: { project, hasBuilt } };
  },
};

/** Removes the images that the preparation has replaced, once no container needs them. */
export type PruneImagesStep = { readonly kind: 'prune-images'; readonly project: ComposeProject };

export const pruneImages: StepKind<PruneImagesStep> = {
  ...changesNothing,
  describe: () => [],
  async run({ project }, { session, progress, signal, result }) {
    if (result.prepared?.hasBuilt)
      await (await openSetup(project, { session, progress, signal })).pruneReplacedImages();
    return undefined;
  },
};

/** Gives new services other ports, because theirs are taken. */
export type ChoosePortsStep = {
  readonly kind: 'choose-ports';
  readonly project: ComposeProject;
  readonly choices: readonly AddressChoice[];
};

export const choosePorts: StepKind<ChoosePortsStep> = {
  ...changesNothing,
  describe: () => [],
  async run({ project, choices }, { session, progress }) {
    const owner = { env: session.engine.env, stack: project.name };
    return {
      prepared: { project: await applyAddressChoices(owner, project, choices, progress.note), hasBuilt: false },
    };
  },
};

/** Stops all its containers at once, as `docker compose stop` would. Their start scripts expect that, and keep the data. */
export type StopIncludedStep = { readonly kind: 'stop-included'; readonly name: string };

export const stopIncluded: StepKind<StopIncludedStep> = {
  describe: ({ name }) => [
    {
      kind: 'stop-included',
      names: [name],
      text: `stop the included stack "${name}"`,
      commands: [shell`docker compose -p ${name} stop`],
    },
  ],
  // The guard judges this project's containers.
  touches: () => null,
  claims: ({ name }) => [`stop the included stack ${name}`],
  async run({ name }, { session, progress, signal }) {
    const { env, platform, cli } = session.engine;
    async function listRunning(): Promise<readonly string[]> {
      const containers = await readServiceContainers(platform, name);
      return containers.filter(({ container }) => container.startedAt !== null).map(({ container }) => container.id);
    }

    progress.note(`stopping the included stack "${name}"`);
    await withStackLock(env, name, async () => {
      const running = await listRunning();
      if (running.length > 0) await cli(['stop', ...running], { signal });
      if ((await listRunning()).length === 0) return;
      const advice = shell`paws-top down --project ${name}`;
      throw new StackError('rejected.containers-remain', `could not stop the included stack; run \`${advice}\``);
    });
    return undefined;
  },
};
