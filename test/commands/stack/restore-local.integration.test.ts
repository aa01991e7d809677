/** Backs up and restores a server that runs as a plain process. Its programs run here as they would in its container. */
import { appendFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Platform } from '../../../source/platform/platform.ts';
import { scanRestorableDump } from '../../../source/systems/postgres/actions/restore.ts';
import { restoreDump } from '../../../source/systems/postgres/actions/restore-run.ts';
import { scanArchive } from '../../../source/systems/postgres/backup/restore-file.ts';
import { readRestoreServerInfo } from '../../../source/systems/postgres/backup/restore-server.ts';
import { runCli } from '../../helpers/cli.ts';
import { type PostgresServer, postgresBin, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';
import { createLocalExec } from '../../systems/versions/local-programs.ts';

let postgres: PostgresServer;
const inFolder = (name: string): string => join(postgres.folder, name);

const createLoginEnv = (): Record<string, string> => ({
  PGHOST: '127.0.0.1',
  PGPORT: String(postgres.port),
  PGUSER: 'postgres',
  PGPASSWORD: postgresPassword,
  PGDATABASE: 'postgres',
});
const runProgram = (program: string, ...args: readonly string[]) =>
  execa(join(postgresBin, program), args, { env: createLoginEnv() });

/** Everything on the server. The key of `\restrict` is random. */
const dumpServer = async (): Promise<string> =>
  (await runProgram('pg_dumpall')).stdout.replace(/^\\(un)?restrict .*/gm, '');

function backUp(file: string, ...flags: readonly string[]) {
  const address = `postgres://postgres:${postgresPassword}@127.0.0.1:${postgres.port}/postgres`;
  const env = { XDG_STATE_HOME: postgres.folder, DOCKER_HOST: `unix://${inFolder('none.sock')}` };
  return runCli(['backup', inFolder(file), address, '--yes', ...flags], { env });
}

type RestoreRequest = { readonly database?: string; readonly showProgress?: (text: string) => void };

async function restore(
  file: string,
  mode: 'swap' | 'verify',
  { database, showProgress }: RestoreRequest = {},
): Promise<void> {
  const platform = { exec: createLocalExec(postgresBin) } as Platform;
  const server = { platform, leader: { member: 'db', containerId: 'db', env: createLoginEnv(), roles: [] } };
  const { signal } = new AbortController();
  const scanned = await scanRestorableDump(inFolder(file), database, signal);
  await restoreDump({
    system: 'postgres',
    journalUndo: async () => async () => {},
    server,
    info: await readRestoreServerInfo(server),
    dump: scanned.format === 'archive' ? await scanArchive(server, scanned.path, { isSchemaOnly: true }) : scanned,
    database,
    mode,
    signal,
    log: () => {},
    showProgress,
  });
}

/** Writes the backup of shop with `sql` at its end. */
function appendToBackup(sql: string): string {
  writeFileSync(inFolder('edited.sql'), readFileSync(inFolder('shop.sql')));
  appendFileSync(inFolder('edited.sql'), sql);
  return 'edited.sql';
}

beforeAll(async () => {
  postgres = await startPostgres();
  await postgres.query('create role app login');
  await postgres.query('create database shop owner app');
  await postgres.query("create table wares as select 'C:\\' as name; grant select on wares to app", 'shop');
  expect(await backUp('shop.sql', '--database', 'shop')).toMatchObject({ code: 0 });
});
afterAll(() => postgres.stop());

test('a backup of one database brings back its data and properties, and no other database', async () => {
  const name = `a=b "ä's" \\`;
  const quoted = pg.escapeIdentifier(name);
  await postgres.query(
    `create database ${quoted} owner app template template0 encoding SQL_ASCII locale 'POSIX' connection limit 7`,
  );
  await postgres.query(`alter database ${quoted} set work_mem = '7MB'; revoke temp on database ${quoted} from public`);
  await postgres.query('create table items as select 1 as id', name);
  expect(await backUp('one.sql.gz', '--database', name)).toMatchObject({ code: 0 });
  await postgres.query("insert into wares values ('later')", 'shop');
  const before = await dumpServer();

  await postgres.query(`alter table items add note text; alter database ${quoted} set lock_timeout = 1000`, name);
  await restore('one.sql.gz', 'swap');
  expect(await dumpServer()).toBe(before);

  await postgres.query(`drop database ${quoted}`);
  await restore('one.sql.gz', 'swap', { database: 'copy' });
  expect(await postgres.query("select id, current_setting('server_encoding') as encoding from items", 'copy')).toEqual([
    { id: 1, encoding: 'SQL_ASCII' },
  ]);
  await postgres.query('drop database copy');
});

test.each(['error', 'manual'])(
  'the steps in the %s restore a server that is known only by its address',
  async (source) => {
    const folder = inFolder(source);
    mkdirSync(folder);
    await postgres.query(`create role ${source} login createdb password 'secret'; grant app to ${source}`);
    await postgres.query('alter table wares owner to app', 'shop');
    onTestFinished(async () => {
      await postgres.query('drop database if exists old_shop');
      await postgres.query(`drop role ${source}`);
    });
    expect(await backUp(`${source}/before.sql.gz`, '--database', 'shop')).toMatchObject({ code: 0 });
    const before = await postgres.query('table wares', 'shop');
    await postgres.query("insert into wares values ('after the backup')", 'shop');

    const address = `postgres://${source}:secret@127.0.0.1:${postgres.port}/postgres`;
    const env = { XDG_STATE_HOME: postgres.folder, DOCKER_HOST: `unix://${inFolder('none.sock')}` };
    const refused = await runCli(['restore', join(folder, 'before.sql.gz'), address], { env });
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('needs a container') });
    const manual = readFileSync(new URL('../../../source/manual/data-safety.md', import.meta.url), 'utf8');
    const [steps = 'false'] = /psql -X .* &&\n.*/.exec(source === 'error' ? refused.stderr : manual) ?? [];
    const shellEnv = { ADMIN_URL: address, PATH: `${postgresBin}:${process.env.PATH}` };
    const run = (script: string) => execa('sh', ['-c', script], { cwd: folder, env: shellEnv, reject: false });
    expect(await run(steps)).toMatchObject({ exitCode: 0, stderr: '' });

    // Neither a second run nor the load alone changes anything.
    expect((await run(steps)).exitCode).toBe(1);
    expect((await run(steps.replace(/.*\n/, ''))).exitCode).toBe(3);
    expect(await postgres.query('table wares', 'shop')).toEqual(before);
    expect(await postgres.query('table wares', 'old_shop')).toHaveLength(before.length + 1);
  },
);

test('a backup whose last statement is a COPY is restored', async () => {
  await postgres.query('create database keyless');
  await postgres.query('create table events as select 1 as id', 'keyless');
  expect(await backUp('keyless.sql', '--database', 'keyless')).toMatchObject({ code: 0 });
  await postgres.query('delete from events', 'keyless');
  await restore('keyless.sql', 'swap');
  expect(await postgres.query('table events', 'keyless')).toEqual([{ id: 1 }]);
  await postgres.query('drop database keyless');
});

test('a backup of a missing database leaves no file', async () => {
  const result = await backUp('none.sql', '--database', 'missing');
  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining('"missing" does not exist') });
  expect(readdirSync(postgres.folder).filter((name) => name.startsWith('none'))).toEqual([]);
});

test('--verify leaves neither the roles nor the tablespaces of the file, which a restore keeps', async () => {
  mkdirSync(inFolder('fast'));
  await execa('chown', ['--reference', inFolder('data'), inFolder('fast')]);
  await postgres.query('create role guest in role app; alter role app connection limit 3');
  await postgres.query(`create tablespace fast owner guest location '${inFolder('fast')}'`);
  await postgres.query('create table quick () tablespace fast', 'shop');
  expect(await backUp('all.sql')).toMatchObject({ code: 0 });
  const backedUp = await dumpServer();

  await postgres.query('drop table quick', 'shop');
  await postgres.query('drop tablespace fast');
  await postgres.query('drop role guest; alter role app connection limit 4');
  const before = await dumpServer();
  await restore('all.sql', 'verify');
  expect(await dumpServer()).toBe(before);

  await restore('all.sql', 'swap');
  expect(await dumpServer()).toBe(backedUp);
});

test('what a scan cannot see is reported afterwards, without its value', async () => {
  onTestFinished(async () => void (await postgres.query('revoke pg_monitor from app; alter role app reset all')));
  const hidden = "DO $$ BEGIN EXECUTE 'GRANT pg_monitor TO app; ALTER ROLE app SET app.key = hush'; END $$;";
  const verified = restore(appendToBackup(hidden), 'verify');
  await expect(verified).rejects.toMatchObject({
    code: 'precondition.server-changed',
    message: expect.stringMatching(/app in pg_monitor was added.*app\.key of app/),
  });
  await expect(verified).rejects.not.toThrow(/hush/);

  const failing = "DO $$ BEGIN EXECUTE 'ALTER ROLE app RESET ALL'; END $$; SELECT 1 / 0;";
  await expect(restore(appendToBackup(failing), 'swap')).rejects.toMatchObject({
    code: 'rejected.sql-error',
    message: expect.stringMatching(/app\.key of app.* removed/),
  });
});

test('progress is reported while PostgreSQL is busy, and a failure says that nothing has changed', async () => {
  const before = await dumpServer();
  const reports: string[] = [];
  const file = appendToBackup("/* don't */ SELECT pg_sleep(1); SELECT 1 / 0;");
  await expect(restore(file, 'swap', { showProgress: (text) => reports.push(text) })).rejects.toMatchObject({
    code: 'rejected.sql-error',
    message: expect.stringMatching(/unchanged.*roles/),
  });
  expect(reports.at(-1)).toContain('100%');
  expect(await dumpServer()).toBe(before);
});

test('an archive is verified, unless a terminal has changed it', async () => {
  for (const format of ['custom', 'tar']) {
    await runProgram('pg_dump', `--format=${format}`, '--file', inFolder(format), 'shop');
    await restore(format, 'verify', { database: 'shop' });

    writeFileSync(inFolder(format), readFileSync(inFolder(format), 'latin1').replaceAll('\n', '\r\n'), 'latin1');
    await expect(restore(format, 'verify', { database: 'shop' })).rejects.toThrow(/without -t/);
  }
});

test('shared text in another encoding is compared', async () => {
  await postgres.query("create database latin template template0 encoding LATIN1 locale 'POSIX'");
  onTestFinished(async () => {
    await postgres.query('comment on role app is null; alter role app reset all');
    await postgres.query('drop database latin');
  });
  await postgres.query("comment on role app is 'café noir'; alter role app set app.city = 'Zürich'", 'latin');
  await restore('shop.sql', 'verify');

  const hidden = "DO $$ BEGIN EXECUTE 'COMMENT ON ROLE app IS NULL'; END $$;";
  await expect(restore(appendToBackup(hidden), 'verify')).rejects.toMatchObject({
    code: 'precondition.server-changed',
  });
});

test('roles and settings that cannot be read stop only --verify', async () => {
  await postgres.query('alter function pg_catalog.sha256 rename to hidden_sha256');
  onTestFinished(async () => void (await postgres.query('alter function pg_catalog.hidden_sha256 rename to sha256')));
  await expect(restore('shop.sql', 'verify')).rejects.toMatchObject({ code: 'rejected.sql-error' });
  await expect(restore(appendToBackup('SELECT 1 / 0;'), 'swap')).rejects.toThrow(
    /division by zero.*unknown whether roles/,
  );

  await postgres.query('delete from wares', 'shop');
  await restore('shop.sql', 'swap');
  expect(await postgres.query('select name from wares', 'shop')).toHaveLength(1);
});
