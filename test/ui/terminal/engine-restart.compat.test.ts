import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Docker from 'dockerode';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createMachine, type Machine } from '../../helpers/machine.ts';
import { cli, now, openTerminal } from '../../helpers/pty.ts';
import { eventually, projectArgs } from '../../helpers/stack.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';
import {
  countingScript,
  countLoggedLines,
  findSequenceGaps,
  followService,
  startScriptContainer,
} from '../../logs/follow-containers.ts';

const folder = mkdtempSync(join(tmpdir(), 'paws-top-engine-restart-'));
const env = { XDG_STATE_HOME: folder, DOCKER_HOST: undefined };
/** A second socket of the machine's engine, in the directory that the machine shares with this process. */
const socketPath = join(folder, 'docker.sock');
const dockerdFlags = ['--host', 'unix:///var/run/docker.sock', '--host', `unix://${socketPath}`];
const engine = new Docker({ socketPath });
let machine: Machine;

beforeAll(async () => {
  machine = await createMachine('restart');
  await machine.dockerd(['paws-top/etcd', 'paws-top/patroni', 'paws-top/redis'], dockerdFlags);
  expect(await machine.cli(['up', 'minimal', ...projectArgs], { env, timeoutMs: 300_000 })).toMatchObject({ code: 0 });
});
afterAll(async () => {
  await machine.end();
  rmSync(folder, { recursive: true });
});

test('the UI reports an engine restart, keeps running and recovers, and a log resumes without gaps', async () => {
  const container = await startScriptContainer('engine', countingScript(200, 600), { engine });
  const [command, ...args] = machine.inside(process.execPath, cli, ...projectArgs);
  const terminal = openTerminal({ command, args, env });
  onTestFinished(() => terminal.close());
  const log = followService('engine', { host: `unix://${socketPath}` });
  const ran = (run: number) => log.texts().filter((text) => text.startsWith(`${run} `)).length;
  await terminal.waitFor(/\bOK\b/, 30_000);
  await eventually(() => (ran(0) > 100 ? true : null), 10_000);

  await machine.sh('kill $(</var/run/docker.pid)');
  await machine.until('[ ! -e /var/run/docker.pid ]');
  const stopped = now();
  const reportedAt = await terminal.waitFor(/reconnecting/i, 10_000);
  checkSpeedGoal('reporting a stopped engine', reportedAt - stopped, 2_000);
  await eventually(() => log.following.error, 5_000);
  expect(log.state()).toBe('lost');

  await machine.start('dockerd', ...dockerdFlags);
  await eventually(() => engine.ping(), 60_000);
  const returned = now();
  const reconnectedAt = await terminal.waitFor(
    (screen) => !/^[^╭]*reconnecting/i.test(screen) && /etcd1/.test(screen),
    20_000,
  );
  checkSpeedGoal('reconnecting to a restarted engine', reconnectedAt - returned, 5_000);

  // The container stopped with the engine. Its log continues when it is started again.
  await container.start();
  await eventually(() => (ran(1) > 100 ? true : null), 30_000);
  expect(log.following.error).toBe(null);
  await container.kill();
  const wrote = await countLoggedLines(container);
  await eventually(() => (log.texts().length >= wrote ? true : null), 10_000);
  expect(log.texts()).toHaveLength(wrote);
  expect(findSequenceGaps(log.texts())).toEqual([]);
  expect(log.notes()).toContain('restarted');

  const ok = await terminal.waitFor(/\bOK\b/, 100_000);
  checkSpeedGoal('a healthy stack after an engine restart', ok - returned, 60_000);

  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
});
