// @module-tag slow
import { beforeAll, expect, test } from 'vitest';
import { findDrillLeftovers, resultOf, runDrillWithReport } from '../helpers/drill.ts';
import { ensureStack, okReport } from '../helpers/stack.ts';

beforeAll(ensureStack);

const passed = { code: 0, report: { verdict: 'passed', healed: true } };
const nothingLost = { lost: 0, unexpected: 0 };

test('quorum loss blocks all writes until it is healed, and then everything recovers', async () => {
  const run = await runDrillWithReport('etcd-quorum-loss');
  expect(run).toMatchObject(passed);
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
