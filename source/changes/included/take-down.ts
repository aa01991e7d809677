/** What only the included stack needs when it is taken down. For any other project, these functions find nothing to do. */

import { existsSync } from 'node:fs';
import { fallbackOnStackError } from '../../base/errors.ts';
import { type ComposeProject, loadComposeProject } from '../../platform/compose/compose.ts';
import type { RemovalOptions, ResourceRemover } from '../../platform/compose/engine.ts';
import type { ProjectEngine } from '../../platform/compose/project/config.ts';
import { removeSavedAddresses } from '../../platform/compose/saved-addresses.ts';
import { ensureSecrets, removeSecrets, secretsFilePath } from '../../platform/compose/secrets.ts';
import { isObservabilityContainer, observabilityLabel } from '../../platform/compose/shipped.ts';
import type { ContainerDetails, ContainerSummary } from '../../platform/container.ts';
import { observabilityProjectName } from '../../systems/find/dashboards.ts';
import { hasStore } from '../snapshots/store.ts';
import { servicesInEveryProfile } from '../take-down/core-services.ts';
import { formatNames, summariseRemoval } from '../take-down/describe.ts';
import { policyOf, policyOfContainer } from './policy.ts';

export type Stack = {
  readonly engine: ProjectEngine;
  readonly name: string;
  readonly containers: readonly ContainerDetails[];
};

/**
 * Whether `project` has the included stack's files only because none were found for its name. No container and no
 * secrets file then shows that it really is the included stack.
 */
export const isStandIn = ({ engine, name, containers }: Stack, project: ComposeProject): boolean =>
  policyOf(project).isManaged && containers.length === 0 && !existsSync(secretsFilePath(engine.env, name));

/** Whether everything with the project's label may be removed. That is so for the included stack. */
export const ownsAllLabelled = ({ containers }: Stack, project: ComposeProject | undefined): boolean =>
  project ? policyOf(project).isManaged : containers.some((details) => policyOfContainer(details).isManaged);

/** Names the volumes that the included stack would have: `all` of them, and the `core` that every profile creates. */
export async function nameIncludedVolumes({ engine, name }: Stack): Promise<Record<'all' | 'core', readonly string[]>> {
  const { file } = await loadComposeProject({ project: name, composeFile: null, env: engine.env });
  const core = servicesInEveryProfile({ file });
  const nameVolumes = (services: typeof file.services): readonly string[] =>
    services.flatMap(({ volumes }) => volumes).map((volume) => `${name}_${volume.name}`);
  return {
    all: nameVolumes(file.services),
    core: nameVolumes(file.services.filter((service) => core.has(service.name))),
  };
}

/** The *observers* are the monitoring containers of `up --observe`, which form a Compose project of their own. */
export function describeObservers(all: readonly ContainerSummary[], stack: string): readonly string[] {
  const observers = all.filter(
    (details) => details.container.project === observabilityProjectName(stack) && isObservabilityContainer(details),
  );
  return observers.length === 0 ? [] : [`Also removes ${formatNames(observers)}, which --observe has started.`];
}

/** This must run first, because these containers are attached to the stack's network. */
export async function removeObservers(remover: ResourceRemover, stack: string, options: RemovalOptions): Promise<void> {
  const resources = await remover.list(observabilityProjectName(stack), observabilityLabel);
  // The second argument is what will remain after the removal.
  const summary = summariseRemoval(resources, {
    containers: [],
    networks: [],
    volumes: options.volumes ? [] : resources.volumes,
  });
  if (summary === null) return;

  options.progress.step('observe');
  await remover.remove(resources, options);
  options.progress.done(summary);
}

/** Saves the passwords that the kept volumes need. If another user started the stack, only the containers may have them. */
export async function savePasswords(
  { engine, name, containers }: Stack,
  { file, variables }: ComposeProject,
  volumes: readonly string[],
): Promise<void> {
  const { env, platform } = engine;
  const options = {
    file,
    project: name,
    env,
    platform,
    userVariables: variables,
    containers,
    volumes: async () => volumes,
  };
  // After a failure, the passwords were already lost, which `up` reports.
  await ensureSecrets(options).catch(fallbackOnStackError(null));
}

/** Removes the state that belongs to a stack's data. */
export async function forgetStack({ engine: { env, platform }, name }: Stack): Promise<void> {
  // The data in a snapshot needs its passwords and addresses too.
  if (await hasStore(platform, name)) return;
  await removeSecrets(env, name, platform);
  await removeSavedAddresses({ env, stack: name, engine: platform.address });
}
