/** Copies a project's sources into a snapshot, and back. It neither pauses nor stops anything. */
import { posix } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { requireCapability } from '../../platform/platform.ts';
import type { ContainerPath, ScriptResult, VolumeShell } from '../../platform/volumes.ts';
import { formatFolderAttributesScript, hasChangedFolder } from './attributes.ts';
import {
  areEqual,
  createCopyError,
  emptyListing,
  type Folder,
  findMismatch,
  findShared,
  findUnchanged,
  flushLargeFiles,
  formatListScript,
  formatMirrorScript,
  isDiskFull,
  type Listing,
  listFolder,
  parseListing,
  quoteText,
  runOrThrow,
  sumSizes,
} from './mirror.ts';
import {
  folderOf,
  isMemory,
  keyOf,
  liveFolderOf,
  newFolder,
  onlyOf,
  type SavedSnapshot,
  type Source,
  type Store,
  stageOf,
} from './store.ts';

/**
 * `ahead` copies while the files may change, and so tolerates errors. `check` copies nothing. `final` expects that nothing
 * writes.
 */
type Pass = 'ahead' | 'check' | 'final';

/** A snapshot in the making. It begins as hard links to the files of the last one, and each pass brings it up to date. */
export type Draft = {
  /** Returns whether the draft was equal to the live files already. @throws StackError */
  update(pass: Pass): Promise<boolean>;
  /** Each source's files, as the last pass has listed them. */
  readonly listings: ReadonlyMap<Source, Listing>;
};

/** Makes the source's live folder a copy of a container's folder, or of nothing if that is missing. @throws StackError */
async function fetchFolder(shell: VolumeShell, source: Source & ContainerPath): Promise<void> {
  const fetched = `${stageOf(source)}/fetched`;
  await runOrThrow(shell, `rm -rf ${stageOf(source)} && mkdir -p ${fetched}`);
  const move = `mv ${fetched}/${quoteText(posix.basename(source.path))}`;
  await runOrThrow(shell, `${(await shell.fetch(source, fetched)) ? move : 'mkdir'} ${liveFolderOf(source)}`);
}

function assertTolerable({ exitCode, errors }: ScriptResult, pass: Pass): void {
  if (exitCode !== 0 && (pass === 'final' || isDiskFull(errors))) throw createCopyError(errors);
}

/** Lists a source, and stores that beside its draft. The listing is incomplete if files have changed meanwhile. */
async function listLive(shell: VolumeShell, source: Source, pass: Pass) {
  let isFetched = true;
  if ('container' in source && !isMemory(source)) {
    await fetchFolder(shell, source).catch((error: unknown) => {
      if (pass === 'final' || !(error instanceof StackError)) throw error;
      isFetched = false;
    });
  }

  const path = liveFolderOf(source);
  const stored = `${newFolder}/${keyOf(source)}.list`;
  const script = formatListScript(path, onlyOf(source));
  const listed = await shell.run(`(${script}) >${stored}; code=$?; cat ${stored} && exit $code`);
  assertTolerable(listed, pass);
  const live = { path, listing: parseListing(listed.output) };
  if (!('container' in source)) await flushLargeFiles(shell, live);
  return { live, isComplete: isFetched && listed.exitCode === 0 };
}

export async function beginDraft({ shell, base, keepsAttributes }: Store, sources: readonly Source[]): Promise<Draft> {
  const listings = new Map<Source, Listing>();
  for (const source of sources) {
    const earlier = base?.sources.some(({ name }) => name === source.name)
      ? `${folderOf(base)}/${keyOf(source)}`
      : null;
    const draft = `${newFolder}/${keyOf(source)}`;
    // Each pass lists the draft, so it also repairs whatever is missing from an earlier snapshot.
    const link = earlier === null ? '' : `cp -al ${earlier} ${draft}; cat ${earlier}.restored || cat ${earlier}.list;`;
    const folders = isMemory(source) ? `${draft} ${liveFolderOf(source)}` : draft;
    listings.set(source, parseListing(await runOrThrow(shell, `mkdir -p ${newFolder}; ${link} mkdir -p ${folders}`)));
  }

  async function updateSource(source: Source, pass: Pass): Promise<boolean> {
    const path = `${newFolder}/${keyOf(source)}`;
    const only = onlyOf(source);
    const { live, isComplete } = await listLive(shell, source, pass);
    const saved = await listFolder(shell, path, only);
    // A fetched file is always new, so only its content can show that it is unchanged.
    const origin = 'container' in source ? null : (listings.get(source) ?? emptyListing);
    const unchanged = await findUnchanged(shell, { live, saved, origin });
    const isEqual = isComplete && areEqual(live.listing, saved.listing, unchanged);
    if (pass === 'check' && !isEqual) return false;

    if (!isEqual) assertTolerable(await shell.run(formatMirrorScript(live, saved, unchanged)), pass);
    if (keepsAttributes && hasChangedFolder(live.listing, saved.listing, unchanged))
      assertTolerable(await shell.run(formatFolderAttributesScript(live.path, path, only)), pass);
    listings.set(source, live.listing);
    return isEqual;
  }

  return {
    listings,
    async update(pass) {
      let isEqual = true;
      for (const source of sources) {
        if (!(await updateSource(source, pass))) isEqual = false;
        if (pass === 'check' && !isEqual) break;
      }
      return isEqual;
    },
  };
}

/** A live source, and what a snapshot has for it. Without `saved`, the source did not exist then, and is emptied. */
export type Pair = { readonly source: Source; readonly saved: Source | null };
export type SavedFolder = { readonly source: Source; readonly saved: Folder | null; readonly origin: Listing };

/** Lists what a restore writes to each of these sources. @throws StackError if the snapshot has lost files */
export async function openSnapshot(
  shell: VolumeShell,
  snapshot: SavedSnapshot,
  pairs: readonly Pair[],
): Promise<readonly SavedFolder[]> {
  const folders: SavedFolder[] = [];
  for (const { source, saved: stored } of pairs) {
    if (stored === null) {
      folders.push({ source, saved: null, origin: emptyListing });
      continue;
    }
    const saved = await listFolder(shell, `${folderOf(snapshot)}/${keyOf(stored)}`, onlyOf(stored));
    const origin = parseListing(await runOrThrow(shell, `cat ${saved.path}.list`));
    const damaged = origin.entries.size === 0 ? 'its list of files' : findMismatch(origin, saved.listing);
    if (damaged !== undefined) {
      const message = `the snapshot "${snapshot.name}" is damaged (${damaged} in ${source.name}); restore another one`;
      throw new StackError('precondition.damaged-snapshot', sanitizeLine(message));
    }
    folders.push({ source, saved, origin });
  }
  return folders;
}

/** Replaces a folder of a stopped container, and fetches the result. */
async function sendFolder({ shell, platform }: Store, source: Source & ContainerPath, saved: Folder | null) {
  await requireCapability(platform, 'control').emptyFolder(source.container, source.path);
  if (saved !== null && saved.listing.entries.size > 1) {
    const sent = `${stageOf(source)}/${posix.basename(source.path)}`;
    await runOrThrow(
      shell,
      `rm -rf ${stageOf(source)}; mkdir -p ${stageOf(source)}; cp -al ${saved.path} ${quoteText(sent)}`,
    );
    await shell.send(sent, { container: source.container, path: posix.dirname(source.path) });
  }
  await fetchFolder(shell, source);
}

async function mirrorBack(
  { shell, keepsAttributes }: Store,
  { source, saved, origin }: SavedFolder & { readonly saved: Folder },
  present: SavedSnapshot | null,
): Promise<void> {
  const path = liveFolderOf(source);
  const only = onlyOf(source);
  const { listing } = await listFolder(shell, present === null ? path : `${folderOf(present)}/${keyOf(source)}`, only);
  const live = { path, listing };
  const unchanged =
    present === null ? await findUnchanged(shell, { live, saved, origin }) : findShared(listing, saved.listing);
  if (!areEqual(listing, saved.listing, unchanged)) await runOrThrow(shell, formatMirrorScript(saved, live, unchanged));
  if (keepsAttributes) await runOrThrow(shell, formatFolderAttributesScript(saved.path, path, only));
}

/**
 * Makes the sources equal to their saved folders, and verifies that. If a `present` snapshot equals the sources now,
 * the files that it shares with those folders need no copying. Memory is left alone. @throws StackError
 */
export async function writeBack(
  store: Store,
  folders: readonly SavedFolder[],
  present: SavedSnapshot | null,
): Promise<void> {
  const { shell } = store;
  for (const { source, saved, origin } of folders.filter((folder) => !isMemory(folder.source))) {
    const path = liveFolderOf(source);
    const only = onlyOf(source);
    if ('container' in source) await sendFolder(store, source, saved);
    else if (saved === null) await runOrThrow(shell, `find ${path} -mindepth 1 -maxdepth 1 -exec rm -rf {} +`);
    else await mirrorBack(store, { source, saved, origin }, present);
    if (saved === null) continue;

    // The stored listing only lets the next snapshot share these files, so it may fail to be written.
    const listing = parseListing((await shell.run(`(${formatListScript(path, only)}) | tee ${saved.path}.new`)).output);
    if (sumSizes(listing) !== sumSizes(saved.listing) || listing.entries.size !== saved.listing.entries.size)
      throw createCopyError(`${source.name} differs from the snapshot afterwards; does another program write to it?`);
    await shell.run(`mv ${saved.path}.new ${saved.path}.restored`);
  }
}
