import { expect, test } from 'vitest';
import type { LogLayer } from '../../../source/ui/logs/log-types.ts';
import { type FakeLogs, failover, fakeLogs, stackServices } from './fake-logs.ts';
import { renderLogText } from './render-log.ts';
import { openScreen } from './screen.ts';

/** Excludes markers, which are shown regardless of the selected services. */
const serviceLines = failover.filter(({ service }) => service !== null);

const unreadable = 'cannot read the log of redis3: unsupported driver';

test.each<readonly [string, FakeLogs, Partial<LogLayer>]>([
  ['an empty log', fakeLogs(), {}],
  ['a backlog that is loading', fakeLogs([], { states: { redis1: 'reading' } }), {}],
  ['a stopped container', fakeLogs([], { states: { redis3: 'waiting' } }), { services: ['redis3'] }],
  [
    'an unreadable log, without also reporting a lost stream',
    fakeLogs(failover.slice(0, 9), { states: { redis3: 'lost' }, error: unreadable }),
    { services: ['redis3'] },
  ],
  ['an unreachable engine', fakeLogs([], { error: 'the engine did not answer' }), {}],
  ['evicted lines', fakeLogs(serviceLines, { bounds: { lines: 5, bytes: 9_999 } }), { services: ['etcd1'] }],
  ['an empty service selection', fakeLogs(serviceLines), { services: [] }],
  ['a service without lines of a level', fakeLogs(serviceLines), { services: ['backend'], levels: ['fatal'] }],
  ['a search without matches', fakeLogs(failover), { filter: 'nowhere', onlyMatches: true }],
  ['a level without lines', fakeLogs(failover.slice(0, 3)), { levels: ['fatal'] }],
  ['a service without lines', fakeLogs(failover.slice(0, 9)), { services: ['redis3'] }],
])('an empty page explains %s', (_, logs, changes) => {
  const body = renderLogText(logs, changes).split('\n').slice(2, -1);
  expect(body.map((line) => line.trim()).filter(Boolean)).toMatchSnapshot();
});

test.each<readonly [string, FakeLogs, Partial<LogLayer>, RegExp]>([
  ['a lost stream', fakeLogs(failover, { states: { redis3: 'lost' } }), {}, /▲ lost .*redis3/],
  ['a few hidden services', fakeLogs(failover), { services: stackServices.slice(2) }, /all but etcd1 and etcd2 ·/],
  [
    'an invalid pattern',
    fakeLogs(failover),
    { filter: '(a', onlyMatches: true },
    /no action(.|\n)*\/\(a ▲ invalid regex/,
  ],
  ['a level filter', fakeLogs(failover), { levels: ['warning', 'error', 'fatal'] }, /warning and above/],
  ['the result of a key', fakeLogs(failover), { message: 'saved to /tmp/x' }, /\n saved to \/tmp\/x/],
])('the title or status line shows %s', (_, logs, changes, expected) => {
  expect(renderLogText(logs, changes)).toMatch(expected);
});

test('shows "waiting for" only if all selected services are stopped', () => {
  const logs = fakeLogs(failover, { states: { redis3: 'waiting', etcd1: 'waiting' } });
  expect(renderLogText(logs, { services: ['redis3'] })).toMatch(/\n waiting for redis3 /);
  expect(renderLogText(logs, { services: ['redis3', 'etcd1'] })).toMatch(/\n waiting for etcd1 and redis3 /);
  for (const services of [null, ['redis3', 'redis2']]) expect(renderLogText(logs, { services })).not.toMatch(/waiting/);
});

test('does not wait for a service that has one running container', () => {
  const { follower, ...logs } = fakeLogs(failover);
  const source = { index: 99, container: 'paws-redis3-2', service: 'redis3' };
  const sources = [...follower.sources, { source, state: 'waiting' as const }];
  const scaled = { ...logs, follower: { ...follower, sources } };
  expect(renderLogText(scaled, { services: ['redis3'] })).not.toMatch(/waiting|not run/);
});

test('the match count is marked "so far" until the search has covered the whole buffer', () => {
  const { finder, ...logs } = fakeLogs(failover);
  const searching = (caughtUp: boolean) => {
    const state = { pattern: 'lock', hits: 3, tested: 20, total: 58, caughtUp, error: null };
    return renderLogText({ ...logs, finder: { ...finder, search: () => {}, state } }, { filter: 'lock' });
  };
  expect(searching(false)).toMatch(/\/lock 3 matches so far /);
  expect(searching(true)).toMatch(/\/lock 3 matches +\n/);
});

test('a pattern wider than the terminal shows its end while it is typed, and then its match count', async () => {
  const screen = await openScreen({ size: [60, 15], logs: fakeLogs(failover) });
  screen.type(`l/${'long '.repeat(14)}end`);
  expect(await screen.until(/end▏/)).toMatch(/ 0 matches.*\n(╰.*\n)? \/….*long end▏ *\n?$/);
  screen.type('\r');
  expect(await screen.until(/Esc back/)).toMatch(/\/long long .*… 0 matches/);
});

test('a line with carriage returns shows its final state, or all of its text in raw mode', () => {
  const logs = fakeLogs([{ ago: 0, service: 'backend', text: '  0% building\r 50% building\r100% building' }]);
  expect(renderLogText(logs)).toMatch(/backend +100% building +\n/);
  expect(renderLogText(logs, {}, { raw: true })).toMatch(/ 0% building␍ 50% building␍100% building/);
});

test('the status line explains where a hidden match is', () => {
  const matchHint = (text: string, filter: string, changes: Partial<LogLayer> = {}, displayOptions = {}) => {
    const logs = fakeLogs([{ ago: 0, service: 'backend', text }]);
    const cursor = logs.buffer.idOf(logs.buffer.slotAt(0));
    const status =
      renderLogText(logs, { filter, cursor, top: cursor, ...changes }, displayOptions)
        .split('\n')
        .at(-2) ?? '';
    return /the match .*\S/.exec(status)?.[0] ?? null;
  };
  const json = '{"level":"info","ts":"2026-11-23T21:04:11Z","caller":"raft/raft.go:42","msg":"all is well"}';
  expect(matchHint(json, 'caller')).toMatch(/inside the entry.*Enter or u\b/);
  expect(matchHint(json, 'well')).toBeNull();
  expect(matchHint(json, 'caller', {}, { raw: true, stamps: 'none' })).toBeNull();
  const long = `${'a lot of words '.repeat(20)}needle`;
  expect(matchHint(long, 'needle')).toMatch(/right.*→ or w/);
  expect(matchHint(`${'a lot of words '.repeat(200)}needle`, 'needle')).toMatch(/right.*→ or w/);
  expect(matchHint(long, 'needle', {}, { wrap: true })).toBeNull();
  expect(matchHint(`needle ${long.slice(0, -6)}`, 'needle', { scrollX: 32 })).toMatch(/left.*←/);
});

test('a note shows its service and a marker shows none', () => {
  const text = renderLogText(fakeLogs(failover));
  expect(text).toMatch(/21:04:07\.700 patroni2 {2}── restarted ─+ *\n/);
  expect(text).toMatch(/21:04:09\.200 ── marker 21:04:09 ─+ *\n/);
  expect(renderLogText(fakeLogs(failover), { services: ['patroni2'] })).toMatch(/21:04:07\.700 ── restarted ─+ *\n/);
});

test('the PostgreSQL and Redis line prefixes are shown only in raw mode', () => {
  const line = (raw: boolean) =>
    renderLogText(fakeLogs(failover), { services: ['redis1', 'patroni1'] }, { raw }, [200, 50]);
  expect(line(false)).not.toMatch(/pid=|role=/);
  expect(line(true)).toMatch(/7:M 15 Jan 2026 .* Connection with replica/);
  expect(line(true)).toMatch(/UTC \[812\] .*duplicate key/);
});

test('a wrapped line drops the spaces at each break', () => {
  const words = Array.from({ length: 40 }, (_, index) => `word${index}`).join('  ');
  const text = renderLogText(fakeLogs([{ ago: 0, service: 'backend', text: words }]), {}, { wrap: true });
  const rows = text.split('\n').filter((row) => /word\d/.test(row));
  expect(rows.length).toBeGreaterThan(3);
  const indents = rows.slice(1).map((row) => row.search(/word/));
  expect(new Set(indents).size).toBe(1);
  expect(rows.flatMap((row) => row.match(/word\d+/g) ?? []).join('  ')).toBe(words);
});

test('the services menu shows the stream state of each service, if it is known', async () => {
  const screen = await openScreen({
    size: [80, 24],
    logs: fakeLogs(failover, { states: { etcd2: 'waiting', etcd3: 'waiting' } }),
  });
  screen.type('2ls ');
  await screen.until(/Services ── Enter closes/);
  screen.type('a');
  await screen.until(/\[x\] etcd3/);
  screen.type('\x1b[B\x1b[B ');
  const text = await screen.until(/\[ \] etcd3/);
  expect(text).toMatch(/\[x\] etcd1 +following/);
  expect(text).toMatch(/\[x\] etcd2 +not running/);
  expect(text).toMatch(/\[ \] etcd3 *\n/);
});

test('shows how many lines were evicted from the buffer', () => {
  const lines = Array.from({ length: 50 }, (_, index) => ({
    ago: 50 - index,
    service: 'redis1',
    text: `line ${index}`,
  }));
  expect(renderLogText(fakeLogs(lines, { bounds: { lines: 30, bytes: 1000 } }))).toMatch(/ 10–30 of 30 · 20 evicted /);
});

test.each([
  [false, /loading/],
  [true, /no containers/],
])('a log without sources whose isListed is %s says %s', (isListed, expected) => {
  const { follower, ...logs } = fakeLogs();
  expect(renderLogText({ ...logs, follower: { ...follower, sources: [], isListed } }, {})).toMatch(expected);
});
