/** The file names that the screen offers for a backup and a restore, in the current folder. */
import { globSync } from 'node:fs';

const toPrefix = (stack: string): string => stack.replaceAll(/[^\w-]/g, '-');

/** Returns a name such as `shop-2026-03-01-140509.sql.gz`, so that the names sort by their local time. */
export function suggestBackupName(stack: string): string {
  const now = new Date();
  const local = new Date(now.getTime() - now.getTimezoneOffset() * 60_000).toISOString();
  return `${toPrefix(stack)}-${local.slice(0, 10)}-${local.slice(11, 19).replaceAll(':', '')}.sql.gz`;
}

/** Returns the stack's newest backup, or ''. Only suggested names count, because any other file may be another stack's. */
export const findNewestBackup = (stack: string): string =>
  globSync(`${toPrefix(stack)}-????-??-??-??????.sql.gz`, { cwd: process.cwd() })
    .toSorted()
    .at(-1) ?? '';
