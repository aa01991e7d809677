/** Gives a statement one text, whether it comes from a sample or from pg_stat_statements. */
import { toSqlShape } from '../relay/shape.ts';

/** Within PostgreSQL's default track_activity_query_size, at which a sample ends. */
const shapeLength = 1_000;

/** Libraries make up a cursor's name, so its query is what identifies it. */
const cursorDeclaration = /^\s*declare\s+(?:"[^"]*"|\S+)\s[a-z\s]*?\bcursor\s[a-z\s]*?\bfor\s/i;

/** pg_stat_statements replaces NULL as any other constant, except where it is a keyword. */
const nullConstant = /(?<!\b(?:is|not) |["$])\bnull\b(?!["$])/gi;

export function toStatementText(sql: string): string {
  const beginning = sql.slice(0, shapeLength);
  const query = beginning.replace(cursorDeclaration, '');
  // PostgreSQL 18 ends a collapsed list with a comment (postgresql.org/docs/18/pgstatstatements.html), which leaves a space.
  const shape = toSqlShape(query).text.replace(/\? ([)\]])/g, '?$1');
  const withoutNulls = shape.replace(nullConstant, '?');
  // A second pass collapses the lists that contained a NULL.
  const text = withoutNulls === shape ? shape : toSqlShape(withoutNulls).text;
  return query === beginning ? text : `DECLARE ? CURSOR FOR ${text}`;
}
