import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createDumpSplitter } from '../../../../source/systems/postgres/backup/dump-lines.ts';
import { DumpScanner, type DumpSummary } from '../../../../source/systems/postgres/backup/dump-summary.ts';
import { StatementReader } from '../../../../source/systems/postgres/backup/statement-reader.ts';
import { databaseDump, sampleDump } from '../../../actions/sample-dump.ts';

function scan(text: string): DumpSummary {
  const scanner = new DumpScanner();
  scanner.push(Buffer.from(text));
  scanner.end();
  return scanner.summary();
}

const table = 'CREATE TABLE public.t (id integer);';
const inDatabase = (sql: string): string => databaseDump(`${table}\n${sql}`);
const amongRoles = (sql: string): string => sampleDump().replace('-- Databases', () => sql);
const gap = fc.constantFrom(' ', '\n', '\t', '\n\n  ', "/* don't; */", ' /* a /* b */\n" */ ', " -- it's;\n");

test.each([
  ['GRANT pg_read_all_data , pg_write_all_data TO app', 'GRANT'],
  ['grant "on" to app with admin option', 'GRANT'],
  ['REVOKE ADMIN OPTION FOR a FROM b', 'REVOKE'],
  ['GRANT CONNECT ON DATABASE paws , live TO app', 'GRANT ON DATABASE'],
  ['GRANT CREATE ON TABLESPACE fast TO app', 'GRANT ON TABLESPACE'],
  ['GRANT SET ON PARAMETER log_statement TO app', 'GRANT ON PARAMETER'],
  ['ALTER ROLE ALL SET work_mem = 100', 'ALTER ROLE'],
  ['alter user app superuser', 'ALTER USER'],
  ['CREATE USER mapping', 'CREATE USER'],
  ['ALTER DATABASE paws rename TO other', 'ALTER DATABASE'],
  ['ALTER SYSTEM RESET ALL', 'ALTER SYSTEM'],
  ['DROP OWNED BY app', 'DROP OWNED'],
  ["COMMENT ON ROLE app IS 'x'", 'COMMENT ON ROLE'],
  ["SECURITY LABEL FOR anon ON ROLE app IS 'MASKED'", 'SECURITY LABEL ON ROLE'],
  ["PREPARE TRANSACTION 'x'", 'PREPARE TRANSACTION'],
  ["COPY t TO '/srv/t.csv'", 'COPY TO'],
  ["COPY t FROM PROGRAM 'date'", 'COPY FROM PROGRAM'],
  ["CREATE SUBSCRIPTION s CONNECTION 'x' PUBLICATION p", 'CREATE SUBSCRIPTION'],
  ['ALTER SUBSCRIPTION s ENABLE', 'ALTER SUBSCRIPTION ENABLE'],
  ['DO $$ BEGIN IF true THEN CREATE ROLE app ; END IF ; END $$', 'CREATE ROLE'],
])('%s is refused, however it is laid out', async (sql, command) => {
  const before = fc.constantFrom(
    '',
    '  ',
    "SELECT 'C:\\'; ",
    "SELECT E'\\''; ",
    '/* x */',
    "INSERT INTO t VALUES (';');",
  );
  const after = fc.constantFrom(';', ';\n', '; SELECT 1;\n', '\n;', '', '\n');
  const footer = '--\n-- PostgreSQL database cluster dump complete';
  const dump = fc.constantFrom(sampleDump().replace(footer, '@\n$&'), `${inDatabase('')}@`);
  await fc.assert(
    fc.property(
      dump,
      before,
      fc.iterator(gap, { minLength: Number.POSITIVE_INFINITY }),
      after,
      (text, start, gaps, end) => {
        const statement = start + sql.replaceAll(' ', () => gaps.next().value ?? ' ') + end;
        expect(scan(text.replace('@', () => statement)).problem).toContain(`"${command}"`);
      },
    ),
  );
});

test("a statement that shares its line with the first database's creation is refused", () => {
  const dump = sampleDump().replace('\\connect template1', 'CREATE DATABASE first WITH OWNER a; GRANT a TO b;');
  expect(scan(dump).problem).toContain('"GRANT"');
});

test.each([
  "/* don't */",
  "/* one\n/* two */ don't\n\\connect live\nDROP ROLE app; */",
  "SELECT E'don\\'t; DROP ROLE app;', E'a''\\'', 'C:\\', '; DROP ROLE app;', '/*';",
  'GRANT SELECT (a, b)\n  ON public.t\n  TO app;',
  'GRANT SELECT ON database TO app; GRANT SELECT ON parameter.t TO app;',
  'ALTER DEFAULT PRIVILEGES FOR ROLE app\nGRANT SELECT ON TABLES TO app;',
  'ALTER TABLE public.t\n  ALTER role SET NOT NULL,\n  DROP system;',
  'CREATE USER MAPPING FOR app SERVER far;',
  "COMMENT ON DATABASE shop IS 'one,\nDROP ROLE app;';",
  'ALTER ROLE app IN DATABASE shop SET search_path TO a, b;',
  "CREATE SUBSCRIPTION s CONNECTION 'x' PUBLICATION p WITH (connect = false, slot_name = 's');",
  "DO $$ BEGIN RAISE NOTICE 'DROP ROLE app'; GRANT SELECT ON t TO app; END $$;",
  'CREATE FUNCTION public.f() RETURNS integer\nBEGIN ATOMIC\n SELECT 1;\nEND;',
])('%j is accepted', (sql) => {
  expect(scan(inDatabase(sql)).problem).toBeNull();
});

test('the statements among the roles are recorded whole', () => {
  const { globals, problem } = scan(
    amongRoles("SET a = 1; /* don't */ GRANT a\n  TO b; -- why\nCREATE ROLE c; -- new"),
  );
  expect(problem).toBeNull();
  expect(globals.slice(-3)).toEqual(['SET a = 1;', 'GRANT a\n  TO b;', 'CREATE ROLE c;']);
});

test.each([
  ['GRANT paws TO postgres; commit;', /COMMIT/],
  ['GRANT paws TO postgres', /semicolon/],
])('%j among the roles is refused', (sql, cause) => {
  expect(scan(amongRoles(sql)).problem).toMatch(cause);
});

test('statements are found again in any layout', async () => {
  const value = fc.constantFrom(
    "'a;\n'",
    "'\\'",
    "E'\\';'",
    "e'''\\''",
    '$x$;$$\n$x$',
    '";--"',
    'a$b$',
    "type'\\'",
    '1',
  );
  const statement = fc.array(fc.tuple(gap, value)).map((parts) => `SELECT${parts.flat().join('')};`);
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.oneof(gap, fc.constant('')), statement)), (parts) => {
      const reader = new StatementReader();
      const pieces = [...createDumpSplitter().push(Buffer.from(`${parts.flat().join('')}\n`))];
      const found = pieces.flatMap((piece) => (piece.kind === 'line' ? reader.push(piece.text) : []));
      const withoutEmptyLines = (text: string): string => text.replace(/\n+/g, '\n');
      expect(found.map(withoutEmptyLines)).toEqual(parts.map(([, text]) => withoutEmptyLines(text)));
    }),
  );
});
