/** Describes which of a container's files survive a stop, a recreation or a removal (docs.docker.com/engine/storage). */
import type { ContainerDetails } from '../container.ts';
import {
  allDisruptions,
  type ContainerStorage,
  type Disruption,
  isAnonymousVolume,
  type StorageArea,
} from '../storage.ts';

type Mount = NonNullable<ContainerDetails['mounts']>[number];

/** `isInMemory` tells whether a volume's driver mounts a tmpfs, which is emptied when its last container stops. */
export async function describeEngineStorage(
  { container, origin, mounts, isAutoRemoved }: ContainerDetails,
  isInMemory: (volume: string) => Promise<boolean>,
): Promise<ContainerStorage | null> {
  if (mounts === undefined) return null;

  // `isReplaceable` marks a Swarm task, which gets a new container whenever it stops. A container that was started with
  // --rm (`isAutoRemoved`) is removed by `docker stop`, but not by `docker restart`.
  const isRemovedOnStop = isAutoRemoved === true && !origin.isReplaceable;
  const removals: readonly Disruption[] = isRemovedOnStop ? ['stop', 'remove'] : ['remove'];
  const anonymousVolumeLostOn = origin.isReplaceable ? allDisruptions : removals;
  const ownFilesLostOn: readonly Disruption[] = origin.isReplaceable ? allDisruptions : [...removals, 'recreate'];

  async function describeMount({ destination: path, type, name }: Mount): Promise<StorageArea> {
    if (type === 'tmpfs') return { path, description: 'a tmpfs', lostOn: allDisruptions };
    if (type !== 'volume' || name === null) return { path, description: 'a folder of the host', lostOn: [] };
    if (await isInMemory(name)) return { path, description: 'a volume that is a tmpfs', lostOn: allDisruptions };
    // Compose keeps an anonymous volume when it recreates a container, but not once the container has been removed.
    if (isAnonymousVolume(name))
      return { path, description: `an anonymous volume (${name})`, lostOn: anonymousVolumeLostOn };
    // The included stack pins its tasks to their nodes.
    if (!origin.isReplaceable || origin.isShipped) return { path, description: 'a volume', lostOn: [] };
    return { path, description: 'a volume that only its node may have', lostOn: [], uncertainOn: allDisruptions };
  }

  const areas: readonly StorageArea[] = [
    ...(await Promise.all(mounts.map(describeMount))),
    { path: '/dev/shm', description: 'a tmpfs', lostOn: allDisruptions },
    { path: '/', description: "the container's own file system", lostOn: ownFilesLostOn },
  ];
  return { areas, isRemovedOnStop, unit: container.id };
}
