import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { now, openTerminal } from '../helpers/pty.ts';
import { docker, ensureStack, eventually, projectArgs, waitUntilHealthy } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';
import {
  countingScript,
  countLoggedLines,
  findSequenceGaps,
  followService,
  startScriptContainer,
} from '../logs/follow-containers.ts';

beforeAll(ensureStack);

/** Returns controls to stop the running dockerd and to start it again with the same command line. */
function daemon() {
  const pid = Number(readFileSync('/var/run/docker.pid', 'utf8'));
  const [command = '', ...args] = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1);
  const isAlive = () => {
    try {
      process.kill(pid, 0);
      return true;
    } catch {
      return false;
    }
  };
  return {
    async stop() {
      process.kill(pid, 'SIGTERM');
      await eventually(() => (isAlive() ? null : true), 60_000);
    },
    start() {
      spawn(command, args, { detached: true, stdio: 'ignore', cwd: '/' }).unref();
    },
  };
}

const isEngineUp = () =>
  docker.ping().then(
    () => true,
    () => false,
  );

test('the UI reports an engine restart, keeps running and recovers, and a log resumes without gaps', async () => {
  const container = await startScriptContainer('engine', countingScript(1_000, 600));
  const terminal = openTerminal({ args: projectArgs });
  const engine = daemon();
  onTestFinished(async () => {
    await terminal.close();
    if (!(await isEngineUp())) engine.start();
    await eventually(async () => ((await isEngineUp()) ? true : null), 60_000);
    await waitUntilHealthy();
  }, 200_000);
  const log = followService('engine');
  const ran = (run: number) => log.texts().filter((text) => text.startsWith(`${run} `)).length;
  await terminal.waitFor(/\bOK\b/, 30_000);
  await eventually(() => (ran(0) > 100 ? true : null), 10_000);

  await engine.stop();
  const stopped = now();
  const reportedAt = await terminal.waitFor(/reconnecting/i, 10_000);
  expectWithinMs(reportedAt - stopped, 2_000);
  await eventually(() => log.following.error, 5_000);
  expect(log.state()).toBe('lost');

  engine.start();
  await eventually(async () => ((await isEngineUp()) ? true : null), 60_000);
  const returned = now();
  const reconnectedAt = await terminal.waitFor(
    (screen) => !/reconnecting/i.test(screen) && /etcd1/.test(screen),
    10_000,
  );
  expectWithinMs(reconnectedAt - returned, 5_000);

  // The container stopped with the engine. Its log continues when it is started again.
  await container.start();
  await eventually(() => (ran(1) > 100 ? true : null), 15_000);
  expect(log.following.error).toBe(null);
  await container.kill();
  const wrote = await countLoggedLines(container);
  await eventually(() => (log.texts().length >= wrote ? true : null), 10_000);
  expect(log.texts()).toHaveLength(wrote);
  expect(findSequenceGaps(log.texts())).toEqual([]);
  expect(log.notes()).toContain('restarted');

  const ok = await terminal.waitFor(/\bOK\b/, 100_000);
  process.stdout.write(
    `engine: reported after ${Math.round(reportedAt - stopped)} ms, reconnected after ${Math.round(reconnectedAt - returned)}, ok after ${Math.round(ok - returned)}\n`,
  );
  expectWithinMs(ok - returned, 60_000);

  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
});
