/** Rehearsals that rest on the trace and the rows alone, and the ways to describe their request. */
import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { postgresBin } from '../helpers/postgres-server.ts';
import { prepareShop, rehearse, rehearseShop, type ShopServers, startShopServers } from './shops.ts';

let servers: ShopServers;
beforeAll(async () => {
  servers = await startShopServers();
}, 300_000);
afterAll(() => servers?.stop());

const quick = ['--only', 'writes', '--timeout', '6s'];
const psql = join(postgresBin, 'psql');

/** `ORIGIN` in a flag stands for the shop's. */
async function run(name: string, version: 'buggy' | 'correct', flags = ['--app-write', 'ORIGIN'], only = quick) {
  const systems = name === 'redis-queue' ? (['postgres', 'redis'] as const) : (['postgres'] as const);
  const { start, origin, command, query } = await prepareShop(servers, { name, systems }, version);
  const result = await rehearse([
    ...start,
    ...flags.map((flag) => flag.replace('ORIGIN', origin)),
    ...only,
    '--',
    ...command,
  ]);
  return { ...result, query };
}

describe.concurrent('paws-top rehearse without a read', { timeout: 300_000 }, () => {
  test.for([
    ['transfer', 'buggy', ['UPDATE answer-lost partial', 'UPDATE cut-before partial']],
    ['transfer', 'correct', []],
    ['late-retry', 'buggy', ['INSERT answer-lost repeated']],
    ['late-retry', 'correct', []],
    ['redis-queue', 'buggy', ['BRPOP answer-lost dropped']],
    ['redis-queue', 'correct', []],
  ] as const)('judges %s (%s) without an id', async ([name, version, expected], { expect }) => {
    const { code, findings, report } = await run(name, version);
    expect({ code, findings }, report.why).toEqual({ code: expected.length === 0 ? 0 : 1, findings: expected });
  });

  test('names the id of a dropped write, and finds those that an outage drops', async ({ expect }) => {
    const only = ['--only', 'writes,outage', '--timeout', '3s'];
    const { trials, query } = await run('swallowed-error', 'buggy', ['--app-write', 'ORIGIN/{id}'], only);
    expect(trials).toMatchObject([
      { outcome: 'dropped', isConfirmed: true },
      { outcome: 'stored' },
      { outcome: 'dropped' },
    ]);
    expect(await query(`select from orders where id = '${trials[0]?.writeId}'`)).toEqual([]);
  });

  test('counts a refused request among those whose data stays', async ({ expect }) => {
    const { report, trials, query } = await run('conflicting-retry', 'correct', ['--app-write', 'ORIGIN/{id}']);
    expect(trials.map(({ outcome }) => outcome)).toEqual(['retried', 'error']);
    expect(await query('select from orders')).toHaveLength(report.rehearsal?.requests ?? 0);
  });

  test('finds a task that runs twice, and names the queue whose producer was never cut', async ({ expect }) => {
    const { start, urls, command } = await prepareShop(servers, { name: 'task-chain', systems: ['redis'] }, 'buggy');
    const producer = `redis-cli -u ${urls.redis} lpush tasks {id}`;
    const flags = ['--app-write', producer, '--only', 'answer-lost', '--timeout', '6s'];
    const { findings, report } = await rehearse([...start, ...flags, '--', ...command]);
    expect(new Set(findings), report.why).toEqual(new Set(['BRPOP answer-lost dropped', 'LPUSH answer-lost repeated']));
    expect(report.rehearsal?.remarks).toContainEqual(expect.stringMatching(/\btasks\b.*never cut/));
  });

  test('does not pass an application that dies while retries are awaited', async ({ expect }) => {
    const { code, trials } = await rehearseShop(servers, { name: 'late-crash' }, 'buggy', ['--only', 'answer-lost']);
    expect({ code, trials }).toMatchObject({
      code: 1,
      trials: [{ outcome: 'exited', fixes: [expect.stringContaining('supervisor')] }],
    });
  });

  test('does not pass a write whose text varies', async ({ expect }) => {
    const { code, report } = await run('varying-text', 'buggy');
    expect({ code, codes: report.codes }).toEqual({ code: 3, codes: ['drill.write-not-cut'] });
    expect(report.why).toContain('INSERT INTO orders AS t_');
  });

  test('follows a counter that the read returns', async ({ expect }) => {
    const { findings, trials } = await run('hidden-counter', 'buggy', [
      '--app-write',
      'ORIGIN',
      '--app-read',
      'ORIGIN',
    ]);
    expect(findings).toEqual(['DO answer-lost repeated']);
    expect(trials.map(({ check }) => check?.result)).toEqual(['passed', 'failed']);
  });

  test('is not run if each write replaces the id before it', async ({ expect }) => {
    const { code, report } = await rehearseShop(servers, { name: 'one-row' }, 'correct');
    expect({ code, codes: report.codes }).toEqual({ code: 2, codes: ['precondition.app-unsteady'] });
  });

  test.for(['ORIGIN/private', "curl -d 'a=1&b=2' ORIGIN/private"])(
    'shows why %s is refused',
    async (write, { expect }) => {
      const { code, report } = await run('transfer', 'correct', ['--app-write', write]);
      expect(code).toBe(2);
      expect(report.why).toContain('HTTP 403: Log in first');
    },
  );

  test('takes the request, its login and the accepted tables from the project file', async ({ expect }) => {
    const { start, origin, command } = await prepareShop(servers, { name: 'transfer' }, 'buggy');
    const cwd = await mkdtemp(join(servers.postgres.folder, 'project'));
    const app = { write: { url: `${origin}/private`, headers: { authorization: '{setup}' }, body: 'a=1' } };
    const settings = { setup: `curl -sf ${origin}/login`, accept: ['accounts'] };
    await writeFile(join(cwd, '.paws-top.yaml'), JSON.stringify({ app, rehearse: settings }));
    expect(await runCli(['trust', 'allow', '--yes'], { cwd })).toMatchObject({ code: 0 });
    const { code, stdout } = await runCli([...start, ...quick, '--', ...command], { cwd, timeoutMs: 200_000 });
    expect(code, stdout).toBe(0);
    expect(stdout).toContain('accounts (accepted)');
  });

  test("takes an address with --config, a command's text, and a setup that is silent at first", async ({ expect }) => {
    const { start, origin, command } = await prepareShop(servers, { name: 'transfer' }, 'buggy');
    const file = join(await mkdtemp(join(servers.postgres.folder, 'project')), 'other.yaml');
    await writeFile(file, JSON.stringify({ rehearse: { setup: `curl -s ${origin}/login | cat` } }));
    const write = `curl -s -w '%{http_code}' -H 'authorization: {setup}' -d a=1 ${origin}/private | cat`;
    const flags = ['--config', file, '--app-write', write, '--app-text', '200', ...quick];
    const { findings, report } = await rehearse([...start, ...flags, '--', ...command]);
    expect(findings, report.why).toEqual(['UPDATE answer-lost partial', 'UPDATE cut-before partial']);
  });

  test.for([
    ['', null, ['DO answer-lost unverified']],
    ['', 'a check', ['DO answer-lost check-failed']],
    [', key', 'a check', []],
  ] as const)(
    'rehearses a script whose write of id%s cannot be read, with %s',
    async ([key, check, expected], { expect }) => {
      const { urls, query } = await servers.createSite();
      await query(
        'alter table orders enable row level security, force row level security; create policy a on orders using (true)',
      );
      const values = key === '' ? "''{id}''" : "''{id}'', ''{id}''";
      const write = `${psql} -Xc "DO 'BEGIN INSERT INTO orders (id${key}) VALUES (${values}) ON CONFLICT DO NOTHING; END'"`;
      const verify = `${psql} ${urls.postgres} -Xc "SELECT (SELECT 1 FROM orders WHERE id = '{id}')"`;
      const flags = ['--app-write', `${write} || ${write}`, ...(check === null ? [] : ['--app-verify', verify])];
      const { findings, trials, report } = await rehearse(['rehearse', urls.postgres, ...flags]);
      expect({ findings, trials: trials.length }, report.why).toEqual({ findings: expected, trials: 2 });
    },
  );
});
