// @module-tag slow

import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { readDrillHistory } from '../../../source/drills/report/history.ts';
import { expectSameDowntime, startIndependentClient } from '../../drills/independent-client.ts';
import { findDrillLeftovers, resultOf, usePrivateStateDir } from '../../helpers/drill.ts';
import { prepareLeaseExpiry } from '../../helpers/patroni-cluster.ts';
import { ensureStack, eventually, okReport, project } from '../../helpers/stack.ts';
import { startTrace } from '../../rehearsal/attach/start-trace.ts';
import { openDrillMenuAt } from './live-screen.ts';

beforeAll(ensureStack);

/** The benchmark `leader-kill` asks for more than one drill. */
const repeats = Number(process.env.PAWS_DRILLS ?? 1) - 1;

test('a Patroni leader that is killed from the screen is replaced without data loss, and an independent client sees the same downtime', {
  repeats,
}, async () => {
  usePrivateStateDir(); // a failed drill of an earlier test would keep the failover from counting as verified
  const client = await startIndependentClient();
  onTestFinished(() => client.remove());
  const trace = startTrace(['backend', '--project', project]);
  await trace.waitForStep();
  // stack/cascade.e2e.test.ts and stack/proxies.e2e.test.ts measure a failover that waits for the whole lease.
  const expireLeaseAfterKill = await prepareLeaseExpiry();

  const terminal = await openDrillMenuAt('patroni-leader-kill');
  terminal.press('Enter');
  const question = /Type (patroni\d) and press Enter/;
  await terminal.waitFor(question, 45_000);
  terminal.press(question.exec(terminal.screen())?.[1] ?? '');
  terminal.press('Enter');
  await expireLeaseAfterKill();
  await terminal.waitFor(/ (PASSED|FAILED|INCONCLUSIVE) · /, 120_000);
  const resultScreen = terminal.screen();
  const readReport = async () => (await readDrillHistory(process.env, project, 'patroni-leader-kill', 1)).reports[0];
  const report = await eventually(async () => (await readReport()) ?? null, 15_000);
  terminal.press('^C');
  expect((await terminal.exit).code).toBe(0);
  const after = await okReport();
  const acks = await client.stop();

  expect(report, report.why).toMatchObject({ verdict: 'passed', healed: true, stack: project });
  const { phases, writes, leaderBefore, leaderAfter, outageMs } = resultOf(report, 'patroni');
  expect(writes).toMatchObject({ lost: 0, unexpected: 0, durability: expect.stringMatching(/^synchronous/) });
  expect(report.target).toBe(leaderBefore);
  expect(leaderAfter).not.toBe(leaderBefore);
  expect(resultScreen).toContain(' PASSED · ');
  expect(resultScreen).toContain(`${leaderBefore} → ${leaderAfter}`);
  const { detectedMs, electedMs, writableMs, redundantMs } = phases;
  const order = [0, detectedMs, electedMs, writableMs, redundantMs];
  expect(order).toEqual(order.map(Number).sort((a, b) => a - b));

  expect(after.patroni).toMatchObject({ leader: leaderAfter, writable: true });
  expect(after.patroni?.members.map(({ name, state }) => [name, state]).sort()).toEqual(
    ['patroni1', 'patroni2', 'patroni3'].map((name) => [name, name === leaderAfter ? 'running' : 'streaming']),
  );

  expect(after.evidence?.failovers).toContainEqual(
    expect.objectContaining({ member: leaderAfter, result: 'verified', drill: 'patroni-leader-kill' }),
  );

  // The attached backend follows the leader, and finds Redis through the Sentinels.
  const listWritten = () =>
    trace
      .statements()
      .filter(({ text, fate }) => /^(insert|SET) /.test(text) && fate === 'committed')
      .map(({ member }) => member);
  await expect
    .poll(listWritten)
    .toEqual(expect.arrayContaining([leaderBefore, leaderAfter, expect.stringMatching(/^redis/)]));
  expect(await trace.stop()).toBe(130);

  expect(outageMs).toBeGreaterThan(250);
  const injectedAt = Date.parse(report.injectedAt ?? '');
  const recentAcks = acks.filter((at) => at >= injectedAt - 2_000);
  expectSameDowntime(outageMs, recentAcks, 250, report.hostLoad);
});

test('nothing is left behind', async () => {
  await expect.poll(findDrillLeftovers).toEqual([]);
});
