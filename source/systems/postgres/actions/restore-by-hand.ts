/** Tells the user how to restore by hand, on a server that paws-top cannot restore because it has no container. */

import { shell } from '../../../base/quoting.ts';
import { quoteIdentifier } from '../../clients/sql-identifier.ts';
import type { RestoreSettings } from '../../contract/actions/operations.ts';
import type { ScannedDump } from '../backup/restore-file.ts';

const manualHint =
  'Do not load the file into a database that has data, which can double its rows. "paws-top help data-safety" has the steps, under "Without containers".';

/**
 * Returns the commands that replace a database with its own single-database backup, and a general hint for any other
 * restore. Such a backup creates the database, so the old one is renamed first. ON_ERROR_STOP ends the load at once if
 * the name is still taken.
 */
export function describeRestoreByHand(
  { path, backedUpDatabase: name }: Pick<ScannedDump, 'path' | 'backedUpDatabase'>,
  { database, isVerifyOnly }: RestoreSettings,
): string {
  if (name === null || isVerifyOnly || (database ?? name) !== name) return manualHint;
  const oldName = `old_${name}`;
  const rename = `ALTER DATABASE ${quoteIdentifier(name)} RENAME TO ${quoteIdentifier(oldName)}`;
  return [
    `To restore it yourself, stop the clients of ${name}. Set ADMIN_URL to the address of another database on that server, with a role that owns ${name} and may create databases. Then run:`,
    shell`  psql -X -d "$ADMIN_URL" -c ${rename} &&`,
    shell`  gzip -dcf ${path} | psql -X -q -v ON_ERROR_STOP=1 -d "$ADMIN_URL"`,
    `The old data stays in ${oldName}. If the load fails, drop the new ${name}, and rename ${oldName} back.`,
  ].join('\n');
}
