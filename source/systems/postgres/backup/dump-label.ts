/**
 * A backup of one database is a plain file of pg_dump --create, with a comment at its end that names the database. The comment
 * lets a restore do without --database, and tells it that the file has all of the database's properties.
 */
import { invalidDumpError } from './dump-lines.ts';

export type DumpLabel = {
  readonly database: string;
  /** Percent-encoded. */
  readonly project: string;
};

const labelPattern = /^-- paws-top backup, version 1: the database (\S+) in (\S*)$/;

export const formatLabel = (database: string, project: string): string =>
  `-- paws-top backup, version 1: the database ${encodeURIComponent(database)} in ${encodeURIComponent(project)}\n`;

/** Returns null for any other comment. @throws StackError `garbage` */
export function parseLabel(comment: string): DumpLabel | null {
  const [, database, project] = labelPattern.exec(comment) ?? [];
  if (database === undefined || project === undefined) return null;
  try {
    return { database: decodeURIComponent(database), project };
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
    throw invalidDumpError('has a damaged comment "-- paws-top backup"; remove that line, and give --database');
  }
}
