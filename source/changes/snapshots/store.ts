/**
 * A project's snapshots are in one volume of the engine, so that they can share files through hard links:
 *
 *     saved/ID/snapshot.json   a `SavedSnapshot`
 *     saved/ID/KEY/            the files of one source
 *     saved/ID/KEY.list        the source's listing from when they were copied
 *     saved/ID/KEY.restored    its listing from after the last restore, when it was equal to them again
 *     stage/KEY/               what was fetched from a container, or will be sent to one
 *     new/, old/               a snapshot that is being written or deleted; one rename moves it into or out of `saved/`
 *     base                     the ID of the snapshot that was last saved or restored
 *     restoring                during a restore, the ID of the snapshot that undoes it
 */
import { createHash, randomBytes } from 'node:crypto';
import { StackError } from '../../base/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ContainerPath, ShellMount, VolumeAccess, VolumeDefinition, VolumeShell } from '../../platform/volumes.ts';
import { quoteBytes, runOrThrow } from './mirror.ts';
import type { Origin } from './origin.ts';
import { chooseShell } from './tools.ts';

/** Where a source's files are. Of a folder, `only` takes just the entries with these names. */
type Location =
  | { readonly volume: VolumeDefinition }
  | { readonly folder: string; readonly only?: readonly string[] }
  /** A folder in no volume. With `isMemory`, the file through which the memory of a server that saves nothing passes. */
  | (ContainerPath & { readonly isMemory?: true });

/** What a snapshot holds of one place. Stored, so a field must keep its name. */
export type Source = Location & {
  /** Its name for the user, by which two snapshots match it. Without one of its own, it has its place's: `/data of cache`. */
  readonly name: string;
  /** The services that can write to it. */
  readonly services: readonly string[];
  /** The server that keeps its data here, and the release of its image. Schema 1 has only major versions. */
  readonly server?: ServerIdentity | undefined;
};

export type ServerIdentity = {
  readonly service: string;
  readonly versions: readonly string[];
  readonly product?: string | undefined;
  /** The folder or file in its mount that its settings make it load, if they are certain. */
  readonly lookup?: string | undefined;
};

export const isMemory = (source: Source): source is Source & ContainerPath => 'isMemory' in source;

export const onlyOf = (source: Source): readonly string[] | undefined => ('only' in source ? source.only : undefined);

/** The last four hold only the servers whose data was at risk. */
export type SnapshotKind =
  'manual' | 'before-restore' | 'before-start' | 'before-load' | 'before-import' | 'before-down';

export type SavedSnapshot = {
  /** Schema 1 has no `origin`, and only whole volumes and folders. */
  readonly schema: 1 | 2;
  readonly id: string;
  readonly name: string;
  readonly kind: SnapshotKind;
  /** In epoch ms. */
  readonly createdAt: number;
  readonly branch: string | null;
  readonly origin?: Origin | undefined;
  /** The sum of its files' sizes, including those that it shares. */
  readonly size: number;
  readonly sources: readonly Source[];
  /** The names of the volumes and folders that existed, and were left out. */
  readonly omitted: readonly string[];
  /** The members that led their clusters. */
  readonly leaders: readonly string[];
};

export type Store = {
  readonly shell: VolumeShell;
  readonly platform: Platform;
  readonly project: string;
  /** Whether the shell can mirror extended attributes. */
  readonly keepsAttributes: boolean;
  /** Newest first. */
  readonly snapshots: readonly SavedSnapshot[];
  readonly base: SavedSnapshot | undefined;
  /** Set if a restore has not finished. */
  readonly undo: SavedSnapshot | undefined;
};

export type StoreRequest = {
  readonly platform: Platform;
  readonly project: string;
  /** The images that may have a shell, in order of preference. */
  readonly images: readonly string[];
  readonly sources: readonly Source[];
  /** It only looks, and so needs no lock. */
  readonly isReadOnly?: true;
  /** The snapshot whose files will be copied to the sources. */
  readonly restored?: SavedSnapshot;
  readonly signal: AbortSignal;
};

const root = '/paws-top';
export const newFolder = `${root}/store/new`;
const oldFolder = `${root}/store/old`;
const cleanupScript = `rm -rf ${newFolder} ${oldFolder} ${root}/store/stage`;

/** It lacks the project's label, so neither `down --volumes` nor Compose removes it. */
export const storeVolumeOf = (project: string): string => `paws-top-snapshots-${project}`;
export const keyOf = ({ name }: Source): string => createHash('sha256').update(name).digest('hex').slice(0, 16);
export const stageOf = (source: Source): string => `${root}/store/stage/${keyOf(source)}`;

/** Returns the folder of the shell that shows the source. */
export function liveFolderOf(source: Source): string {
  if (!('container' in source)) return `${root}/live/${keyOf(source)}`;
  return `${stageOf(source)}/live`;
}

export const folderOf = ({ id }: Pick<SavedSnapshot, 'id'>): string => `${root}/store/saved/${id}`;
export const createSnapshotId = (): string => `${Date.now()}-${randomBytes(4).toString('hex')}`;

/** @throws StackError `precondition` on a platform other than a single engine */
export async function openVolumes(platform: Platform): Promise<VolumeAccess> {
  if (platform.openVolumes !== undefined) return platform.openVolumes();
  const message = 'snapshots need a Compose project on a single Docker or Podman engine; use `paws-top backup` instead';
  throw new StackError('precondition.unsupported', message);
}

export const hasStore = async (platform: Platform, project: string): Promise<boolean> =>
  ((await (await platform.openVolumes?.())?.list()) ?? []).some(({ name }) => name === storeVolumeOf(project));

/** Runs `use` with the store, which is created if it is missing. @throws StackError */
export async function withStore<T>(request: StoreRequest, use: (store: Store) => Promise<T>): Promise<T> {
  const { platform, project, isReadOnly } = request;
  const { shell, keepsAttributes } = await openShell(request);
  try {
    // What an interrupted save or deletion has left is removed before any space is needed.
    if (!isReadOnly) await runOrThrow(shell, cleanupScript);
    return await use({ ...(await readStore(shell)), shell, platform, project, keepsAttributes });
  } finally {
    await shell.close();
  }
}

async function openShell({ platform, project, images, sources, isReadOnly, restored, signal }: StoreRequest) {
  const volumes = await openVolumes(platform);
  const store = storeVolumeOf(project);
  const mounted = sources.filter((source) => 'volume' in source || 'folder' in source);
  const mounts: readonly ShellMount[] = [
    { target: `${root}/store`, volume: { name: store, driver: 'local', options: {}, labels: {} } },
    ...mounted.map((source) => ({ ...source, target: liveFolderOf(source) })),
  ];
  const name = isReadOnly ? `${store}-${createSnapshotId()}` : store;
  const cleanup = isReadOnly ? ':' : cleanupScript;
  const saved = restored?.sources.map((source) => ({ source, path: `${folderOf(restored)}/${keyOf(source)}` })) ?? [];
  const copied = [...mounted.map((source) => ({ source, path: liveFolderOf(source) })), ...saved].map(
    ({ source, path }) => ({
      name: source.name,
      path,
      only: onlyOf(source),
      isServerData: source.server !== undefined,
    }),
  );
  return chooseShell(project, images, copied, (image) => volumes.openShell({ name, image, mounts, cleanup, signal }));
}

async function readStore(shell: VolumeShell): Promise<Pick<Store, 'snapshots' | 'base' | 'undo'>> {
  const script = `cd ${root}/store; for f in base restoring saved/*/snapshot.json; do [ ! -e "$f" ] || cat "$f" || exit; echo; done`;
  const output = Buffer.from(await runOrThrow(shell, script), 'latin1').toString();
  const [baseId, undoId, ...lines] = output.split('\n');
  // A power cut can leave the newest file empty.
  const all = lines.filter((line) => line.endsWith('}')).map((line): SavedSnapshot => JSON.parse(line));
  if (all.some(({ schema }) => schema > 2))
    throw new StackError('precondition.unsupported', 'a newer paws-top has saved a snapshot here; use that version');

  const snapshots = all.toSorted((a, b) => b.createdAt - a.createdAt);
  const find = (wanted: string | undefined) => snapshots.find(({ id }) => id === wanted);
  return { snapshots, base: find(baseId) ?? snapshots[0], undo: find(undoId) };
}

/** Turns `newFolder` into a snapshot. */
export async function commitSnapshot({ shell, platform, project }: Store, snapshot: SavedSnapshot): Promise<void> {
  await (await openVolumes(platform)).protect(storeVolumeOf(project));
  const json = quoteBytes(Buffer.from(JSON.stringify(snapshot)).toString('latin1'));
  const script = `set -e; printf %s ${json} >${newFolder}/snapshot.json; mkdir -p ${root}/store/saved`;
  await runOrThrow(shell, `${script}; mv ${newFolder} ${folderOf(snapshot)}`);
  await setBase(shell, snapshot);
}

/** It only saves time and space, so a failure is ignored. */
export async function setBase(shell: VolumeShell, { id }: SavedSnapshot): Promise<void> {
  await shell.run(`printf ${id} >${root}/store/base`);
}

export async function setUndo(shell: VolumeShell, undo: SavedSnapshot | null): Promise<void> {
  const path = `${root}/store/restoring`;
  await runOrThrow(shell, undo === null ? `rm -f ${path}` : `printf ${undo.id} >${path}`);
}

export async function deleteSnapshots(shell: VolumeShell, snapshots: readonly SavedSnapshot[]): Promise<void> {
  for (const snapshot of snapshots)
    await runOrThrow(shell, `mv ${folderOf(snapshot)} ${oldFolder} && rm -rf ${oldFolder}`);
}

/** Returns the bytes on disk: of all snapshots, and those that the deletion of `some` would free. */
export async function measureDiskUse(
  { shell, snapshots }: Store,
  some: readonly SavedSnapshot[],
): Promise<{ readonly total: number; readonly freed: number }> {
  if (snapshots.length === 0) return { total: 0, freed: 0 };
  const others = snapshots.filter((snapshot) => !some.includes(snapshot));
  // `du` counts a shared file for the first folder that has it (POSIX, du). It fails if one is deleted meanwhile.
  const { output } = await shell.run(`du -sk ${[...others, ...some].map(folderOf).join(' ')}`);
  const sum = (lines: readonly string[]): number =>
    lines.reduce((bytes, line) => bytes + (Number.parseInt(line, 10) || 0) * 1_024, 0);
  const lines = output.trim().split('\n');
  return { total: sum(lines), freed: sum(lines.slice(others.length)) };
}

/** Returns the free bytes on the store's disk, and the bytes of the mounted sources. */
export async function measureRoom({ shell }: Store): Promise<{ readonly free: number; readonly needed: number }> {
  const { output } = await shell.run(`stat -f -c '%a %S' ${root}/store; du -sk ${root}/live`);
  const [blocks = 0, blockBytes = 0, kilobytes = 0] = output.match(/\d+/g)?.map(Number) ?? [];
  return { free: blocks * blockBytes, needed: kilobytes * 1_024 };
}
