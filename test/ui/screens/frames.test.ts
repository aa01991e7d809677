import { expect, test } from 'vitest';
import type { StackEvent } from '../../../source/base/events.ts';
import { eventOf } from '../../helpers/events.ts';
import { engineLost, healthySnapshot, missing, now, silent, stopped, withChanges } from '../../helpers/snapshots.ts';
import { openScreen, viewOf } from './screen.ts';

const sizes = [
  [120, 40],
  [80, 24],
  [60, 15],
  [200, 60],
  [59, 14],
] as const;

const events: readonly StackEvent[] = [
  eventOf({
    id: 1,
    at: now - 13_000,
    source: 'docker',
    subject: 'patroni1',
    level: 'bad',
    text: 'patroni1 killed (exit 137)',
  }),
  eventOf({
    id: 2,
    at: now - 1_000,
    source: 'patroni',
    subject: 'patroni2',
    level: 'good',
    text: 'patroni2 is the leader · TL 6 → 7',
  }),
];
const unhealthy = withChanges(
  healthySnapshot(),
  stopped('redis3'),
  silent('etcd1', 2000),
  silent('patroni3'),
  missing('sentinel2'),
);

for (const [columns, rows] of sizes) {
  test(`a healthy stack at ${columns}×${rows}`, async () => {
    const screen = await openScreen({ size: [columns, rows], view: viewOf(healthySnapshot(), events) });
    const text = screen.text();
    expect(text.split('\n').length).toBeLessThanOrEqual(rows);
    await expect(`${text}\n`).toMatchFileSnapshot(`healthy-${columns}x${rows}.txt`);
  });

  test(`an unhealthy stack at ${columns}×${rows}`, async () => {
    const screen = await openScreen({ size: [columns, rows], view: viewOf(unhealthy, events) });
    await expect(`${screen.text()}\n`).toMatchFileSnapshot(`troubled-${columns}x${rows}.txt`);
  });
}

test('shows that the engine connection is lost and how old the data is', async () => {
  const lost = withChanges(healthySnapshot(), engineLost(8000), silent('redis2', 6000));
  const screen = await openScreen({ view: viewOf(lost) });
  expect(screen.text()).toMatch(/engine connection 8 s ago/);
  expect(screen.text()).toMatch(/backend +running +as of 8 s ago +│/);
  expect(screen.text()).toMatch(/redis2 .*6 s/);
  // Members still respond on their published ports, so their values are dimmed like the rest but not hidden.
  expect(screen.text()).toMatch(/etcd2 ★ +leader .*2\.1M/);
  expect(screen.raw()).toMatch(/\u001b\[2metcd2 ★[^\u001b]* 2\.1M/);
  await expect(`${screen.text()}\n`).toMatchFileSnapshot('engine-lost-120x40.txt');
});

test('the frame names no system before any data arrives', async () => {
  const screen = await openScreen({ view: null });
  await expect(`${screen.text()}\n`).toMatchFileSnapshot('nothing-yet-120x40.txt');
});

test('draws only ASCII characters when UTF-8 is unavailable', async () => {
  const screen = await openScreen({ env: { LANG: 'C' }, view: viewOf(healthySnapshot(), events) });
  expect(screen.text()).not.toMatch(/[^\x20-\x7e\n]/);
  await expect(`${screen.text()}\n`).toMatchFileSnapshot('ascii-120x40.txt');
});

test("a failing service's name is red, and no name is green", async () => {
  const screen = await openScreen({ view: viewOf(unhealthy) });
  expect(screen.raw()).toContain('\x1b[1;31mredis3');
  expect(screen.raw()).not.toMatch(/\x1b\[(1;)?32m(etcd|patroni|redis|sentinel|backend)/);
});
