import { expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { eventOf } from '../../helpers/events.ts';
import { healthySnapshot, stopped, withChanges } from '../../helpers/snapshots.ts';
import { fakeLogs } from './fake-logs.ts';
import { openScreen, viewOf } from './screen.ts';

const at = (snapshot: Snapshot, laterMs: number): Snapshot => ({ ...snapshot, at: snapshot.at + laterMs });

test('a filter matches case-insensitively; Esc stops typing and a second Esc clears it', async () => {
  const screen = await openScreen();
  screen.type('/ETCD');
  const text = await screen.until(/filter ETCD/);
  expect(text).toMatch(/│ etcd1 +running/);
  expect(text).not.toMatch(/│ redis1 +running/);
  expect(text).toMatch(/\/ETCD▏/);
  screen.type('\x1b');
  await screen.until((shown) => !shown.includes('▏') && shown.includes('filter ETCD'));
  screen.type('\x1b');
  await screen.until(/│ backend +running/);
});

test('a filter may be a regular expression', async () => {
  const screen = await openScreen();
  screen.type('/^(etcd|redis)1');
  const text = await screen.until(/filter \^\(etcd\|redis\)1/);
  expect(text).not.toMatch(/│ etcd2 +running/);
  expect(text).toMatch(/│ redis1 +running/);
});

test('an invalid regular expression shows an error and can be corrected', async () => {
  const screen = await openScreen();
  screen.type('/etcd(');
  await screen.until(/invalid regex/);
  screen.type('\x7f');
  await screen.until((shown) => !/invalid regex/.test(shown) && /filter etcd\b/.test(shown));
});

test('command keys such as q are plain text while a filter is being typed', async () => {
  const screen = await openScreen();
  screen.type('/q?:1');
  await screen.until(/filter q\?:1/);
});

test('pasted text is inserted into a text input and ignored elsewhere', async () => {
  const screen = await openScreen();
  screen.type('\x1b[200~q\x1b[201~?');
  await screen.until(/next pane/);
  screen.type('/\x1b[200~quit\x1b[201~');
  const text = await screen.until(/filter quit/);
  expect(text).toMatch(/Quit from any view/);
});

test('a paused screen shows its age and catches up when resumed', async () => {
  const screen = await openScreen();
  screen.type('p');
  await screen.until(/PAUSED/);
  screen.show(viewOf(at(withChanges(healthySnapshot(), stopped('redis3')), 5000)));
  const held = await screen.until(/PAUSED {2}5 s/);
  expect(held).toMatch(/● OK/);
  expect(held).toMatch(/redis3 +replica +up/);
  expect(held).toMatch(/p resume/);
  screen.type('p');
  const text = await screen.until(/redis3 +replica +✖ exited/);
  expect(text).not.toMatch(/PAUSED/);
});

test('sorting by the same column twice reverses the order', async () => {
  const screen = await openScreen();
  const order = (text: string) => [...text.matchAll(/│ (\w+?) +running/g)].map((match) => match[1]);
  screen.type('s');
  await screen.until(/Sort Containers by/);
  screen.type('\r');
  await screen.until((text) => text.includes('↑NAME') && order(text)[0] === 'backend');
  screen.type('s\r');
  await screen.until((text) => text.includes('↓NAME') && order(text)[0] === 'sentinel3');
});

test('the palette finds a command by fuzzy search and runs it', async () => {
  const screen = await openScreen();
  screen.type(':');
  await screen.until(/: ▏/);
  screen.type('evnt');
  await screen.until(/: evnt▏/);
  screen.type('\r');
  await screen.until(/Now: no problems/);
});

test('help lists the keys and can be searched', async () => {
  const screen = await openScreen();
  screen.type('?');
  await screen.until(/General/);
  screen.type('/pause');
  const text = await screen.until((shown) => !shown.includes('next pane'));
  expect(text).toMatch(/p +Pause/);
});

test('help opened from a log lists the log keys first', async () => {
  const screen = await openScreen({ logs: fakeLogs() });
  screen.type('?');
  expect(await screen.until(/General/)).toMatch(/Keys ─.*\n.*Daily keys[\s\S]*General/);
  screen.type('?l');
  await screen.until(/Logs ──/);
  screen.type('?');
  expect(await screen.until(/Close the log/)).toMatch(/Keys ─.*\n.*Logs/);
});

test('the details of a member show its status, peer reports and container', async () => {
  const screen = await openScreen({ size: [120, 200] });
  screen.type('3j\r');
  const text = await screen.until(/Reported by other members/);
  for (const pattern of [
    /patroni2 ── Patroni/,
    /connected via +published port/,
    /patroni1 +leader, running/,
    /in recovery +no/,
    /replication +name +state +sync state/,
    /transactions {2}42\/s/,
    /Resource usage ── ok · answered \d+ ms ago/,
  ]) {
    expect(text).toMatch(pattern);
  }
});

test('the details of a Redis member show what the Sentinels report about it', async () => {
  const screen = await openScreen({ size: [120, 100] });
  screen.type('4\r');
  expect(await screen.until(/Reported by other members/)).toMatch(/sentinel2 +master of paws-redis-master/);
});

test('a zoomed pane fills the whole screen', async () => {
  const screen = await openScreen();
  screen.type('2z');
  const text = await screen.until((shown) => !shown.includes('1 Containers'));
  expect(text).toMatch(/2 etcd ── quorum 3\/3/);
  screen.type('z');
  await screen.until(/1 Containers/);
});

test('^R polls all members', async () => {
  const screen = await openScreen();
  screen.type('\x12?');
  await screen.until(/General/);
  expect(screen.calls.refresh).toBe(1);
});

test('the events screen lists all verdict reasons', async () => {
  const screen = await openScreen({
    view: viewOf(withChanges(healthySnapshot(), stopped('redis3'), stopped('etcd1'))),
  });
  expect(screen.text()).toMatch(/\+\d more \(v\)/);
  screen.type('v');
  const text = await screen.until(/Now/);
  expect(text).toMatch(/▲ .*redis3/);
  expect(text).toMatch(/▲ .*etcd1/);
});

test('the events screen expands the selected event and keeps it visible', async () => {
  const long = (id: number) => eventOf({ id, text: `event ${id} ${'and so on '.repeat(12)}to the end of ${id}` });
  const events = Array.from({ length: 30 }, (_, index) => long(index + 1));
  const screen = await openScreen({ size: [60, 15], view: viewOf(healthySnapshot(), events) });
  screen.type('v');
  await screen.until(/to the end of 30/);
  screen.type('k'.repeat(20));
  expect(await screen.until(/to the end of 10/)).not.toMatch(/end of 30/);
  screen.type('j'.repeat(15));
  expect(await screen.until(/to the end of 25/)).toMatch(/event 24 and so on .*…/);
});

test('a store update is drawn without waiting for a timer', async () => {
  const screen = await openScreen();
  screen.show(viewOf(at(withChanges(healthySnapshot(), stopped('redis3', 137, 0)), 10)));
  await screen.until(/redis3 +replica +✖ exited/);
});

test('t opens the graphs of the selected row', async () => {
  const screen = await openScreen();
  screen.type('2t');
  await screen.until(/etcd1 ── etcd.*\n.*History ── 5 minutes/);
});

test('with --read-only, a key that would change the stack shows a message that Esc dismisses', async () => {
  const screen = await openScreen({ readOnly: true });
  for (const key of ['!', 'x', 'P', 'r']) {
    screen.type(key);
    await screen.until(/› .*read-only mode/);
    screen.type('\x1b');
    await screen.until((text) => !text.includes('read-only mode'));
  }
});

test("the palette truncates a command's description but never its key", async () => {
  const screen = await openScreen({ size: [80, 24] });
  screen.type(':open');
  await screen.until(/^ +open .*… Enter$/m);
  screen.type('\x15full');
  expect(await screen.until(/: full▏/)).toMatch(/^ +full screen .* z \+ _$/m);
});

test('the screen indicates read-only mode', async () => {
  const screen = await openScreen({ readOnly: true });
  expect(screen.text()).toMatch(/read-only/);
});
