import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createSqlDescriber } from '../../../source/systems/postgres/relay/effect.ts';

const describeSql = createSqlDescriber(
  new Set(['count', 'greatest', 'coalesce', 'in', 'as', 'now', 'from', 'jsonb_set', 'jsonb_insert']),
);
const none = Buffer.alloc(0);

test.each([
  ['INSERT INTO public."Orders" AS t_1 (a) VALUES (1)', 'add Orders'],
  ['insert into s.t (k, n) values (1, 1) on conflict (k) do update set n = t.n + 1', 'adjust s.t'],
  ['insert into t (k, n) values (1, 1) on conflict (k) do update set n = excluded.n + 1', 'set t'],
  ['UPDATE ONLY t SET "n" = COALESCE("t"."n", 0) - 1', 'adjust t'],
  ['update t set starred = not starred', 'adjust t'],
  ['update t set n = greatest(n, 5), lock_version = lock_version + 1', 'set t'],
  ['update t set n = (select count(*) from u where u.n = 1)', 'set t'],
  ["update t set doc = doc || '{}'::jsonb", 'opaque t'],
  ['with gone as (delete from a returning *) insert into b select * from gone', 'opaque a, add b'],
  ['select * from billing.charge(1)', 'opaque charge'],
  ['update c set owner = 1 where id = (select id from c where owner is null limit 1)', 'adjust c'],
  ['with f as (select id from c where owner is null limit 1) update c set owner = 1 from f', 'adjust c'],
  ["update c set owner = 1 where id = (select id from u where name = 'a')", 'set c'],
  ['insert into t values (gen_random_uuid(), 1) on conflict (id) do update set n = 1', 'add t'],
  ['insert into t (n) values (1) on conflict (id) do update set n = 1', 'opaque t'],
  ['update t set starred = case when starred then false else true end', 'opaque t'],
  ['update t set flags = flags # 4', 'opaque t'],
  ['update t set flags = flags | 4', 'opaque t'],
  ["update t set log = log || 'a'", 'adjust t'],
  ['update t set queue = queue[2:]', 'opaque t'],
  ["update t set doc = jsonb_insert(doc, '{0}', '1')", 'opaque t'],
  ['update t set previous = price, price = 5', 'opaque t'],
  ["update t set doc = jsonb_set(coalesce(doc, '{}')::jsonb, '{a}', '1')", 'set t'],
  ['update t set n = (case when id = 1 then -5 else t.n end)::int', 'set t'],
  ['update t set n = case when id = 1 then n + 1 else n end', 'adjust t'],
  ['update t set n = n::int + 1', 'adjust t'],
  ['update t set n = greatest(n - 1, 0)', 'adjust t'],
  ["update t set due = coalesce(due, now() + '1 day')", 'set t'],
  ['update t set a = v.a, b = v.b from v', 'set t'],
  ['update t set name = $1::text, text = $2::text', 'set t'],
  ['update shop.public.t set n = t.n - $1', 'adjust t'],
  ["update t set prefs = prefs - 'beta'", 'opaque t'],
  [`update t set prefs = prefs || '{"a":1}'`, 'opaque t'],
  ['update t set total = (select sum(l.total * 3) from l)', 'opaque t'],
  ['with c as (select n - 1 as next from t) update t set n = c.next from c', 'opaque t'],
  ['update t set n = o.m from (select n + 1 as m from t) o', 'opaque t'],
  ['call charge()', 'opaque charge'],
  ["select count(*), 'delete' from (select 1) t(a) where a in (1) for update", ''],
  ['copy (select a from t) to stdout', ''],
])('%s', (sql, expected) => {
  const changes = describeSql(sql, none).commands.flat();
  expect(changes.map(({ action, target }) => `${action} ${target}`).join(', ')).toBe(expected);
});

test('a summary reaches the table, and keeps a subtraction', () => {
  expect(describeSql('update t set n=n-10', none).summary).toBe('update t set n=n - ?');
  expect(describeSql('SELECT "id", "repo_id", "type", "config" FROM "unit"', none).summary).toBe(
    'SELECT … FROM "unit"',
  );
});

test('any text and any Bind message are described', async () => {
  const word = fc.constantFrom(...`with insert into update set select conflict from ( ) , ; = ' $1 $0 t`.split(' '));
  const property = fc.property(fc.array(word), fc.uint8Array({ max: 9, size: 'medium' }), (words, bytes) => {
    const bind = Buffer.concat([Buffer.from('B\0\0\0\0\0\0\0\x01\0\x01\0\x02\0\0\0'), bytes]);
    expect(describeSql(words.join(' '), bind).text).not.toBe('');
  });
  await fc.assert(property, { examples: [[['select', '('.repeat(8_000)], new Uint8Array()]] });
});
