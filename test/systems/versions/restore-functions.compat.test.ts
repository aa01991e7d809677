/** Since PostgreSQL 17, indexes and materialized views are built without the session's search path. */
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import type { Platform } from '../../../source/platform/platform.ts';
import { restoreDump } from '../../../source/systems/postgres/actions/restore-run.ts';
import { scanArchive, scanDumpFile } from '../../../source/systems/postgres/backup/restore-file.ts';
import { readRestoreServerInfo } from '../../../source/systems/postgres/backup/restore-server.ts';
import { postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';
import { ensureCondaPackage } from '../../helpers/programs.ts';
import { createLocalExec } from './local-programs.ts';

/** The functions lose their qualified names afterwards, which is how a new version gets into this state. */
const schema = `create extension unaccent; create schema util; create schema tenant; set search_path = public, util;
  create function util.plain(t text) returns text immutable set work_mem = '5MB' language sql as 'select public.unaccent(t)';
  create function "Kéy"(t text) returns text immutable language sql as 'select util.plain(t)';
  create function inlined(t text) returns text volatile language sql as 'select lower(t)';
  create table wares (name text, exclude ("Kéy"(name) with =)); insert into wares values ('ä');
  create index on wares (plain(name)); create index on wares (inlined(name));
  create table parts (name text) partition by list ("Kéy"(name)); create table rest partition of parts default;
  create index on parts ("Kéy"(name)); insert into parts values ('ö');
  create function listed() returns setof text stable language sql as 'select name from public.wares';
  create view listing as select * from listed(); create materialized view stored as table listing;

  create table tenant.wares as select 'theirs' as name;
  create function any_ware() returns text language sql as 'select name from wares';
  create function their_ware() returns text set search_path = tenant language sql as 'select public.any_ware()';
  create view ours as select any_ware(); create materialized view theirs as select their_ware();

  create or replace function util.plain(t text) returns text immutable set work_mem = '5MB' language plpgsql
    as 'begin return unaccent(t); end';
  create or replace function "Kéy"(t text) returns text immutable language sql as 'select plain(t)';
  create or replace function listed() returns setof text stable language sql as 'select name from wares';
  create function refuse() returns event_trigger language plpgsql as 'begin raise division_by_zero; end';
  create event trigger refused on ddl_command_start when tag in ('ALTER FUNCTION') execute function refuse()`;

async function start(version: string) {
  const bin = await ensureCondaPackage(`postgresql=${version}`);
  const { port, folder, query, stop } = await startPostgres({ bin });
  onTestFinished(stop);
  await query('create database shop');
  const env = {
    PGHOST: '127.0.0.1',
    PGPORT: String(port),
    PGUSER: 'postgres',
    PGPASSWORD: postgresPassword,
    PGDATABASE: 'shop',
  };
  const platform = { exec: createLocalExec(bin) } as Platform;
  const server = { platform, leader: { member: 'db', containerId: 'db', env, roles: [] } };

  async function restore(path: string, mode: 'swap' | 'in-place', database?: string): Promise<void> {
    const file = await scanDumpFile(path);
    await restoreDump({
      system: 'postgres',
      journalUndo: async () => async () => {},
      server,
      info: await readRestoreServerInfo(server),
      dump: file.format === 'archive' ? await scanArchive(server, path, { isSchemaOnly: true }) : file,
      database,
      mode,
      signal: new AbortController().signal,
      log: () => {},
    });
  }

  const run = (program: string, ...args: readonly string[]) => execa(join(bin, program), args, { env });
  return { file: join(folder, 'dump'), query, run, restore };
}

const stateQuery = `set search_path = public, util; set enable_seqscan = off;
  select (table stored), (table theirs), (select name from wares where plain(name) = 'a'),
    array(select pg_get_functiondef(oid) from pg_proc where oid >= 16384 order by 1) as functions,
    array(select pg_get_indexdef(indexrelid) from pg_index
      where indisvalid and indrelid::regclass::text !~ '^pg_' order by 1) as indexes`;

test.each([
  ['15', '17'],
  ['18', '18'],
])(
  'functions with unqualified names are the same after a restore from %s to %s',
  { timeout: 600_000 },
  async (from, to) => {
    const source = await start(from);
    const target = from === to ? source : await start(to);
    await source.query(schema, 'shop');
    const before = await source.query(stateQuery, 'shop');
    expect(before).toMatchObject([{ listed: 'ä', their_ware: 'theirs', name: 'ä' }]);

    await source.run('pg_dumpall', '--file', source.file);
    await target.restore(source.file, 'swap');
    expect(await target.query(stateQuery, 'shop')).toEqual(before);

    await source.run('pg_dump', '--format=custom', '--quote-all-identifiers', '--file', source.file);
    await target.restore(source.file, 'in-place', 'shop');
    expect(await target.query(stateQuery, 'shop')).toEqual(before);
  },
);

test('a database with a default role is restored on a server without postgres', { timeout: 600_000 }, async () => {
  const { file, query, run, restore } = await start('17');
  await query('drop database postgres', 'shop');
  await query(
    `create role app; create table wares as select 1 as id; alter table wares owner to app;
    create subscription feed connection 'host=127.0.0.1' publication feed with (connect = false);
    alter database shop set role = app`,
    'shop',
  );
  await run('pg_dumpall', '--file', file);
  for (const mode of ['swap', 'in-place'] as const) {
    await query('delete from wares', 'shop');
    await restore(file, mode);
    expect(await query('select id, user from wares', 'shop')).toEqual([{ id: 1, user: 'app' }]);
  }
});
