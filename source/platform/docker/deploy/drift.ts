/** Finds images and containers that no longer match the files that define them. */
import { existsSync } from 'node:fs';
import { StackError } from '../../../base/errors.ts';
import type { RunSubprocess } from '../../../base/run.ts';
import { type ComposeProject, createComposeRunner, findContainersToRecreate } from '../../compose/compose.ts';
import { listComposeProfiles } from '../../compose/compose-file.ts';
import { secretsFilePath } from '../../compose/secrets.ts';
import type { ContainerDetails } from '../../container.ts';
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

type ImagePlatform = { readonly os?: string; readonly architecture?: string; readonly variant?: string };
type InspectedContainer = {
  readonly Id?: string;
  readonly Image?: string;
  readonly ImageManifestDescriptor?: { readonly digest?: string; readonly platform?: ImagePlatform };
};

/**
 * Returns the suspects whose image really was replaced, by asking the engine which image each was created from.
 * Compose's image label is not enough: since Compose 5.4 it is one platform's manifest digest (pkg/compose/images.go),
 * while the containerd store uses the index digest as the image id (moby daemon/containerd/image_inspect.go).
 */
export async function filterReplaced(
  cli: RunSubprocess,
  suspects: readonly ContainerDetails[],
  ids: ReadonlyMap<string, string>,
): Promise<readonly ContainerDetails[]> {
  if (suspects.length === 0) return [];

  const { stdout } = await cli(['container', 'inspect', ...suspects.map(({ container }) => container.id)]);
  const inspected: readonly InspectedContainer[] = JSON.parse(stdout || '[]');
  const isCurrent = await Promise.all(
    suspects.map(async ({ container: { id, image } }) => {
      const { Image = '', ImageManifestDescriptor: manifest } = inspected.find(({ Id }) => Id === id) ?? {};
      if (isSameId(Image, ids.get(image) ?? '')) return true;
      // A new attestation or a rebuild for another platform changes the index, but not this platform's image.
      if (manifest?.platform === undefined) return false;
      return (await readManifestDigest(cli, image, manifest.platform)) === manifest.digest;
    }),
  );
  return suspects.filter((_, index) => !isCurrent[index]);
}

/** Returns the image's manifest digest for one platform. Null before Docker 28.1, which added `inspect --platform`. */
async function readManifestDigest(cli: RunSubprocess, image: string, target: ImagePlatform): Promise<string | null> {
  const platform = [target.os, target.architecture, target.variant].filter(Boolean).join('/');
  const { stdout } = await cli(['image', 'inspect', '--platform', platform, image]);
  const [inspectedImage]: readonly { readonly Descriptor?: { readonly digest?: string } }[] = JSON.parse(
    stdout || '[]',
  );
  return inspectedImage?.Descriptor?.digest ?? null;
}

const isSameId = (a: string, b: string): boolean => a.replace(/^sha256:/, '') === b.replace(/^sha256:/, '');

const isDigestOrId = (name: string): boolean => name.includes('@') || /^(sha256:)?[0-9a-f]{12,64}$/.test(name);

/** Maps each requested image name to its id, omitting images that do not exist. */
async function readImageIds(cli: RunSubprocess, names: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const tagged = names.filter((name) => !isDigestOrId(name));
  if (tagged.length === 0) return new Map();

  // The command fails if an image is missing, but still prints the others.
  const { stdout } = await cli(['image', 'inspect', ...tagged]);
  const images: { Id?: string; RepoTags?: string[] | null }[] = JSON.parse(stdout || '[]');
  const idsByTag = new Map<string, string>();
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

/** Returns the containers that the next `up` would recreate. @throws StackError `precondition` if this cannot be determined */
export async function findDriftedContainers(dependencies: {
  readonly run: RunSubprocess;
  readonly env: NodeJS.ProcessEnv;
  readonly compose: { readonly command: readonly string[]; readonly version: string } | null;
  readonly project: ComposeProject;
  readonly containers: readonly ContainerDetails[];
}): Promise<readonly { readonly container: string; readonly service: string }[]> {
  const { run, env, compose, project, containers } = dependencies;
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

  const profiles = listComposeProfiles(project.file);
  const runCompose = createComposeRunner(run, { ...compose, project, env, profiles });
  const definedServices = new Set(project.file.services.map(({ name }) => name));
  const candidates: { container: string; service: string }[] = [];
  for (const { container } of composeContainers) {
    const { name, service } = container;
    if (service !== null && definedServices.has(service)) candidates.push({ container: name, service });
  }

  const services = [...new Set(candidates.map(({ service }) => service))];
  const recreated = new Set(await findContainersToRecreate(runCompose, services));
  return candidates.filter(({ container }) => recreated.has(container));
}

const hashLabel = 'com.docker.compose.config-hash';

/** Ignores suffixes, so `2.26.1` in a label matches a distribution's build `2.26.1-4`. */
const isSameVersion = (used: string | undefined, installed: string): boolean =>
  used === undefined || /^\d+\.\d+\.\d+/.exec(used)?.[0] === /^\d+\.\d+\.\d+/.exec(installed)?.[0];
