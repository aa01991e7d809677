/** Two fixed sequences for the gate. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { prepareLeaseExpiry } from '../helpers/patroni-cluster.ts';
import { ensureStack, okReport } from '../helpers/stack.ts';
import { waitForReadyDrill } from '../ui/terminal/live-screen.ts';
import { openSeries, type Series } from './series.ts';

let series: Series;
beforeAll(async () => {
  await ensureStack();
  series = await openSeries();
});
afterAll(() => series.close({ keepsStack: true }));

const timeout = 600_000;

test('up reconnects a Sentinel, and keeps the writes that only the killed Redis master has', { timeout }, async () => {
  const result = await series.run({
    name: 'stale replicas',
    faults: [
      { kind: 'disconnect', targets: [{ system: 'sentinel', rank: 1 }] },
      { kind: 'stop', targets: [1, 2].map((rank) => ({ system: 'redis', rank })) },
      { kind: 'kill', targets: [{ system: 'redis', rank: 0 }] },
    ],
    recovery: 'up',
  });
  expect(result).toMatchObject({ problems: [], isHealthy: true });
});

test('after a power cut, f and one confirmation bring all data back, and a leader kill passes', {
  timeout,
}, async () => {
  const result = await series.run({
    name: 'power cut',
    faults: [{ kind: 'power-cut', targets: [] }],
    recovery: 'screen',
  });
  expect(result).toMatchObject({ problems: [], confirmations: 1, isHealthy: true });

  const terminal = series.terminal();
  const expireLeaseAfterKill = await prepareLeaseExpiry();
  terminal.press('!');
  await terminal.waitFor(/Failure drills ── \d+ drills/);
  terminal.press('patroni-leader-kill');
  await waitForReadyDrill(terminal, 'patroni-leader-kill');
  terminal.press('Enter');
  const question = /Type (patroni\d) and press Enter/;
  await terminal.waitFor(question, 45_000);
  terminal.press(question.exec(terminal.screen())?.[1] ?? '');
  terminal.press('Enter');
  await expireLeaseAfterKill();
  await terminal.waitFor(/ (PASSED|FAILED|INCONCLUSIVE) · /, 120_000);
  expect(terminal.screen()).toContain(' PASSED · ');
  await okReport();
});
