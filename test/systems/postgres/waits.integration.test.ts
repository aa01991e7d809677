/** Real waits on real servers. The measured times are made a minute longer, so that no test waits for the threshold. */
import type pg from 'pg';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { openSessionsProbe } from '../../../source/systems/postgres/clients/sessions.ts';
import { findSessionBlockers } from '../../../source/systems/postgres/probes/blockers.ts';
import { joinSections } from '../../../source/systems/postgres/probes/sections.ts';
import { type PostgresStatusRow, statusSections } from '../../../source/systems/postgres/probes/status-query.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';
import { connectTo } from '../../helpers/proxy-servers.ts';
import { accessTo } from '../fake-server.ts';
import { primary as primaryNamed, snapshotOf } from './servers.ts';

let primary: PostgresServer;
let standby: PostgresServer;
beforeAll(async () => {
  const settings = [
    'max_prepared_transactions = 2',
    'max_standby_streaming_delay = -1',
    'autovacuum = off',
    'wal_level = logical',
  ];
  primary = await startPostgres({ settings });
  await primary.query('create table orders as select generate_series(1, 100) as id; create table notes (id int)');
  standby = await startPostgres({ standbyOf: primary });
});
afterAll(() => Promise.all([primary, standby].map((server) => server?.stop())));

const poll = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 30_000 });

async function waitForReplay(): Promise<void> {
  const [{ lsn } = {}] = await primary.query('select pg_current_wal_lsn() as lsn');
  await poll(() => standby.query(`select where pg_last_wal_replay_lsn() >= '${lsn}'`)).toHaveLength(1);
}

afterEach(async () => {
  // The waiters go first, so that their statements never run.
  const endSessions = `select pg_terminate_backend(pid, 30000) from (select pid from pg_stat_activity
    where backend_type = 'client backend' and pid <> pg_backend_pid() order by backend_start desc) as sessions`;
  await Promise.all([primary, standby].map((server) => server.query(endSessions)));
  await waitForReplay();
});

type Client = { readonly client: pg.Client; readonly pid: number };

async function run(application: string, sql: string, server = primary): Promise<Client> {
  const client = await connectTo(server.port, 'postgres');
  const { rows } = await client.query(`select pg_backend_pid(), set_config('application_name', $1, false)`, [
    application,
  ]);
  await client.query(sql);
  return { client, pid: rows[0].pg_backend_pid };
}

/** Resolves when the statement waits for a lock. */
async function enqueue(application: string, sql: string, server = primary): Promise<Client> {
  const session = await run(application, 'select', server);
  session.client.query(sql).catch(() => {});
  await poll(() => server.query(`select from pg_locks where pid = ${session.pid} and not granted`)).toHaveLength(1);
  return session;
}

async function findingsOf(server = primary, addedMs = 60_000) {
  const readRow = async (label: string, sql: string) => {
    const [row] = await server.query(joinSections({ [label]: sql }));
    const age = (key: string, value: unknown) =>
      key.endsWith('Ms') && value !== null ? Number(value) + addedMs : value;
    return JSON.parse(JSON.stringify(row), age);
  };
  const [status] = (await server.query(joinSections(statusSections))) as PostgresStatusRow[];
  if (status === undefined) throw new Error('the status query returned no row');
  const held = await findSessionBlockers(readRow, { ...status, locked_ms: status.locked_ms && 60_000 }, 30_000);
  return assessSnapshot(snapshotOf(primaryNamed('db', { held: held ?? {} }))).verdict.reasons;
}

const note = [{ code: 'postgres.expected-wait', level: 'ok' }];
const lockWait = (text: RegExp, fix: string | RegExp) => [
  { code: 'postgres.lock-wait', level: 'degraded', text: expect.stringMatching(text), fix: expect.stringMatching(fix) },
];
/** What pg_dump's session looks like between two tables, under any application name. */
const startDump = async (server = primary) => {
  const session = await run('nightly', 'begin isolation level repeatable read; select from orders', server);
  await session.client.query('LOCK TABLE public.orders IN ACCESS SHARE MODE');
  return session;
};

test('a queue is traced to the idle transaction at its root, but only once it is old', async () => {
  const { pid } = await run('forgetful', 'begin; select from orders');
  await enqueue('migration', 'alter table orders add note text');
  await enqueue('shop', 'table orders');
  expect(await findingsOf()).toMatchObject(
    lockWait(
      /2 sessions .*forgetful .*idle in transaction.*migration/,
      `rolls back.*\nselect pg_terminate_backend\\(${pid}\\)`,
    ),
  );
  expect(await findingsOf(primary, -60_000)).toEqual([]);
});

test('behind a backup, the advice is to cancel the head of the queue, which frees the clients', async () => {
  await run('forgetful', 'begin; select from orders');
  await startDump();
  const { pid } = await enqueue('migration', 'alter table orders add note text');
  await enqueue('shop', 'table orders');
  const findings = await findingsOf();
  expect(findings).toMatchObject(lockWait(/backup nightly/, `select pg_cancel_backend\\(${pid}\\)$`));
  expect(findings[0]?.fix).not.toContain('terminate');

  await primary.query(findings[0]?.fix?.split('\n').at(-1) ?? '');
  await poll(() => findingsOf()).toEqual([]);
});

test('an index that is built concurrently behind a backup is a note', async () => {
  await startDump();
  await enqueue('migration', 'create index concurrently on orders (id)');
  expect(await findingsOf()).toMatchObject(note);
});

test('waiting maintenance is a note until a client queues behind it', async () => {
  await run('report', 'begin; select from orders');
  await enqueue('cron', '/* nightly */ VACUUM FULL orders');
  expect(await findingsOf()).toMatchObject(note);
  await enqueue('shop', 'table orders');
  expect(await findingsOf()).toMatchObject(lockWait(/2 sessions .*report.*cron/, /terminate/));
});

test('workers that take turns on an advisory lock are a note, unless one of them blocks a client', async () => {
  await run('worker', 'select pg_advisory_lock(1)');
  await enqueue('worker', 'begin; lock notes; select pg_advisory_lock(1)');
  expect(await findingsOf()).toMatchObject(note);
  await enqueue('shop', 'table notes');
  expect(await findingsOf()).toMatchObject(lockWait(/worker .*idle for/, /terminate/));
});

test.each(['update orders set id = 1 where id = 1', 'truncate orders'])(
  'the prepared transaction that blocks "%s" is named, and left alone while it is new',
  async (sql) => {
    await primary.query("begin; insert into notes values (1); prepare transaction 'other'");
    await primary.query("begin; update orders set id = 1 where id = 1; prepare transaction 'it''s'");
    const { pid } = await enqueue('shop', sql);
    const findings = await findingsOf();
    await primary.query(`select pg_terminate_backend(${pid}, 30000)`);
    for (const gid of ['other', "it''s"]) await primary.query(`rollback prepared '${gid}'`);
    expect(findings).toMatchObject(lockWait(/'it''s', prepared for/, /^Wait .*pg_prepared_xacts$/));
  },
);

test('replay that waits for a lock is traced to the query, in the sessions view too', async () => {
  const { pid } = await run('report', 'begin; select from orders', standby);
  await primary.query('begin; lock orders; commit');
  await poll(() => findingsOf(standby)).toMatchObject([
    { code: 'postgres.replication-blocked', text: expect.stringContaining(`the blocker is report (pid ${pid})`) },
  ]);

  const access = accessTo(standby.port, 'patroni');
  const credentials = { username: 'postgres', password: postgresPassword };
  const postgres = { endpoint: access.endpoint, database: 'postgres', credentials };
  const probe = openSessionsProbe({ ...access, postgres }, 30_000);
  const sessions = await probe.query().finally(() => probe.close());
  expect(sessions).toContainEqual(expect.objectContaining({ application: 'startup', blockedBy: [String(pid)] }));
});

test("replay that waits for a backup's snapshot brings no advice to end it", async () => {
  await startDump(standby);
  await primary.query('update orders set id = id');
  await primary.query('vacuum orders');
  await primary.query('insert into notes values (1)');
  await poll(() => findingsOf(standby)).toMatchObject([
    {
      code: 'postgres.replication-blocked',
      text: expect.stringContaining('backup nightly'),
      fix: expect.not.stringMatching(/terminate|cancel/),
    },
  ]);
});

test('readers that wait for a replayed lock are referred to the primary', async () => {
  await run('migration', 'begin; lock orders');
  await primary.query('insert into notes values (1)');
  await waitForReplay();
  await enqueue('shop', 'table orders', standby);
  expect(await findingsOf(standby)).toMatchObject(lockWait(/on the primary/, /^(?!.*_backend)/));
});

test('a subscription that waits for a lock is held-up replication', async () => {
  await primary.query('create database shop');
  await primary.query('create table notes (id int); create publication notes for table notes', 'shop');
  await primary.query("select pg_create_logical_replication_slot('notes', 'pgoutput')", 'shop');
  const source = `host=127.0.0.1 port=${primary.port} dbname=shop user=postgres password=${postgresPassword}`;
  await primary.query(
    `create subscription notes connection '${source}' publication notes with (create_slot = false, copy_data = false)`,
  );
  await run('migration', 'begin; lock notes');
  await primary.query('insert into notes values (1)', 'shop');
  await poll(() => findingsOf()).toMatchObject([
    { code: 'postgres.replication-blocked', text: expect.stringMatching(/subscription.*migration/) },
  ]);
});
