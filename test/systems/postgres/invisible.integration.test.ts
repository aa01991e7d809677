/** What a server and its other clients notice of the monitoring connections. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { MemberAccess } from '../../../source/model/access.ts';
import { openPostgresProbe } from '../../../source/systems/postgres/probes/probe.ts';
import { queryPostgresOnce, withLogging } from '../../../source/systems/postgres/query-once.ts';
import { PostgresRowReader } from '../../../source/systems/postgres/relay/rows/reader.ts';
import { openActivityProbe } from '../../../source/systems/postgres/statements/activity.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';

let server: PostgresServer;
beforeAll(async () => {
  server = await startPostgres({ settings: ['log_statement=all'] });
  for (const role of ['app', 'trusted']) await server.query(`create user ${role} password '${postgresPassword}'`);
  await server.query('grant set on parameter log_statement to trusted');
  await server.query('create database shop');
});
afterAll(() => server.stop());

function accessAs(username: string, database = 'postgres'): MemberAccess {
  const endpoint = { host: '127.0.0.1', port: server.port, via: 'published' } as const;
  const credentials = { username, password: postgresPassword };
  const member = { name: 'db', system: 'postgres', container: '', aliases: [] } as const;
  return { member, endpoint, credentials, tls: false, postgres: { endpoint, credentials, database } };
}

/** Polls once, and keeps the connections open. Returns the function that polls again. */
async function watch(access: MemberAccess): Promise<() => Promise<void>> {
  const probes = [openPostgresProbe(access, 20_000), openActivityProbe(access, 20_000)];
  for (const probe of probes) onTestFinished(probe.close);
  async function poll(): Promise<void> {
    for (const probe of probes) await probe.query();
  }
  await poll();
  return poll;
}

async function listLogged(work: () => Promise<unknown>): Promise<readonly string[]> {
  const { length } = await server.log();
  await work();
  return (await server.log()).slice(length).match(/^\S.*/gm) ?? [];
}

test.each(['postgres', 'trusted'])('of the monitoring by %s, only the first statement is logged', async (role) => {
  expect(await listLogged(() => watch(accessAs(role)))).toHaveLength(1);
  const action = await listLogged(() => queryPostgresOnce(withLogging(accessAs(role)), 'select 42', []));
  expect(action.at(-1)).toMatch(/statement: select 42$/);
});

test('a role that loses the right still logs in', async () => {
  await server.query('revoke set on parameter log_statement from trusted');
  expect(await queryPostgresOnce(accessAs('trusted'), 'show log_statement', [])).toEqual([{ log_statement: 'all' }]);
});

test('an ordinary role causes no error, and marks every statement', async () => {
  const lines = await listLogged(() => watch(accessAs('app')));
  expect(lines.length).toBeGreaterThan(2);
  for (const line of lines) expect(line).toMatch(/LOG: .*: \/\* paws-top \*\/ /);
});

test.each([
  ['postgres', 'postgres', 'postgres', ['create database copy template postgres']],
  ['app', 'shop', 'shop', ['drop database shop', 'create database shop']],
  ['postgres', 'postgres', 'shop', ['alter database shop rename to store']],
])('while %s watches %s and reads the rows of %s, %j succeeds', async (role, watched, read, statements) => {
  const poll = await watch(accessAs(role, watched));
  const reader = new PostgresRowReader(accessAs(role, read));
  onTestFinished(() => reader.close());
  await reader.read(async () => []);

  for (const statement of statements) await server.query(statement, 'template1');
  await expect(poll()).resolves.toBeUndefined();
});

test.each([
  ['app', 'shop_to_copy'],
  ['postgres', 'postgres'],
])('the probe of %s answers during a long copy of %s, and returns afterwards', async (role, watched) => {
  await server.query(`create database spare_${role}`);
  if (watched !== 'postgres') await server.query(`create database ${watched}`);
  const probe = openPostgresProbe(accessAs(role, watched), 5_000);
  onTestFinished(probe.close);
  await probe.query();
  const listSessions = () =>
    server.query("select datname from pg_stat_activity where application_name = 'paws-top'", 'template1');

  // The copy keeps its lock while it waits for the transaction that has taken its name.
  const rival = await connectPostgres({
    port: server.port,
    user: 'postgres',
    password: postgresPassword,
    database: 'template1',
  });
  onTestFinished(() => rival.end());
  await rival.query(`begin; alter database spare_${role} rename to copy_${role}`);
  const copying = server.query(`create database copy_${role} template ${watched}`, 'template1');
  await expect.poll(listSessions, { timeout: 20_000 }).toEqual([]);
  await expect(probe.query()).resolves.toMatchObject({ inRecovery: false });

  await rival.query('rollback');
  await copying;
  await expect.poll(() => probe.query().then(listSessions), { timeout: 20_000 }).toEqual([{ datname: watched }]);
});
