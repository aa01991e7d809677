import process from 'node:process';
import { expect, test } from 'vitest';
import { done, fakeDrills, notReady, plan, progress, unhealedEntry } from './fake-drills.ts';
import { openScreen, viewOf } from './screen.ts';

test('a drill can be chosen, confirmed, followed, left running, reopened and dismissed', async () => {
  const drills = fakeDrills();
  const screen = await openScreen({ drills });
  screen.type('!\rpatroni2\r');
  await screen.until(/starting test writes/);
  expect(drills.calls).toContain('start patroni-leader-kill on patroni2');

  drills.setProgress(progress());
  await screen.until(/12\.3 s since the fault/);
  screen.type('\x1b');
  await screen.until(/1 Containers/);
  expect(screen.text()).toMatch(/drill patroni-leader-kill 12 s/);
  expect(drills.calls).not.toContain('stop');

  screen.type('!');
  await screen.until(/12\.3 s since the fault/);
  screen.type('q');
  await screen.until(/1 Containers/);
  drills.setProgress(done());
  await screen.until(/drill patroni-leader-kill ● passed/);
  screen.type('!');
  await screen.until(/● PASSED/);
  expect(drills.calls).not.toContain('dismiss');
  screen.type('\x1b');
  await screen.until(/Failure drills/);
  expect(drills.calls).toContain('dismiss');
  await screen.until((text) => !/drill patroni-leader-kill/.test(text.split('\n')[0] ?? ''));
  screen.type('\x1b');
  await screen.until(/1 Containers/);
});

test("in the dialog, printable keys are text input and only the target's name starts the drill", async () => {
  const drills = fakeDrills();
  const screen = await openScreen({ drills });
  screen.type('!\rq!H/1 ?');
  await screen.until(/> q!H\/1 \?▏/);
  screen.type('\r');
  await screen.until(/does not match "patroni2"/);
  screen.type('\x15');
  await screen.until(/> ▏$/m);
  expect(screen.text()).not.toMatch(/does not match "patroni2"/);
  screen.type('patroni23\x7f');
  await screen.until(/> patroni2▏/);
  expect(drills.calls.filter((what) => what.startsWith('start'))).toEqual([]);
  screen.type('\r');
  await screen.until(/starting test writes/);
});

test('unmet preconditions are shown until they are met, and then the dialog asks for confirmation', async () => {
  const drills = fakeDrills({ plans: [plan({ missing: ['the stack is degraded, not ok', 'Sentinel is in TILT'] })] });
  const screen = await openScreen({ drills });
  screen.type('!\r');
  await screen.until(/cannot run now/);
  drills.setPlans([plan({ missing: ['Sentinel is in TILT'] })]);
  screen.show(viewOf());
  await screen.until((text) => /in TILT/.test(text) && !/degraded, not ok/.test(text));
  drills.setPlans([plan()]);
  screen.show(viewOf());
  await screen.until(/Type patroni2 and press Enter/);
});

test('a pasted name with a trailing newline is accepted', async () => {
  const drills = fakeDrills();
  const screen = await openScreen({ drills });
  screen.type('!\r');
  await screen.until(/> ▏/);
  screen.type('\x1b[200~patroni2\n\x1b[201~');
  await screen.until(/> patroni2 ?▏/);
  screen.type('\r');
  await screen.until(/starting test writes/);
  expect(drills.calls).toContain('start patroni-leader-kill on patroni2');
});

test('if the role moved to another member, the drill starts only after the new name is typed', async () => {
  const drills = fakeDrills();
  const screen = await openScreen({ drills });
  screen.type('!\rpatroni2');
  await screen.until(/> patroni2▏/);
  drills.setPlans([plan({ on: 'patroni3' })]);
  screen.type('\r');
  await screen.until(/from patroni2 to patroni3/);
  screen.type('patroni2\r');
  await screen.until(/does not match "patroni3"/);
  expect(drills.calls.filter((what) => what.startsWith('start'))).toEqual([]);
  screen.type('\x15patroni3\r');
  await screen.until(/starting test writes/);
  expect(drills.calls).toContain('start patroni-leader-kill on patroni3');
});

test('a precondition that fails just before Enter is shown, and the drill does not start', async () => {
  const drills = fakeDrills();
  const screen = await openScreen({ drills });
  screen.type('!\rpatroni2');
  await screen.until(/> patroni2▏/);
  drills.setPlans([plan({ missing: ['Sentinel is in TILT'] })]);
  screen.type('\r');
  const text = await screen.until(/cannot run now/);
  expect(text).toMatch(/✖ Sentinel is in TILT/);
  screen.type('\r\x1b');
  await screen.until((shown) => !shown.includes('cannot run now'));
  expect(drills.calls.filter((what) => what.startsWith('start'))).toEqual([]);
});

test('the dialog shows the error when a drill fails to start', async () => {
  const drills = fakeDrills();
  const refusing = {
    ...drills,
    start() {
      throw new Error('another drill is running');
    },
  };
  const screen = await openScreen({ drills: refusing });
  screen.type('!\rpatroni2\r');
  await screen.until(/> patroni2▏ ✖ another drill is running/);
});

test('the drill menu refreshes when opened, and can be navigated and searched', async () => {
  const drills = fakeDrills();
  const screen = await openScreen({ drills });
  const before = drills.calls.length;
  screen.type('!');
  await screen.until(/Failure drills/);
  expect(drills.calls.slice(before)).toEqual(['refresh']);
  screen.type('\x1b[F');
  await screen.until(/all at once ── cascade/);
  screen.type('\x1b[A');
  await screen.until(/lose quorum ── etcd-quorum-loss/);
  expect(screen.text()).toMatch(/etcd can lose 1 .*deliberately takes down 2/);
  screen.type('/redis kill');
  await screen.until(/kill master ── redis-master-kill/);
  expect(screen.text()).not.toMatch(/switch over +patroni2/);
  screen.type('\r');
  await screen.until(/Type redis1 and press Enter/);
});

test('in the drill menu, the keys of other screens are typed into the search, and Esc closes it at once', async () => {
  const screen = await openScreen({ drills: fakeDrills() });
  screen.type('!quorum');
  expect(await screen.until(/: quorum▏.*── etcd-quorum-loss/s)).toMatch(/Enter show plan .*Esc close/);
  screen.type('HTv?');
  await screen.until(/: quorumHTv\?▏.*no drill matches/s);
  screen.type('\x1b');
  await screen.until(/1 Containers/);
});

test('a drill view that does not fit scrolls to the end and back to the top', async () => {
  const drills = fakeDrills();
  drills.setProgress(done());
  const screen = await openScreen({ size: [60, 15], drills });
  screen.type('!');
  await screen.until(/PASSED/);
  screen.type('G');
  await screen.until(/patroni2 streams again/);
  expect(screen.text()).not.toMatch(/PASSED/);
  screen.type('g');
  await screen.until(/PASSED/);
});

test('H asks for confirmation, heals leftover faults and reports what it did', async () => {
  const drills = fakeDrills({ healMessages: ['patroni2 runs again (unpaused)'] });
  drills.setJournal([unhealedEntry]);
  const screen = await openScreen({ drills });
  expect(screen.text()).toMatch(/▲ 1 unhealed fault from an earlier run/);
  screen.type('H');
  await screen.until(/pause of patroni2 \(patroni-leader-pause, 5m ago\)/);
  expect(drills.calls).not.toContain('heal');
  screen.type('\r');
  await screen.until(/· patroni2 runs again \(unpaused\)/);
  expect(screen.text()).not.toMatch(/unhealed fault/);
  screen.type('\r');
  await screen.until((text) => !text.includes('Heal now'));
});

test('H stops a running drill before healing', async () => {
  const drills = fakeDrills();
  drills.setProgress(progress());
  const screen = await openScreen({ drills });
  screen.type('H');
  await screen.until(/▲ the running drill patroni-leader-kill/);
  screen.type('\r');
  await screen.until(/healing …/);
  expect(drills.calls.slice(-1)).toEqual(['stop']);
  drills.resolveStop();
  await screen.until(/Stopped .*patroni-leader-kill/);
  expect(drills.calls.indexOf('heal')).toBeGreaterThan(drills.calls.indexOf('stop'));
});

test('in read-only mode, the drill keys do nothing and are not shown anywhere', async () => {
  const screen = await openScreen({ readOnly: true });
  expect(screen.text()).not.toMatch(/! drills/);
  screen.type('!H?');
  const help = await screen.until(/General/);
  expect(help).not.toMatch(/failure drill|Undo all|Drills/);
  screen.type('?:failure drill');
  await screen.until(/no command matches/);
});

test('with drills enabled, their keys appear in the footer, the help and the command palette', async () => {
  const screen = await openScreen({ size: [120, 90], drills: fakeDrills() });
  expect(screen.text()).toMatch(/! drills/);
  screen.type('?');
  expect(await screen.until(/General/)).toMatch(/! +Choose a failure drill[\s\S]*H +Undo all[\s\S]*Drills/);
  screen.type('?:drills\r');
  await screen.until(/Failure drills ── 10 drills/);
});

test('q asks for confirmation while a drill runs; Esc cancels, and a second q heals and then quits', async () => {
  const drills = fakeDrills();
  drills.setProgress(progress());
  const screen = await openScreen({ drills });
  screen.type('q');
  await screen.until(/q again to heal/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('q again'));
  screen.type('qq');
  await screen.until(/▲ healing .*15 s.*watchdog/);
  // Pressing q yet again must not quit early and leave a fault in place.
  screen.type('q');
  drills.setProgress(progress({ stage: 'healing', waitsFor: 'patroni2 to stream again' }));
  await screen.until(/drill patroni-leader-kill/);
  expect(screen.activeModes()).toContain('alternate screen');
  drills.resolveStop();
  expect(await screen.ended).toBe(0);
  expect(drills.calls.filter((what) => what === 'stop')).toHaveLength(1);
});

test('q quits immediately when the drill has finished', async () => {
  const drills = fakeDrills();
  drills.setProgress(done());
  const screen = await openScreen({ drills });
  screen.type('q');
  expect(await screen.ended).toBe(0);
  expect(drills.calls).not.toContain('stop');
});

test('Ctrl+C heals for up to 15 s before quitting', async () => {
  const drills = fakeDrills();
  drills.setProgress(progress());
  const screen = await openScreen({ drills });
  let ended = false;
  void screen.ended.then(() => {
    ended = true;
  });
  screen.type('\x03');
  await screen.until(/▲ healing .*15 s/);
  screen.advanceTime(14_900);
  await screen.until(/drill patroni-leader-kill 27 s/);
  expect(ended).toBe(false);
  screen.advanceTime(200);
  expect(await screen.ended).toBe(0);
});

test('a second Ctrl+C quits immediately', async () => {
  const drills = fakeDrills();
  drills.setProgress(progress());
  const screen = await openScreen({ drills });
  screen.type('\x03');
  await screen.until(/▲ healing .*15 s/);
  screen.type('\x03');
  expect(await screen.ended).toBe(0);
});

for (const [signal, code] of [
  ['SIGTERM', 143],
  ['SIGHUP', 129],
] as const) {
  test(`${signal} heals the drill, then exits with the usual status`, async () => {
    const drills = fakeDrills();
    drills.setProgress(progress());
    const screen = await openScreen({ drills });
    process.emit(signal, signal);
    await screen.until(/▲ healing .*15 s/);
    drills.resolveStop();
    expect(await screen.ended).toBe(code);
  });
}

test('the drill is still healed when the terminal disappears (SIGHUP, end of stdin and EIO)', async () => {
  const drills = fakeDrills();
  drills.setProgress(progress());
  const screen = await openScreen({ drills });
  process.emit('SIGHUP', 'SIGHUP');
  screen.stdin.end();
  screen.stdout.emit('error', Object.assign(new Error('write EIO'), { code: 'EIO' }));
  let ended = false;
  void screen.ended.then(() => {
    ended = true;
  });
  await expect.poll(() => drills.calls.filter((what) => what === 'stop')).toHaveLength(1);
  expect(ended).toBe(false);
  drills.resolveStop();
  expect(await screen.ended).toBe(129);
});

test('the drill timer exists only while a drill runs, and redraws at most four times a second', async () => {
  const drills = fakeDrills();
  const screen = await openScreen({ drills });
  const idle = screen.timers();
  screen.type('!');
  await screen.until(/Failure drills/);
  expect(screen.timers()).toBe(idle);
  screen.type('\x1b');
  await screen.until(/1 Containers/);

  drills.setProgress(progress());
  screen.type('!');
  await screen.until(/12\.3 s since the fault/);
  await expect.poll(screen.timers).toBe(idle + 1);
  const drawn = screen.raw().length;
  for (let round = 0; round < 20; round += 1) drills.setProgress(progress({ waitsFor: `round ${round}` }));
  screen.advanceTime(240);
  await Promise.resolve();
  expect(screen.raw().length).toBe(drawn);
  screen.advanceTime(10);
  await screen.until(/12\.6 s since the fault/);
  expect(screen.text()).toMatch(/waiting for round 19/);

  drills.setProgress(done());
  await screen.until(/PASSED/);
  await expect.poll(screen.timers).toBe(idle);
});

test('a drill that cannot be run is marked in the list', async () => {
  const screen = await openScreen({ drills: fakeDrills({ plans: [plan(), notReady] }) });
  screen.type('!');
  const text = await screen.until(/Failure drills ── 2 drills/);
  expect(text).toMatch(/switch over .*✖ no │/);
});

test("a small screen pages through a drill's details, and starts again at the next drill", async () => {
  const screen = await openScreen({ size: [60, 15], drills: fakeDrills() });
  screen.type('!');
  expect(await screen.until(/page 1 of 3/)).not.toMatch(/healing/);
  screen.type('\x1b[C');
  await screen.until(/page 2 of 3.*healing/s);
  screen.type('\x1b[B');
  await screen.until(/page 1 of 3.*summary/s);
});
