/** Compares paths of the host, which the engine, Compose and the user may each spell in their own way. */
import { createHash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

/** Removes the folder at which Docker Desktop's machine sees a Mac's files, or a drive of Windows. */
export const toHostPath = (reported: string): string =>
  reported.replace(/^\/host_mnt(?=\/)/, '').replace(/^\/run\/desktop\/mnt\/host(?=\/[a-z](\/|$))/, '/mnt');

/** In WSL, Docker Desktop reports a hash in place of a bind mount's source (docker/for-win#4812). */
export const isOpaquePath = (path: string): boolean => toHostPath(path).startsWith('/run/desktop/');

/** Whether both are known to be one file or folder. If one of them is opaque, false only means "cannot tell". */
export function isSamePath(a: string | undefined, b: string): boolean {
  if (a === undefined) return false;
  return a === b || isHashOf(a, b) || isHashOf(b, a) || toRealPath(a) === toRealPath(b);
}

/** The hash is not documented, so only a match proves anything. */
function isHashOf(reported: string, path: string): boolean {
  if (!isOpaquePath(reported)) return false;
  const spellings = [resolve(path), toRealPath(path)];
  return spellings.some((spelling) => createHash('sha256').update(spelling).digest('hex') === basename(reported));
}

/** Only the native function corrects letter case (nodejs.org/api/fs.html). The end of the path need not exist. */
function toRealPath(path: string): string {
  const absolute = resolve(toHostPath(path));
  try {
    return realpathSync.native(absolute);
  } catch {
    const parent = dirname(absolute);
    return parent === absolute ? absolute : join(toRealPath(parent), basename(absolute));
  }
}
