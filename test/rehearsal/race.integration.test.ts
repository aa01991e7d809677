/** `rehearse --race` on small services. */
import { afterAll, beforeAll, describe, test } from 'vitest';
import { runsLongScenarios, selectRows } from '../setup/long-scenarios.ts';
import { prepareShop, rehearse, type ShopServers, startShopServers } from './shops.ts';

let servers: ShopServers;
beforeAll(async () => {
  servers = await startShopServers();
}, 300_000);
afterAll(() => servers?.stop());

async function race(name: string, version: 'buggy' | 'correct', setupSql = 'select') {
  const { start, origin, command, query } = await prepareShop(servers, { name }, version);
  await query(setupSql);
  const write = name === 'read-and-add' ? origin : `${origin}/{id}`;
  return rehearse([...start, '--app-write', write, '--only', 'race', '--', ...command]);
}

describe.concurrent('paws-top rehearse --race', { timeout: 300_000 }, () => {
  test.for(
    selectRows([
      ['read-and-add', { target: 'accounts', rows: { column: 'balance', clean: '+2', trial: '+1' } }],
      ['check-and-insert', { target: 'orders', rows: { clean: '1 row', trial: '2' } }],
    ] as const),
  )('finds the bug of %s', async ([name, difference], { expect }) => {
    const { code, trials, report } = await race(name, 'buggy', 'update accounts set balance = 2000000000');
    expect(code, report.why).toBe(1);
    expect(trials[0]).toMatchObject({ code: 'drill.app-race', isConfirmed: true, data: { differences: [difference] } });
  });

  test.for(
    selectRows([
      ['read-and-add', ['serialized', 'serialized']],
      ['check-and-insert', ['refused']],
    ] as const),
  )('passes the corrected %s', async ([name, outcomes], { expect }) => {
    const { code, trials, report } = await race(name, 'correct');
    expect({ code, outcomes: trials.map(({ outcome }) => outcome) }, report.why).toEqual({ code: 0, outcomes });
    expect(report.why.includes('409')).toBe(outcomes[0] === 'refused');
    expect(report.why).not.toContain('unsafe to repeat');
  });

  test('notes a request that is stored twice even in sequence', async ({ expect }) => {
    const { code, report } = await race('forgotten-response', 'correct');
    expect(code, report.why).toBe(0);
    expect(report.rehearsal?.remarks).toContainEqual(expect.stringMatching(/unsafe to repeat.* orders$/));
  });

  if (runsLongScenarios()) {
    test('does not pass a lost update in rows that it cannot read', async ({ expect }) => {
      const hide =
        'alter table accounts enable row level security, force row level security; create policy a on accounts using (true)';
      const { code, report } = await race('read-and-add', 'buggy', hide);
      expect(code).toBe(3);
      expect(report.why).toContain('accounts (row security');
    });
  }
});
