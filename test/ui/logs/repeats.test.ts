import { expect, onTestFinished, test } from 'vitest';
import { createLogFinder } from '../../../source/logs/finder/finder.ts';
import { type FakeLine, fakeLogs } from '../screens/fake-logs.ts';
import { renderLogFrame } from '../screens/render-log.ts';
import { openScreen } from '../screens/screen.ts';

const heartbeats = (from: number, rounds: number): FakeLine[] =>
  Array.from({ length: rounds }, (_, round) => from + round).flatMap((round) =>
    ['patroni1', 'patroni2'].map((service) => ({
      ago: 3_000_000 - round * 1_000,
      service,
      text: `2026-01-15 ${new Date(round * 1_000).toISOString().slice(11, 19)} INFO: no action`,
    })),
  );
const start: FakeLine = { ago: 4_000_000, service: 'backend', text: 'listening' };

async function openLog(lines: readonly FakeLine[]) {
  const fake = fakeLogs(lines);
  const logs = { ...fake, finder: createLogFinder(fake.buffer) };
  onTestFinished(() => logs.finder.close());
  onTestFinished(logs.finder.subscribe(() => fake.addLines([])));
  const screen = await openScreen({ size: [80, 24], logs });
  screen.type('lsa\r');
  await screen.until(/Logs ── all/);
  return { screen, logs };
}

test('repeats are shown once with their count, but raw mode and a search show every line', async () => {
  const { screen } = await openLog([start, ...heartbeats(0, 40)]);
  await screen.until(/backend +listening\n.*patroni1 +×40 no action\n.*patroni2 +×40 no action\n/);
  screen.type('u');
  expect(await screen.until(/showing raw lines/)).not.toMatch(/×|listening/);
  screen.type('u/action\r');
  await screen.until((text) => /80 matches/.test(text) && !text.includes('×'));
});

test('a paused page keeps a line that is repeated meanwhile', async () => {
  const { screen, logs } = await openLog([start, ...heartbeats(0, 5)]);
  screen.type('f');
  await screen.until(/paused/);
  logs.addLines(heartbeats(5, 3));
  screen.advanceTime(1_000);
  await screen.until(/6 new.*patroni1 +×5 no action/s);
  screen.type('G');
  expect(await screen.until(/following.*patroni1 +×8 no action/s)).not.toContain('×5');
});

test('the counts of a long run add up, and every line is still saved', () => {
  const { lines, layout } = renderLogFrame(fakeLogs(heartbeats(0, 2_500)));
  const counts = lines.flatMap((line) => /×(\d+)/.exec(line)?.[1] ?? []).map(Number);
  expect(counts.reduce((sum, count) => sum + count, 0)).toBe(5_000);
  expect(layout.log?.slots()).toHaveLength(5_000);
});

test('a search that begins with ! hides the matching lines', async () => {
  const { screen } = await openLog([start, ...heartbeats(0, 40)]);
  screen.type('/!');
  await screen.until(/no action.*hides 0 entries/s);
  screen.type('no act|nothing\r');
  await screen.until((text) => /listening.*hides 80 entries/s.test(text) && !text.includes('no action'));
  screen.type('/!.\r');
  await screen.until(/the filters hide all 81 lines\n hiding matches of \/\.; press Esc/);
  screen.type('\x1b');
  await screen.until(/×40 no action/);
  screen.type('/!a)(b');
  await screen.until(/invalid regular expression/);
});
