/**
 * A project's snapshots are in one volume of the engine, so that they can share files through hard links:
 *
 *     saved/ID/snapshot.json   a `SavedSnapshot`
 *     saved/ID/KEY/            the files of one source
 *     saved/ID/KEY.list        the source's listing from when they were copied
 *     new/, old/               a snapshot that is being written or deleted; one rename moves it into or out of `saved/`
 *     base                     the ID of the snapshot that was last saved or restored
 *     restoring                during a restore, the ID of the snapshot that undoes it
 */
import { createHash, randomBytes } from 'node:crypto';
import { StackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ShellMount, VolumeAccess, VolumeDefinition, VolumeShell } from '../../platform/volumes.ts';
import { quoteBytes, runOrThrow, toolCheck } from './mirror.ts';

/** A volume or a host folder. Stored, so a field must keep its name. */
export type Source = {
  /** Its name for the user, by which two snapshots match it. An anonymous volume has that of its place: `/data of cache`. */
  readonly name: string;
  /** The services that mount it. */
  readonly services: readonly string[];
  /** The server that keeps its data here, with the major versions that its files and its image name. */
  readonly server?: { readonly service: string; readonly versions: readonly string[] } | undefined;
} & ({ readonly volume: VolumeDefinition } | { readonly folder: string });

/** `before-start` holds only one cluster, and `before-load` only single servers. */
export type SnapshotKind = 'manual' | 'before-restore' | 'before-start' | 'before-load';

export type SavedSnapshot = {
  readonly schema: 1;
  readonly id: string;
  readonly name: string;
  readonly kind: SnapshotKind;
  /** In epoch ms. */
  readonly createdAt: number;
  readonly branch: string | null;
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
  /** Null to only read the list, which needs no lock. */
  readonly sources: readonly Source[] | null;
  readonly signal: AbortSignal;
};

const root = '/paws-top';
export const newFolder = `${root}/store/new`;
const oldFolder = `${root}/store/old`;
const keptAutomaticCount = 3;

/** It lacks the project's label, so neither `down --volumes` nor Compose removes it. */
export const storeVolumeOf = (project: string): string => `paws-top-snapshots-${project}`;
export const keyOf = ({ name }: Source): string => createHash('sha256').update(name).digest('hex').slice(0, 16);
export const liveFolderOf = (source: Source): string => `${root}/live/${keyOf(source)}`;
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
  const shell = await openShell(request);
  try {
    // What an interrupted save or deletion has left is removed before any space is needed.
    if (request.sources !== null) await runOrThrow(shell, `rm -rf ${newFolder} ${oldFolder}`);
    return await use(await readStore(shell));
  } finally {
    await shell.close();
  }
}

async function openShell({ platform, project, images, sources, signal }: StoreRequest): Promise<VolumeShell> {
  const volumes = await openVolumes(platform);
  const store = storeVolumeOf(project);
  const mounts: readonly ShellMount[] = [
    { target: `${root}/store`, volume: { name: store, driver: 'local', options: {}, labels: {} } },
    ...(sources ?? []).map((source) => ({ ...source, target: liveFolderOf(source) })),
  ];
  const name = sources === null ? `${store}-${createSnapshotId()}` : store;
  const cleanup = sources === null ? ':' : `rm -rf ${newFolder} ${oldFolder}`;
  for (const image of images) {
    const shell = await volumes.openShell({ name, image, mounts, cleanup, signal });
    const check = await shell?.run(toolCheck).catch(async (error: unknown) => {
      await shell.close();
      throw error;
    });
    if (shell !== null && check?.exitCode === 0) return shell;
    await shell?.close();
  }
  const problem = `snapshots run in one of the images of "${project}", but the engine has none with a shell, cp, find and stat`;
  const advice = images.length === 0 ? 'start the project first' : 'add a service whose image has them, such as alpine';
  throw new StackError('precondition.missing-image', sanitizeLine(`${problem}; ${advice}`));
}

async function readStore(shell: VolumeShell): Promise<Store> {
  const script = `cd ${root}/store; for f in base restoring saved/*/snapshot.json; do [ ! -e "$f" ] || cat "$f" || exit; echo; done`;
  const output = Buffer.from(await runOrThrow(shell, script), 'latin1').toString();
  const [baseId, undoId, ...lines] = output.split('\n');
  // A power cut can leave the newest file empty.
  const all = lines.filter((line) => line.endsWith('}')).map((line): SavedSnapshot => JSON.parse(line));
  if (all.some(({ schema }) => schema !== 1))
    throw new StackError('precondition.unsupported', 'a newer paws-top has saved a snapshot here; use that version');

  const snapshots = all.toSorted((a, b) => b.createdAt - a.createdAt);
  const find = (wanted: string | undefined) => snapshots.find(({ id }) => id === wanted);
  return { shell, snapshots, base: find(baseId) ?? snapshots[0], undo: find(undoId) };
}

/** @throws StackError `usage` */
export function findSnapshot(snapshots: readonly SavedSnapshot[], name: string, project: string): SavedSnapshot {
  const found = snapshots.find((snapshot) => snapshot.name === name);
  if (found !== undefined) return found;
  const names = snapshots.slice(0, 10).map((snapshot) => snapshot.name);
  const known = names.length === 0 ? 'it has none' : `the newest: ${formatFullList(names)}`;
  throw new StackError('usage.unknown-snapshot', sanitizeLine(`"${project}" has no snapshot "${name}"; ${known}`));
}

/** Turns `newFolder` into a snapshot. */
export async function commitSnapshot(shell: VolumeShell, snapshot: SavedSnapshot): Promise<void> {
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

/** Lists the snapshots that a new one displaces: that of the same name, and the oldest automatic ones of its kind. */
export function listDisplaced({ snapshots, undo }: Store, { name, kind }: SavedSnapshot): readonly SavedSnapshot[] {
  const others = snapshots.filter((snapshot) => snapshot !== undo);
  const expired = kind === 'manual' ? [] : others.filter((other) => other.kind === kind).slice(keptAutomaticCount - 1);
  return others.filter((other) => other.name === name || expired.includes(other));
}
