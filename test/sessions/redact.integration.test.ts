import type pg from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { toProblem } from '../../source/base/errors.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { Session } from '../../source/systems/contract/sessions.ts';
import { explainSessionQuery, fetchFullQueryText } from '../../source/systems/postgres/clients/explain.ts';
import { openSessionsProbe } from '../../source/systems/postgres/clients/sessions.ts';
import { connectPostgres } from '../helpers/postgres-client.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../helpers/postgres-server.ts';

let server: PostgresServer;
let client: pg.Client;
let access: MemberAccess;

beforeAll(async () => {
  server = await startPostgres();
  const [host, port] = ['127.0.0.1', server.port];
  await server.query(`create extension pgcrypto; create table users (id int, name text, password text);
    create table people (word text); create view logins as select word as password from people`);
  client = await connectPostgres({
    host,
    port,
    user: 'postgres',
    password: postgresPassword,
    application_name: 'shop',
  });
  const credentials = { username: 'postgres', password: postgresPassword };
  const postgres = { endpoint: { via: 'address', host, port }, credentials, database: 'postgres' };
  access = { member: { name: 'db' }, postgres } as MemberAccess;
});
afterAll(async () => {
  await client?.end();
  await server?.stop();
});

test.each([
  ["update users set password = md5('hunter2')", 'Update on users'],
  ["select * from users where password in ('hunter2', 'x')", "Filter: (password = ANY ('…'::text[]))"],
  ["update users set (name, password) = ('ann', 'hunter2')", 'Update on users'],
  ["select * from users where pgp_sym_encrypt(name, 'hunter2') is null", "pgp_sym_encrypt(name, '…'::text)"],
  ["select * from logins where password = 'hunter2'", "Filter: (word = '…'::text)"],
  ["select * from users where id = 'hunter2' and password = ''", 'invalid input syntax for type integer: "…"'],
  [`select 'hunter2' ${' '.repeat(1_100)} as password`, 'track_activity_query_size'],
])('the secret is redacted in the session list, the full query and the plan (%#)', async (sql, plan) => {
  // Statements that fail stay in pg_stat_activity too.
  await client.query(sql).catch((error: unknown) => expect(error).toMatchObject({ code: '22P02' }));
  const probe = openSessionsProbe(access, 10_000);
  const sessions = await probe.query().finally(() => probe.close());
  const session = sessions.find(({ application }) => application === 'shop') as Session;
  const planned = await explainSessionQuery(access, session).catch((error: unknown) =>
    Object.values(toProblem(error)).join(),
  );
  expect(session.query).toContain("'…'");
  expect(planned).toContain(plan);
  expect([session.query, await fetchFullQueryText(access, session), planned].join()).not.toContain('hunter2');
});
