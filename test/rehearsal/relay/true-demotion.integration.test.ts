/** Sends the same statements to a real standby or replica and through a demoted relay, and compares the answers. */
import { Redis } from 'ioredis';
import type pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { openRelays } from '../../../source/rehearsal/relay/open.ts';
import type { ListeningRelay } from '../../../source/rehearsal/relay/relay.ts';
import { startRedis } from '../../drills/measure/servers.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';
import { freePort } from '../../helpers/programs.ts';

async function openRelay(url: string): Promise<ListeningRelay> {
  const [relay] = await openRelays([url], { env: {}, listenAt: { host: '127.0.0.1', port: 0 }, allowsRemote: false });
  if (relay === undefined) throw new Error('no relay');
  return relay;
}

const insert = 'insert into orders default values';
const sqlScripts: readonly (readonly string[])[] = [
  [insert, 'update orders set id = 1', 'delete from orders', 'truncate orders', 'select from orders for update'],
  ["select nextval('orders_id_seq')", 'create temp table t ()', `with w as (${insert} returning id) select from w`],
  [`do $$ begin ${insert}; end $$`, `explain analyze ${insert}`, 'select count(*) from orders', 'select 1 / 0'],
  ['begin', insert, 'select 1', 'notify a', 'commit'],
  ['begin', 'savepoint a', insert, 'rollback to a', insert, 'rollback to a', 'select 1', 'commit'],
  ['BEGIN READ WRITE', insert, '/* a */ start transaction isolation level repeatable read, read write', 'select 1'],
  ['begin isolation level serializable read write', 'begin read write, isolation level serializable'],
  ['begin read only', 'set transaction read write', 'select 1', 'rollback'],
  ['begin', 'set transaction isolation level serializable', 'rollback'],
  ['set transaction_read_only = off', 'begin', "set local transaction_isolation to 'serializable'", 'rollback'],
  ['set session characteristics as transaction read write', 'set default_transaction_read_only = off', insert],
  ['set session characteristics as transaction isolation level serializable', 'select 1', 'reset all', 'select 2'],
  ['begin', 'show transaction_read_only', 'set transaction isolation level repeatable read', 'select 1', 'commit'],
  ['listen a', "notify a, 'b'", "select pg_notify('a', 'b')", 'unlisten *', 'discard all'],
  ['vacuum orders', 'analyze orders', 'reindex table orders', 'cluster', 'select pg_advisory_xact_lock(1)'],
  ['begin', 'lock orders in row exclusive mode', 'set transaction isolation level repeatable read', 'lock orders'],
  ["commit prepared 'a'", "rollback prepared 'a'", 'begin', "prepare transaction 'a'", 'rollback'],
  ['select txid_current()', 'select pg_current_wal_lsn()', 'select txid_current_if_assigned()'],
  ['select case when pg_is_in_recovery() then null else pg_current_wal_lsn() end'],
  ['select pg_is_in_recovery()', 'SELECT (PG_CATALOG.PG_IS_IN_RECOVERY ( ))', 'select pg_is_in_recovery()::text'],
  ['select 1 where pg_is_in_recovery() = false', "select 'select pg_is_in_recovery()', 'read write; notify a' b"],
  ['select * from pg_is_in_recovery()', 'select not r from pg_is_in_recovery() as r'],
  ["do $$ begin if pg_is_in_recovery() then raise 'standby'; end if; end $$"],
  ['show in_hot_standby', 'SHOW transaction_read_only;', 'show default_transaction_read_only', "select 'off'"],
  ["select current_setting('in_hot_standby')", "select setting from pg_settings where name = 'transaction_read_only'"],
];

/** Each returns the queries for a script, in one of the protocol's forms. */
const queryForms: Readonly<Record<string, (script: readonly string[]) => pg.QueryConfig[]>> = {
  'simple queries': (script) => script.map((text) => ({ text })),
  'one query': (script) => [{ text: script.join(';') }],
  'unnamed statements': (script) => script.map((text) => ({ text, queryMode: 'extended' })),
  'named statements': (script) => script.map((text, index) => ({ text, name: `s${index}` })),
};

describe('PostgreSQL', () => {
  let primary: PostgresServer;
  let standby: PostgresServer;
  let relay: ListeningRelay;
  const toUrl = ({ port }: PostgresServer) => `postgres://postgres:${postgresPassword}@127.0.0.1:${port}/postgres`;

  beforeAll(async () => {
    primary = await startPostgres();
    await primary.query('create table orders (id serial primary key)');
    standby = await startPostgres({ standbyOf: primary });
    relay = await openRelay(toUrl(primary));
  }, 300_000);
  afterAll(() => Promise.all([relay?.close(), standby?.stop(), primary?.stop()]));

  async function connect(url: string): Promise<pg.Client> {
    const client = await connectPostgres(url);
    onTestFinished(() => client.end());
    return client;
  }

  async function listAnswers(client: pg.Client, queries: readonly pg.QueryConfig[]): Promise<unknown[]> {
    const answers: unknown[] = [];
    client.on('notice', ({ message }) => answers.push(message));
    for (const query of queries) {
      const status = new Promise((resolve) => client.connection.once('readyForQuery', resolve));
      const answer = await client.query({ ...query }).then(
        (results) => [results].flat().map(({ command, rows }) => ({ command, rows })),
        ({ code, message }) => ({ code, message }),
      );
      answers.push({ text: query.text, answer, status: await status });
    }
    return answers;
  }

  describe.each(Object.entries(queryForms))('with %s', (_, toQueries) => {
    test.for(sqlScripts)('%s …', async (script) => {
      const [real, relayed] = await Promise.all([connect(toUrl(standby)), connect(relay.url)]);
      onTestFinished(relay.hold('demotion').release);
      expect(await listAnswers(relayed, toQueries(script))).toEqual(await listAnswers(real, toQueries(script)));
    });
  });

  test('prepared statements follow the start and the end of a demotion', async () => {
    const client = await connect(relay.url);
    const text = 'select pg_is_in_recovery() and $1 as standby';
    const isStandby = async (name: string) => (await client.query({ name, text }, [true])).rows[0].standby;
    expect(await isStandby('before')).toBe(false);
    const demotion = relay.hold('demotion');
    expect([await isStandby('before'), await isStandby('during')]).toEqual([true, true]);
    await expect(client.query('begin read write')).rejects.toMatchObject({ code: '0A000' });
    expect(demotion.wasMet()).toBe(true);
    demotion.release();
    expect([await isStandby('before'), await isStandby('during')]).toEqual([false, false]);
    expect(await primary.query('select from orders')).toEqual([]);
  });
});

/** A | separates the words of a command. */
const writingScript = "eval|return redis.call('incr', 'n')|0";
const redisScripts: readonly (readonly string[])[] = [
  ['set|n|2', 'get|n', 'del|none', 'getex|n', 'blpop|none|1', 'xgroup|create|s|g|0', 'publish|a|b', 'wait|0|1'],
  ['multi', 'get|n', 'incr|n', 'exec', 'get|n'],
  ['multi', 'incr|n', 'discard', 'watch|n', 'multi', 'get|n', 'exec'],
  [writingScript, "eval|return redis.pcall('incr', 'n')|0", "eval|return redis.call('get', 'n')|0"],
  ["eval|return redis.error_reply('SOLD out')|0", 'eval|nonsense|0', `evalsha|${'0'.repeat(40)}|0`],
  ['multi', 'mget|n|none', 'ping', writingScript, 'eval|return 1|0', writingScript, 'get|long', 'exec', 'get|n'],
  ['eval|#!lua flags=no-writes\nreturn 1|0', 'multi', 'eval|#!lua\nreturn 1|0', 'exec'],
  ['fcall|add|0', 'fcall|none|0'],
];

describe.each([2, 3] as const)('Redis with RESP%i', (protocol) => {
  let master: Awaited<ReturnType<typeof startRedis>>;
  let replica: typeof master;
  let relay: ListeningRelay;

  beforeAll(async () => {
    master = await startRedis();
    await master.call('mset', 'n', 1, 'long', 'x'.repeat(300_000));
    const add = "redis.register_function('add', function() return redis.call('incr', 'n') end)";
    await master.call('function', 'load', `#!lua name=shop\n${add}`);
    replica = await startRedis([`replicaof 127.0.0.1 ${master.port}`]);
    await vi.waitUntil(() => replica.call('get', 'n').catch(() => null), { timeout: 60_000 });
    relay = await openRelay(`redis://127.0.0.1:${master.port}`);
  }, 300_000);
  afterAll(() => Promise.all([relay?.close(), replica?.kill(), master?.kill()]));

  async function connect(port: number): Promise<Redis> {
    const client = new Redis(port, '127.0.0.1', {
      protocol,
      retryStrategy: null,
      disableClientInfo: true,
      maintNotifications: 'disabled',
    });
    onTestFinished(() => client.disconnect());
    await client.ping();
    return client;
  }

  /** The relay leaves out the explanation that follows the error of WAIT. */
  function simplify(answer: unknown): unknown {
    if (answer instanceof Error) return { error: answer.message.replace(/ Please also note.*/, '') };
    return Array.isArray(answer) ? answer.map(simplify) : answer;
  }

  function listAnswers(client: Redis, script: readonly string[]): Promise<unknown[]> {
    const commands = script.map((command) => command.split('|'));
    return Promise.all(commands.map(([name = '', ...args]) => client.call(name, args).then(simplify, simplify)));
  }

  test.for(redisScripts)('%j …', async (script) => {
    const [real, relayed] = await Promise.all([connect(replica.port), connect(relay.address.port)]);
    onTestFinished(relay.hold('demotion').release);
    expect(await listAnswers(relayed, script)).toEqual(await listAnswers(real, script));
  });

  test('the role, and a transaction that the demotion interrupts', async () => {
    const server = await startRedis();
    onTestFinished(server.kill);
    const clients = await Promise.all([connect(server.port), connect(relay.address.port)]);
    for (const client of clients) await listAnswers(client, ['multi', 'incr|n']);
    await server.call('replicaof', '127.0.0.1', await freePort());
    onTestFinished(relay.hold('demotion').release);

    const [real, relayed] = await Promise.all(clients.map((client) => listAnswers(client, ['exec', 'role', 'hello'])));
    const listRoles = (answers: unknown) => JSON.stringify(answers).match(/"(master|slave|replica)"/g);
    expect([relayed?.[0], listRoles(relayed)]).toEqual([real?.[0], listRoles(real)]);
  });

  test('neither opening a relay nor a refused write counts as an error on the server', async () => {
    const counter = await connect(master.port);
    const before = await counter.info('errorstats');
    (await openRelay(`redis://127.0.0.1:${master.port}`)).close();
    const client = await connect(relay.address.port);
    onTestFinished(relay.hold('demotion').release);
    await listAnswers(client, ['incr|n', 'multi', 'incr|n', 'exec']);
    expect(await counter.info('errorstats')).toBe(before);
  });
});
