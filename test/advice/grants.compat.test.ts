import { afterAll, beforeAll, expect, test } from 'vitest';
import { classifyError } from '../../source/systems/advice/client-errors/classify.ts';
import { type PostgresServer, startPostgres } from '../helpers/postgres-server.ts';

let server: PostgresServer;
beforeAll(async () => {
  server = await startPostgres();
  await server.query(`create role app; create schema sales; grant usage on schema sales to app;
    create table orders (id int primary key, total int); create table sales."Lines" (id int); create sequence ids`);
});
afterAll(() => server?.stop());

test.each([
  'select * from orders',
  'select * from sales."Lines"',
  'select * from pg_class join orders on true',
  'select * from orders for update',
  'insert into orders values (1)',
  'insert into orders values (1) returning id',
  'insert into orders values (1) on conflict do nothing',
  'insert into orders values (1) on conflict (id) do nothing',
  'insert into orders values (1) on conflict (id) do update set total = 2',
  'update orders set total = 1',
  'update orders set total = total + 1',
  'update orders set total = 1 where id = 1',
  'delete from orders',
  'delete from orders where id = 1',
  "select nextval('ids')",
  "select setval('ids', 5)",
  'select last_value from ids',
  'create schema reports',
])('the advised grant allows "%s", and has no privilege to spare', async (statement) => {
  const runAfter = (setUp: string) => server.query(`begin; ${setUp} set role app; ${statement}; rollback`);
  const known = classifyError(await runAfter('').then(String, (error) => error.message));
  const names = { name: known?.match[1] ?? '', role: 'app', database: 'postgres', member: 'db', client: 'web' };
  const fix = known?.fix?.({ ...names, statement }) ?? '';
  const [grant = '', privileges = '', object] = /GRANT (.*) ON (.*) TO "app";/.exec(fix) ?? [];

  await runAfter(grant);
  for (const privilege of privileges.split(', '))
    await expect(runAfter(`${grant} revoke ${privilege} on ${object} from app;`)).rejects.toMatchObject({
      code: '42501',
    });
});
