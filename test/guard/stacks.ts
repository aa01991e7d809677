/** Stacks in which every member has the same kind of storage, as each platform really reports it. */
import { hasNoVolume } from '../../source/guard/fate.ts';
import { toMemberData } from '../../source/guard/storage.ts';
import type { StackStorage } from '../../source/model/guard.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { toContainerDetails } from '../../source/platform/docker/details.ts';
import { describeEngineStorage } from '../../source/platform/docker/storage.ts';
import type { PodSpec } from '../../source/platform/kubernetes/objects.ts';
import { describePodStorage } from '../../source/platform/kubernetes/storage.ts';
import type { ContainerStorage } from '../../source/platform/storage.ts';
import type { DataLocation } from '../../source/systems/contract/data-rules.ts';
import { container, pod } from '../platform/kubernetes/objects.ts';

export const dataDirectory = '/srv/state/db';
const anonymous = 'a'.repeat(64);
const volume = (Name: string, Destination = dataDirectory) => ({ Type: 'volume', Name, Destination });

/** Inspect responses, without the fields that all share. */
export const engineLayouts = {
  'a named volume': { Mounts: [volume('db')] },
  'a named volume above the directory': { Mounts: [volume('db', '/srv')] },
  'a bind mount': { Mounts: [{ Type: 'bind', Destination: dataDirectory }] },
  'a volume, and a tmpfs elsewhere': { Mounts: [volume('db')], HostConfig: { Tmpfs: { '/srv/state/db-tmp': '' } } },
  'an anonymous volume': { Mounts: [volume(anonymous)] },
  'an anonymous volume that hides a named one': { Mounts: [volume('db', '/srv/state'), volume(anonymous)] },
  'a volume at the wrong path': { Mounts: [volume('db', '/srv/other')] },
  'no mount': { Mounts: [] },
  'a configuration file': { Mounts: [{ Type: 'bind', Destination: '/usr/local/etc/redis/redis.conf' }] },
  '--tmpfs': { Mounts: [], HostConfig: { Tmpfs: { '/srv/state/': 'size=1g' } } },
  '--mount type=tmpfs': { Mounts: [{ Type: 'tmpfs', Destination: dataDirectory }] },
  'a tmpfs inside a volume': { Mounts: [volume('db', '/srv')], HostConfig: { Tmpfs: { [dataDirectory]: '' } } },
  'a volume that is a tmpfs': { Mounts: [volume('in-memory')] },
  '--rm': { Mounts: [volume(anonymous)], HostConfig: { AutoRemove: true } },
  '--rm with a named volume': { Mounts: [volume('db')], HostConfig: { AutoRemove: true } },
};
export type EngineLayout = keyof typeof engineLayouts;

const mounted = (...volumes: readonly (readonly [path: string, source: object])[]) => ({
  volumes: volumes.map(([, source], index) => ({ name: `v${index}`, ...source })) as NonNullable<PodSpec['volumes']>,
  volumeMounts: volumes.map(([mountPath], index) => ({ name: `v${index}`, mountPath })),
});
const emptyDir = [dataDirectory, { emptyDir: {} }] as const;

export const podLayouts = {
  'a claim': mounted([dataDirectory, { persistentVolumeClaim: {} }]),
  'an inline nfs volume': mounted([dataDirectory, { nfs: {} }]),
  'a hostPath': mounted([dataDirectory, { hostPath: {} }]),
  'an emptyDir': mounted(emptyDir),
  'an emptyDir, and a hostPath for /etc/localtime': mounted(emptyDir, ['/etc/localtime', { hostPath: {} }]),
  'an emptyDir, and a claim for backups': mounted(emptyDir, ['/backups', { persistentVolumeClaim: {} }]),
  'a generic ephemeral volume': mounted([dataDirectory, { ephemeral: {} }]),
  'no volume': mounted(),
};
export type PodLayout = keyof typeof podLayouts;

function inspectContainer(name: string, layout: EngineLayout): ContainerDetails {
  return toContainerDetails({ Id: name, Name: `/${name}`, State: { Status: 'running' }, ...engineLayouts[layout] });
}

export async function storageOf(name: string, layout: EngineLayout | PodLayout): Promise<ContainerStorage | null> {
  if (!(layout in podLayouts))
    return describeEngineStorage(inspectContainer(name, layout as EngineLayout), async (id) => id === 'in-memory');
  const { volumes, volumeMounts } = podLayouts[layout as PodLayout];
  const spec = container('db', 'db', { volumeMounts });
  return describePodStorage(pod(name, { volumes, containers: [spec] }), spec);
}

const dataSystems = ['etcd', 'patroni', 'postgres', 'redis'] as const;

export async function stackStorageOf(
  snapshot: Snapshot,
  layoutOf: (service: string) => EngineLayout | PodLayout,
  location: DataLocation = { directories: [dataDirectory] },
): Promise<StackStorage> {
  const entries = snapshot.containers.map(async ({ name, service, role, state }) => {
    const storage = await storageOf(name, layoutOf(service ?? name));
    const system = dataSystems.find((known) => known === role);
    const data = system === undefined ? {} : { [system]: toMemberData(location, storage) };
    const isRemovedOnStop = storage?.isRemovedOnStop === true;
    const facts = {
      isRunning: state === 'running',
      isRemovedOnStop,
      hasNoVolume: storage !== null && hasNoVolume(storage),
    };
    return [name, { ...facts, name: service, unit: name, data }];
  });
  return Object.fromEntries(await Promise.all(entries));
}
