import { readFileSync } from 'node:fs';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { JournalEntry } from '../../source/systems/kit/drills/types.ts';
import { runCli } from '../helpers/cli.ts';
import { findDrillLeftovers, journalFiles, markedProcesses, type RunningDrill, startDrill } from '../helpers/drill.ts';
import { containerOf, ensureStack, eventually, projectArgs, waitUntilHealthy } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

function startTestDrill(id: string): RunningDrill {
  const running = startDrill([id, '--yes', '--json']);
  onTestFinished(() => running.end());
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
  expect(stderr).toMatch(new RegExp(`^healed in "paws" at .* by the watchdog: .*${name}.*$`, 'm'));
  await waitUntilHealthy();
});

test('Ctrl+C during recovery heals first, reports the stop, and exits 130 within 15 s', async () => {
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

test('a second Ctrl+C exits at once, and the watchdog heals', async () => {
  const running = startTestDrill('patroni-leader-pause');
  await running.waitForOutput(/^recovering:/m);
  const { isPaused } = await paused();
  running.signal('SIGINT');
  running.signal('SIGINT');
  expect(await running.finished).toMatchObject({ code: 130 });
  await eventually(async () => (!(await isPaused()) && journalFiles().length === 0 ? true : null), 15_000);
  await waitUntilHealthy();
  expect(await findDrillLeftovers()).toEqual([]);
});
