/** A container that stops with SIGTERM, as Bitnami's image and many others do. The official one asks for SIGINT. */
import type pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { runCli } from '../../helpers/cli.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { password, singlePostgresForFile } from '../../helpers/single-postgres.ts';
import { checkSpeedGoal, expectWithinMs } from '../../helpers/time-limits.ts';

const project = 'smart-shutdown';
const graceS = 10;
const { container, port } = singlePostgresForFile(project, { stop_signal: 'SIGTERM', stop_grace_period: `${graceS}s` });
const longPoll = { timeout: 60_000 };

function connectAsShop(): Promise<pg.Client> {
  const login = { user: 'clerk', password, database: 'books', application_name: 'shop' };
  return connectPostgres({ port: port(), ...login });
}

async function countOurSessions(): Promise<number> {
  const client = await connectAsShop();
  try {
    return (await client.query("select from pg_stat_activity where application_name = 'paws-top'")).rows.length;
  } finally {
    await client.end();
  }
}

/** Returns how long the server took to stop by itself, and starts it again. */
async function timeStop(): Promise<number> {
  const begun = Date.now();
  await container.stop({ t: 60 });
  const { State } = await container.inspect();
  expect(State.ExitCode).toBe(0);

  await container.start();
  await expect.poll(countOurSessions, longPoll).toBeGreaterThanOrEqual(0);
  return Date.parse(State.FinishedAt) - begun;
}

test('the screen, the heartbeat and the sessions view do not delay a stop', async () => {
  const aloneMs = await timeStop();

  const screen = openTerminal({ args: ['--project', project, '--heartbeat'], columns: 200 });
  onTestFinished(screen.close);
  await screen.waitFor(/OK.*primary/s, 60_000);
  screen.press('Q');
  await expect.poll(countOurSessions, longPoll).toBeGreaterThanOrEqual(3);
  const watchedMs = await timeStop();

  process.stdout.write(`a smart shutdown took ${aloneMs} ms without paws-top, and ${watchedMs} ms with it\n`);
  checkSpeedGoal('the delay of a smart shutdown in a container', watchedMs - aloneMs, 2_000);
  expectWithinMs(watchedMs - aloneMs, 20_000);
});

test('a drill counts downtime from the signal, although another client keeps the server running', async () => {
  const shop = await connectAsShop();
  onTestFinished(() => shop.end());

  const args = ['drill', 'postgres-primary-stop', '--project', project, '--yes', '--json'];
  const { stdout, stderr } = await runCli(args, { timeoutMs: 170_000 });
  const [result] = (JSON.parse(stdout) as DrillReport).systems;
  expect(result?.writes.lost, stdout + stderr).toBe(0);

  const writableMs = result?.phases.writableMs ?? 0;
  const outageMs = result?.outageMs ?? 0;
  process.stdout.write(`writable ${writableMs} ms after the signal; the downtime was ${outageMs} ms\n`);
  expect(writableMs).toBeGreaterThan(graceS * 1_000);
  // Writes on the ledger's open connection would hide the whole grace period.
  checkSpeedGoal('the downtime that a drill misses in a smart shutdown', writableMs - outageMs, 500);
  expectWithinMs(writableMs - outageMs, graceS * 700);
});
