import { expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import type { StackView } from '../../../source/model/view.ts';
import { createMetricHistory } from '../../../source/monitor/history.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { healthySnapshot, now, silent, withChanges } from '../../helpers/snapshots.ts';
import { openScreen, viewOf } from './screen.ts';

const minute = 60_000;

/** A snapshot with metrics like those of a loaded stack: a wave, a spike every ten minutes and a period without answers. */
function at(ms: number): Snapshot {
  const [second, age] = [Math.round(ms / 1_000), now - ms];
  const wave = (period: number, share: number) => 1 + share * Math.sin((second * 2 * Math.PI) / period);
  const base = healthySnapshot({ at: ms });
  const isSilent = age > 150_000 && age < 200_000;
  const snapshot: Snapshot = {
    ...base,
    containers: base.containers.map((row) => ({
      ...row,
      usage: {
        ...row.usage,
        value: row.usage.value && {
          cpuPercent: 4 * wave(170, 0.6) + (second % 600 < 4 ? 30 : 0),
          memoryBytes: 28e6 * wave(3_000, 0.1),
          receivedBytesPerSecond: 5_000 * wave(90, 0.5),
          sentBytesPerSecond: 3_000 * wave(75, 0.4),
        },
      },
    })),
    patroni: (base.patroni ?? []).map((row) => ({
      ...row,
      postgres: {
        ...row.postgres,
        value: row.postgres.value && {
          ...row.postgres.value,
          tps: age > 60_000 && age < 80_000 ? 0 : 41 * wave(240, 0.3),
        },
      },
    })),
  };
  return isSilent ? withChanges(snapshot, silent('patroni2', 9_000)) : snapshot;
}

/** A view with `ms` of history, sampled every second for the last ten minutes and every 30 seconds before that. */
function viewWithHistory(ms: number): StackView & { readonly history: ReturnType<typeof createMetricHistory> } {
  const history = createMetricHistory(30_000);
  for (let age = ms; age > 0; age -= age > 10 * minute ? 30_000 : 1_000)
    history.record(assessSnapshot(at(now - age)), now - age);
  const snapshot = at(now);
  history.record(assessSnapshot(snapshot), now);
  return { snapshot, report: assessSnapshot(snapshot), events: [], incidents: [], history };
}

const tenMinutes = viewWithHistory(11 * minute);
const record = (history: typeof tenMinutes.history, ms: number): void => history.record(assessSnapshot(at(ms)), ms);
const sizes = [
  [120, 40],
  [80, 24],
  [60, 15],
] as const;

for (const [columns, rows] of sizes) {
  test(`the metrics of a Patroni member at ${columns}×${rows}`, async () => {
    const screen = await openScreen({ size: [columns, rows], view: tenMinutes });
    screen.type('3j\r');
    await expect(`${await screen.until(/History/)}\n`).toMatchFileSnapshot(`detail-patroni-${columns}x${rows}.txt`);
  });

  test(`the metrics of a container at ${columns}×${rows}`, async () => {
    const screen = await openScreen({ size: [columns, rows], view: tenMinutes });
    screen.type('\r');
    await expect(`${await screen.until(/History/)}\n`).toMatchFileSnapshot(`detail-container-${columns}x${rows}.txt`);
  });
}

test('an axis limit of a second or more is shown in seconds, so that it fits', async () => {
  const base = healthySnapshot();
  const etcd = (base.etcd ?? []).map((node) => ({ ...node, reading: { ...node.reading, tookMs: 1_400 } }));
  const screen = await openScreen({ view: viewOf({ ...base, etcd }) });
  screen.type('2\r');
  expect(await screen.until(/History/)).toContain(' 1.5 s│');
});

test('without UTF-8, graphs are drawn as ASCII bars', async () => {
  const screen = await openScreen({ size: [80, 24], env: { LANG: 'C' }, view: tenMinutes });
  screen.type('3j\r');
  const text = await screen.until(/History/);
  expect(text).not.toMatch(/[^\x20-\x7e\n]/);
  await expect(`${text}\n`).toMatchFileSnapshot('detail-ascii-80x24.txt');
});

test('t cycles the graph range through ten minutes, two hours and one day', async () => {
  const screen = await openScreen({ view: viewWithHistory(125 * minute) });
  screen.type('3j\r');
  await screen.until(/History ── 10 minutes until 21:04/);
  expect(screen.text()).toMatch(/t graphs/);
  screen.type('t');
  const hours = await screen.until(/History ── 2 hours until 21:04/);
  await expect(`${hours}\n`).toMatchFileSnapshot('detail-hours-120x40.txt');
  screen.type('t');
  await screen.until(/History ── 24 hours/);
  screen.type('t');
  await screen.until(/History ── 10 minutes/);
});

test('graphs can be filtered by name, and a metric without samples has no graph', async () => {
  const screen = await openScreen({ view: tenMinutes });
  screen.type('3j\r');
  // A leader has no replay lag.
  expect(await screen.until(/History/)).not.toMatch(/replay lag/);
  screen.type('/transactions\r');
  const filtered = await screen.until((text) => !text.includes('received'));
  expect(filtered).toMatch(/transactions {2}44\/s {2}0 – 53\/s/);
  expect(filtered).not.toMatch(/connections|memory/);
  screen.type('\u001b');
  await screen.until(/received/);
  screen.type('\u001b');
  await screen.until(/Containers/);
  screen.type('3k\r');
  await screen.until(/replay lag/);
});

test('a metric has the same value in its graph, the detail list and its pane', async () => {
  // The graph ends at the last complete five-second interval.
  const snapshot = at(now + 3_000);
  const screen = await openScreen({ view: { ...tenMinutes, snapshot, report: assessSnapshot(snapshot) } });
  const cpu = / ([\d.]+) *│/.exec(
    screen
      .text()
      .split('\n')
      .find((line) => line.includes('backend ')) ?? '',
  )?.[1];
  screen.type('\r');
  const detail = await screen.until(/Resource usage/);
  const written = [...detail.matchAll(/ cpu +([\d.]+) %/g)].map(([, value]) => value);
  expect(written).toEqual([cpu, cpu]);
  expect(detail).not.toMatch(/[a-z][A-Z]\w+ {2}/);
});

test('a graph is redrawn every five seconds rather than on every poll, and never while the screen is paused', async () => {
  // This test adds to the history, so it has its own.
  const view = viewWithHistory(11 * minute);
  const screen = await openScreen({ view });
  screen.type('3j\r');
  await screen.until(/History/);
  const graphs = (text: string): string => text.replace(/[^\n\u2800-\u28ff]/g, '').trim();
  const before = graphs(screen.text());
  const { history } = view;
  for (const ms of [1_000, 2_000, 3_000]) {
    const snapshot = at(now + ms);
    record(history, now + ms);
    screen.show({ ...view, snapshot, report: assessSnapshot(snapshot) });
    const clock = new Date(now + ms).toISOString().slice(11, 19);
    expect(graphs(await screen.until((text) => text.includes(clock)))).toBe(before);
  }
  screen.type('p');
  await screen.until(/PAUSED/);
  record(history, now + 4_000);
  const snapshot = at(now + 4_000);
  screen.show({ ...view, snapshot, report: assessSnapshot(snapshot) });
  expect(graphs(await screen.until(/21:04:15/))).toBe(before);
  screen.type('p');
  expect(graphs(await screen.until((text) => !text.includes('PAUSED')))).not.toBe(before);
});
