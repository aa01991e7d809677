/** Finds images and containers that no longer match the files that define them. */

import { existsSync } from 'node:fs';
import { StackError } from '../../../base/errors.ts';
import type { RunSubprocess } from '../../../base/process/run.ts';
import type { ComposeProject } from '../../compose/compose.ts';
import { inspectExisting } from '../../compose/compose.ts';
import { findChangedServices } from '../../compose/project/compare.ts';
import { readLaunch } from '../../compose/project/launch.ts';
import { filterReplaced, isSameId } from '../../compose/replaced-images.ts';
import { secretsFilePath } from '../../compose/secrets.ts';
import type { ContainerDetails } from '../../container.ts';
import type { Platform } from '../../platform.ts';
import { checkImageFreshness } from './images.ts';

/** Finds images that were built from outdated files, or were replaced after a container was created from them. */
export async function readStaleImages(
  cli: RunSubprocess,
  project: ComposeProject | null,
  containers: readonly ContainerDetails[],
): Promise<readonly { readonly image: string; readonly why: string }[]> {
  const usedServices = new Set(containers.map(({ container }) => container.service));
  const usedImages = new Set(containers.map(({ container }) => container.image));
  const services = project?.isShipped ? project.file.services.filter(({ name }) => usedServices.has(name)) : [];
  const [states, ids] = await Promise.all([
    project === null ? [] : checkImageFreshness({ project, services, cli: (argv) => cli(argv) }),
    readImageIds(cli, [...usedImages]),
  ]);

  const outdated = states.filter(({ state }) => state === 'stale');
  // Compose labels a container with its image's ID. A different ID suggests a replaced image, but does not prove it.
  const suspects = containers.filter(({ container, labels }) => {
    const currentId = ids.get(container.image);
    const labeledId = labels['com.docker.compose.image'];
    return currentId !== undefined && labeledId !== undefined && !isSameId(currentId, labeledId);
  });
  const replaced = await filterReplaced(cli, suspects, ids);
  const usersByImage = [...Map.groupBy(replaced, ({ container }) => container.image)];

  return [
    ...outdated.map(({ name }) => ({ image: name, why: 'the image’s source files have changed since it was built' })),
    ...usersByImage.map(([image, users]) => ({ image, why: describeReplacedImage(users) })),
  ];
}

function describeReplacedImage(users: readonly ContainerDetails[]): string {
  const names = users.map(({ container }) => container.name).join(', ');
  const verb = users.length === 1 ? 'was' : 'were';
  return `the image has changed since ${names} ${verb} created from it`;
}

const isDigestOrId = (name: string): boolean => name.includes('@') || /^(sha256:)?[0-9a-f]{12,64}$/.test(name);

/** Maps each requested image name to its id, omitting images that do not exist. */
async function readImageIds(cli: RunSubprocess, names: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const tagged = names.filter((name) => !isDigestOrId(name));
  if (tagged.length === 0) return new Map();

  const stdout = await inspectExisting(cli, ['image', 'inspect', ...tagged]);
  const images: { Id?: string; RepoTags?: string[] | null }[] = JSON.parse(stdout || '[]');
  const idsByTag = new Map<string, string>();
  // Podman prefixes local images with `localhost/`.
  for (const { Id = '', RepoTags } of images) {
    for (const tag of RepoTags ?? []) idsByTag.set(tag.replace(/^localhost\//, ''), Id);
  }

  const idsByName = new Map<string, string>();
  for (const name of tagged) {
    const id = idsByTag.get(name) ?? idsByTag.get(`${name}:latest`);
    if (id !== undefined) idsByName.set(name, id);
  }
  return idsByName;
}

/** Returns the containers that differ from their files. @throws StackError `precondition` if this cannot be determined */
export async function findDriftedContainers(dependencies: {
  readonly platform: Platform;
  readonly cli: RunSubprocess;
  readonly run: RunSubprocess;
  readonly env: NodeJS.ProcessEnv;
  readonly compose: { readonly command: readonly string[]; readonly version: string } | null;
  readonly project: ComposeProject;
  readonly containers: readonly ContainerDetails[];
}): Promise<readonly { readonly container: string; readonly service: string }[]> {
  const { env, compose, project, containers } = dependencies;
  const composeContainers = containers.filter(({ labels }) => labels[hashLabel] !== undefined);
  if (compose === null || composeContainers.length === 0) return [];

  // Each Compose version computes the config hash differently, so hashes from another version prove nothing.
  const otherVersion = composeContainers
    .map(({ labels }) => labels['com.docker.compose.version'])
    .find((used) => !isSameVersion(used, compose.version));
  if (otherVersion !== undefined) {
    const message = `the containers were created by Compose ${otherVersion || 'dev'}, but ${compose.version} is installed`;
    throw new StackError('precondition.compose-version-differs', message);
  }

  const { requiredVariables } = project.file;
  const missing = requiredVariables.filter((name) => project.variables[name] === undefined);
  if (project.isShipped && missing.length > 0 && !existsSync(secretsFilePath(env, project.name))) {
    throw new StackError('precondition.secrets-missing', 'the stack’s generated passwords are not on this machine');
  }

  const engine = { ...dependencies, compose: async () => compose, mayFetch: false };
  const launch = await readLaunch(engine, project, composeContainers);
  const { changed: names } = await findChangedServices(engine, launch);
  const changed = launch.services.filter(({ declared }) => names.includes(declared.name));
  return changed.flatMap((service) =>
    service.containers.map(({ container }) => ({ container: container.name, service: service.declared.name })),
  );
}

const hashLabel = 'com.docker.compose.config-hash';

/** Ignores suffixes, so `2.26.1` in a label matches a distribution's build `2.26.1-4`. */
const isSameVersion = (used: string | undefined, installed: string): boolean =>
  used === undefined || /^\d+\.\d+\.\d+/.exec(used)?.[0] === /^\d+\.\d+\.\d+/.exec(installed)?.[0];
