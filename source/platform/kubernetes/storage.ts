/** Describes which of a pod's files survive a restart or a deletion (kubernetes.io, "Volumes" and "Ephemeral Volumes"). */
import { posix } from 'node:path';
import { allDisruptions, type ContainerStorage, type Disruption, type StorageArea } from '../storage.ts';
import type { Pod, PodContainer } from './objects.ts';

type Volume = NonNullable<Pod['spec']['volumes']>[number];

/**
 * The disruptions that delete the pod, which is also how paws-top restarts one. Only after `stop` does the kubelet
 * start the container again in the same pod.
 */
const podDeletions: readonly Disruption[] = ['restart', 'recreate', 'remove'];

/** The sources that end with their pod. An inline `csi` volume is ephemeral too. */
const ephemeralSources = [
  'emptyDir',
  'ephemeral',
  'csi',
  'configMap',
  'secret',
  'projected',
  'downwardAPI',
  'image',
  'gitRepo',
];

/** A volume without a source is an emptyDir. */
export const sourceOf = (volume: Volume | undefined): string =>
  Object.keys(volume ?? {}).find((key) => key !== 'name') ?? 'emptyDir';

export const outlivesPod = (volume: Volume): boolean => !ephemeralSources.includes(sourceOf(volume));

function describeVolume(path: string, volume: Volume | undefined): StorageArea {
  const source = sourceOf(volume);
  const description = `a volume of type ${source}`;
  if (ephemeralSources.includes(source)) return { path, description, lostOn: podDeletions };
  if (source !== 'hostPath') return { path, description, lostOn: [] };
  return { path, description: `${description}, which only its node has`, lostOn: [], uncertainOn: podDeletions };
}

export function describePodStorage({ metadata, spec }: Pod, { volumeMounts = [] }: PodContainer): ContainerStorage {
  const mounted = volumeMounts.map(({ name, mountPath }) =>
    describeVolume(
      posix.resolve('/', mountPath),
      spec.volumes?.find((volume) => volume.name === name),
    ),
  );
  const root = { path: '/', description: "the container's own file system", lostOn: allDisruptions };
  return { areas: [...mounted, root], isRemovedOnStop: false, unit: metadata.uid };
}
