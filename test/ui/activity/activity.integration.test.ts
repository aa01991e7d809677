import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { Redis } from 'ioredis';
import type pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { openRecording } from '../../../source/monitor/recording/recording.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { type PostgresServer, postgresBin, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';
import { ensureDebianPackages, freePort } from '../../helpers/programs.ts';
import { now, openTerminal, type PtyTerminal } from '../../helpers/pty.ts';
import { password, singlePostgresForFile } from '../../helpers/single-postgres.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';

function openScreen(...args: readonly string[]): PtyTerminal {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-'));
  const terminal = openTerminal({ args, cwd: folder, env: { XDG_STATE_HOME: folder, PGPASSWORD: postgresPassword } });
  onTestFinished(async () => {
    await terminal.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return terminal;
}

async function pressUntil(terminal: PtyTerminal, key: string, shown: RegExp): Promise<number> {
  const pressedAt = terminal.press(key);
  return (await terminal.waitFor(shown)) - pressedAt;
}

function repeat(everyMs: number, work: () => Promise<unknown>): void {
  const timer = setInterval(() => work().catch(() => {}), everyMs);
  onTestFinished(() => clearInterval(timer));
}

/** Returns the rows of the pane of statements. */
const statementsOn = (screen: string): readonly string[] =>
  (/CALLS\/s.*\n([^╰]*)/.exec(screen)?.[1] ?? '')
    .split('\n')
    .map((line) => line.slice(1, -1).trim())
    .filter((line) => line !== '');

describe('one PostgreSQL container with its default settings', () => {
  const project = 'screen-activity';
  const database = singlePostgresForFile(project);

  async function connect(): Promise<pg.Client> {
    const client = await connectPostgres({ port: database.port(), user: 'clerk', password, database: 'books' });
    onTestFinished(() => client.end());
    return client;
  }

  test('the overview shows a slow, a failing and a blocked statement, and leads to the log and the fix', async () => {
    const [slow, failing, holder, waiter] = await Promise.all([connect(), connect(), connect(), connect()]);
    await slow.query("create table orders as select 1 as id, 'x' as token");
    const terminal = openScreen('--project', project);
    await terminal.waitFor(/4 idle/);
    expect(terminal.screen()).not.toMatch(/can lose|LAG|FROM|P profile/);
    terminal.press('R');
    await terminal.waitFor(/REC/);

    await holder.query('begin; update orders set id = 2');
    const startedAt = now();
    repeat(1_000, () => slow.query(`select pg_sleep(0.3) as "\x1b]0;title\x07" from orders where token <> 'hunter2'`));
    await failing.query("select totl from orders where token = 'hunter2'").catch(() => {});
    const blocked = waiter.query('delete from orders');
    const expected = {
      slow: /select pg_sleep\(\?\)/,
      failing: /"totl" does not exist · select totl/,
      blocked: /blocked \d+s · delete from orders/,
    };
    await Promise.all(
      Object.entries(expected).map(async ([name, shown]) =>
        checkSpeedGoal(`a ${name} statement appears`, (await terminal.waitFor(shown)) - startedAt, 5_000),
      ),
    );
    expect(terminal.screen()).toMatch(/Statements ──.* sampled/);

    await pressUntil(terminal, 'b/sleep\r', /filter sleep/);
    await pressUntil(terminal, 'e', /Seq Scan on orders/);
    await pressUntil(terminal, 'qw\r', /source +the log of/);
    expect(terminal.sent()).not.toContain('hunter2');
    expect(terminal.sent()).not.toContain('\x1b]0;title');
    await pressUntil(terminal, 'ql', /╭Logs.*"totl" does not exist/s);
    await terminal.waitFor((screen) => /totl/.test(screen.split('\n')[terminal.inverseRow()] ?? ''));
    await pressUntil(terminal, 'Enter', /STATEMENT:? +select totl/);

    await pressUntil(terminal, 'qqf', /Enter: End session \d+ on db/);
    await pressUntil(terminal, 'c', /copied command: select pg_terminate_backend/);
    await pressUntil(terminal, 'Enter', /[›▸>].*end the session|end the session(?!,)/);
    terminal.press('Enter');
    expect((await blocked).rowCount).toBe(1);

    await pressUntil(terminal, '1R', /\.paws/);
    const file = /\S+\.paws/.exec(terminal.screen())?.[0] ?? '';
    const recording = openRecording(resolve(`/proc/${terminal.pid}/cwd`, file));
    onTestFinished(() => recording.close());
    const recorded = JSON.stringify(recording.past.snapshotAt(Date.now()));
    expect(recorded).toContain('select totl');
    expect(recorded).not.toContain('hunter2');
  });
});

describe('PostgreSQL with pg_stat_statements, by address', () => {
  let server: PostgresServer;
  const addressOf = (user: string, database = 'shop'): string =>
    `postgres://${user}@127.0.0.1:${server.port}/${database}`;
  const pgbench = (...args: readonly string[]) =>
    execa(join(postgresBin, 'pgbench'), [...args, addressOf('postgres')], {
      env: { PGPASSWORD: postgresPassword },
      reject: false,
    });

  beforeAll(async () => {
    server = await startPostgres({
      settings: ["shared_preload_libraries='pg_stat_statements'", 'pg_stat_statements.max=6000'],
    });
    await server.query('create database shop');
    await server.query(
      `create extension pg_stat_statements; create role guest login password '${postgresPassword}'`,
      'shop',
    );
    await pgbench('-i');
  });
  afterAll(() => server.stop());

  test("rates are pgbench's own, also from another database, and an ordinary role sees what it may", async () => {
    const load = pgbench('-n', '-S', '-c4', '-R200', '-T600', '-P1');
    onTestFinished(() => void load.kill());
    const rates: number[] = [];
    load.stderr.on('data', (data) =>
      rates.push(...[...String(data).matchAll(/([\d.]+) tps/g)].map(([, tps]) => Number(tps))),
    );
    const owner = openScreen(addressOf('postgres', 'postgres'));
    const guest = openScreen(addressOf('guest'));

    await guest.waitFor(/shop on 127\.0\.0\.1[\s\S]*\(hidden statements of postgres@shop\)[\s\S]*pgbench .* 4 │/);
    await guest.waitFor(/primary +running +\d+ +\S+ +([5-9]|\d\d) .* \d{3} +│/);
    await owner.waitFor((screen) => {
      const shown = Number(/FROM pgbench_accounts WHERE aid = \? +(\d+) /.exec(screen)?.[1]);
      const reported = rates.reduce((sum, rate) => sum + rate, 0) / rates.length;
      return Math.abs(shown / reported - 1) < 0.1;
    });
    expect(statementsOn(guest.screen()).filter((row) => !row.startsWith('('))).toEqual([]);
    await pressUntil(owner, 'b/abalance\re', /Index Scan using pgbench_accounts_pkey/);
    expect(await server.log()).not.toMatch(/ERROR|FATAL/);

    await server.query('alter role guest connection limit 4');
    await guest.waitFor(/near its connection limit/);
    // Only the zoomed pane has the round trip.
    await pressUntil(guest, '8z', /primary +running .* \d{3} +<?\d+ms/);
  });

  test('keys answer with 5,000 distinct statements, and a hidden pane polls nothing', async () => {
    const terminal = openScreen(addressOf('postgres'));
    const countReaders = async () =>
      (
        await server.query(
          "select from pg_stat_activity where application_name = 'paws-top' and query ~ 'has_module|pg_stat_statements'",
        )
      ).length;
    repeat(500, () => server.query('select 1 as ready'));
    await terminal.waitFor(/as ready +[\d.]+ /);

    const columns = ['bid', 'tid', 'tbalance', 'filler'];
    const toStatement = (index: number) =>
      `select ${[...index.toString(4)].map((digit) => columns[Number(digit)])} from pgbench_tellers limit 0`;
    await server.query(Array.from({ length: 5_000 }, (_, index) => toStatement(index)).join(';'), 'shop');
    await terminal.waitFor(/\(4\d{3} more\)/);
    await pressUntil(terminal, 'b', /e explain/);
    const times: number[] = [];
    for (let round = 0; round < 50; round += 1) {
      times.push(await pressUntil(terminal, 'G', /–(\d+) of \1/));
      times.push(await pressUntil(terminal, 'g', / 1–\d+ of \d\d/));
    }
    checkSpeedGoal('a key with 5,000 statements, p99', times.toSorted((a, b) => a - b).at(-2), 50);

    expect(await countReaders()).toBe(1);
    terminal.press('8z');
    await expect.poll(countReaders, { timeout: 10_000 }).toBe(0);
  });
});

test("Redis's commands are listed without those of paws-top", async () => {
  await ensureDebianPackages('redis-server');
  const port = await freePort();
  const server = execa('redis-server', ['--port', String(port), '--bind', '127.0.0.1', '--save', ''], {
    reject: false,
  });
  const client = new Redis({ port, host: '127.0.0.1', maxRetriesPerRequest: null }).on('error', () => {});
  onTestFinished(() => {
    client.disconnect();
    server.kill();
  });
  await client.ping();
  const terminal = openScreen(`redis://127.0.0.1:${port}`, '--heartbeat');
  await expect.poll(() => client.info('commandstats'), { timeout: 30_000 }).toMatch(/cmdstat_hset:calls=([4-9]|\d\d)/);

  repeat(50, () => client.incr('visits'));
  await terminal.waitFor(/INCR/);
  expect(statementsOn(terminal.screen())).toEqual([expect.stringMatching(/^INCR .* 100%$/)]);
});
