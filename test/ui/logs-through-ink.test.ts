import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { StackEvent } from '../../source/base/events.ts';
import type { LogPipeline } from '../../source/logs/types.ts';
import { eventOf } from '../helpers/events.ts';
import { healthySnapshot, now } from '../helpers/snapshots.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { type FakeLine, type FakeLogsOptions, failover, fakeLogs } from './screens/fake-logs.ts';
import { openScreen, viewOf } from './screens/screen.ts';

const events: readonly StackEvent[] = [
  eventOf({ id: 1, at: now - 12_588, source: 'docker', subject: 'patroni2', level: 'bad', text: 'patroni2 killed' }),
  eventOf({ id: 2, at: now - 8_130, source: 'patroni', subject: 'patroni1', level: 'good', text: 'patroni1 leads' }),
  eventOf({ id: 3, at: now - 100, source: 'etcd', subject: null, level: 'info', text: 'the leader key was read' }),
];
const numbered = (count: number, from = 0) =>
  Array.from({ length: count }, (_, index) => ({
    ago: 60_000 - (from + index) * 10,
    service: 'backend',
    text: `line ${from + index}.`,
  }));

async function openWithLogs(lines: readonly FakeLine[] = failover, options: FakeLogsOptions = {}) {
  const logs = fakeLogs(lines, options);
  const screen = await openScreen({ logs, view: viewOf(healthySnapshot(), events) });
  return { logs, screen };
}

test("l opens and follows the selected row's log in every pane, and closing it stops the streams", async () => {
  const { logs, screen } = await openWithLogs();
  for (const [pane, services] of [
    ['', ['backend']],
    ['2jj', ['etcd3']],
    ['3j', ['patroni2']],
    ['4jjj', ['sentinel1']],
  ] as const) {
    screen.type(`${pane}l`);
    await screen.until(new RegExp(`Logs ── ${services[0]}`));
    expect(logs.chosen.at(-1)).toEqual(services);
    screen.type('l');
    await screen.until(/Containers ──/);
    expect(logs.chosen.at(-1)).toEqual([]);
  }
});

test("a member's log opens from its details, and Esc returns to them", async () => {
  const { logs, screen } = await openWithLogs();
  screen.type('3\rm');
  await screen.until(/Logs ── patroni1/);
  expect(logs.chosen).toEqual([['patroni1']]);
  screen.type('\x1b');
  await screen.until(/patroni1 ── Patroni/);
});

test('J jumps from an event to all logs at that time, and back to the nearest event', async () => {
  const { logs, screen } = await openWithLogs();
  screen.type('5kkJ');
  const around = await screen.until(/Logs ── all 13 services · paused/);
  expect(around).toMatch(/── killed/);
  expect(logs.chosen).toEqual([null]);
  screen.type('J');
  await screen.until(/Timeline/);
  expect(logs.chosen.at(-1)).toEqual([]);
  // From the now selected event, l opens the same time but only for the event's subject.
  screen.type('l');
  await screen.until(/Logs ── patroni2 · paused/);
  expect(logs.chosen.at(-1)).toEqual(['patroni2']);
});

test('J on the events screen opens the logs around the selected event', async () => {
  const { logs, screen } = await openWithLogs();
  screen.type('vkkJ');
  expect(await screen.until(/Logs ── all 13 services · paused/)).toMatch(/── killed/);
  screen.type('\x1b');
  await screen.until(/Events ──/);
  screen.type('jl');
  await screen.until(/Logs ── patroni1 · paused/);
  expect(logs.chosen).toEqual([null, [], ['patroni1']]);
});

test('the jump to a time keeps adjusting while the backlog is being read', async () => {
  const { logs, screen } = await openWithLogs([], { states: { patroni3: 'reading' } });
  screen.type('5gJ');
  await screen.until(/Logs ── all 13 services · following/);
  logs.addLines([{ ago: 12_000, service: 'patroni1', text: 'right after' }]);
  screen.advanceTime(1_000);
  await screen.until(/paused/);
  logs.addLines([{ ago: 12_500, service: 'patroni3', text: 'nearer still' }]);
  screen.advanceTime(1_000);
  await screen.until(/nearer still/);
  screen.type('c');
  await screen.until(/copied 1 line/);
  expect(screen.raw()).toContain(Buffer.from('nearer still').toString('base64'));
});

test('matches are counted while a search is typed, and an invalid pattern shows an error immediately', async () => {
  const { logs, screen } = await openWithLogs();
  screen.type('lsa\r/leader(');
  expect((await screen.until(/invalid regex.*\/leader\(▏/s)).match(/invalid regex/g)).toHaveLength(1);
  screen.type('\x7f');
  await screen.until(/\/leader 29 matches.*\/leader▏/s);
  expect(logs.finder.state?.pattern).toBe('leader');
  screen.type('\rn');
  await screen.until(/paused/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('/leader'));
  expect(logs.finder.state).toBeNull();
});

test('the footer shows only the keys that are currently enabled', async () => {
  const { screen } = await openWithLogs();
  expect(screen.text()).not.toMatch(/F only matches/);
  screen.type('l');
  const plain = await screen.until(/f follow/);
  expect(plain).not.toMatch(/next\/previous|context/);
  screen.type('/x\r');
  await screen.until(/nN next\/previous.*F only matches/);
  screen.type('F');
  await screen.until(/\[\] context/);
});

test('each key in a burst acts on the result of the previous one, even while lines arrive', async () => {
  const { logs, screen } = await openWithLogs(numbered(3_000));
  screen.type('l');
  await screen.until(/line 2999\./);
  logs.addLines(numbered(500, 3_000));
  screen.type('kkk  c');
  await screen.until(/copied 2 lines/);
  const copied = Buffer.from('line 3496.\nline 3497.').toString('base64');
  expect(screen.raw()).toContain(`\x1b]52;c;${copied}\x07`);
  screen.type('gjjT-30s\r');
  await screen.until(/line 3000\./);
});

test('^S saves the shown lines to a file and reports its path', async () => {
  const folder = createTestFolder();
  const { screen } = await openWithLogs(numbered(50));
  screen.type('l/line 4\rF\x13');
  const saveDialog = await screen.until(/Save all shown lines/);
  expect(saveDialog).toMatch(/paws-logs-20260115-210411\.log▏/);
  screen.type(`\x15${folder}/none/a.log\r`);
  await screen.until(/directory .*none not found/);
  screen.type(`W\x15${folder}/a.json\r`);
  await screen.until(/saved 11 lines to/);
  const texts = readFileSync(join(folder, 'a.json'), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).text);
  expect(texts).toEqual([4, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49].map((number) => `line ${number}.`));
});

test('an invalid time shows an error in the prompt', async () => {
  const { screen } = await openWithLogs(numbered(50));
  screen.type('lT25:00\r');
  await screen.until(/✖ invalid time/);
  screen.type('\x1521:03:11.200\r');
  await screen.until(/paused/);
  screen.type('c');
  await screen.until(/copied 1 line/);
  expect(screen.raw()).toContain(Buffer.from('line 20.').toString('base64'));
});

test('a marker appears among the lines, and clearing empties the buffer', async () => {
  const { logs, screen } = await openWithLogs(numbered(50));
  screen.type('lM');
  await screen.until(/── marker 21:04:11\.000 ──/);
  screen.type('\x0c');
  await screen.until(/cleared/);
  expect(logs.buffer.size).toBe(0);
});

test('the palette offers the log commands while a log is open', async () => {
  const { screen } = await openWithLogs();
  screen.type('l:');
  await screen.until(/: ▏/);
  screen.type('go to time');
  await screen.until(/go to time +Go to a time/);
  screen.type('\r');
  await screen.until(/Go to time ──/);
});

test('input that arrives while the first log is loading is queued and keeps its order', async () => {
  const made = Promise.withResolvers<LogPipeline>();
  const screen = await openScreen({ logs: () => made.promise });
  screen.type('l/leader\rk');
  screen.type('\x1b[200~pasted\x1b[201~');
  screen.type('?');
  screen.show(viewOf(healthySnapshot(), events));
  expect(await screen.until(/the leader key was read/)).toMatch(/Containers ──/);
  made.resolve(fakeLogs(failover));
  await screen.until(/General/);
  screen.type('?');
  expect(await screen.until(/Logs ── backend · paused/)).toMatch(/\/leader/);
});

test('a failure to load logs is shown, and the next key press retries', async () => {
  let tries = 0;
  const screen = await openScreen({
    async logs() {
      tries += 1;
      if (tries === 1) throw new Error('the program has been replaced');
      return fakeLogs(failover);
    },
  });
  screen.type('l');
  expect(await screen.until(/the program has been replaced/)).toMatch(/Containers ──/);
  screen.type('l');
  expect(await screen.until(/Logs ── backend/)).not.toMatch(/replaced/);
});

test('without logs, their keys do nothing and the help does not mention them', async () => {
  const screen = await openScreen();
  screen.type('l?');
  const help = await screen.until(/General/);
  expect(help).not.toMatch(/logs/);
});
