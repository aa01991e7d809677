import { redactSql } from './sql.ts';

/** Matches where SQL begins in a log line: after a label such as `STATEMENT:`, or at a password clause. */
const sqlStart =
  /\b(?:STATEMENT|QUERY|statement|[Pp]arameters|execute \S{1,70}|was running|Process \d{1,10}): |\b(?=(?:password|PASSWORD) +(?:[Ee]?'|\$\w{0,63}\$))/;

/** Redacts the SQL in a server log line. The statement may continue on the next line, so it is treated as truncated. */
export function redactLoggedSql(line: string): string {
  const found = sqlStart.exec(line);
  if (found === null) return line;
  const start = found.index + found[0].length;
  return line.slice(0, start) + redactSql(line.slice(start), true);
}
