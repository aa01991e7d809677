/** Recognises the statements of a dump that reach beyond one database. Patterns follow pg_dumpall.c and pg_dump.c, dumpDatabase. */
import { invalidDump } from './dump-lines.ts';

/** Names have at most 63 bytes, each of which may be a doubled quote. */
const identifier = String.raw`"(?:[^"]|""){1,200}"|[^\s";]{1,200}`;

/** The name that an identifier in a dump stands for. */
function nameOf(word: string): string {
  const text = Buffer.from(word, 'latin1').toString('utf8');
  return text.startsWith('"') ? text.slice(1, -1).replaceAll('""', '"') : text;
}

export const quoteName = (name: string): string => `"${name.replaceAll('"', '""')}"`;
export const quoteText = (text: string): string => `E'${text.replace(/['\\]/g, '$&$&')}'`;

/** The database of a `\connect`; null for other lines. @throws StackError `garbage` for a psql command that pg_dumpall does not write */
export function connectTarget(text: string): string | null {
  if (!text.startsWith('\\') || /^\\(restrict|unrestrict|encoding) \w+$/.test(text)) return null;
  const plain = new RegExp(String.raw`^\\connect (${identifier})$`).exec(text)?.[1];
  if (plain !== undefined) return nameOf(plain);
  // The form for names with special characters (string_utils.c, appendPsqlMetaConnect).
  const quoted = /^\\connect -reuse-previous=on "dbname='(.{1,400})'"$/.exec(text)?.[1];
  if (quoted === undefined) throw invalidDump('has a psql command that pg_dumpall does not write');
  return nameOf(`"${quoted}"`).replace(/\\(.)/g, '$1');
}

const aboutDatabase = new RegExp(
  `^((?:CREATE|ALTER|COMMENT ON|SECURITY LABEL FOR (?:${identifier}) ON|ALTER ROLE (?:${identifier}) IN|(?:GRANT|REVOKE) [A-Z, ]{1,100} ON) DATABASE )(${identifier})(?= )`,
);

export type DatabaseStatement = {
  readonly database: string;
  /** `opens`: takes effect when the database is opened to clients. */
  readonly kind: 'creates' | 'opens' | 'other';
  /** The text before and after the name. */
  readonly before: string;
  readonly after: string;
};

/** A statement that names a database; null for other lines. */
export function databaseStatement(text: string): DatabaseStatement | null {
  const [whole, before, word] = aboutDatabase.exec(text) ?? [];
  if (whole === undefined || before === undefined || word === undefined) return null;
  const after = text.slice(whole.length);
  const opens = before === 'ALTER DATABASE ' && /^ (CONNECTION LIMIT|IS_TEMPLATE) = \S+;$/.test(after);
  const kind = before === 'CREATE DATABASE ' ? 'creates' : opens ? 'opens' : 'other';
  return { database: nameOf(word), kind, before, after };
}

const globalPatterns = {
  createRole: new RegExp(`^CREATE ROLE (${identifier});$`),
  alterRole: new RegExp(`^ALTER ROLE (${identifier}) WITH `),
  grantRole: new RegExp(`^GRANT (${identifier}) TO (${identifier})[ ;]`),
  createTablespace: new RegExp(`^CREATE TABLESPACE (${identifier}) `),
};

/** The names in a statement of that kind; empty for other lines. */
export const namesIn = (kind: keyof typeof globalPatterns, text: string): readonly string[] =>
  globalPatterns[kind].exec(text)?.slice(1).map(nameOf) ?? [];
