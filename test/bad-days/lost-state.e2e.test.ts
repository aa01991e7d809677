/** The included stack starts again with its data after it has lost volumes or its network. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ensureStack } from '../helpers/stack.ts';
import type { Fault } from './sequence.ts';
import { openSeries, type Series } from './series.ts';

let series: Series;
beforeAll(async () => {
  await ensureStack();
  series = await openSeries();
});
afterAll(() => series.close({ keepsStack: true }));

const on = (kind: Fault['kind'], system: Fault['targets'][number]['system'], ...ranks: number[]): Fault => ({
  kind,
  targets: ranks.map((rank) => ({ system, rank })),
});
const powerCut: Fault = { kind: 'power-cut', targets: [] };

test.each<[string, Fault[]]>([
  ["the Redis master's volume", [powerCut, on('delete-volume', 'redis', 0)]],
  [
    "the Sentinels' volumes after a failover",
    [{ ...on('stop', 'redis', 0), settles: true }, powerCut, on('delete-volume', 'sentinel', 0, 1, 2)],
  ],
  ['the network', [{ kind: 'remove-network', targets: [] }]],
])('up keeps the last writes without %s', { timeout: 600_000 }, async (name, faults) => {
  const result = await series.run({ name, faults, recovery: 'up' });
  expect(result).toMatchObject({ problems: [], notes: [], isHealthy: true });
});

test("up names the failover that keeps the last writes without the volumes of Patroni's leader and its synchronous standby", {
  timeout: 600_000,
}, async () => {
  const faults = [powerCut, on('delete-volume', 'patroni', 0, 1)];
  const result = await series.run({ name: 'the candidates of Patroni', faults, recovery: 'up' });
  expect(result).toMatchObject({ problems: [], notes: [expect.stringContaining('failover')], isHealthy: true });
});
