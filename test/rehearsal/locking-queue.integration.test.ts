/** A queue that locks its jobs in a table, and removes them by their numbers, as graphile-worker does. */
import { afterAll, beforeAll, describe, test } from 'vitest';
import { runsLongScenarios } from '../setup/long-scenarios.ts';
import { prepareShop, rehearse, type ShopServers, startShopServers } from './shops.ts';

let servers: ShopServers;
beforeAll(async () => {
  servers = await startShopServers();
}, 300_000);
afterAll(() => servers?.stop());

async function run(name: string, only: string) {
  const { start, origin, command, query } = await prepareShop(servers, { name }, 'buggy');
  await query(`set role shop;
    create table tasks (number serial primary key, id uuid, is_locked bool default false, run_at timestamptz default now());
    create function add_task(uuid) returns void language sql as 'insert into tasks (id) values ($1)'`);
  return rehearse([...start, '--app-write', `${origin}/{id}`, '--only', only, '--timeout', '4s', '--', ...command]);
}

describe.concurrent('a queue with locks', { timeout: 300_000 }, () => {
  test('a locked job is reported as left over, and a later retry counts for its own trial', async ({ expect }) => {
    const { findings, trials, report } = await run('locking-queue', 'writes');
    expect(findings, report.why).toEqual(['UPDATE answer-lost dropped', 'DELETE cut-before unverified']);
    expect(trials.find(({ outcome }) => outcome === 'dropped')).toMatchObject({
      data: { differences: expect.arrayContaining([expect.objectContaining({ kind: 'left', target: 'tasks' })]) },
      fixes: [expect.stringContaining('lock timeout')],
    });
    expect(trials.find(({ id }) => /^insert.*cut-before/.test(id))?.outcome).toBe('retried');
  });

  if (runsLongScenarios()) {
    test('a queue that stays blocked after a restart fails', async ({ expect }) => {
      const { code, findings, report } = await run('serial-queue', 'answer-lost');
      expect({ code, findings }, report.why).toEqual({ code: 1, findings: ['UPDATE answer-lost stalled'] });
    });
  }
});
