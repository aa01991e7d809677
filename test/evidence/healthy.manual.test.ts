// Needs an engine, and an hour. A healthy stack under load must raise no alarm, although some queries fail.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { StackEvent } from '../../source/base/events.ts';
import type { Diagnosis } from '../../source/systems/contract/diagnosis/check.ts';
import { isAboutStack } from '../doctor/examine.ts';
import { runCli } from '../helpers/cli.ts';
import { execInService } from '../helpers/drill.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { ensureProfile, projectArgs, status } from '../helpers/stack.ts';

const seconds = 3_600;
const asApplication = 'export PGHOST=pgbouncer PGPORT=6432 PGUSER=paws PGDATABASE=paws PGPASSWORD=$PAWS_APP_PASSWORD';
const run = (script: string) => execInService('patroni1', `${asApplication}; ${script}`);

const failingQueries = `
selec 1;
select 1 / 0;
select * from missing;
select * from pg_authid;
insert into pgbench_branches (bid) values (1);
begin; set local statement_timeout = 10; select pg_sleep(1); rollback;
commit;`;

test('an hour under pgbench raises no reason, finding or warning', { timeout: (seconds + 600) * 1_000 }, async () => {
  await ensureProfile('proxy');
  await run('pgbench --initialize --quiet');
  onTestFinished(async () => void (await run('pgbench --initialize --init-steps d')));
  await run(`echo '${failingQueries}' > /tmp/failing.sql
    setsid --fork pgbench --client 4 --rate 50 --time ${seconds} > /tmp/pgbench.log 2>&1
    setsid --fork timeout ${seconds} sh -c 'while sleep 2; do psql -f /tmp/failing.sql; done' > /tmp/failing.log 2>&1
    sleep 0.5`);

  const alarms: string[] = [];
  const raise = (text: string) => {
    alarms.push(text);
    process.stdout.write(`Alarm: ${text}\n`);
  };
  const follower = spawn(process.execPath, [cli, 'events', '--follow', '--json', ...projectArgs], {
    env: plainEnvironment(),
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void follower.kill());
  const begun = Date.now();
  createInterface(follower.stdout).on('line', (line) => {
    const { at, level, text }: Partial<StackEvent> = JSON.parse(line);
    if ((level === 'warning' || level === 'bad') && new Date(at ?? 0).getTime() >= begun) raise(`event: ${text}`);
  });

  let samples = 0;
  for (; Date.now() < begun + seconds * 1_000; samples++) {
    for (const { text } of (await status()).report.verdict.reasons) raise(`status: ${text}`);
    const { findings }: Diagnosis = JSON.parse((await runCli(['doctor', '--json', ...projectArgs])).stdout);
    for (const { check, text } of findings.filter(isAboutStack)) raise(`doctor ${check}: ${text}`);
    await sleep(Math.min(30_000, begun + seconds * 1_000 - Date.now()));
  }

  const transactions = Number(/actually processed: (\d+)/.exec(await run('cat /tmp/pgbench.log'))?.[1]);
  const errors = Number(await run('grep -c ERROR /tmp/failing.log'));
  process.stdout.write(`${samples} runs of status and doctor, ${transactions} transactions, ${errors} errors\n`);
  expect(alarms).toEqual([]);
  expect(follower.exitCode).toBeNull();
  expect(transactions).toBeGreaterThan(40 * seconds);
  expect(errors).toBeGreaterThan(seconds);
});
