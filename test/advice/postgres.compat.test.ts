import { expect, onTestFinished } from 'vitest';
import { type PostgresServer, postgresPassword, startPostgres } from '../helpers/postgres-server.ts';
import { connectTo } from '../helpers/proxy-servers.ts';
import { testRiskyFix, waitForRepair } from './follow.ts';

/** Starts a primary that has the order 1. */
async function startShop(): Promise<PostgresServer> {
  const server = await startPostgres({ settings: ['max_prepared_transactions = 1'] });
  onTestFinished(server.stop);
  await server.query('create table orders as select 1 as id');
  return server;
}

const addressOf = (...servers: readonly PostgresServer[]): string =>
  `postgres://postgres:${postgresPassword}@${servers.map(({ port }) => `127.0.0.1:${port}`).join()}/postgres`;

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
