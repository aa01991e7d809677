/** Implements `VolumeAccess`. */
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type Docker from 'dockerode';
import { compareByName } from '../../base/topology.ts';
import { isNotFoundError } from '../platform.ts';
import type { VolumeAccess } from '../volumes.ts';
import { removeHelper } from './control.ts';
import { getJson, sendMutatingRequest, withEngineTimeout } from './request.ts';
import { helperLabels, isNameTaken, openShell } from './volume-shell.ts';

const timeoutMs = 30_000;
/** The engine copies an image's files before it answers. */
const fillTimeoutMs = 3_600_000;
/** It has no files. With one of the user's images, the keeper would prevent that image's removal. */
const keeperImage = 'paws-top/empty';
/** An archive ends with two blocks of zeros (tar(5)). */
const emptyArchive = Buffer.alloc(1_024);

type Strings = Readonly<Record<string, string>> | null;
type VolumeResponse = { Name: string; Driver: string; Options?: Strings; Labels?: Strings };

const keeperOf = (volume: string): string => `${volume}-keeper`;

/** Creates a container that mounts the volume, and is never started. Returns its ID. */
async function createUser(
  docker: Docker,
  { name, image, volume, target }: Readonly<Record<'name' | 'image' | 'volume' | 'target', string>>,
): Promise<string> {
  const body = {
    Image: image,
    Entrypoint: ['never-started'],
    Labels: helperLabels,
    HostConfig: { NetworkMode: 'none', Mounts: [{ Type: 'volume', Source: volume, Target: target }] },
  };
  const call = { method: 'POST', operation: 'create helper', path: '/containers/create', body } as const;
  const created = await sendMutatingRequest(docker, { ...call, query: { name }, timeoutMs: fillTimeoutMs });
  return (created as { Id: string }).Id;
}

async function importKeeperImage(docker: Docker): Promise<void> {
  await withEngineTimeout('import an image', timeoutMs, async () => {
    const progress = await docker.importImage(Readable.from([emptyArchive]), { repo: keeperImage });
    await text(progress);
  });
}

/** Pruning spares a volume that any container mounts (docs.docker.com/reference/cli/docker/volume/prune). */
async function protect(docker: Docker, volume: string): Promise<void> {
  const create = () => createUser(docker, { name: keeperOf(volume), image: keeperImage, volume, target: '/kept' });
  try {
    await create().catch((error: unknown) =>
      isNotFoundError(error) ? importKeeperImage(docker).then(create) : Promise.reject(error),
    );
  } catch (error) {
    if (!isNameTaken(error)) throw error;
  }
}

export const createVolumeAccess = (docker: Docker): VolumeAccess => ({
  async list() {
    const response = await getJson(docker, { operation: 'list volumes', path: '/volumes', timeoutMs });
    const volumes = ((response as { Volumes?: readonly VolumeResponse[] | null }).Volumes ?? []).map((volume) => ({
      name: volume.Name,
      project: volume.Labels?.['com.docker.compose.project'],
      declaredName: volume.Labels?.['com.docker.compose.volume'],
      driver: volume.Driver,
      options: volume.Options ?? {},
      labels: volume.Labels ?? {},
    }));
    // The engine's order changes between responses.
    return volumes.sort(compareByName);
  },
  protect: (name) => protect(docker, name),
  async remove(name) {
    await removeHelper(docker, `/containers/${keeperOf(name)}`);
    const path = `/volumes/${encodeURIComponent(name)}`;
    await sendMutatingRequest(docker, { method: 'DELETE', operation: 'remove volume', path, timeoutMs });
  },
  // The engine fills an empty volume when it creates a container, and not at a start (moby daemon/create_unix.go).
  async fill(volume, image, target) {
    await removeHelper(docker, `/containers/${await createUser(docker, { name: '', image, volume, target })}`);
  },
  openShell: (options) => openShell(docker, options),
});
