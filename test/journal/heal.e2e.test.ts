import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { nettoolsImage } from '../../source/platform/docker/faults/network.ts';
import { runCli } from '../helpers/cli.ts';
import { findDrillLeftovers, journalFiles, markedProcesses, usePrivateStateDir } from '../helpers/drill.ts';
import { containerOf, ensureStack, eventually, projectArgs, status, waitUntilHealthy } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';
import { runsLongScenarios } from '../setup/long-scenarios.ts';
import { useEngineRelay } from './engine-relay.ts';
import { findPausedContainer, startTestDrill } from './interrupted-drill.ts';

beforeAll(ensureStack);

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
  const { isPaused } = await findPausedContainer();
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

if (runsLongScenarios()) {
  test('a second Ctrl+C exits at once, and the watchdog heals', async () => {
    usePrivateStateDir();
    const running = startTestDrill('redis-master-pause');
    await running.waitForOutput(/^recovering:/m);
    const { isPaused } = await findPausedContainer();
    running.signal('SIGINT');
    // The kernel merges a signal with one of its kind that is still pending.
    await eventually(() => !hasPendingSignal(running.pid) || null, 10_000);
    running.signal('SIGINT');
    expect(await running.finished).toMatchObject({ code: 130 });
    await eventually(async () => (!(await isPaused()) && journalFiles().length === 0 ? true : null), 30_000);
    await waitUntilHealthy();
    expect(await findDrillLeftovers()).toEqual([]);
  });
}
