import { expect, test } from 'vitest';
import { eventOf } from '../../helpers/events.ts';
import {
  container,
  healthySnapshot,
  missing,
  now,
  paused,
  silent,
  starting,
  stopped,
  withChanges,
  withContainerFields,
} from '../../helpers/snapshots.ts';
import { fakeActions } from './fake-actions.ts';
import { openScreen, viewOf } from './screen.ts';

const facts = [
  ['the verdict', /● OK/],
  ['tolerances', /etcd can lose 1 {2}pg can lose 1 {2}redis can lose 2|can lose 1 etcd, 1 pg, 2 redis, 1 sentinel/],
  ['etcd quorum', /quorum 3\/3/],
  ['the Patroni leader', /patroni2 ★ +leader/],
  ['the sync standby', /patroni1 +sync standby/],
  ['the Redis master', /redis1 ★ +master/],
  ["each Sentinel's master", /sentinel3 +redis1/],
] as const;

for (const [columns, rows] of [
  [200, 60],
  [120, 40],
  [80, 24],
] as const) {
  test(`the same facts at ${columns}×${rows}`, async () => {
    const screen = await openScreen({ size: [columns, rows] });
    for (const [name, pattern] of facts) expect(screen.text(), name).toMatch(pattern);
  });
}

test.each([
  [200, 'etcd can lose 1  pg can lose 1  redis can lose 2  sentinel can lose 1'],
  [80, 'can lose 1 etcd, 1 pg, 2 redis, 1 sentinel'],
])('at %i columns the header shows the tolerance as "%s", and the time', async (columns, tolerance) => {
  const screen = await openScreen({ size: [columns, 24] });
  expect(screen.text().split('\n')[0]).toMatch(new RegExp(`${tolerance} .*21:04:11`));
});

test.each([60, 80, 120])('at %i columns the header names the project and its profile', async (columns) => {
  const view = viewOf(withChanges(healthySnapshot(), stopped('redis3')));
  const screen = await openScreen({ size: [columns, 24], view });
  expect(screen.text().split('\n')[0]).toMatch(/DEGRADED +paws · full .*(redis can lose 1|1 redis)/);
});

test.each([
  [80, 24],
  [120, 40],
  [200, 60],
])('at %i×%i, each container has one row, but the zoom and a filter list the members', async (columns, rows) => {
  const screen = await openScreen({ size: [columns, rows] });
  const countRows = (text: string, name: string | null) => text.match(new RegExp(`(^|│) ${name} `, 'gm'))?.length;
  for (const { service } of healthySnapshot().containers)
    expect(countRows(screen.text(), service), `${service}`).toBe(1);
  expect(screen.text()).toMatch(/Containers ── 13 running · 12 in other panes · z lists all ─+╮?\n/);

  screen.type('z');
  await screen.until(/sentinel3 +running/);
  screen.type('z/redis');
  await screen.until(/redis1 +running.*redis3 +running.*2 etcd/s);
});

test('a member whose container differs from its file is counted with the containers, and keeps its one row', async () => {
  const changed = withContainerFields('etcd1', { differsFromFile: true });
  const screen = await openScreen({ view: viewOf(withChanges(healthySnapshot(), changed, starting('redis2'))) });
  expect(screen.text()).toMatch(/file changed for 1 member · 12 in other panes.*redis2 +– +starting/s);
});

test('indexes, epochs and round trips are only in the zoomed pane', async () => {
  const screen = await openScreen({ size: [200, 60] });
  expect(screen.text()).not.toMatch(/INDEX|EPOCH|RTT/);
  screen.type('2z');
  await screen.until(/INDEX +RTT/);
  screen.type('4');
  await screen.until(/EPOCH +RTT/);
});

test('at 60×15, every system gets one line and the focused pane shows its rows', async () => {
  const screen = await openScreen({ size: [60, 15] });
  for (const pattern of [
    /1 Containers/,
    /2 etcd ─+ quorum 3\/3/,
    /3 Patroni ─+ leader patroni2/,
    /master redis1/,
    /v Timeline/,
  ]) {
    expect(screen.text()).toMatch(pattern);
  }
  screen.type('3');
  const text = await screen.until(/patroni3 +replica/);
  expect(text).toMatch(/patroni2 ★ +leader/);
});

test('below 60×15, the required size is shown, and the UI returns after a resize', async () => {
  const screen = await openScreen({ size: [59, 14] });
  expect(screen.text()).toMatch(/requires 60×15\n.*is 59×14/);
  await screen.resize(80, 24);
  await screen.until(/1 Containers/);
});

test('a stale reading shows its age instead of its metrics', async () => {
  const screen = await openScreen({ view: viewOf(withChanges(healthySnapshot(), silent('etcd1', 2000))) });
  expect(screen.text()).toMatch(/etcd1 +follower +stale 2 s/);
});

test('an unresponsive member shows how long it has not answered, and other members are unaffected', async () => {
  const screen = await openScreen({ view: viewOf(withChanges(healthySnapshot(), paused('patroni3', 4000))) });
  expect(screen.text()).toMatch(/patroni3 +\S+ +✖ no answer for 4 s/);
  expect(screen.text()).toMatch(/patroni2 ★ +leader +running +7/);
  screen.type('z');
  await screen.until(/patroni3 +paused/);
});

test('a missing member stays on the list', async () => {
  const screen = await openScreen({ view: viewOf(withChanges(healthySnapshot(), missing('sentinel2'))) });
  expect(screen.text()).toMatch(/sentinel2 +\S+ +✖ missing/);
  expect(screen.text()).toMatch(/▲ DEGRADED/);
});

test('ages keep counting while the store publishes no updates', async () => {
  const screen = await openScreen({ view: viewOf(withChanges(healthySnapshot(), silent('etcd1', 4000))) });
  expect(screen.text()).toMatch(/no answer for 4 s/);
  screen.advanceTime(3000);
  await screen.until(/no answer for 7 s/);
});

test('CJK and emoji names keep every border in its column', async () => {
  const named = (name: string) => ({ ...container('x', null), name, service: null });
  const base = healthySnapshot();
  const names = [
    '数据库服务',
    'кот 😀 ok',
    'family 👩‍👩‍👧',
    'flag 🇩🇪',
    'heart ❤️',
    'a\u001b[31mred\u0007\tb\r\nc',
    'e\u0301',
  ];
  const screen = await openScreen({ view: viewOf({ ...base, containers: [...base.containers, ...names.map(named)] }) });
  screen.type('z');
  const text = await screen.until(/数据库服务/);
  const { default: stringWidth } = await import('string-width');
  const rows = text.split('\n').filter((line) => line.startsWith('│'));
  expect(rows.length).toBeGreaterThan(names.length);
  for (const row of rows) expect([stringWidth(row), row.at(-1)], row).toEqual([120, '│']);
  expect(screen.raw()).not.toMatch(/\u0007|\u001b\[31mred/);
});

test('with 300 containers, only the visible rows are drawn and sampled', async () => {
  const base = healthySnapshot();
  const idle = Array.from({ length: 300 }, (_, index) => ({
    ...container('x', null),
    name: `idle-${index}`,
    service: null,
  }));
  const screen = await openScreen({ view: viewOf({ ...base, containers: [...base.containers, ...idle] }) });
  expect(screen.text()).toMatch(/1–\d+ of 301/);
  screen.type('G');
  const text = await screen.until(/idle-299/);
  expect(text).not.toMatch(/idle-100/);
  const sampled = screen.calls.sampled.at(-1);
  expect(sampled?.has('idle-299')).toBe(true);
  expect(sampled?.has('idle-100')).toBe(false);
  expect(sampled?.has('paws-etcd1-1')).toBe(true);
});

test('a normal-sized stack has all its containers sampled', async () => {
  const screen = await openScreen();
  expect(screen.calls.sampled).toEqual([null]);
});

test('non-member containers that exited cleanly share a row until a is pressed, but crashed ones are always shown', async () => {
  const base = healthySnapshot();
  const old = { ...container('x', null), name: 'old-job', service: null, state: 'exited' as const, exitCode: 0 };
  const crashed = { ...old, id: 'crashed', name: 'shop', exitCode: 1 };
  const screen = await openScreen({
    view: viewOf(withChanges({ ...base, containers: [...base.containers, old, crashed] }, stopped('redis3'))),
  });
  expect(screen.text()).toMatch(/shop +exited 1/);
  expect(screen.text()).toMatch(/1 stopped: old-job/);
  expect(screen.text()).toMatch(/redis3 +replica +✖ exited \(137\)/);
  screen.type('a');
  await screen.until(/old-job +exited/);
});

test('the selection follows a container that moves or exits, and goes to a neighbouring row when it is removed', async () => {
  const screen = await openScreen({ actions: fakeActions() });
  screen.type('zg');
  await screen.until(/sentinel3 +running/);
  const snapshot = healthySnapshot();
  const [first, ...others] = snapshot.containers;
  if (first === undefined) throw new Error('no containers');
  const ended = { ...first, role: null, state: 'exited' as const, exitCode: 0 };
  screen.show(viewOf({ ...snapshot, containers: [...others, ended] }));
  await screen.until(/etcd1 +exited 0/);
  screen.type('x');
  await screen.until(/Actions ── etcd1/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('Actions ──'));
  screen.show(viewOf({ ...snapshot, containers: others }));
  await screen.until((text) => !/etcd1 +exited/.test(text));
  screen.type('x');
  await screen.until(/Actions ── backend/);
});

test('containers without a name are listed by ID and can be selected individually', async () => {
  const snapshot = healthySnapshot();
  const nameless = ['abcdef0123456789', '9876543210fedcba'].map((id) => ({
    ...container('x', null),
    name: '',
    service: null,
    id,
    image: `of-${id.slice(0, 3)}`,
  }));
  const screen = await openScreen({ view: viewOf({ ...snapshot, containers: [...snapshot.containers, ...nameless] }) });
  screen.type('z');
  expect(await screen.until(/987654321/)).toMatch(/abcdef012345/);
  screen.type('G\r');
  const detail = await screen.until(/Resource usage/);
  expect(detail).toMatch(/987654321/);
  expect(detail).toMatch(/image +of-987/);
});

const order = (text: string) =>
  [...text.matchAll(/^[ │] ?(\w+) +(?:running|exited|missing|paused)/gm)].map(([, name]) => name);

test('when not all containers fit, unhealthy ones come first unless the user has chosen a sort order', async () => {
  const view = viewOf(
    withChanges(healthySnapshot(), stopped('redis3'), withContainerFields('sentinel1', { health: 'unhealthy' })),
  );
  const small = await openScreen({ size: [60, 15], view });
  small.type('z');
  expect(order(await small.until(/etcd1 +running/)).slice(0, 3)).toEqual(['redis3', 'sentinel1', 'backend']);
  small.type('s\rg');
  await small.until((text) => order(text)[0] === 'backend');
  const large = await openScreen({ view });
  large.type('z');
  await large.until(/etcd1 +running/);
  expect(order(large.text()).slice(0, 3)).toEqual(['etcd1', 'etcd2', 'etcd3']);
});

test('a filter matches the displayed text of a row', async () => {
  const screen = await openScreen();
  screen.type('4/replica\r');
  expect(await screen.until((text) => !text.includes('redis1 ★'))).toMatch(/redis3 +replica/);
});

test('throughput has its own history in each pane', async () => {
  const screen = await openScreen();
  expect(screen.text()).toMatch(/TPS 5m/);
  expect(screen.text()).toMatch(/patroni2 ★ .*▅{6} +42/);
  expect(screen.text()).toMatch(/redis1 ★ .*▄{6} +120/);
  // A replica that answers only its Sentinels and paws-top is idle.
  expect(screen.text()).toMatch(/redis2 .*▁{6} +8\.0/);
});

test("a paused container's last metrics are never shown as current", async () => {
  const snapshot = withChanges(healthySnapshot(), paused('patroni3', 4000));
  // The monitor marks the last reading of a container that is not running as absent.
  const containers = snapshot.containers.map((row) =>
    row.state === 'paused' ? { ...row, usage: { ...row.usage, status: 'absent' as const } } : row,
  );
  const screen = await openScreen({ size: [200, 60], view: viewOf({ ...snapshot, containers }) });
  expect(screen.text()).toMatch(/│ patroni3 +\S+ +✖ (paused|no answer)/);
  screen.type('z');
  const containersPane = await screen.until(/sentinel3 +running/);
  const rows = containersPane.split('\n').filter((line) => /^│ patroni3/.test(line));
  expect(rows).toHaveLength(1);
  expect(rows[0]).toMatch(/patroni3 +paused/);
  // The container's memory, network and CPU values from before the pause.
  for (const metric of ['26M', '1.7k', '1.2k', '2.4']) expect(rows[0]).not.toContain(` ${metric} `);
});

test('with NO_COLOR, no colour codes are written and every state is still readable', async () => {
  const view = viewOf(withChanges(healthySnapshot(), stopped('etcd1')));
  const plain = await openScreen({ env: { NO_COLOR: '1' }, view });
  expect(plain.text()).toMatch(/▲ DEGRADED/);
  expect(plain.raw()).not.toMatch(/\u001b\[(?:[\d;]*;)?3\d[\d;]*m/);
  const colored = await openScreen({ view });
  expect(colored.raw()).toMatch(/\u001b\[(?:[\d;]*;)?3\d[\d;]*m/);
});

test('events show in the timeline, newest last, in local time', async () => {
  const events = Array.from({ length: 30 }, (_, index) =>
    eventOf({
      id: index,
      at: now - (30 - index) * 1000,
      source: 'docker' as const,
      subject: null,
      level: 'info' as const,
      text: `event ${index}`,
    }),
  );
  const screen = await openScreen({ view: viewOf(healthySnapshot(), events) });
  expect(screen.text()).toMatch(/21:04:10\.000 · docker +event 29/);
  expect(screen.text()).not.toMatch(/event 3\b/);
});

test('a smaller profile shows no panes for the systems that it lacks', async () => {
  const screen = await openScreen({ view: viewOf(healthySnapshot({ profile: 'minimal' })) });
  expect(screen.text()).toMatch(/4 Redis ── master redis1/);
  expect(screen.text()).not.toMatch(/sentinel/i);
});

test('with no stack to monitor, the UI shows a hint and all keys still work', async () => {
  const none = { containers: [], etcd: null, patroni: null, redis: null, sentinel: null };
  const nothing = { ...healthySnapshot(), ...none, stack: '', profile: null };
  const screen = await openScreen({ view: viewOf(nothing) });
  expect(screen.text()).toMatch(/UNKNOWN/);
  expect(screen.text()).toMatch(/no stack found.*`paws-top up`.*postgres:\/\/HOST/);
  expect(screen.text()).toMatch(/^ \? UNKNOWN +0 containers /);
  expect(screen.text()).not.toMatch(/2 etcd/);
  screen.type('\rjGs2\t\t?');
  await screen.until(/General/);
});

test('an engine that has never answered is shown with its connection error', async () => {
  const base = healthySnapshot();
  const problem = {
    kind: 'no-engine',
    message: 'connection refused on the socket',
    cause: null,
    tookMs: null,
  } as const;
  const engine = { ...base.engine, state: 'reconnecting', version: null, problem } as const;
  const screen = await openScreen({
    view: viewOf({ ...base, engine, containers: [], etcd: null, patroni: null, redis: null, sentinel: null }),
  });
  expect(screen.text()).toMatch(/retrying: connection refused/);
});

test('the screen is fully redrawn when the terminal shrinks', async () => {
  const screen = await openScreen();
  await screen.resize(80, 24);
  const text = await screen.until((shown) => /z lists all ─+\n/.test(shown));
  expect(text.split('\n')).toHaveLength(24);
  expect(text).toMatch(/q quit$/);
});

test('the clock keeps ticking when the store stops publishing', async () => {
  const screen = await openScreen();
  screen.advanceTime(1400);
  await screen.until(/21:04:12/);
  screen.advanceTime(1000);
  await screen.until(/21:04:13/);
});
