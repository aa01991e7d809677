// @module-tag slow
// @module-tag smoke
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { nettoolsImage } from '../../../source/platform/docker/nettools.ts';
import type { JournalEntry } from '../../../source/systems/kit/drills/types.ts';
import { runCli } from '../../helpers/cli.ts';
import {
  findDrillLeftovers,
  journalFiles,
  markedProcesses,
  type RunningDrill,
  startDrill,
  usePrivateStateDir,
} from '../../helpers/drill.ts';
import {
  containerOf,
  ensureStack,
  eventually,
  project,
  projectArgs,
  status,
  waitUntilHealthy,
} from '../../helpers/stack.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';
import { useEngineRelay } from './engine-relay.ts';

beforeAll(ensureStack);

function startTestDrill(...args: readonly string[]): RunningDrill {
  const running = startDrill([...args, '--yes', '--json']);
  onTestFinished(async ({ task }) => {
    await running.end();
    // The journal is about to be deleted with the test's state directory.
    if (task.result?.state === 'fail') await runCli(['heal', ...projectArgs]);
  });
  return running;
}

/** Finds the container that the running drill has paused, from its journal. */
async function paused() {
  const entries = journalFiles().map((path) => JSON.parse(readFileSync(path, 'utf8')) as JournalEntry);
  const entry = entries.find(({ undo }) => undo.some(({ op }) => op === 'unpause'));
  const undo = entry?.undo.find(({ op }) => op === 'unpause');
  if (entry === undefined || undo === undefined) throw new Error('no pause is in the journal');
  const container = await containerOf(undo.name);
  const isPaused = async () => (await container.inspect()).State.Paused;
  return { deadlineAt: entry.deadlineAt, isPaused, name: undo.name };
}

test('if a drill is killed with SIGKILL during recovery, the watchdog undoes everything before the deadline', async () => {
  usePrivateStateDir();
  const running = startTestDrill('redis-master-pause');
  await running.waitForOutput(/^recovering:/m);
  const { deadlineAt, isPaused, name } = await paused();
  expect(await isPaused()).toBe(true);
  expect(markedProcesses()).toHaveLength(2); // the drill and its watchdog

  running.signal('SIGKILL');
  const killed = performance.now();
  expect(await running.finished).toMatchObject({ code: 137, report: null });
  const left = deadlineAt - Date.now();
  expect(left).toBeGreaterThan(30_000);
  // Ask Docker directly, because paws-top commands would heal at startup.
  await eventually(async () => ((await isPaused()) ? null : true), left);
  process.stdout.write(`undone ${Math.round(performance.now() - killed)} ms after the kill, ${left} ms were left\n`);
  await eventually(() => (journalFiles().length === 0 && markedProcesses().length === 0 ? true : null), 30_000);
  expect(await findDrillLeftovers()).toEqual([]);

  const { code, stdout, stderr } = await runCli(['heal', ...projectArgs]);
  expect({ code, stdout }).toEqual({ code: 0, stdout: 'nothing to heal\n' });
  expect(stderr).toMatch(new RegExp(`^healed in "${project}" at .* by the watchdog: .*${name}.*$`, 'm'));
  await waitUntilHealthy();
});

test('after SIGKILL, heal exits 1 and keeps the fault in the journal and in status while iptables fails, and then clears it', async () => {
  const file = join(usePrivateStateDir(), 'cut.yaml');
  // Sentinel3 and etcd never talk to each other, so this fault is visible only in the journal.
  writeFileSync(
    file,
    'steps:\n  - { break: partition, target: sentinel3, from: [etcd], hold: 100s, expect: { redis: { lost: 0 } } }\n',
  );
  const { id } = await containerOf('sentinel3');
  const inNamespace = ['run', '--rm', '--cap-add=NET_ADMIN', `--network=container:${id}`, nettoolsImage];
  const rules = async () =>
    (await execa('docker', [...inNamespace, 'sh', '-c', 'iptables-nft -S; iptables-legacy -S'])).stdout;

  const relay = await useEngineRelay();
  const running = startTestDrill('--file', file);
  onTestFinished(() => relay.withholdNetAdmin(false));
  await running.waitForOutput(/^recovering:/m);
  relay.withholdNetAdmin(true);
  // Kill the watchdog too, or it would heal as soon as iptables works again.
  for (const pid of markedProcesses()) process.kill(pid, 'SIGKILL');
  await running.finished;

  const failed = await runCli(['heal', ...projectArgs]);
  expect(failed).toMatchObject({ code: 1, stderr: expect.stringContaining('Permission denied') });
  expect(await rules()).toContain('-j DROP');
  expect(journalFiles()).toHaveLength(1);
  const { code, report } = await status();
  expect(code).toBe(1);
  expect(report.unhealed).toMatchObject([
    { what: expect.stringMatching(/partition.*sentinel3/), error: expect.stringContaining('Permission denied') },
  ]);
  expect(report.verdict.reasons.map(({ text }) => text).join()).toMatch(/partition.*sentinel3/);

  relay.withholdNetAdmin(false);
  expect((await runCli(['heal', ...projectArgs])).code).toBe(0);
  expect(await rules()).not.toContain('PAWS-TOP');
  expect(journalFiles()).toEqual([]);
  await waitUntilHealthy();
});

test('Ctrl+C during recovery heals first, reports the stop, and exits 130 within 15 s', async () => {
  usePrivateStateDir();
  const running = startTestDrill('patroni-leader-pause');
  await running.waitForOutput(/^recovering:/m);
  const { isPaused } = await paused();
  expect(await isPaused()).toBe(true);

  const interrupted = performance.now();
  running.signal('SIGINT');
  const { code, report } = await running.finished;
  const tookMs = performance.now() - interrupted;
  process.stdout.write(`ended ${Math.round(tookMs)} ms after Ctrl+C\n`);
  expect(await isPaused()).toBe(false);
  expect(code).toBe(130);
  expectWithinMs(tookMs, 15_000);
  expect(report).toMatchObject({
    verdict: 'inconclusive',
    healed: true,
    codes: expect.arrayContaining(['drill.stopped']),
  });
  await waitUntilHealthy();
  expect(await findDrillLeftovers()).toEqual([]);
});

const hasPendingSignal = (pid: number): boolean => !/^ShdPnd:\s+0+$/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));

test('a second Ctrl+C exits at once, and the watchdog heals', async () => {
  usePrivateStateDir();
  const running = startTestDrill('patroni-leader-pause');
  await running.waitForOutput(/^recovering:/m);
  const { isPaused } = await paused();
  running.signal('SIGINT');
  // The kernel merges a signal with one of its kind that is still pending.
  await eventually(() => !hasPendingSignal(running.pid) || null, 10_000);
  running.signal('SIGINT');
  expect(await running.finished).toMatchObject({ code: 130 });
  await eventually(async () => (!(await isPaused()) && journalFiles().length === 0 ? true : null), 30_000);
  await waitUntilHealthy();
  expect(await findDrillLeftovers()).toEqual([]);
});
