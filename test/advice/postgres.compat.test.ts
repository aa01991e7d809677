import { expect, onTestFinished } from 'vitest';
import { type PostgresServer, postgresPassword, startPostgres } from '../helpers/postgres-server.ts';
import { connectTo } from '../helpers/proxy-servers.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { testRiskyFix, waitForRepair } from './follow.ts';

/** Starts a primary that has the order 1. */
async function startShop(): Promise<PostgresServer> {
  const server = await startPostgres({ settings: ['max_prepared_transactions = 1'] });
  onTestFinished(server.stop);
  await server.query('create table orders as select 1 as id');
  return server;
}

const addressOf = ({ port }: PostgresServer): string =>
  `postgres://postgres:${postgresPassword}@127.0.0.1:${port}/postgres`;

const readOrders = async (server: PostgresServer): Promise<unknown[]> =>
  (await server.query('select id from orders order by id')).map(({ id }) => id);

testRiskyFix('postgres.endSessions', 'only the uncommitted row is lost', async (waitForFix) => {
  const server = await startShop();
  const holder = await connectTo(server.port, 'postgres');
  await holder.query('begin; insert into orders values (2); lock orders');
  const waiting = server.query('insert into orders values (3)');

  const { commands } = await waitForFix('status', addressOf(server));
  for (const command of commands) await server.query(command);

  await waiting;
  await waitForRepair(addressOf(server));
  expect(await readOrders(server)).toEqual([1, 3]);
});

testRiskyFix('postgres.cancelStatement', 'the queue moves, and the backup goes on', async (waitForFix) => {
  const server = await startShop();
  const backup = await connectTo(server.port, 'postgres');
  await backup.query("set application_name = 'pg_dump'; begin; lock orders in access share mode");
  const migration = server.query('alter table orders add note text').catch((error) => error.code);
  await expect.poll(() => server.query('select from pg_locks where not granted')).toHaveLength(1);
  const waiting = server.query('insert into orders values (2)');

  const { commands } = await waitForFix('status', addressOf(server));
  for (const command of commands) await server.query(command);

  await waiting;
  await waitForRepair(addressOf(server));
  expect(await migration).toBe('57014');
  expect((await backup.query('table orders')).rows).toEqual([{ id: 1 }, { id: 2 }]);
});

testRiskyFix('postgres.rollBackPrepared', 'only the prepared row is lost', async (waitForFix) => {
  const server = await startShop();
  await server.query("begin; insert into orders values (2); lock orders; prepare transaction 'it''s'");
  const waiting = server.query('insert into orders values (3)');

  const { commands } = await waitForFix('status', addressOf(server));
  for (const command of commands) await server.query(command);

  await waiting;
  await waitForRepair(addressOf(server));
  expect(await readOrders(server)).toEqual([1, 3]);
});

async function startStandby(primary: PostgresServer, ...settings: readonly string[]): Promise<PostgresServer> {
  const standby = await startPostgres({ standbyOf: primary, settings });
  onTestFinished(standby.stop);
  return standby;
}

/** Returns the arguments that select these servers. */
function select(servers: Readonly<Record<string, PostgresServer>>): readonly string[] {
  const members = Object.fromEntries(Object.entries(servers).map(([name, { port }]) => [name, `127.0.0.1:${port}`]));
  const config = JSON.stringify({ postgres: { members, user: 'postgres', password: postgresPassword } });
  return ['--config', `${createTestFolder({ 'stack.yaml': config })}/stack.yaml`];
}

testRiskyFix('postgres.dropSlot', 'the other standby keeps its slot and its stream', async (waitForFix) => {
  const primary = await startShop();
  await primary.query("select pg_create_physical_replication_slot(name, true) from unnest('{gone,kept}'::name[]) name");
  const standby = await startStandby(primary, "primary_slot_name = 'kept'");
  const stack = select({ primary, standby });

  const { commands } = await waitForFix('status', ...stack);
  for (const command of commands) await primary.query(command);

  await waitForRepair(...stack);
  await primary.query('insert into orders values (2)');
  await expect.poll(() => readOrders(standby)).toEqual([1, 2]);
});

testRiskyFix('postgres.stopUnusedPrimary', 'the server in use stays, and no row is deleted', async (waitForFix) => {
  const former = await startShop();
  const promoted = await startStandby(former);
  await promoted.control('promote');
  await former.query('insert into orders values (2)');
  const application = await connectTo(promoted.port, 'postgres');
  await application.query('insert into orders values (3)');

  const { text } = await waitForFix('status', ...select({ promoted, former }));
  expect(text).toMatch(/Only if that is promoted, stop former,/);
  await former.control('stop');
  const standby = await startStandby(promoted);

  await waitForRepair(...select({ promoted, standby }));
  expect(await readOrders(standby)).toEqual([1, 3]);
  await former.control('start');
  expect(await readOrders(former)).toEqual([1, 2]);
});
