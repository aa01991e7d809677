/**
 * Describes one execution of an SQL statement for a rehearsal: its text without values, its role in a transaction, and
 * its changes.
 */
import type { StatementEffect } from '../../contract/relay/effects.ts';
import { maxStatementLength } from '../../contract/relay/messages.ts';
import type { RelayTarget } from '../../contract/relay/types.ts';
import { createChange, readChanges } from './changes.ts';
import { readParameters } from './parameters.ts';
import { toSqlShape } from './shape.ts';
import { isSyntax, parseCommands, type Terms } from './sql-terms.ts';
import { readRequestType } from './wire.ts';

/**
 * Lists the names that may stand before a bracket without changing a table: keywords and harmless functions. Only a
 * volatile function can change a table (PostgreSQL manual, "Function Volatility Categories"). Of those written in C, as
 * the server's and pgcrypto's are, few do. A function that is created after this query counts as one that may write.
 */
export const harmlessNamesSql = `select proname::text as name
from pg_catalog.pg_proc p join pg_catalog.pg_language l on l.oid = prolang
where proname !~ '^(lo_|lowrite|dblink)'
group by proname having bool_and(provolatile <> 'v' or lanname in ('internal', 'c'))
union select word from pg_catalog.pg_get_keywords()`;

const maxCachedStatements = 200;
const maxInserts = 2_000;

function findRole(commands: readonly Terms[]): StatementEffect['role'] {
  const [first, second] = commands.at(-1) ?? [];
  if (isSyntax(first, 'prepare') && isSyntax(second, 'transaction')) return 'prepare';
  if (isSyntax(first, 'commit', 'rollback') && isSyntax(second, 'prepared')) return 'resolve';
  if (isSyntax(first, 'commit', 'end', 'rollback', 'abort') && !isSyntax(second, 'to')) return 'end';
  return commands.length === 1 && isSyntax(first, 'begin', 'start') ? 'begin' : 'read';
}

/** Shortens a long SELECT list to `…`, because an ORM's columns would push the table's name out of sight. */
const summarize = (text: string): string => text.replace(/^(select) (?:(?! from ).){24,}? (from) /i, '$1 … $2 ');

function parseStatement(sql: string) {
  const { text } = toSqlShape(sql);
  // `toSqlShape` would take the minus of `n-1` for the value's sign, and drop it from the summary.
  const spaced = sql.replace(/(?<=[\w")])-(?=[\d$])/g, ' - ');
  const summary = summarize(spaced === sql ? text : toSqlShape(spaced).text);
  const commands = parseCommands(sql);
  const isTruncated = Buffer.byteLength(sql) >= maxStatementLength;
  // The rest of a long INSERT or SELECT is usually a list, but that of another statement may do anything.
  const canIgnoreRest = commands.length === 1 && isSyntax(commands[0]?.[0], 'insert', 'select', 'delete');
  return { text, summary, commands, role: findRole(commands), hasHiddenEnd: isTruncated && !canIgnoreRest };
}

/**
 * Returns a key that is equal for INSERTs that differ only in the order of their columns or the number of their rows,
 * as the calls of Prisma's createMany do. Returns null for any other statement.
 */
function identifyInsert(text: string): string | null {
  const [, start, columns = '', rest = ''] = /^(insert into [^(]+)\(([^()]+)\) ?values ?(.*)/i.exec(text) ?? [];
  if (start === undefined) return null;
  const names = columns.split(',').map((name) => name.trim());
  return [start, ...names.sort(), rest.replace(/^(?:[(), ?]|default)+/i, '')].join();
}

export function createSqlDescriber(harmlessNames: ReadonlySet<string>): RelayTarget['describe'] {
  const cache = new Map<string, ReturnType<typeof parseStatement>>();
  const isHarmless = (name: string): boolean => harmlessNames.has(name);

  const firstInserts = new Map<string, Pick<StatementEffect, 'text' | 'summary'>>();

  /** Trial ids are derived from the text, so all INSERTs with one key get the text of the first one that was seen. */
  function parse(sql: string): ReturnType<typeof parseStatement> {
    const parsed = parseStatement(sql);
    const identity = identifyInsert(parsed.text);
    if (identity === null) return parsed;
    const first = firstInserts.get(identity) ?? { text: parsed.text, summary: parsed.summary };
    if (firstInserts.size < maxInserts) firstInserts.set(identity, first);
    return { ...parsed, ...first };
  }

  return (sql, bytes) => {
    const parsed = cache.get(sql) ?? parse(sql);
    if (cache.size >= maxCachedStatements) cache.clear();
    cache.set(sql, parsed);

    const parameters = readRequestType(bytes) === 'Bind' ? readParameters(bytes) : [];
    const commands = parsed.commands.map((terms) => [...readChanges(terms, { parameters, isHarmless })]);
    if (parsed.hasHiddenEnd) commands.at(-1)?.push(createChange('opaque', 'execute', '(a long statement)'));
    const isWrite = parsed.role !== 'prepare' && commands.some((changes) => changes.length > 0);
    return { role: isWrite ? 'write' : parsed.role, text: parsed.text, summary: parsed.summary, commands };
  };
}
