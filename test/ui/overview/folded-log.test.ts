import { expect, test, vi } from 'vitest';
import { readFoldedLines } from '../../../source/ui/overview/folded-log.ts';
import { openFakeFeed } from '../../evidence/services/fake-feed.ts';
import { openScreen, viewOf } from '../screens/screen.ts';

const view = viewOf();
const containers = view.snapshot.containers.map(({ name }) => name);

function openLogs() {
  const { feed, write } = openFakeFeed(view);
  feed.show(null);

  function writeHeartbeats(rounds: number): void {
    for (let round = 0; round < rounds; round += 1) {
      const time = new Date(round * 2_000).toISOString().slice(11, 19);
      for (const member of ['patroni1', 'patroni2']) write(member, `2026-01-15 ${time} INFO: no action`);
    }
  }
  const read = (count: number, until = Infinity) =>
    readFoldedLines(feed, containers, count, until).map(({ line, count, isLowerBound }) => [
      line.service,
      line.text,
      isLowerBound ? `at least ${count}` : count,
    ]);
  return { feed, write, writeHeartbeats, read };
}

test("repeats are folded across other services' lines, and leave an earlier line in the pane", () => {
  const { write, writeHeartbeats, read } = openLogs();
  write('backend', 'listening');
  writeHeartbeats(40);
  const heartbeats = [
    ['patroni1', 'no action', 40],
    ['patroni2', 'no action', 40],
  ];
  expect(read(7)).toEqual([['backend', 'listening', 1], ...heartbeats]);
  expect(read(1)).toEqual(heartbeats.slice(1));
});

test('another line of the service ends a run, and lines that differ in a number or a level are no repeats', () => {
  const { write, read } = openLogs();
  write('backend', 'ping', 'ping', 'order 1', 'order 2', 'INFO: ping', 'ERROR: ping');
  expect(read(7).map(([, , count]) => count)).toEqual([2, 1, 1, 1, 1]);
});

test('a run that is longer than the lines that are read has a lower bound', () => {
  const { writeHeartbeats, read } = openLogs();
  writeHeartbeats(500);
  expect(read(1)).toEqual([['patroni2', 'no action', 'at least 100']]);
});

test('in the past, later repeats are not counted', () => {
  const { writeHeartbeats, read } = openLogs();
  writeHeartbeats(40);
  const firstAt = view.snapshot.at - 5_000;
  expect(read(7, firstAt + 5).map(([, , count]) => count)).toEqual([3, 3]);
});

test('of a flood without repeats, hardly more lines are read than are shown', () => {
  const { feed, write, read } = openLogs();
  write('backend', ...Array.from({ length: 1_000 }, (_, index) => `request ${index}`));
  const spy = vi.spyOn(feed, 'read');
  expect(read(7)).toHaveLength(7);
  expect(Math.max(...spy.mock.calls.map(([, count]) => count))).toBe(8);
});

test("the pane leaves out the members' routine lines, unless one is selected, and shows counts before the text", async () => {
  const { feed, write, writeHeartbeats } = openLogs();
  write('backend', 'listening');
  write('patroni2', '2026-01-15 00:00:00 WARNING: Loop time exceeded');
  writeHeartbeats(12);
  const services = { openLogFeed: async () => feed, describe: async () => [], findHost: () => null };
  const screen = await openScreen({ view, services });
  const all = await screen.until(/routine lines hidden.*\n.*listening.*\n.*patroni2 +W Loop time/);
  expect(all).not.toContain('no action');

  screen.type('3');
  expect(await screen.until(/patroni1 +×12 no action/)).not.toContain('routine');
});
