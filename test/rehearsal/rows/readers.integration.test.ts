/** The readers of changed rows and keys, on real servers and with an ordinary role. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { openRelays } from '../../../source/rehearsal/relay/open.ts';
import { RowWatch } from '../../../source/rehearsal/rows/watch.ts';
import { type ShopServers, startShopServers } from '../shops.ts';
import { compare, request, send, updated } from './requests.ts';

let servers: ShopServers;
const run = (sql: string) => servers.postgres.query(sql, 'shop');

beforeAll(async () => {
  servers = await startShopServers();
  await run(`create table secret (n int); create table guarded (n int);
    alter table guarded enable row level security; grant select on guarded to shop;
    set role shop;
    create table parents (id int primary key); insert into parents values (1), (2);
    create table children (id int references parents on delete cascade, note text);
    insert into children select 1 + (n > 1)::int, repeat('x', 200) from generate_series(1, 2000) n;
    create table parts (n int) partition by range (n); create table parts_1 partition of parts default;
    create schema "a b"; create table "a b"."it's ""odd""" (stored int, key text, value bigint);
    create table documents (doc json, note text);
    create table pages (id int primary key, body text); insert into pages values (1, repeat('x', 70000));
    create table covered (id int, n int, primary key (id) include (n)); insert into covered values (1, 1);
    create table pairs (a text, b text, primary key (a, b));
    create table large as select generate_series(1, 50000) as n;
    create function touch() returns trigger language plpgsql as 'begin update large set n = -n where abs(n) = 1; return new; end';
    create trigger touch after insert on jobs for each row execute function touch();
    create table ruled (n int); create rule announce as on update to ruled do also notify ruled;
    create table logs (n int) partition by range (n); create table logs_1 partition of logs default;
    create trigger touch after update on logs_1 for each row execute function touch()`);
}, 300_000);
afterAll(() => servers?.stop());

async function openTarget(url: string) {
  const [relay] = await openRelays([url], { env: {}, listenAt: { host: '127.0.0.1', port: 0 }, allowsRemote: false });
  if (relay === undefined) throw new Error('no relay');
  relay.close();
  return relay.target;
}

async function openReader(url = servers.urls.postgres) {
  const target = await openTarget(url);
  const reader = target.openRowReader();
  onTestFinished(() => reader.close());
  await reader.read(async () => []);
  async function readAfter(sql: string) {
    await run(sql);
    const { text, commands } = target.describe(sql, Buffer.alloc(0));
    return reader.read(async () => [{ text, changes: commands.flat() }]);
  }
  return { reader, readAfter };
}

test.each([
  ['delete from parents where id = 1', ['-children', '-parents']],
  ['insert into jobs values (1)', ['+jobs', '+large', '-large']],
  ['insert into parts values (1)', ['+parts']],
  ['select transfer(5)', ['-+accounts']],
  ['update covered set n = 2', ['-+covered']],
  ["insert into pairs values ('a b', 'c'), ('a', 'b c')", ['+pairs', '+pairs']],
  ['select from accounts for update', []],
  ['begin; delete from accounts; rollback', []],
  ['set role shop; create table fresh as select 1 as n', ['+fresh']],
])('reads the rows of: %s', async (sql, expected) => {
  const { readAfter } = await openReader();
  const { changes, unread } = await readAfter(sql);
  const described = changes.map(({ table, before, after }) => `${before ? '-' : ''}${after ? '+' : ''}${table}`);
  expect({ changes: described.sort(), unread }).toEqual({ changes: expected, unread: [] });
  expect((await readAfter('select')).changes).toEqual([]);
});

test.each([
  ['update secret set n = 1', true],
  ['update parts set n = 1', true],
  ['update parents set id = 2 where id = 2', true],
  ['insert into jobs values (1)', false],
  ['update ruled set n = 1', false],
  ['update logs set n = 1', false],
  ['update secret set n = 1 where transfer(5) is null', false],
])('the catalog rules out a trigger for %s: %s', async (sql, expected) => {
  const { reader } = await openReader();
  const { text, commands } = (await openTarget(servers.urls.postgres)).describe(sql, Buffer.alloc(0));
  expect(reader.hasNoTriggers?.({ text, changes: commands.flat() })).toBe(expected);
});

test('reads the escapes that json stores and jsonb rejects', async () => {
  const { readAfter } = await openReader();
  const { changes } = await readAfter(String.raw`insert into documents values ('["\u0000", "\\\uD800"]', '\u0000')`);
  expect(changes).toMatchObject([{ after: { doc: String.raw`["\\u0000", "\\\\uD800"]`, note: String.raw`\u0000` } }]);
});

/** Returns the requests that change the long page from one of `bodies` to the next, with the rows that the reader saw. */
async function rewritePage(bodies: readonly string[]) {
  const { readAfter } = await openReader();
  const requests = [];
  for (const body of bodies) {
    const { changes } = await readAfter(`update pages set body = ${body}`);
    const rows = changes.map(({ before, after }) => updated('pages', before ?? {}, after ?? {}));
    requests.push(request(send('SELECT rewrite_page()', ['pages']), ...rows));
  }
  return requests;
}

test('a long value that is left unchanged differs from one that is rewritten at the same length', async () => {
  const bodies = ['a', 'b', 'c', 'd', 'd'].map((letter) => `repeat('${letter}', 70000)`);
  const [first, second, third, rewritten, unchanged] = await rewritePage(bodies);
  const clean = (index: number) => [first, second, third][index] ?? expect.fail();
  expect(JSON.stringify(first).length).toBeLessThan(2_000);
  expect(compare({ clean, cut: rewritten ?? expect.fail() }).result).toBe('all');
  expect(compare({ clean, cut: unchanged ?? expect.fail() }).result).toBe('dropped');
});

test('a long value that is rewritten twice does not pass, because its hash cannot show a second step', async () => {
  const requests = await rewritePage(['e', 'f', 'g', 'h'].map((letter) => `repeat('${letter}', 70000)`));
  const select = (index: number) => requests[index] ?? expect.fail();
  const cut = { ...select(3), statements: [...select(2).statements, ...select(3).statements] };
  expect(compare({ clean: select, cut }).result).toBe('unknown');
});

test('a long value that grows twice is a repetition', async () => {
  const requests = await rewritePage(["body || 'ab'", "body || 'ab'", "body || 'ab'", "body || 'abab'"]);
  const select = (index: number) => requests[index] ?? expect.fail();
  expect(compare({ clean: select, cut: select(3) }).result).toBe('repeated');
});

test('keeps odd names and large numbers', async () => {
  const { readAfter } = await openReader();
  const { changes } = await readAfter(`insert into "a b"."it's ""odd""" values (1, null, 9007199254740993)`);
  expect(changes).toMatchObject([
    { table: `a b.it's "odd"`, after: { stored: '1', key: null, value: '9007199254740993' } },
  ]);
});

test.each([
  ['insert into secret values (1)', 'secret', /permission/],
  ['insert into guarded values (1)', 'guarded', /row security/],
  ['truncate orders', 'orders', /truncated/],
  ['update large set n = n where n < 6000', 'large', /5000 rows/],
])('says why it cannot read: %s', async (sql, table, why) => {
  const { readAfter } = await openReader();
  const { changes, unread } = await readAfter(sql);
  expect(changes).toEqual([]);
  expect(unread).toContainEqual({ table, why: expect.stringMatching(why) });
});

test('holds no lock, waits for none, and sees a transaction only once it commits', async () => {
  const { readAfter } = await openReader();
  await readAfter('update accounts set balance = 1');
  await run("set lock_timeout = '1s'; alter table accounts add column note text");
  const open = await readAfter("begin; lock parts; insert into orders default values; prepare transaction 'a'");
  expect(open.changes).toEqual([]);
  expect((await readAfter("commit prepared 'a'")).changes).toMatchObject([{ table: 'orders' }]);
});

test('a watch renews its snapshot, and holds none while it is paused', async () => {
  const { openRowReader } = await openTarget(servers.urls.postgres);
  const watch = new RowWatch([{ system: 'postgres', open: openRowReader }], () => []);
  onTestFinished(() => watch.close());
  await watch.resume();
  // This waits for every older snapshot.
  await run('create index concurrently on orders (key)');
  const listSnapshots = () => run("select from pg_stat_activity where usename = 'shop' and backend_xmin is not null");
  expect(await listSnapshots()).not.toEqual([]);
  await watch.pause();
  await expect.poll(listSnapshots).toEqual([]);
});

test("reads the keys that a script changes in any of Redis's databases, and notices a flush", async () => {
  const redis = new Redis(`${servers.urls.redis}/3`);
  onTestFinished(() => redis.disconnect());
  await redis.multi().set('total', 4).rpush('list', 'a').set('other', 1).exec();
  const { reader } = await openReader(servers.urls.redis);
  await redis.eval(
    "redis.call('incr', 'total'); redis.call('rpush', 'list', 'a'); redis.call('hset', 'user:7', 'n', 1)",
    0,
  );
  const { changes } = await reader.read(async () => []);
  expect(changes.map(({ table, before, after }) => [table, before?.[''], after?.['']]).sort()).toEqual([
    ['list', undefined, 'a'],
    ['total', '4', '5'],
    ['user:?', undefined, '{"n":"1"}'],
  ]);
  await redis.flushdb();
  await expect(reader.read(async () => [])).rejects.toMatchObject({ kind: 'precondition' });
});
