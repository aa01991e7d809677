// @module-tag slow
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import {
  onlyCuts,
  plantedBugs,
  prepareShop,
  rehearse,
  rehearseShop,
  type ShopServers,
  shopPassword,
  startShopServers,
} from './shops.ts';

let servers: ShopServers;
beforeAll(async () => {
  servers = await startShopServers();
}, 300_000);
afterAll(() => servers?.stop());

const orders = { name: 'repeated-transaction' };

describe.concurrent('paws-top rehearse', { timeout: 300_000 }, () => {
  test('passes a correct worker on PostgreSQL and Redis in every trial', async ({ expect }) => {
    const shop = { name: 'redis-queue', systems: ['postgres', 'redis'] } as const;
    const { code, findings, trials, report } = await rehearseShop(servers, shop, 'correct');
    expect({ code, findings }, report.why).toEqual({ code: 0, findings: [] });
    const verbs = new Set(trials.map(({ statement, kind }) => statement?.text.split(' ')[0] ?? kind));
    expect(verbs).toEqual(new Set(['LPUSH', 'BLMOVE', 'INSERT', 'LREM', 'outage', 'demotion', 'blackhole']));
    expect(trials.filter(({ outcome }) => outcome === 'recovered')).toHaveLength(6);
  });

  test('with only --app, finds a pool that keeps bad connections, and names its fix', async ({ expect }) => {
    const { start, origin, command } = await prepareShop(servers, orders, 'buggy');
    const flags = ['--app', origin, '--app-method', 'POST', '--timeout', '6s', '--only', 'demotion,blackhole'];
    const { findings, trials, report } = await rehearse([...start, ...flags, '--', ...command]);
    expect(findings, report.why).toEqual(['postgres demotion failing', 'postgres blackhole hanging']);
    expect(trials[1]?.fixes?.join()).toContain('query_timeout');
    expect(trials[1]?.fixes?.join()).not.toContain('Knex');
  });

  test('finds a read-only connection that retries would hide under parallel requests', async ({ expect }) => {
    const flags = ['--only', 'demotion', '--timeout', '6s'];
    const { findings, report } = await rehearseShop(servers, { name: 'slow-retry' }, 'buggy', flags);
    expect(findings, report.why).toEqual(['postgres demotion failing']);
  });

  test.for([
    ['buggy', 1, ['postgres blackhole exited']],
    ['correct', 0, []],
  ] as const)(
    'waits for an exit after the last black hole of a %s shop',
    async ([version, ...expected], { expect }) => {
      const { start, origin, command } = await prepareShop(servers, { name: 'slow-shutdown' }, version);
      const flags = ['--app-write', `${origin}/{id}`, '--only', 'blackhole', '--timeout', '6s'];
      const { code, findings, report } = await rehearse([...start, ...flags, '--', ...command]);
      expect([code, findings], report.why).toEqual(expected);
    },
  );

  test.for(plantedBugs)('finds the bug of $name at its statement', async (shop, { expect }) => {
    const { code, findings, trials, report, query } = await rehearseShop(servers, shop, 'buggy', [
      ...onlyCuts,
      '--timeout',
      '8s',
    ]);
    expect({ code, findings }, report.why).toEqual({ code: 1, findings: shop.findings });
    if (shop.name === 'unheard-error') expect(trials[0]?.fixes?.join()).toContain("on('error'");
    expect(JSON.stringify(report)).not.toContain(shopPassword);
    for (const id of trials.flatMap(({ lostIds }) => lostIds))
      expect(await query(`select from orders where id = '${id}'`)).toEqual([]);
  });

  test('prints a command that repeats one point, and writes the report files', async ({ expect }) => {
    const { start, checks, command, urls } = await prepareShop(servers, orders, 'buggy');
    const env = { DATABASE_URL: urls.postgres };
    const text = await runCli([...start, ...checks, '--only=answer-lost', '--', ...command], { env });
    const repeat = /^ +repeat +paws-top (.*)/m.exec(text.stdout)?.[1];
    const file = join(servers.postgres.folder, 'report');
    const script = `"$0" "$1" --markdown --junit ${file}.xml --html ${file}.html ${repeat}`;
    const again = await runCli(['-c', script, process.execPath, cli], { command: 'sh', env });

    expect(again.code, again.stderr).toBe(1);
    expect(again.stdout).not.toMatch(/--junit|--html/);
    expect(await readFile(`${file}.xml`, 'utf8')).toContain('tests="1" failures="1"');
    for (const output of [text.stdout, again.stdout, await readFile(`${file}.html`, 'utf8')])
      expect(output).toMatch(/COMMIT.*STORED TWICE/);
  });

  test('is inconclusive if the application bypasses the relay', async ({ expect }) => {
    const { start, checks, command, urls } = await prepareShop(servers, orders, 'buggy');
    const direct = ['env', `DATABASE_URL=${urls.postgres}`, ...command];
    const { code, report } = await rehearse([...start, ...checks, '--', ...direct]);
    expect({ code, codes: report.codes }).toEqual({ code: 3, codes: ['drill.relay-bypassed'] });
  });

  test('is inconclusive if only a side effect of the write uses the relay', async ({ expect }) => {
    const { start, checks, command, urls } = await prepareShop(servers, { name: 'second-pool' }, 'buggy');
    const direct = ['env', `ORDERS_URL=${urls.postgres}`, ...command];
    const { code, report } = await rehearse([...start, ...checks, ...onlyCuts, '--', ...direct]);
    expect({ code, codes: report.codes }).toEqual({ code: 3, codes: ['drill.relay-bypassed'] });
  });

  test('is not run if the application exits at its start', async ({ expect }) => {
    const { start, checks } = await prepareShop(servers, orders, 'buggy');
    const { code, report, stderr } = await rehearse([...start, ...checks, '--', 'sh', '-c', 'echo "no $PGPASSWORD"']);
    expect({ code, codes: report.codes }).toEqual({ code: 2, codes: ['precondition.app-not-started'] });
    expect(stderr).toContain('| no ');
    expect(stderr).not.toContain(shopPassword);
  });

  test.for(['SIGINT', 'SIGKILL'] as const)('leaves no application after %s', async (signal, { expect }) => {
    const { start, checks, command, origin } = await prepareShop(servers, orders, 'correct');
    const args = [cli, ...start, ...checks, '--', 'sh', '-c', '"$@" & wait', 'sh', ...command];
    const child = spawn(process.execPath, args, { env: plainEnvironment(), stdio: 'ignore' });
    const isListening = () =>
      fetch(origin).then(
        () => true,
        () => false,
      );
    await expect.poll(isListening, { timeout: 60_000, interval: 200 }).toBe(true);

    child.kill(signal);
    expect(await once(child, 'exit')).toContain(signal === 'SIGINT' ? 130 : signal);
    await expect.poll(isListening, { timeout: 20_000, interval: 200 }).toBe(false);
  });
});
