/**
 * Makes one folder equal to another, and copies only what differs. It runs in whichever image the project has, so it uses
 * only the options that GNU's tools and BusyBox share.
 */
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { VolumeShell } from '../../platform/volumes.ts';

/** `mode` includes the type, as in stat(2). Times are in seconds; only GNU's `changedAt` has a fraction. */
type Entry = Readonly<Record<'mode' | 'user' | 'group' | 'size' | 'modifiedAt' | 'changedAt', number>> & {
  readonly inode: string;
};

/** A folder's entries by path, such as `./base/1`, with each folder before its contents. The folder itself is `.`. */
export type Listing = { readonly listedAt: number; readonly entries: ReadonlyMap<string, Entry> };
export type Folder = { readonly path: string; readonly listing: Listing };

export const emptyListing: Listing = { listedAt: 0, entries: new Map() };

/** A file's times prove nothing until they are this old. The coarsest resolution is that of FAT. */
const resolutionSeconds = 2;
/**
 * A write through mmap updates the times only if its page has been flushed since the last one, which Linux does after 35 s
 * (vm.dirty_expire_centisecs, dirty_writeback_centisecs).
 */
const flushSeconds = 60;
/** Larger files are flushed one by one. For smaller ones, that would cost more than a checksum. */
const smallFileBytes = 256 * 1_024;
/** No path contains this, so it ends an entry even if a name contains a line break. */
const entryEnd = '//\n';

const typeOf = ({ mode }: Entry): number => mode & 0o170000;
export const isFolder = (entry: Entry | undefined): boolean => entry !== undefined && typeOf(entry) === 0o040000;
export const isLink = (entry: Entry): boolean => typeOf(entry) === 0o120000;
export const isFile = (entry: Entry): boolean => typeOf(entry) === 0o100000;
const isLarge = (entry: Entry): boolean => isFile(entry) && entry.size > smallFileBytes;
const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));

/** Keeps every byte as it is, which `quoteForShell` does not, because people read its result. */
export const quoteBytes = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`;
/** Like `quoteBytes`, for a name that did not come from the shell. */
export const quoteText = (text: string): string => quoteBytes(Buffer.from(text).toString('latin1'));
/** `printf` is built into the shell, so the number of paths is not limited. */
const forPaths = (paths: readonly string[], command: string): string =>
  paths.length === 0 ? ':' : `printf '%s\\0' ${paths.map(quoteBytes).join(' ')} | xargs -0 ${command}`;

export const isDiskFull = (errors: string): boolean => /No space left|quota exceeded/i.test(errors);

export function createCopyError(errors: string): StackError {
  if (isDiskFull(errors)) {
    const advice = 'free some space, for example with `paws-top snapshot delete NAME`, and try again';
    return new StackError('precondition.disk-full', `the engine's disk is full; ${advice}`);
  }
  return new StackError('rejected.copy-failed', sanitizeLine(`cannot copy the files: ${errors.split('\n').at(-1)}`));
}

/** Returns the script's output. @throws StackError if it fails */
export async function runOrThrow(shell: VolumeShell, script: string): Promise<string> {
  const { exitCode, output, errors } = await shell.run(script);
  if (exitCode !== 0) throw createCopyError(errors);
  return output;
}

/** Runs `find` with this expression in the current folder, or in those of the entries `only` that exist. */
export const formatFind = (expression: string, only?: readonly string[]): string =>
  only === undefined
    ? `find . ${expression}`
    : `for f in ${only.map((name) => quoteText(`./${name}`)).join(' ')}; do [ ! -e "$f" ] || find "$f" ${expression} || exit; done`;

/**
 * The script whose output `parseListing` reads. It fails if a file vanishes meanwhile, but lists the others. With `only`,
 * the folder itself always looks the same, so that nothing changes it.
 */
export function formatListScript(folder: string, only?: readonly string[]): string {
  const top = only === undefined ? ':' : "echo '41ed 0 0 0 0 0 0 .//'";
  return `date +%s// && cd ${folder} && ${top} && ${formatFind("-exec stat -c '%f %u %g %s %Y %.9Z %i %n//' {} +", only)}`;
}

export function parseListing(text: string): Listing {
  const [time = '0', ...lines] = text.split(entryEnd).slice(0, -1);
  const entries = new Map<string, Entry>();
  for (const line of lines) {
    const [mode = '', user, group, size, modifiedAt, changedAt, inode = '', ...name] = line.split(' ');
    entries.set(name.join(' '), {
      mode: Number.parseInt(mode, 16),
      user: Number(user),
      group: Number(group),
      size: Number(size),
      modifiedAt: Number(modifiedAt),
      changedAt: Number(changedAt),
      inode,
    });
  }
  return { listedAt: Number(time), entries };
}

export const listFolder = async (shell: VolumeShell, path: string, only?: readonly string[]): Promise<Folder> => ({
  path,
  listing: parseListing(await runOrThrow(shell, formatListScript(path, only))),
});

export function sumSizes({ entries }: Listing): number {
  let sum = 0;
  for (const entry of entries.values()) if (isFile(entry)) sum += entry.size;
  return sum;
}

/** Whether `cp -a` of one entry could have made the other. BusyBox does not keep the time of a link. */
function looksAlike(a: Entry, b: Entry | undefined): boolean {
  if (a.mode !== b?.mode || a.user !== b.user || a.group !== b.group) return false;
  return !isFile(a) || (a.size === b.size && a.modifiedAt === b.modifiedAt);
}

/** Returns a path whose entry `copy` lacks, or has in another size or age; undefined if there is none. */
export const findMismatch = (original: Listing, copy: Listing): string | undefined =>
  [...original.entries].find(([path, entry]) => isFile(entry) && !looksAlike(entry, copy.entries.get(path)))?.[0];

/** Makes every later write to a large file show in its times. A `sync` that takes no arguments flushes everything. */
export async function flushLargeFiles(shell: VolumeShell, { path, listing }: Folder): Promise<void> {
  const recent = [...listing.entries].filter(
    ([, entry]) => isLarge(entry) && entry.changedAt >= listing.listedAt - flushSeconds,
  );
  const paths = recent.map(([name]) => name);
  // A file may have vanished, so the exit code does not matter.
  if (paths.length > 0) await shell.run(`cd ${path} && ${forPaths(paths, 'sync')}`);
}

/** Unlike the modification time, the change time cannot be set back, and also shows a new extended attribute (inode(7)). */
function judgeChange(path: string, entry: Entry, origin: Listing): 'changed' | 'none' | 'unknown' {
  const earlier = origin.entries.get(path);
  if (earlier?.inode !== entry.inode || earlier.changedAt !== entry.changedAt) return 'changed';
  return entry.changedAt < origin.listedAt - (isLarge(entry) ? resolutionSeconds : flushSeconds) ? 'none' : 'unknown';
}

/**
 * Finds the paths that are the same in a live folder and in its saved copy. `origin` is the live folder's listing from
 * before `flushLargeFiles` and that copy. Only the files whose times prove nothing are read, or without an `origin`, all.
 */
export async function findUnchanged(
  shell: VolumeShell,
  { live, saved, origin }: { readonly live: Folder; readonly saved: Folder; readonly origin: Listing | null },
): Promise<ReadonlySet<string>> {
  const unchanged = new Set<string>();
  const doubtful: Record<'files' | 'links', string[]> = { files: [], links: [] };
  for (const [path, entry] of live.listing.entries) {
    if (!looksAlike(entry, saved.listing.entries.get(path))) continue;
    const change = origin === null ? 'unknown' : judgeChange(path, entry, origin);
    if (change === 'changed') continue;
    // A folder, a socket or a pipe has no content.
    if (change === 'none' || !(isFile(entry) || isLink(entry))) unchanged.add(path);
    else doubtful[isFile(entry) ? 'files' : 'links'].push(path);
  }

  const equalFiles = await selectEqualFiles(shell, live, saved, doubtful.files);
  return unchanged.union(new Set([...equalFiles, ...(await selectEqualLinks(shell, live, saved, doubtful.links))]));
}

/**
 * The pipe lets both folders be read at once. `md5sum` works by lines, so a name with a line break counts as changed, and so
 * does a file that cannot be read.
 */
async function selectEqualFiles(shell: VolumeShell, a: Folder, b: Folder, paths: readonly string[]): Promise<string[]> {
  const plain = paths.filter((path) => !/[\r\n]/.test(path));
  if (plain.length === 0) return [];
  const { output } = await shell.run(`cd ${a.path} && ${forPaths(plain, 'md5sum')} | (cd ${b.path} && md5sum -c)`);
  const lines = new Set(output.split('\n'));
  return plain.filter((path) => lines.has(`${path}: OK`));
}

/** A link that cannot be read counts as changed, so the exit code does not matter. */
async function selectEqualLinks(shell: VolumeShell, a: Folder, b: Folder, paths: readonly string[]): Promise<string[]> {
  if (paths.length === 0) return [];
  const test = `[ "$(readlink "$f")" = "$(readlink ${b.path}/"$f")" ]`;
  const compare = `sh -c 'for f; do ${test} && printf "%s//\\n" "$f"; done' sh`;
  const { output } = await shell.run(`cd ${a.path} && ${forPaths(paths, compare)}`);
  return output.split(entryEnd).slice(0, -1);
}

/** Finds the paths that two saved folders share. Folders cannot be shared, so only their owners and modes count. */
export function findShared(a: Listing, b: Listing): ReadonlySet<string> {
  const shared = new Set<string>();
  for (const [path, entry] of a.entries) {
    const other = b.entries.get(path);
    if (looksAlike(entry, other) && (isFolder(entry) || entry.inode === other?.inode)) shared.add(path);
  }
  return shared;
}

export const areEqual = (a: Listing, b: Listing, unchanged: ReadonlySet<string>): boolean =>
  unchanged.size === a.entries.size && unchanged.size === b.entries.size;

/**
 * Writes the script that makes `to` equal to `from`. A changed file is removed before it is copied, because other
 * snapshots may share it. All removals come first, so the folder never needs more space than before or after.
 */
export function formatMirrorScript(from: Folder, to: Folder, unchanged: ReadonlySet<string>): string {
  const [wanted, present] = [from.listing.entries, to.listing.entries];
  const isSharedFolder = (path: string): boolean => isFolder(wanted.get(path)) && isFolder(present.get(path));
  // Below a folder that is removed or copied as a whole, nothing needs naming.
  const needsWork = (path: string): boolean =>
    !unchanged.has(path) && !isSharedFolder(path) && isSharedFolder(parentOf(path));

  // GNU's cp lets a new folder inherit the set-group-ID bit.
  const passesOnGroup = [...wanted.values(), ...present.values()].some(
    (entry) => isFolder(entry) && (entry.mode & 0o2000) !== 0,
  );
  const mayDiffer = (path: string, { mode }: Entry): boolean =>
    isSharedFolder(path) || (passesOnGroup && (mode & 0o2000) === 0);
  const folderChanges = [...wanted]
    .filter(([path, entry]) => isFolder(entry) && mayDiffer(path, entry) && !looksAlike(entry, present.get(path)))
    .map(([path, { user, group, mode }]) => {
      const folder = quoteBytes(path);
      // GNU's chmod keeps a folder's set-group-ID bit unless the mode has five digits.
      return `chown ${user}:${group} ${folder}; chmod ${(mode & 0o7777).toString(8).padStart(5, '0')} ${folder}`;
    });
  // With `./` before it, GNU's cp would give `to` itself the owner and the mode of `from`.
  const copied = [...wanted.keys()].filter(needsWork).map((path) => path.slice('./'.length));
  return `set -e; cd ${to.path}
    ${forPaths([...present.keys()].filter(needsWork), 'rm -rf')}
    cd ${from.path}
    ${forPaths(copied, `sh -c 'cp -a --parents -- "$@" "$0"' ${to.path}`)}
    cd ${to.path}
    ${folderChanges.join('\n')}`;
}
