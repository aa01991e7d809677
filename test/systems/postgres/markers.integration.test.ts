import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { sendTestWrite } from '../../../source/heartbeat/test-write.ts';
import { deleteTestWrites, openLedger, openLedgerThroughProxy } from '../../../source/ledger/ledgers.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { openPostgresHeartbeat } from '../../../source/systems/postgres/heartbeat.ts';
import { systems } from '../../../source/systems/systems.ts';
import { markersSql } from '../../helpers/markers.ts';
import { type PostgresServer, postgresBin, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';
import { accessTo } from '../fake-server.ts';

let server: PostgresServer;
let subscriber: PostgresServer;

beforeAll(async () => {
  [server, subscriber] = await Promise.all([startPostgres({ settings: ['wal_level=logical'] }), startPostgres()]);
});
afterAll(() => Promise.all([server?.stop(), subscriber?.stop()]));

const poll = <T>(getValue: () => T) => expect.poll(getValue, { timeout: 30_000 });

function accessAs(username = 'postgres', database = 'postgres'): MemberAccess {
  const access = accessTo(server.port, 'patroni');
  const endpoint = { via: 'published', host: '127.0.0.1', port: server.port } as const;
  return { ...access, postgres: { endpoint, database, credentials: { username, password: postgresPassword } } };
}

const ledgerOptions = (run: string, access: readonly MemberAccess[]) => ({
  access,
  run,
  perSecond: 200,
  timeoutMs: 5_000,
  maxAttempts: 120,
});

async function writeLedger(run: string, access = accessAs()) {
  const ledger = await openLedger('patroni', ledgerOptions(run, [access]));
  onTestFinished(() => ledger.close());
  await ledger.open();
  ledger.start();
  await poll(() => ledger.counts().acked).toBe(120);
  await ledger.stop();
  return ledger;
}

async function openHeartbeat(name: string, access = accessAs()) {
  const connection = openPostgresHeartbeat(access, name);
  onTestFinished(() => connection.close());
  await connection.check();
  return connection;
}

async function configure(setting: string, value: string) {
  const apply = async (statement: string, expected: (shown: unknown) => boolean) => {
    await server.query(statement);
    await server.query('select pg_reload_conf()');
    await poll(async () => expected((await server.query(`show ${setting}`))[0]?.[setting])).toBe(true);
  };
  const reset = () => apply(`alter system reset ${setting}`, (shown) => shown !== value);
  onTestFinished(reset);
  await apply(`alter system set ${setting} = '${value}'`, (shown) => shown === value);
  return reset;
}

test('test writes reach no subscriber, no change stream and no event trigger', async () => {
  for (const node of [server, subscriber]) await node.query('create database shop');
  for (const node of [server, subscriber]) await node.query('create table orders (id int primary key)', 'shop');
  await server.query('create publication everything for all tables', 'shop');
  const source = `host=127.0.0.1 port=${server.port} dbname=shop user=postgres password=${postgresPassword}`;
  await subscriber.query(`create subscription copy connection '${source}' publication everything`, 'shop');
  await server.query(
    `create sequence ddl_count;
     create function count_ddl() returns event_trigger language plpgsql as $$ begin perform nextval('ddl_count'); end $$;
     create event trigger count_ddl on ddl_command_start execute function count_ddl();
     alter event trigger count_ddl enable always`,
    'shop',
  );
  await server.query("select pg_create_logical_replication_slot('cdc', 'test_decoding')", 'shop');

  const access = accessAs('postgres', 'shop');
  const heartbeat = await openHeartbeat('häst/1/2', access);
  expect(await heartbeat.write(1)).toEqual({ outcome: 'acked', before: null });
  expect(await heartbeat.write(1_800_000_000_000)).toEqual({ outcome: 'acked', before: 1 });
  await heartbeat.sweep(async () => true);
  expect(await heartbeat.write(3)).toEqual({ outcome: 'acked', before: 1_800_000_000_000 });
  await heartbeat.remove();
  expect(await sendTestWrite(access)).toMatchObject({ since: null });
  const ledger = await writeLedger('quiet', access);
  expect(await ledger.read('patroni1')).toEqual(new Set(ledger.attempts().map(({ id }) => id)));
  await ledger.clean();

  await server.query('insert into orders values (1)', 'shop');
  await poll(() => subscriber.query('select id from orders', 'shop')).toEqual([{ id: 1 }]);
  expect(await subscriber.log()).not.toContain('ERROR');
  expect(await server.log()).not.toContain('ERROR');
  const changes = await server.query(
    "select data from pg_logical_slot_get_changes('cdc', null, null) where data !~ '^(BEGIN|COMMIT)'",
    'shop',
  );
  expect(changes).toEqual([{ data: 'table public.orders: INSERT: id[integer]:1' }]);
  expect(await server.query('select is_called from ddl_count', 'shop')).toEqual([{ is_called: false }]);
  expect(await server.query('select oid from pg_largeobject_metadata', 'shop')).toEqual([]);
});

test('test writes wait for the synchronous standby, and a hanging write is not sent again', async () => {
  const heartbeat = await openHeartbeat('waits');
  await heartbeat.write(1);
  const reset = await configure('synchronous_standby_names', 'absent');
  await server.query('checkpoint'); // commits wait only once the checkpointer has seen the reload
  const waiting = async () => (await server.query("select from pg_stat_activity where wait_event = 'SyncRep'")).length;
  const beat = heartbeat.write(2);
  expect(await sendTestWrite(accessAs())).toMatchObject({ since: expect.any(Number) });
  const second = sendTestWrite(accessAs());
  expect(await waiting()).toBe(2);
  await reset();
  expect(await second).toMatchObject({ since: null });
  expect(await beat).toEqual({ outcome: 'acked', before: 1 });
  await heartbeat.remove();
});

test('nothing is written where transactions are read-only by default', async () => {
  const existing = await openHeartbeat('existing');
  await existing.write(1);
  const reset = await configure('default_transaction_read_only', 'on');
  const fresh = await openHeartbeat('fresh');
  const refused = { outcome: 'failed', readOnly: true };
  await poll(() => existing.check()).toBe(false);
  expect([await existing.write(2), await fresh.write(2)]).toMatchObject([refused, refused]);
  expect(await sendTestWrite(accessAs())).toMatchObject({ since: expect.any(Number) });
  expect(await server.query(markersSql('heartbeat'))).toEqual([{ split_part: '0000000000000001' }]);
  await reset();
  await poll(() => existing.check()).toBe(true);
  await existing.remove();
});

test('a role that may not create large objects writes nothing, and the reason is given', async () => {
  await server.query(`create role restricted login password '${postgresPassword}'`);
  await server.query('create database locked');
  await server.query('revoke execute on function lo_from_bytea, lo_create from public', 'locked');
  const access = accessAs('restricted', 'locked');
  expect(await (await openHeartbeat('restricted', access)).write(1)).toMatchObject({
    outcome: 'failed',
    forbidden: true,
  });
  await expect(writeLedger('restricted', access)).rejects.toThrow('42501');
});

test("cleaning removes one run's writes, and leaves other runs and the user's large objects alone", async () => {
  await server.query(`create role plain login password '${postgresPassword}'`);
  const own = [0xf0_00_00_01, 0xf1_00_00_01];
  for (const oid of own) await server.query(`select lo_from_bytea(${oid}, '\\xff00fe')`);
  const access = accessAs('plain');
  const [, kept] = [await writeLedger('run1', access), await writeLedger('run10', access)];
  await deleteTestWrites('patroni', 'run1', [access]);
  expect((await kept.read('patroni1')).size).toBe(120);
  await deleteTestWrites('patroni', 'run10', [accessAs()]);
  expect(await server.query('select oid from pg_largeobject_metadata order by 1')).toEqual(own.map((oid) => ({ oid })));
  await server.query('select lo_unlink(oid) from pg_largeobject_metadata');
});

const urlOf = (role: string, database: string) =>
  `postgresql://${role}:${postgresPassword}@127.0.0.1:${server.port}/${database}`;

test.for([
  ['postgres', false],
  ['postgres', true],
  ['owner', false],
  ['owner', true],
  ['watcher', false],
  ['watcher', true],
] as const)('test writes by %s do not break dumps (event triggers: %s)', async ([writer, hasTrigger]) => {
  const database = `dumped_${writer}_${hasTrigger}`;
  const [owner, reader, watcher] = ['owner', 'reader', 'watcher'].map((role) => `${database}_${role}`) as [
    string,
    string,
    string,
  ];
  for (const role of [owner, reader, watcher])
    await server.query(`create role ${role} login password '${postgresPassword}'`);
  await server.query(`grant pg_read_all_data to ${reader}`);
  for (const name of [database, `${database}_copy`]) await server.query(`create database ${name} owner ${owner}`);
  const trigger = `create function notice() returns event_trigger language plpgsql as $$ begin end $$;
    create event trigger notice on ddl_command_end execute function notice()`;
  if (hasTrigger) await server.query(trigger, database);

  const access = accessAs({ postgres: 'postgres', owner, watcher }[writer], database);
  const heartbeat = await openHeartbeat('dumped', access);
  expect(await heartbeat.write(1)).toMatchObject({ outcome: 'acked' });
  // A drill that crashes leaves its writes just like this.
  await writeLedger('crashed', access);
  if (hasTrigger) await server.query('drop function notice cascade', database);
  const dump = (role: string) =>
    execFileSync(join(postgresBin, 'pg_dump'), [urlOf(role, database)], { encoding: 'utf8' });
  for (const role of [owner, reader]) expect(dump(role).match(/lo_create/g)).toHaveLength(121);
  // An ordinary role cannot give its large objects away.
  const restorer = writer === 'watcher' ? 'postgres' : owner;
  execFileSync(join(postgresBin, 'psql'), ['-Xqv', 'ON_ERROR_STOP=1', urlOf(restorer, `${database}_copy`)], {
    input: dump(owner),
  });

  expect(await heartbeat.write(2)).toEqual({ outcome: 'acked', before: 1 });
  await heartbeat.remove();
  await deleteTestWrites('patroni', 'crashed', [access]);
  expect(await server.query('select from pg_largeobject_metadata', database)).toEqual([]);
});

test('the private large objects of earlier versions are still removed', async () => {
  await server.query(`select lo_from_bytea(${0xf1_00_00_07}, 'paws-top:ledger:released:1'),
    lo_from_bytea(${0xf0_00_00_07}, 'paws-top:heartbeat:gone:0000000000000001')`);
  await deleteTestWrites('patroni', 'released', [accessAs()]);
  await (await openHeartbeat('sweeper')).sweep(async () => true);
  expect(await server.query('select from pg_largeobject_metadata')).toEqual([]);
});

test('writes through a proxy are read back and cleaned up in the database that the proxy routes to', async () => {
  await server.query('create database pooled');
  const member = { name: 'proxy1', system: 'proxy', container: 'proxy1', aliases: [] };
  const through = { ...accessAs('postgres', 'pooled'), member } as unknown as MemberAccess;
  Object.assign(systems, { proxy: { writes: { backends: ['patroni'], connections: async () => [through] } } });
  onTestFinished(() => void Reflect.deleteProperty(systems, 'proxy'));
  const engine = { list: async () => [] } as unknown as Platform;
  const ledger = await openLedgerThroughProxy('proxy', { ...ledgerOptions('r', [accessAs()]), platform: engine });
  onTestFinished(() => ledger?.close());
  expect(ledger?.database).toBe('pooled');
  ledger?.start();
  await poll(() => ledger?.counts().acked).toBe(120);
  expect((await ledger?.read('patroni1'))?.size).toBe(120);
  await deleteTestWrites('patroni', 'rproxy', [accessAs()], 'pooled');
  expect(await server.query(markersSql('ledger'), 'pooled')).toEqual([]);
});
