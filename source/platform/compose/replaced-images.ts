import type { RunSubprocess } from '../../base/process/run.ts';
import type { ContainerDetails } from '../container.ts';
import { inspectExisting } from './compose.ts';

type ImagePlatform = { readonly os?: string; readonly architecture?: string; readonly variant?: string };
type InspectedContainer = {
  readonly Id?: string;
  readonly Image?: string;
  readonly ImageManifestDescriptor?: { readonly digest?: string; readonly platform?: ImagePlatform };
};

/**
 * Of the containers that seem to run an outdated image (`suspects`), returns those whose image really was replaced.
 * `currentIds` has the id that each image name stands for now. The engine is asked which image each was created from.
 * Compose's image label is not enough: since Compose 5.4 it is one platform's manifest digest (pkg/compose/images.go),
 * while the containerd store uses the index digest as the image id (moby daemon/containerd/image_inspect.go).
 */
export async function filterReplaced(
  cli: RunSubprocess,
  suspects: readonly ContainerDetails[],
  currentIds: ReadonlyMap<string, string>,
): Promise<readonly ContainerDetails[]> {
  if (suspects.length === 0) return [];

  const stdout = await inspectExisting(cli, ['container', 'inspect', ...suspects.map(({ container }) => container.id)]);
  const inspected: readonly InspectedContainer[] = JSON.parse(stdout || '[]');
  const isCurrent = await Promise.all(
    suspects.map(async ({ container: { id, image } }) => {
      const { Image = '', ImageManifestDescriptor: manifest } = inspected.find(({ Id }) => Id === id) ?? {};
      if (isSameId(Image, currentIds.get(image) ?? '')) return true;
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

export const isSameId = (a: string, b: string): boolean => a.replace(/^sha256:/, '') === b.replace(/^sha256:/, '');
