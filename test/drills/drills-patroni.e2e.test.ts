import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { resultOf, runDrillWithReport } from '../helpers/drill.ts';
import { ensureStack, okReport, project } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';
import { longestGap, startIndependentClient } from './independent-client.ts';
import { expectLeaderReplaced } from './unreachable-leader.ts';

beforeAll(ensureStack);

const passed = { code: 0, report: { verdict: 'passed', healed: true, stack: project } };
const nothingLost = { lost: 0, unexpected: 0 };

test('a killed leader is replaced within 25 s without data loss, and an independent client sees the same downtime', async () => {
  const client = await startIndependentClient();
  onTestFinished(() => client.remove());
  const run = await runDrillWithReport('patroni-leader-kill');
  const after = await okReport();
  const acks = await client.stop();

  expect(run).toMatchObject(passed);
  const { phases, writes, leaderBefore, leaderAfter, outageMs } = resultOf(run.report, 'patroni');
  expect(writes).toMatchObject({ ...nothingLost, durability: expect.stringMatching(/^synchronous/) });
  expect(run.report.target).toBe(leaderBefore);
  expect(leaderAfter).not.toBe(leaderBefore);
  const { detectedMs, electedMs, writableMs, redundantMs } = phases;
  const order = [0, detectedMs, electedMs, writableMs, redundantMs];
  expect(order).toEqual(order.map(Number).sort((a, b) => a - b));
  expectWithinMs(writableMs, 25_000);

  expect(after.patroni).toMatchObject({ leader: leaderAfter, writable: true });
  expect(after.patroni?.members.map(({ name, state }) => [name, state]).sort()).toEqual(
    ['patroni1', 'patroni2', 'patroni3'].map((name) => [name, name === leaderAfter ? 'running' : 'streaming']),
  );

  const observedGapMs = longestGap(acks, Date.parse(run.report.injectedAt ?? ''));
  process.stdout.write(`downtime: report ${outageMs} ms, independent client ${observedGapMs} ms\n`);
  expect(outageMs).toBeGreaterThan(10_000);
  expectWithinMs(Math.abs(observedGapMs - (outageMs ?? 0)), 250);
}, 240_000);

test(
  'patroni-leader-partition is writable within 28 s without data loss, reports writes to the old primary, and blocks a second drill',
  () => expectLeaderReplaced('patroni-leader-partition'),
  240_000,
);

test(
  'patroni-leader-pause is writable within 28 s without data loss, and reports writes to the old primary',
  () => expectLeaderReplaced('patroni-leader-pause'),
  240_000,
);
