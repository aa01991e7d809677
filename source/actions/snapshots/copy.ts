/** Copies a project's volumes and folders into a snapshot, and back. It neither pauses nor stops anything. */
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { VolumeShell } from '../../platform/volumes.ts';
import {
  areEqual,
  createCopyError,
  type Folder,
  findMismatch,
  findUnchanged,
  flushLargeFiles,
  formatListScript,
  formatMirrorScript,
  isDiskFull,
  type Listing,
  listFolder,
  parseListing,
  quoteBytes,
  runOrThrow,
  sumSizes,
} from './mirror.ts';
import { folderOf, keyOf, liveFolderOf, newFolder, type SavedSnapshot, type Source, type Store } from './store.ts';

/**
 * `ahead` copies while the files may change, and so tolerates errors. `check` copies nothing. `final` expects that nothing
 * writes.
 */
type Pass = 'ahead' | 'check' | 'final';

/** A snapshot in the making. It begins as hard links to the files of the last one, and each pass brings it up to date. */
export type Draft = {
  /** Returns whether the draft was equal to the live files already. @throws StackError */
  update(pass: Pass): Promise<boolean>;
  /** Returns what `SavedSnapshot` says about the files, as the last pass has listed them. */
  describe(): Promise<Pick<SavedSnapshot, 'size' | 'sources'>>;
};

const emptyListing: Listing = { listedAt: 0, entries: new Map() };

export async function beginDraft({ shell, base }: Store, sources: readonly Source[]): Promise<Draft> {
  const origins = new Map<Source, Listing>();
  for (const source of sources) {
    const earlier = base?.sources.some(({ name }) => name === source.name)
      ? `${folderOf(base)}/${keyOf(source)}`
      : null;
    const draft = `${newFolder}/${keyOf(source)}`;
    // Each pass lists the draft, so it also repairs whatever is missing from an earlier snapshot.
    const link = earlier === null ? '' : `cp -al ${earlier} ${draft}; cat ${earlier}.list;`;
    origins.set(source, parseListing(await runOrThrow(shell, `mkdir -p ${newFolder}; ${link} mkdir -p ${draft}`)));
  }

  async function updateSource(source: Source, pass: Pass): Promise<boolean> {
    const path = `${newFolder}/${keyOf(source)}`;
    const list = `(${formatListScript(liveFolderOf(source))}) >${path}.list; code=$?; cat ${path}.list && exit $code`;
    const listed = await shell.run(list);
    if (listed.exitCode !== 0 && (pass === 'final' || isDiskFull(listed.errors))) throw createCopyError(listed.errors);

    const live = { path: liveFolderOf(source), listing: parseListing(listed.output) };
    await flushLargeFiles(shell, live);
    const saved = await listFolder(shell, path);
    const unchanged = await findUnchanged(shell, { live, saved, origin: origins.get(source) ?? emptyListing });
    const isEqual = listed.exitCode === 0 && areEqual(live.listing, saved.listing, unchanged);
    if (pass === 'check' && !isEqual) return false;

    const copied = isEqual ? null : await shell.run(formatMirrorScript(live, saved, unchanged));
    if (copied?.exitCode && (pass === 'final' || isDiskFull(copied.errors))) throw createCopyError(copied.errors);
    origins.set(source, live.listing);
    return isEqual;
  }

  return {
    async update(pass) {
      let isEqual = true;
      for (const source of sources) {
        if (!(await updateSource(source, pass))) isEqual = false;
        if (pass === 'check' && !isEqual) break;
      }
      return isEqual;
    },
    async describe() {
      const described: Source[] = [];
      for (const [source, listing] of origins) described.push(await addDataVersion(shell, source, listing));
      return { sources: described, size: [...origins.values()].reduce((sum, listing) => sum + sumSizes(listing), 0) };
    },
  };
}

/**
 * PostgreSQL's files name the version that has made them, which need not be the image's any more (PostgreSQL manual,
 * "Database File Layout"). After an upgrade, a volume may have a directory for each version.
 */
async function addDataVersion(shell: VolumeShell, source: Source, { entries }: Listing): Promise<Source> {
  const files = [...entries.keys()]
    .filter((path) => path.endsWith('/global/pg_control'))
    .map((path) => quoteBytes(path.replace(/global\/pg_control$/, 'PG_VERSION')));
  if (source.server === undefined || files.length === 0) return source;
  const { output } = await shell.run(`cd ${newFolder}/${keyOf(source)} && cat ${files.join(' ')}`);
  const version = Math.max(...output.split('\n').map((line) => Number.parseInt(line, 10) || 0));
  return version === 0
    ? source
    : { ...source, server: { ...source.server, versions: [String(version), ...source.server.versions] } };
}

/** One source of a snapshot. Without `saved`, the source did not exist then, and is emptied. */
export type SavedFolder = { readonly source: Source; readonly saved: Folder | null; readonly origin: Listing };

/** Lists what a restore writes to each of these sources. @throws StackError if the snapshot has lost files */
export async function openSnapshot(
  shell: VolumeShell,
  snapshot: SavedSnapshot,
  sources: readonly Source[],
): Promise<readonly SavedFolder[]> {
  const folders: SavedFolder[] = [];
  for (const source of sources) {
    if (!snapshot.sources.some(({ name }) => name === source.name)) {
      folders.push({ source, saved: null, origin: emptyListing });
      continue;
    }
    const saved = await listFolder(shell, `${folderOf(snapshot)}/${keyOf(source)}`);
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

/** Makes the sources equal to their saved folders, from any state, and verifies that. @throws StackError */
export async function writeBack(shell: VolumeShell, folders: readonly SavedFolder[]): Promise<void> {
  for (const { source, saved, origin } of folders) {
    const path = liveFolderOf(source);
    if (saved === null) {
      await runOrThrow(shell, `find ${path} -mindepth 1 -maxdepth 1 -exec rm -rf {} +`);
      continue;
    }

    const live = await listFolder(shell, path);
    const unchanged = await findUnchanged(shell, { live, saved, origin });
    if (areEqual(live.listing, saved.listing, unchanged)) continue;
    await runOrThrow(shell, formatMirrorScript(saved, live, unchanged));
    const { listing } = await listFolder(shell, path);
    const sizesDiffer = sumSizes(listing) !== sumSizes(saved.listing);
    if (sizesDiffer || listing.entries.size !== saved.listing.entries.size)
      throw createCopyError(`${source.name} differs from the snapshot afterwards; does another program write to it?`);
  }
}
