// @module-tag slow
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { etcdService, foreignStackForFile, patroniFile } from '../../helpers/foreign-stack.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { cli, plainEnvironment } from '../../helpers/pty.ts';
import { project as stackProject } from '../../helpers/stack.ts';

const project = `${stackProject}-restore`;
const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:${etcdService}
  db:
    image: paws-top/patroni
    volumes: ["./patroni.yml:/patroni.yml:ro"]
    tmpfs: ["/tmp:size=900m,mode=1777"]
    ports: ["127.0.0.1::5432"]
    command: [patroni, /patroni.yml]
`,
  'patroni.yml': patroniFile({ restapi: ', listen: "0.0.0.0:8008"' }).replace(
    'loop_wait: 1',
    'loop_wait: 1, postgresql: { parameters: { wal_level: logical, max_prepared_transactions: 2, max_wal_size: 64MB, min_wal_size: 32MB, wal_keep_size: 16MB } }',
  ),
});

const folder = mkdtempSync(join(tmpdir(), 'paws-top-restore-'));
const env = { XDG_STATE_HOME: join(folder, 'state') };
const backup = join(folder, 'backup.sql');
const rowCount = 20_000;
const paws = (...args: readonly string[]) => runCli([...args, '--project', project], { env });
let port = 0;

function connect(database: string, user = 'postgres'): Promise<pg.Client> {
  return connectPostgres({ port, user, password: 'hidden1', database });
}

/** Runs the statements on a new connection and returns the first value of the last one. */
async function sql(database: string, ...statements: readonly string[]): Promise<unknown> {
  const client = await connect(database);
  try {
    let value: unknown;
    for (const text of statements) value = (await client.query({ text, rowMode: 'array' })).rows?.[0]?.[0];
    return value;
  } finally {
    await client.end();
  }
}

/** Waits for a SQL condition in the database `observer`, which is in no backup, so its sessions survive the swap. */
async function until(condition: string): Promise<void> {
  const client = await connect('observer');
  const deadline = Date.now() + 60_000;
  try {
    while ((await client.query(`select where ${condition}`)).rowCount === 0) {
      if (Date.now() > deadline) throw new Error(`timed out after 60 s waiting for: ${condition}`);
      await sleep(50);
    }
  } finally {
    await client.end();
  }
}

/** Keeps a database from being renamed or dropped until the returned function is called. */
async function lockDatabase(name: string): Promise<() => Promise<void>> {
  const client = await connect('observer');
  await client.query(`begin; comment on database ${name} is 'locked'`);
  return () => client.end();
}

function startRestore(...args: readonly string[]) {
  const argv = [cli, 'restore', ...args, '--yes', '--project', project];
  const child = spawn(process.execPath, argv, { env: plainEnvironment(env), stdio: 'ignore' });
  const exit = once(child, 'exit');
  return async (signal: NodeJS.Signals) => {
    child.kill(signal);
    return exit;
  };
}

const makeRoom = async (): Promise<void> => void (await stack.compose('exec', '-T', 'db', 'rm', '-f', '/tmp/filler'));

async function fillDisk(freeKilobytes: number): Promise<void> {
  onTestFinished(makeRoom);
  const fill = `fallocate -l $(($(df --output=avail /tmp | tail -1) - ${freeKilobytes}))k /tmp/filler`;
  await stack.compose('exec', '-T', 'db', 'sh', '-c', fill);
}

const temporary = `select datname as name from pg_database where datname like 'paws_top%'
  union select rolname from pg_roles where rolname like 'paws_top%'`;
const leftovers = () => sql('observer', `select count(*)::int from (${temporary}) as names`);
const journal = (): readonly string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) => /faults\/.*\.json$/.test(path));
const stalled = (statement: string): string =>
  `exists (select from pg_stat_activity where wait_event = 'PgSleep' and query like '${statement}%')`;
const blocked = (statement: string): string =>
  `exists (select from pg_stat_activity where wait_event_type = 'Lock' and query like '${statement}%')`;

/** Samples the state that a restore replaces, across two databases and the roles. */
const state = async () => ({
  rows: await sql('shop', 'select count(*)::int from orders'),
  indexes: await sql('shop', "select count(*)::int from pg_indexes where tablename = 'orders'"),
  note: await sql('postgres', 'select text from note'),
  appLimit: await sql('observer', "select rolconnlimit from pg_roles where rolname = 'app'"),
  hasAuditor: await sql('observer', "select to_regrole('auditor') is not null"),
});
const oldState = { rows: 3, indexes: 0, note: 'old', appLimit: 5, hasAuditor: false };
const newState = { rows: rowCount, indexes: 2, note: 'new', appLimit: 50, hasAuditor: true };

async function makeOld(): Promise<void> {
  await sql('shop', 'drop table orders', 'create table orders as select generate_series(1, 3) as id');
  await sql(
    'postgres',
    "update note set text = 'old'",
    'alter role app connection limit 5',
    'drop role if exists auditor',
  );
}

beforeAll(async () => {
  await stack.waitForReport(({ patroni }) => patroni?.writable === true, 100_000);
  port = Number((await stack.compose('port', 'db', '5432')).split(':')[1]);
  await sql(
    'postgres',
    "create role app login password 'hidden1' connection limit 50",
    'create role auditor in role app',
    'create database shop owner app',
    "create table note as select 'new' as text",
  );
  await sql('shop', 'create table orders (id int primary key, name text)', 'create index on orders (name)');
  await sql('shop', `insert into orders select id, md5(id::text) from generate_series(1, ${rowCount}) as id`);
  expect(await paws('backup', backup, '--read-only')).toMatchObject({ code: 0 });
  await sql('postgres', 'create database observer');
});
afterAll(() => rmSync(folder, { recursive: true }));

/** Writes a copy of the backup with `text` inserted before the first match, and returns its path. */
function backupWith(...insertions: readonly (readonly [before: RegExp, text: string])[]): string {
  const path = join(folder, 'changed.sql.gz');
  const dump = insertions.reduce(
    (changed, [before, text]) => changed.replace(before, (match) => `${text}\n${match}`),
    readFileSync(backup, 'utf8'),
  );
  writeFileSync(path, gzipSync(dump));
  return path;
}

// These hold the load at a known point, however fast the machine is.
const stallInCopy = [
  /^COPY public\.orders/m,
  "ALTER TABLE public.orders ADD CHECK (id <> 2000 OR pg_sleep(120)::text = '');",
] as const;
const stallInIndex = [
  /^CREATE INDEX/m,
  `CREATE FUNCTION public.stall(int) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_sleep(120); END';
CREATE INDEX ON public.orders (public.stall(id));`,
] as const;

/** `status` waits only 2 s for a watchdog that is already cleaning up, and then reports the restore as not undone. */
const waitForOkStatus = () => expect.poll(() => paws('status'), { timeout: 60_000 }).toMatchObject({ code: 0 });

async function expectClean(expected: typeof oldState): Promise<void> {
  expect(await state()).toEqual(expected);
  expect(await leftovers()).toBe(0);
  expect(journal()).toEqual([]);
}

test.each([
  ['while the databases are created', stallInCopy, "exists (select from pg_roles where rolname = 'auditor')"],
  ['during COPY', stallInCopy, stalled('COPY')],
  ['while an index is built', stallInIndex, stalled('CREATE INDEX')],
])('SIGKILL %s leaves the old data', async (_, stall, condition) => {
  await makeOld();
  const kill = startRestore(backupWith(stall));
  await until(condition);
  await kill('SIGKILL');
  expect(await state()).toEqual({ ...oldState, hasAuditor: expect.any(Boolean) });
  await waitForOkStatus();
  await expectClean(oldState);
});

test('SIGKILL between two renames leaves the old data, and the watchdog cleans up by itself', async () => {
  await makeOld();
  const unlock = await lockDatabase('postgres');
  const kill = startRestore(backup);
  await until(blocked('ALTER DATABASE "postgres" RENAME'));
  await kill('SIGKILL');
  await until(`not exists (${temporary})`);
  await unlock();
  await waitForOkStatus();
  await expectClean(oldState);
});

test('SIGKILL after the swap leaves the new data', async () => {
  await makeOld();
  const allowSwap = await lockDatabase('postgres');
  const kill = startRestore(backup);
  await until("exists (select from pg_roles where rolname = 'auditor')");
  const unlock = await lockDatabase(String(await sql('observer', `${temporary} order by name`)));
  await allowSwap();
  await until(blocked('DROP DATABASE'));
  await kill('SIGKILL');
  expect(await state()).toEqual(newState);
  await unlock();
  await waitForOkStatus();
  await expectClean(newState);
});

test('Ctrl+C, or an error in the dump, leaves the old data open to clients', async () => {
  await makeOld();
  const kill = startRestore(backupWith(stallInCopy));
  await until(stalled('COPY'));
  expect(await kill('SIGINT')).toEqual([130, null]);
  await expectClean(oldState);

  const broken = join(folder, 'broken.sql');
  const text = readFileSync(backup, 'utf8').replace('USING btree', 'USING nothing');
  writeFileSync(broken, text);
  const line = text.split('\n').findIndex((sql) => sql.includes('USING nothing')) + 1;
  expect(await paws('restore', broken, '--yes')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(new RegExp(`line ${line}: ERROR.*the old data is unchanged`)),
  });
  await expectClean(oldState);
  await (await connect('shop', 'app')).end();
});

test('if the disk fills up during the load, the restore aborts before the server runs out of space', async () => {
  await makeOld();
  const restored = paws('restore', backupWith(stallInCopy), '--yes');
  await until(stalled('COPY'));
  await fillDisk(50_000);
  expect(await restored).toMatchObject({ code: 1, stderr: expect.stringContaining('disk space') });
  await expectClean(oldState);
});

test('without enough disk space, --in-place is required, and an interrupted restore is reported until one completes', async () => {
  await makeOld();
  // The rows after the stall are never loaded, but they raise the estimate to about 270 MB.
  const large = backupWith(stallInCopy, [/^3000\t/m, '0\t\n'.repeat(1_500_000).concat('0\t')]);
  await fillDisk(180_000);
  expect(await paws('restore', large, '--yes')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('--in-place'),
  });
  await expectClean(oldState);

  const kill = startRestore(large, '--in-place');
  await until(stalled('COPY'));
  await kill('SIGKILL');
  await expect(connect('shop', 'app')).rejects.toMatchObject({ code: '53300' });
  expect(await paws('heal')).toMatchObject({ code: 1, stderr: expect.stringContaining('CONNECTION LIMIT 0') });
  expect(await paws('status')).toMatchObject({ code: 1, stdout: expect.stringContaining('in-place restore') });
  // The server records it too, so it is visible from another machine and after the stack was taken down.
  const otherStateHome = { env: { XDG_STATE_HOME: join(folder, 'elsewhere') } };
  for (const command of ['status', 'doctor']) {
    const result = await runCli([command, '--json', '--project', project], otherStateHome);
    expect(result).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('incomplete data in postgres and shop'),
    });
  }

  await makeRoom();
  expect(await paws('restore', backup, '--yes', '--in-place')).toMatchObject({ code: 0 });
  await expectClean(newState);
  await (await connect('shop', 'app')).end();
  expect(await sql('observer', 'select count(*)::int from pg_db_role_setting')).toBe(0);
  await waitForOkStatus();
});

test('database properties, unusual names and function bodies survive a restore while clients use the old databases', async () => {
  const odd = `Odd "db's" \\ ä`;
  const quoted = pg.escapeIdentifier(odd);
  const body = "\n\\connect shop\nGRANT CONNECT ON DATABASE shop TO app;\nCOPY x FROM stdin;\nit's";
  await sql('postgres', 'drop database observer', `create database ${quoted} is_template true`);
  await sql(odd, `create function f() returns text language sql as $f$select $$${body}$$$f$`, 'select lo_create(4711)');
  await sql('shop', "create subscription feed connection 'host=127.0.0.1 port=1' publication p with (connect = false)");
  for (const name of [quoted, 'shop', 'postgres']) {
    await sql(
      'template1',
      `alter database ${name} connection limit 40`,
      `alter database ${name} owner to app`,
      `revoke temporary on database ${name} from public`,
      `grant create on database ${name} to rep with grant option`,
      `comment on database ${name} is 'two\nlines'`,
      `alter database ${name} set search_path = "$user", "a,b", public`,
      `alter role app in database ${name} set work_mem = '7MB'`,
    );
  }
  await sql('template1', `alter database ${quoted} set default_transaction_read_only = on`);
  const properties = `select json_agg(json_build_array(datname, datdba, datconnlimit, datistemplate, encoding, datcollate,
    (select array_agg(item::text order by item::text) from unnest(datacl) as item), shobj_description(oid, 'pg_database'),
    (select json_agg(setconfig order by setrole) from pg_db_role_setting where setdatabase = db.oid)) order by datname)
    from pg_database as db`;
  const before = await sql('postgres', properties);
  const file = join(folder, 'properties.sql');
  expect(await paws('backup', file)).toMatchObject({ code: 0 });

  await sql('shop', 'alter database shop reset all', 'create table later ()');
  await sql('postgres', 'grant execute on function pg_read_binary_file(text) to rep');
  await sql('shop', 'begin', "prepare transaction 'pending'");
  expect(await paws('restore', file, '--yes')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('pending in shop'),
  });
  await sql('shop', "rollback prepared 'pending'", "select pg_create_logical_replication_slot('cdc', 'pgoutput')");
  const consumer = await connectPostgres(`postgres://postgres:hidden1@127.0.0.1:${port}/shop?replication=database`);
  const streaming = consumer.query("START_REPLICATION SLOT cdc LOGICAL 0/0 (proto_version '1', publication_names 'p')");
  const ended = streaming.catch((error: pg.DatabaseError) => error.code);
  let isRestoring = true;
  const clients = ['shop', 'shop', 'postgres', 'template1'].map(async (database) => {
    while (isRestoring) await sql(database, 'select pg_sleep(1)').catch(() => {});
  });
  const restored = await paws('restore', file, '--yes');
  isRestoring = false;
  await Promise.all(clients);

  expect(restored).toMatchObject({ code: 0, stdout: expect.stringMatching(/feed in shop.*cdc in shop/s) });
  expect(await ended).toBe('57P01');
  expect(await sql('postgres', properties)).toEqual(before);
  expect(await sql(odd, 'select f() from pg_largeobject_metadata where oid = 4711')).toBe(body);
  expect(await sql('postgres', "select has_function_privilege('rep', 'pg_read_binary_file(text)', 'execute')")).toBe(
    true,
  );
  expect(await sql('shop', "select to_regclass('later')")).toBeNull();
  expect(await sql('shop', 'select json_agg(subname) from pg_subscription')).toEqual(['feed']);
  expect(await sql('postgres', 'select timeline_id from pg_control_checkpoint()')).toBe(1);
});
