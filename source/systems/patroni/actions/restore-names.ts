import { randomBytes } from 'node:crypto';

export const newRunId = (): string => randomBytes(4).toString('hex');

/**
 * The names of what one restore creates on the server. A database with such a name never holds live data: before the swap it is
 * a partial copy, after the swap it is the replaced one. Dropping all of them is therefore safe at any moment.
 */
export function restoreNames(runId: string) {
  const run = `paws_top_restore_${runId}`;
  return {
    /**
     * The `application_name` of its sessions; the empty database that the swap connects to, since a session cannot rename its
     * own; and the role that has the added roles as members until the swap.
     */
    run,
    staged: (index: number): string => `${run}_new${index}`,
    replaced: (index: number): string => `${run}_old${index}`,
  };
}

/** A regular expression, for JavaScript and PostgreSQL, that matches the names of one restore, or of any. */
export const temporaryPattern = (runId = '[0-9a-f]{8}'): string => `^paws_top_restore_${runId}(_(new|old)[0-9]+)?$`;

export const isTemporaryName = (name: string): boolean => new RegExp(temporaryPattern()).test(name);

/** A database has this setting, with the id of the run, while an in-place restore has not filled it. */
export const incompleteSetting = 'paws_top.incomplete_restore';
