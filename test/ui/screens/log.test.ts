import * as fc from 'fast-check';
import stringWidth from 'string-width';
import { expect, test } from 'vitest';
import { assignServiceColours, createTheme } from '../../../source/text/theme.ts';
import { type FakeLine, type FakeLogs, failover, fakeLogs, hostileLines, stackServices } from './fake-logs.ts';
import { renderLogFrame, renderLogText } from './render-log.ts';
import { openScreen, type TestScreen } from './screen.ts';

const sizes = [
  [120, 40],
  [80, 24],
  [60, 15],
] as const;

/** Opens the log of the first service, then selects all services. */
async function openAllLogs(logs: FakeLogs, size: readonly [number, number], env = {}): Promise<TestScreen> {
  const screen = await openScreen({ size, env, logs });
  screen.type('2l');
  await screen.until(/Logs ── etcd1 |Logs -- etcd1 /);
  screen.type('s');
  await screen.until(/Services/);
  screen.type('a\r');
  await screen.until(/Logs (──|--) (all )?\d+ services/);
  return screen;
}

for (const [columns, rows] of sizes) {
  test(`follows all services with the newest line last, at ${columns}×${rows}`, async () => {
    const screen = await openAllLogs(fakeLogs(failover), [columns, rows]);
    const text = screen.text();
    expect(text).toMatch(/following ─+ \d+–52 of 52/);
    expect(text).toMatch(/21:04:05(\.500)? patroni1 {2}E duplicate key value violat.* \+2 lines/);
    expect(text).not.toContain('DETAIL:');
    expect(text).toMatch(/patroni2 +── restarted ───/);
    await expect(`${text}\n`).toMatchFileSnapshot(`log-following-${columns}x${rows}.txt`);
  });

  test(`moving up pauses following and counts new lines, at ${columns}×${rows}`, async () => {
    const logs = fakeLogs(failover);
    const screen = await openAllLogs(logs, [columns, rows]);
    screen.type('kkkkk');
    await screen.until(/paused/);
    screen.type(' ');
    const before = await screen.until(/1 marked/);
    logs.addLines(
      Array.from({ length: 1204 }, (_, index) => ({ ago: 0, service: 'backend', text: `request ${index}` })),
    );
    screen.advanceTime(1_000);
    const text = await screen.until(/paused · 1 204 new/);
    const lines = (shown: string) =>
      shown
        .split('\n')
        .slice(2, -3)
        .filter((line) => /\d/.test(line));
    expect(lines(text).slice(0, lines(before).length)).toEqual(lines(before));
    await expect(`${text}\n`).toMatchFileSnapshot(`log-paused-${columns}x${rows}.txt`);
    screen.type('G');
    expect(await screen.until(/services · following/)).toMatch(/request 1203/);
  });

  test(`shows only matches and their context, at ${columns}×${rows}`, async () => {
    const screen = await openAllLogs(fakeLogs(failover), [columns, rows]);
    screen.type('/duplicate|wal stream');
    await screen.until(/3 matches/);
    screen.type('\r');
    screen.type('F]');
    const text = await screen.until(/only matches ±1/);
    expect(text).toMatch(/› ?21:04:05\S* patroni1 {2}E duplicate key/);
    expect(text).not.toMatch(/selected new timeline/);
    await expect(`${text}\n`).toMatchFileSnapshot(`log-only-${columns}x${rows}.txt`);
  });

  test(`sanitizes hostile lines, at ${columns}×${rows}`, async () => {
    const screen = await openAllLogs(fakeLogs(hostileLines), [columns, rows]);
    const text = screen.text();
    expect(text).toMatch(/name {4}value {3}unit/);
    expect(text).toMatch(/E 库存不足 {2}path="\/orders new"/);
    if (columns > 60) expect(text).toMatch(/xxx … 1\.0 MB more/);
    await expect(`${text}\n`).toMatchFileSnapshot(`log-nasty-${columns}x${rows}.txt`);
  });
}

test('long lines can be wrapped or scrolled horizontally', async () => {
  const screen = await openAllLogs(fakeLogs(failover), [80, 24]);
  screen.type('w');
  await expect(`${await screen.until(/\n +"orders_pkey" \+2 lines/)}\n`).toMatchFileSnapshot('log-wrapped-80x24.txt');
  screen.type('w');
  await screen.until(/duplicate key.*› \+2 lines/);
  screen.type('\x1b[C');
  expect(await screen.until(/‹/)).toMatch(/‹ue violates unique constraint "orders/);
});

test('timestamps cycle through time of day, full date, relative and none', async () => {
  const screen = await openAllLogs(fakeLogs(failover), [120, 40]);
  const line = (text: string) => text.split('\n').find((each) => /secondary.*leader \(patroni1\)/.test(each));
  expect(line(screen.text())).toMatch(/^│ {2}21:04:10\.060 patroni3 {4}no action/);
  screen.type('t');
  expect(line(await screen.until(/2026-01-15 21:04:10/))).toMatch(/^│ {2}2026-01-15 21:04:10\.060000 patroni3 /);
  screen.type('t');
  expect(line(await screen.until(/-0\.9 s/))).toMatch(/^│ +-0\.9 s patroni3 /);
  screen.type('k');
  expect(line(await screen.until(/paused/))).toMatch(/^│ +\+0\.160 s patroni3 /);
  screen.type('t');
  expect(line(await screen.until((text) => !/0\.160 s/.test(text)))).toMatch(/^│ {2}patroni3 {4}no action/);
});

test('JSON and prefixes are parsed, and a key shows the raw lines', async () => {
  const screen = await openAllLogs(fakeLogs(failover), [120, 40]);
  expect(screen.text()).toMatch(/etcd2 {7}lease expired {2}lease-id=694d8a2f1c0b7d11/);
  screen.type('u');
  expect(await screen.until(/"level":"info"/)).toMatch(/etcd2 {7}\{"level":"info","ts":"2026-/);
});

test('logs are drawn in ASCII when UTF-8 is unavailable', async () => {
  const screen = await openAllLogs(fakeLogs([...failover, ...hostileLines]), [80, 24], { LANG: 'C' });
  const text = screen.text();
  expect(text).not.toMatch(/[^\x20-\x7e\n]/);
  await expect(`${text}\n`).toMatchFileSnapshot('log-ascii-80x24.txt');
});

test('with NO_COLOR a log has the same text and no colours', async () => {
  const frame = async (env: Record<string, string>) => {
    const screen = await openAllLogs(fakeLogs([...failover, ...hostileLines]), [120, 40], env);
    return { text: screen.text(), raw: screen.raw() };
  };
  const [plain, colored] = [await frame({ NO_COLOR: '1' }), await frame({})];
  expect(plain.text).toBe(colored.text);
  // Service names have their own colour, and text keeps the colours from the log line.
  expect(colored.raw).toMatch(/\x1b\[[\d;]*3[2456]m(patroni|redis|etcd|sentinel)\d/);
  expect(colored.raw).toMatch(/\x1b\[[\d;]*31m.{0,20}failed/);
  expect(plain.raw).not.toMatch(/\x1b\[[\d;]*3[0-7]m/);
});

test('a level filter applies to all lines of an entry, and notes are shown at every level', () => {
  const text = renderLogText(fakeLogs(failover), { levels: ['error'] }, { raw: true }, [120, 40]);
  expect(text).toMatch(/E .*duplicate key.*\n.*DETAIL:.*\n.*STATEMENT:/);
  expect(text).toMatch(/patroni2 +── killed/);
  expect(text).not.toMatch(/no action|WAL stream/);
});

test('the service column is hidden for a single service on a narrow screen', () => {
  const changes = { services: ['backend'] };
  expect(renderLogText(fakeLogs(failover), changes)).toMatch(/21:04:03\.989 {3}postgres: writing/);
  expect(renderLogText(fakeLogs(failover), changes, {}, [120, 40])).toMatch(
    /21:04:03\.989 backend {3}postgres: writing/,
  );
});

test('matches are inverted, except on the cursor line, which is itself inverted', () => {
  const logs = fakeLogs(failover);
  const { layout } = renderLogFrame(logs, { filter: 'lock' });
  const last = layout.log?.last() ?? null;
  const cursor = layout.log?.nextMatch(last, -1) ?? null;
  const lines = renderLogFrame(logs, { filter: 'lock', cursor, top: cursor }).lines.filter((line) =>
    line.includes('lock'),
  );
  expect(lines.some((line) => line.includes('session \x1b[7mlock\x1b[27m'))).toBe(true);
  expect(lines.some((line) => line.includes('with the \x1b[27m\x1b[1mlock\x1b[22m'))).toBe(true);
});

test('matches are highlighted as soon as their positions are known', () => {
  const slow = fakeLogs(failover, { slow: true });
  expect(renderLogFrame(slow, { filter: 'lock' }).lines.join('\n')).not.toMatch(/\x1b\[7mlock/);
  const { matchRanges } = fakeLogs(failover).finder;
  const known = fakeLogs();
  known.finder.search('lock');
  expect(matchRanges('a lock')).toEqual([]);
  Object.assign(slow.finder, { matchRanges: known.finder.matchRanges });
  expect(renderLogFrame(slow, { filter: 'lock' }).lines.join('\n')).toMatch(/\x1b\[7mlock/);
});

const anyText = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 400 }),
  fc.string({ unit: 'grapheme', maxLength: 200 }),
  fc.constantFrom(...hostileLines.map(({ text }) => (typeof text === 'string' ? text : text.toString()))),
  fc
    .array(fc.constantFrom('\x1b[31m', '\x1b[0m', '\t', '库', '👩‍👩‍👧', '́', 'a', ' ', '\x1b]0;', '\x07', '\r', '🇩🇪'), {
      maxLength: 60,
    })
    .map((parts) => parts.join('')),
);

test('for any log content, every row is exactly the terminal width and contains no control characters from the log', async () => {
  const line: fc.Arbitrary<FakeLine> = fc.record({
    ago: fc.integer({ min: 0, max: 90_000_000 }),
    service: fc.constantFrom(null, ...stackServices),
    text: fc.oneof(anyText, fc.uint8Array({ maxLength: 300 })),
    kind: fc.constantFrom('out', 'err', 'note'),
    cut: fc.constantFrom(0, 3, 5_000_000),
  });
  const changes = fc.record({
    scrollX: fc.constantFrom(0, 1, 2, 17, 5_000),
    services: fc.constantFrom(null, ['backend']),
    filter: fc.constantFrom('', 'a', '.'),
    message: fc.option(anyText),
  });
  const displayOptions = fc.record({
    timestamps: fc.constantFrom('none', 'time', 'full', 'relative'),
    wrap: fc.boolean(),
    raw: fc.boolean(),
    ansi: fc.boolean(),
  });
  await fc.assert(
    fc.property(
      fc.array(line, { maxLength: 12 }),
      changes,
      displayOptions,
      fc.constantFrom(...sizes),
      (lines, changed, displayOptions, size) => {
        const { lines: rows } = renderLogFrame(fakeLogs(lines), changed, displayOptions, size);
        expect(rows.length).toBe(size[1]);
        for (const row of rows) {
          const bare = row.replaceAll(/\x1b\[[\d;]*m/g, '');
          expect(bare).not.toMatch(/[\x00-\x1f\x7f-\x9f\u200b-\u200f\u202a-\u202e\u2066-\u2069]/);
          expect(stringWidth(bare), bare).toBe(size[0]);
        }
      },
    ),
    { numRuns: 60 },
  );
});

test('the first eight services and the members of one system get different colours', () => {
  const colourOf = assignServiceColours(stackServices);
  expect(new Set(stackServices.slice(0, 8).map(colourOf)).size).toBe(8);
  const hues = (name: string) => [1, 2, 3].map((number) => colourOf(`${name}${number}`));
  for (const name of ['etcd', 'patroni', 'redis', 'sentinel']) expect(new Set(hues(name)).size).toBe(3);
  const { paint } = createTheme({ LANG: 'C.UTF-8', NO_COLOR: '1' });
  expect(stackServices.map((name) => paint[colourOf(name)](name))).toEqual(stackServices);
});

test('services keep their colours when another is added, which gets a free one', () => {
  const colours = new Map();
  const before = ['db', 'web'].map(assignServiceColours(['db', 'web'], colours));
  const colourOf = assignServiceColours(['api', 'db', 'web'], colours);
  expect(['db', 'web'].map(colourOf)).toEqual(before);
  expect([...before, 'plain']).not.toContain(colourOf('api'));
});
