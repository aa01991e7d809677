import { appendFile, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { demoteOpenSessions, planDemotion, undoDemotion } from '../../../source/systems/postgres/drills/demote.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';

const setting = 'default_transaction_read_only';
let server: PostgresServer;

beforeAll(async () => {
  server = await startPostgres();
  await server.query(`create role app login password '${postgresPassword}'; create table orders (id int)`);
}, 300_000);
afterAll(() => server?.stop());

function accessAs(username = 'postgres'): readonly MemberAccess[] {
  const endpoint = { via: 'published', host: '127.0.0.1', port: server.port } as const;
  const credentials = { username, password: postgresPassword };
  const member = { name: 'db', system: 'postgres', container: '', aliases: [] } as const;
  return [{ member, endpoint, credentials, tls: false, postgres: { endpoint, credentials, database: 'postgres' } }];
}

const refusal = (text: string) => ({
  code: 'precondition.conflicting-setting',
  message: expect.stringContaining(text),
});

test('open sessions stay read-only until the undo, which can be repeated and leaves the settings as they were', async () => {
  await server.query(`alter role app set ${setting} = on; alter role all set work_mem = '5MB'`);
  onTestFinished(async () => void (await server.query('alter role app reset all; alter role all reset all')));
  const readSettings = () =>
    server.query(`select pg_read_file('postgresql.auto.conf'), (select json_agg(s) from pg_db_role_setting s)`);
  const before = await readSettings();
  const open = await connectPostgres({ port: server.port, user: 'postgres', password: postgresPassword });
  onTestFinished(() => open.end());
  const write = 'insert into orders values (1)';
  const context = { platform: {} as Platform, access: accessAs() };

  const undo = await planDemotion('db', accessAs());
  expect(await undoDemotion(undo, context)).toBeNull();
  await open.query(write);
  await demoteOpenSessions('db', accessAs());

  await expect(open.query(write)).rejects.toMatchObject({ code: '25006' });
  await server.query(write);
  expect(await undoDemotion(undo, context)).not.toBeNull();
  expect(await undoDemotion(undo, context)).toBeNull();
  await expect.poll(() => open.query(write), { timeout: 10_000 }).toMatchObject({ rowCount: 1 });
  expect(await readSettings()).toEqual(before);
});

test('the undo also works after a restart, when every session is read-only', async () => {
  const undo = await planDemotion('db', accessAs());
  await demoteOpenSessions('db', accessAs());
  await server.control('restart');

  await undoDemotion(undo, { platform: {} as Platform, access: accessAs() });

  expect(await server.query(`show ${setting}`)).toEqual([{ [setting]: 'off' }]);
});

test.each(['ALTER ROLE ALL', 'ALTER ROLE app', 'ALTER DATABASE postgres', 'ALTER ROLE app IN DATABASE postgres'])(
  'a value from %s is refused by name',
  async (statement) => {
    await server.query(`${statement} SET ${setting} = off`);
    onTestFinished(async () => void (await server.query(`${statement} RESET ${setting}`)));

    await expect(planDemotion('db', accessAs())).rejects.toMatchObject(refusal(`${statement} RESET ${setting}`));
  },
);

test('an ordinary role is refused', async () => {
  await expect(planDemotion('db', accessAs('app'))).rejects.toMatchObject({ code: 'precondition.not-permitted' });
});

test('a file that was edited but not reloaded is refused by name', async () => {
  const file = join(server.folder, 'data', 'pg_hba.conf');
  await appendFile(file, '# edited\n');
  await utimes(file, new Date(), new Date(Date.now() + 60_000));
  onTestFinished(() => utimes(file, 0, 0));

  await expect(planDemotion('db', accessAs())).rejects.toMatchObject(refusal(file));
});

test("a value on the server's command line is refused by name", async () => {
  await server.control('restart', '-o', `-c ${setting}=off`);

  await expect(planDemotion('db', accessAs())).rejects.toMatchObject(refusal('command line'));
});
