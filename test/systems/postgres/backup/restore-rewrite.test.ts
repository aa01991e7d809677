import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DumpScanner } from '../../../../source/systems/postgres/backup/dump-summary.ts';
import { readDumpChunks, restoreVersionProblem } from '../../../../source/systems/postgres/backup/restore-file.ts';
import { DumpRewriter } from '../../../../source/systems/postgres/backup/restore-rewrite.ts';
import { findSelectionProblem, selectFromDump } from '../../../../source/systems/postgres/backup/restore-selection.ts';
import {
  type RestorePlan,
  restoreSetupSql,
  swapDatabasesSql,
} from '../../../../source/systems/postgres/backup/restore-sql.ts';
import { databaseDump, sampleDump } from '../../../actions/sample-dump.ts';
import { createTestFolder } from '../../../helpers/temporary-folder.ts';

function splitIntoChunks(text: string, sizes: readonly number[]): Buffer[] {
  const bytes = Buffer.from(text);
  const pieces: Buffer[] = [];
  for (let at = 0, turn = 0; at < bytes.length; turn++) {
    const size = sizes[turn % sizes.length] ?? 1;
    pieces.push(bytes.subarray(at, at + size));
    at += size;
  }
  return pieces;
}

function edited(text: string, sizes: readonly number[] = [1e9], plan = planFor(sampleDump())): string {
  const editor = new DumpRewriter(plan);
  return Buffer.concat(splitIntoChunks(text, sizes).flatMap((piece) => [...editor.push(piece)])).toString();
}
const facts = (text: string, sizes: readonly number[] = [1e9]) => {
  const dump = new DumpScanner();
  for (const piece of splitIntoChunks(text, sizes)) dump.push(piece);
  dump.end();
  return dump.summary();
};
const server = {
  version: 150_013,
  login: 'postgres',
  properties: [{ name: 'shop', owner: 'paws', connectionLimit: -1, options: '' }],
  catalogGrants: [],
  roles: ['postgres', 'replicator', 'paws'],
  ownRoles: ['postgres', 'replicator'],
  tablespaces: ['pg_default'],
};
const planFor = (text: string, database?: string): RestorePlan => ({
  runId: '0123abcd',
  selection: selectFromDump(facts(text), database, server),
  inPlace: false,
  server,
});

test('summarises a dump correctly for any chunk size', () => {
  const expected = {
    problem: null,
    complete: true,
    databases: [
      { name: 'template1', createOptions: null },
      { name: 'paws', openStatements: [' CONNECTION LIMIT = 7;'] },
      { name: 'postgres', createOptions: null },
    ],
    roles: ['Odd one', 'paws', 'postgres', 'replicator'],
    version: '15.18',
  };
  for (const sizes of [[1], [7, 100], [65_536]]) expect(facts(sampleDump(), sizes)).toMatchObject(expected);
  expect(facts(`\uFEFF${sampleDump()}`)).toMatchObject(expected);
});

test('rejects a dump that is truncated at any position', () => {
  const text = sampleDump();
  const whole = text.trimEnd().length;
  for (let length = 0; length < whole; length++) expect(facts(text.slice(0, length)).problem).not.toBeNull();
  expect(facts(text.slice(0, whole)).problem).toBeNull();
});

test.each([
  ['other SQL', 'select 1;\n', /not a pg_dumpall dump/],
  ['CR', sampleDump().replaceAll('\n', '\r'), /header is missing/],
  ['trailing spaces', sampleDump().replaceAll('\n', ' \n'), /header is missing/],
  ['nothing', '', /empty/],
  ['--clean', sampleDump().replace('-- Roles', 'DROP DATABASE paws;'), /--clean/],
  ['a short \\connect', sampleDump().replace('\\connect paws', '\\c paws'), /psql command/],
  ['an indented \\connect', sampleDump().replace('\\connect paws', ' \\connect paws'), /backslash/],
  ['a database that is not created', sampleDump().replace('\\connect paws', '\\connect other'), /"other"/],
  ['an open quote', sampleDump().replace('CREATE SCHEMA mine', 'CREATE SCHEMA "mine'), /truncated/],
  ['COPY data without a terminator', sampleDump().replace('\\.\n', ''), /truncated/],
])('%s is refused', (_, text, message) => {
  expect(facts(text).problem).toMatch(message);
});

test.each([
  ['\x28\xb5\x2f\xfd', /decompress/],
  ["PGDMP\x01\x0e\0SET client_encoding = 'UTF8';\r\n", /without -t/],
  ["-- PostgreSQL database dump\nINSERT INTO t VALUES ('", /--inserts/],
])('the advice for a file that begins with %j names its cause', (start, advice) => {
  const scanner = new DumpScanner();
  scanner.push(Buffer.concat([Buffer.from(start, 'latin1'), Buffer.alloc(17 * 1024 * 1024, 'x')]));
  expect(scanner.summary().problem).toMatch(advice);
});

test('rejects a UTF-16 dump and a dump from a newer server', () => {
  const utf16 = new DumpScanner();
  utf16.push(Buffer.from(`\uFEFF${sampleDump()}`, 'utf16le'));
  expect(utf16.summary().problem).toMatch(/UTF-16/);
  expect(restoreVersionProblem('x.sql', facts(sampleDump()), 150_001)).toBeNull();
  expect(restoreVersionProblem('x.sql', facts(sampleDump()), 140_005)).toMatch(/15\.18.*\b14\b/);
});

test('creates new roles first, and alters existing ones in the swap without changing their passwords', () => {
  const linesOf = (script: Buffer) =>
    script
      .toString()
      .replace(/BEGIN;.*ROLLBACK;/s, '')
      .match(/^.*(ROLE|GRANT paws|TABLESPACE).*$/gm);
  expect(linesOf(restoreSetupSql(planFor(sampleDump())))).toEqual([
    'CREATE ROLE paws_top_restore_0123abcd;',
    'CREATE ROLE "Odd one" IN ROLE paws_top_restore_0123abcd;',
    `ALTER ROLE "Odd one" WITH NOSUPERUSER LOGIN PASSWORD 'SCRAM-SHA-256$4096:of-Odd one';`,
    `CREATE TABLESPACE fast OWNER postgres LOCATION '/fast';`,
    'GRANT CREATE ON TABLESPACE "fast" TO paws_top_restore_0123abcd;',
    'GRANT paws TO "Odd one" GRANTED BY postgres;',
  ]);
  expect(linesOf(swapDatabasesSql(planFor(sampleDump())))).toEqual([
    expect.stringContaining('REVOKE ALL ON TABLESPACE %I FROM paws_top_restore_0123abcd'),
    'DROP ROLE paws_top_restore_0123abcd;',
    'ALTER ROLE paws WITH NOSUPERUSER LOGIN;',
  ]);
});

test.each([
  'ALTER ROLE ALL SET work_mem TO 100;',
  'ALTER ROLE Paws WITH SUPERUSER;',
  'GRANT postgres TO CURRENT_USER;',
  'SET a = 1; GRANT postgres TO paws;',
])('%s among the roles takes effect only in the swap', (sql) => {
  const plan = planFor(sampleDump().replace('-- Databases', sql));
  const change = sql.replace('SET a = 1; ', '');
  expect(String(restoreSetupSql(plan)).replace(/BEGIN;.*ROLLBACK;/s, '')).not.toContain(change);
  expect(String(swapDatabasesSql(plan))).toContain(change);
});

test('the edited dump names no live database and no role, and keeps its line numbers', () => {
  const text = edited(sampleDump());
  expect(text.match(/^(\\connect|.*(DATABASE|ROLE)).*$/gm)).toEqual([
    `\\connect -reuse-previous=on "dbname='paws_top_restore_0123abcd_new0'"`,
    'ALTER DATABASE "paws_top_restore_0123abcd_new1" OWNER TO paws;',
    `\\connect -reuse-previous=on "dbname='paws_top_restore_0123abcd_new1'"`,
    `\\connect -reuse-previous=on "dbname='paws_top_restore_0123abcd_new2'"`,
  ]);
  expect(text.split('\n')).toHaveLength(sampleDump().split('\n').length);
});

test('passes quoted text through unchanged, even if it looks like a statement', async () => {
  const line = fc.constantFrom(
    '\\connect paws',
    'ALTER DATABASE paws OWNER TO x;',
    'COPY x FROM stdin;',
    '--',
    '"',
    '$$',
    "''",
  );
  const quote = fc.constantFrom("'", '$body$');
  await fc.assert(
    fc.property(fc.array(line), quote, fc.integer({ min: 1, max: 50 }), (lines, mark, size) => {
      const statement = `COMMENT ON SCHEMA a$b$ IS ${mark}\n${lines.join('\n')}\n${mark}; -- it's`;
      const dump = sampleDump().replace('CREATE SCHEMA mine;', () => statement);
      expect(facts(dump, [size]).problem).toBeNull();
      expect(edited(dump, [size])).toContain(statement);
    }),
    { seed: 31 },
  );
});

test('a backup taken during a restore does not bring back the temporary objects of that restore', () => {
  const run = 'paws_top_restore_ffffffff';
  const dump = sampleDump()
    .replace(
      'GRANT paws',
      `CREATE ROLE ${run};\nGRANT ${run} TO paws;\nGRANT ALL ON TABLESPACE fast TO ${run};\nGRANT paws`,
    )
    .replace(
      '\\connect postgres',
      `CREATE DATABASE ${run}_new1 WITH TEMPLATE = template0;\n\\connect ${run}_new1\nCREATE TABLE partial ();\n$&`,
    );
  const plan = planFor(dump);
  expect(`${restoreSetupSql(plan)}${swapDatabasesSql(plan)}${edited(dump)}`).not.toMatch(/ffffffff|partial/);
});

test('passes COPY rows through unchanged for any content and chunk size', async () => {
  const nasty = [
    ...['\\.', '\\\\.', '-- Database "postgres" dump', '\\connect postgres', 'CREATE ROLE paws;', ''],
    ...['DROP DATABASE paws;', '-- PostgreSQL database cluster dump complete', 'COPY x FROM stdin;', 'x'.repeat(99)],
  ];
  // COPY escapes a backslash by doubling it.
  const row = fc.oneof(fc.constantFrom(...nasty), fc.string()).map((text) => text.replace(/[\\\n\r]/g, '\\\\'));
  await fc.assert(
    fc.property(fc.array(row), fc.array(fc.integer({ min: 1, max: 50 }), { minLength: 1 }), (rows, sizes) => {
      const given = rows.map((text) => `${text}\n`).join('');
      const text = edited(sampleDump(given), sizes);
      expect(text).toContain(`COPY public.wares (id, name) FROM stdin;\n${given}\\.\n`);
      expect(text).toBe(edited(sampleDump(given)));
      expect(facts(sampleDump(given), sizes).databases.map(({ name }) => name)).toEqual([
        'template1',
        'paws',
        'postgres',
      ]);
    }),
    { seed: 31 },
  );
});

test('a backup replaces the settings of postgres only if it has them, which earlier releases did not write', () => {
  const title = '-- paws-top backup, version 1: settings of the database postgres in shop';
  const current = sampleDump().replace('CREATE SCHEMA mine;', title);
  expect(facts(current).project).toBe('shop');
  expect(planFor(current).selection.databases.at(-1)?.keeps).toBe('access');
  expect(planFor(sampleDump()).selection.databases.at(-1)?.keeps).toBe('access-and-settings');
});

const table = 'CREATE TABLE public.t (id integer);';
function editSingle(sql: string): string {
  const dump = databaseDump(sql);
  expect(facts(dump).problem).toBeNull();
  return edited(dump, [7], planFor(dump, 'shop'));
}

test('a file of pg_dump is refused wherever it is truncated before its footer', () => {
  const text = databaseDump(`${table}\nCOPY public.t (id) FROM stdin;\n1\n\\.`);
  for (let length = 0; length < text.indexOf('complete') + 8; length++)
    expect(facts(text.slice(0, length)).problem).not.toBeNull();
  expect(facts(`\uFEFF${text}${text}ANALYZE;\n`)).toMatchObject({ format: 'plain', problem: null });
});

test.each([
  ['drop database live;', /DROP DATABASE/],
  ["SELECT 1; ALTER ROLE paws PASSWORD 'secret';", /"ALTER ROLE"/],
  ['ALTER DATABASE live RENAME TO other;', /ALTER DATABASE/],
  ['ALTER DATABASE live OWNER TO paws; DROP DATABASE live;', /DROP DATABASE/],
  ['  ALTER SYSTEM RESET ALL;', /ALTER SYSTEM/],
  ['REASSIGN OWNED BY paws TO postgres;', /REASSIGN/],
  ['GRANT postgres TO paws;', /GRANT/],
  ['\\c live', /psql command/],
  ['\\connect one\n\\connect two', /several databases/],
  ['CREATE FOREIGN TABLE public.far (\n) SERVER live;\nCOPY public.far (id) FROM stdin;\n\\.', /foreign table/],
])('a file of pg_dump with %j is refused', (sql, cause) => {
  expect(facts(databaseDump(`${table}\n${sql}`)).problem).toMatch(cause);
});

test('--clean and --create name no live database, and quoted commands are only text', () => {
  const kept = `${table}\nCREATE FUNCTION public.f() AS $_$ BEGIN NULL; DROP ROLE x; END $_$;`;
  const text = editSingle(`UPDATE pg_catalog.pg_database SET datistemplate = false WHERE datname = 'live';
DROP DATABASE live;\nCREATE DATABASE live WITH TEMPLATE = template0;\n\\connect live\n${kept}`);
  expect(text).not.toContain('live');
  expect(text).toContain(kept);
});

test('the statements of a newer pg_dump are left out for an older server', () => {
  expect(editSingle('SET transaction_timeout = 0;')).not.toMatch(/transaction_timeout|restrict/);
});

test('the search path has no schema whose function could be mistaken for that of another', () => {
  const functions = ['util.f', 'one.g', 'two.g'].map((name) => `CREATE FUNCTION ${name}() AS '';`);
  expect(facts(databaseDump(functions.join('\n'))).databases[0]?.contents.searchSchemas).toEqual(['public', 'util']);
});

test.each([
  ['COPY public.t (id) FROM stdin;\n\\.', true],
  ['CREATE INDEX i ON public.t USING btree ((\nCASE\n    WHEN a THEN public.f(id)\nEND));', true],
  ['CREATE TABLE public.u (\n    a text GENERATED ALWAYS AS (public.f(b)) STORED\n);', true],
  ['CREATE TABLE public.u (\n    CONSTRAINT c CHECK (public.f(a) @> b)\n);', false],
  ['CREATE INDEX i ON public.t USING btree (id) WHERE (a @> b);', false],
  ['CREATE VIEW public.v AS\n SELECT public.f(a) @> b;', false],
  ['SET search_path = mine;\nINSERT INTO t VALUES (1);', false],
])('the search path is widened for %j: %s', (sql, isWidened) => {
  const start = `SELECT pg_catalog.set_config('search_path', '', false);\n${table}`;
  expect(editSingle(`${start}\nCREATE FUNCTION public.f() AS '';\n${sql}`).includes('concat_ws')).toBe(isWidened);
  expect(editSingle(`${start}\n${sql}`)).not.toContain('concat_ws');
});

test.each([
  [160_004, 0],
  [170_000, 2],
])('version %i lends the search path %i times, and keeps the line numbers', (version, count) => {
  const dump = databaseDump(`CREATE FUNCTION public.f() AS '';
CREATE INDEX i ON public.t USING gin ((ARRAY[public.f("a b"."G"(id))]));
CREATE INDEX j ON public.t USING btree (public.f(id));
REFRESH MATERIALIZED VIEW public.m;`);
  expect(facts(dump).databases[0]?.contents.indexFunctions).toEqual(['public.f', 'a b.G']);
  const lines = edited(dump, [7], { ...planFor(dump, 'shop'), server: { ...server, version } }).split('\n');
  expect(lines.filter((line) => line.includes('pg_proc'))).toHaveLength(count);
  expect(lines).toHaveLength(dump.split('\n').length);
});

test('a missing owner is replaced in SET SESSION AUTHORIZATION too', () => {
  const text = editSingle(
    ["'o''bä'", "'replicator'", 'DEFAULT'].map((role) => `SET SESSION AUTHORIZATION ${role};`).join('\n'),
  );
  expect(text.match(/(?<=AUTHORIZATION ).*(?=;)/g)).toEqual(['"paws"', "'replicator'", 'DEFAULT']);
});

test.each([undefined, '', 'template0', 'x'.repeat(64), 'a\nb', 'paws_top_restore_0123abcd'])(
  'a file of pg_dump is not restored as %j',
  (name) => expect(findSelectionProblem(facts(databaseDump(table)), name)).not.toBeNull(),
);

test.each([
  ['pg_dump', databaseDump(`INSERT INTO public.t VALUES ('${'\r\n'.repeat(300_000)}');`)],
  ['pg_dumpall', sampleDump()],
])('a file of %s with Windows line endings is read as the original, wherever a chunk ends', async (_, original) => {
  const folder = createTestFolder();
  writeFileSync(join(folder, 'x.sql'), original.replaceAll('\n', '\r\n'));
  const read = await readText(readDumpChunks(join(folder, 'x.sql')));
  expect(read === original).toBe(true);
});
