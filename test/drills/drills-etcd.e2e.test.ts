import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { findDrillLeftovers, resultOf, runDrillWithReport } from '../helpers/drill.ts';
import { ensureStack, okReport, projectArgs } from '../helpers/stack.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { startTestDrill } from '../journal/interrupted-drill.ts';

beforeAll(ensureStack);

const passed = { code: 0, report: { verdict: 'passed', healed: true } };
const nothingLost = { lost: 0, unexpected: 0 };

test('quorum loss blocks all writes and makes status exit 2 until it is healed, and then everything recovers', async () => {
  const running = startTestDrill('etcd-quorum-loss');
  await running.waitForOutput(/^recovering:/m);
  const down = await runCli(['status', ...projectArgs]);
  const run = await running.finished;
  if (run.report === null) throw new Error(`no report, exit ${run.code}:\n${run.stderr}`);

  expect(down).toMatchObject({ code: 2, stdout: expect.stringMatching(/no quorum/i) });
  expect(run, run.report.why).toMatchObject(passed);
  const healedAt = run.report.healedMs ?? 0;
  expect(healedAt).toBeGreaterThan(20_000);
  const [etcd, patroni] = [resultOf(run.report, 'etcd'), resultOf(run.report, 'patroni')];
  // Without a quorum etcd stops at once; the Patroni leader stops after a delay set by ttl and retry_timeout.
  expect(etcd.outageMs).toBeGreaterThan(20_000);
  expect(patroni.outageMs).toBeGreaterThan(1_000);
  for (const { phases, writes } of [etcd, patroni]) {
    expect(phases.writableMs).toBeGreaterThan(20_000);
    expect(writes).toMatchObject(nothingLost);
  }
  // At least one system is described by its recovery after healing, rather than as a missed prediction.
  expect(run.report.why).toMatch(/ m?s after healing/);
  await okReport();
  expect(await findDrillLeftovers()).toEqual([]);
});

test('writes may continue until the last of the faults that break the quorum', async () => {
  const folder = createTestFolder();
  const faults = [
    { fault: 'kill', target: 'etcd.follower' },
    { fault: 'kill', target: 'etcd.leader', after: '2s' },
  ];
  const file = join(folder, 'staggered.yaml');
  await writeFile(file, JSON.stringify({ steps: [{ break: faults, hold: '2s', 'beyond-tolerance': true }] }));
  const { report } = await runDrillWithReport(`--file=${file}`);
  expect(resultOf(report, 'etcd'), report.why).toMatchObject({ failureCodes: [], writes: nothingLost });
  expect(resultOf(report, 'etcd').outageMs).toBeGreaterThan(2_000);
  await okReport();
});
