import { randomBytes } from 'node:crypto';

export const newRestoreRunId = (): string => randomBytes(4).toString('hex');

/**
 * Returns the names of one restore's temporary objects. A database with such a name never holds live data: before the
 * swap it is a partial copy, and afterwards it holds the replaced data. It is therefore always safe to drop.
 */
export function temporaryRestoreNames(runId: string) {
  const run = `paws_top_restore_${runId}`;
  return {
    /**
     * Used for three things: the `application_name` of the restore's sessions; the empty database that the swap
     * connects to (a session cannot rename its own database); and the role that groups the added roles until the swap.
     */
    run,
    staged: (index: number): string => `${run}_new${index}`,
    replaced: (index: number): string => `${run}_old${index}`,
  };
}

/** Returns a regex, valid in JavaScript and PostgreSQL, for the temporary names of one restore (default: all restores). */
export const temporaryRestoreNamePattern = (runId = '[0-9a-f]{8}'): string =>
  `^paws_top_restore_${runId}(_(new|old)[0-9]+)?$`;

/** The same names as a pattern of psql, in which `?` and `$` have other meanings (manual, "psql", "Patterns"). */
export const temporaryDatabasePattern = 'paws_top_restore_[0-9a-f]{8}(|_(new|old)[0-9]+)';

export const isTemporaryRestoreName = (name: string): boolean => new RegExp(temporaryRestoreNamePattern()).test(name);

/** Marks a database that an in-place restore has not finished loading. The setting's value is the run id. */
export const incompleteRestoreSetting = 'paws_top.incomplete_restore';
