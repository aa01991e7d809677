import { expect, test } from 'vitest';
import { mergeSessionData } from '../../../source/sessions/views.ts';
import { type Queryable, StatementCounters } from '../../../source/systems/postgres/statements/counters.ts';
import { toStatementText } from '../../../source/systems/postgres/statements/text.ts';

test.each([
  ['select 1 from o where id in (1, 2, 3)', 'select $1 from o where id in ($2 /*, ... */)'],
  ['select a from o where id = any(array[1, 2])', 'select a from o where id = any(array[$1 /*, ... */])'],
  ['update o set a = NULL where b is not null', 'update o set a = $1 where b is not null'],
  ['insert into o values (1, null), (null, 2)', 'insert into o values ($1, $2)'],
  ['DECLARE "c 1" NO SCROLL CURSOR WITH HOLD FOR select 1 from o', 'declare c2 cursor for select $1 from o'],
])('a sample of "%s" has the text of its counter', (sampled, counted) => {
  expect(toStatementText(sampled)).toBe(toStatementText(counted));
});

test("a cursor's query and the keyword NULL stay visible", () => {
  const query = 'select "null" from o where a is null for update';
  expect(toStatementText(`declare c cursor for ${query}`)).toContain(query);
});

test('the entries of pg_stat_statements with the same text are ranked as one statement', async () => {
  const inserts = Array.from({ length: 150 }, (_, rows) => `insert into o values ($1)${', ($2)'.repeat(rows % 100)}`);
  const queries = [...inserts, 'select a from o'];
  let second = 0;
  function answer(sql: string): readonly object[] {
    const ids = /any\('\{(.*)\}'\)/.exec(sql)?.[1]?.split(',');
    if (ids) return ids.map((id) => ({ id, user: 'clerk', database: 'shop', query: queries[Number(id)] }));
    second += 1;
    return [{ at: 1_000 * second, counters: { ...queries.map(() => ({ calls: second, ms: second })) } }];
  }
  const client = { query: async (sql: string) => answer(sql) } as Queryable;
  const counters = new StatementCounters({ name: 'pg_stat_statements', columns: [] });

  while (second < 5) await counters.read(client);
  expect(await counters.read(client)).toMatchObject([
    { text: 'insert into o values (?)', callsPerSecond: 150 },
    { text: 'select a from o', callsPerSecond: 1 },
  ]);
});

test('only counted statements have a share of the load', () => {
  const origin = { system: 'postgres', member: 'db', role: 'primary', isLeader: true } as const;
  const row = { ...origin, key: '', id: '', text: '', callsPerSecond: 1, meanMs: 1, share: null };
  const statements = [
    { ...row, source: 'samples', load: 9 },
    { ...row, source: 'commandstats', load: 3 },
    { ...row, source: 'commandstats', load: 1 },
  ] as const;
  expect(mergeSessionData([{ statements }], []).statements?.map(({ share }) => share)).toEqual([null, 0.75, 0.25]);
});
