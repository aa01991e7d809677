import process from 'node:process';
import { expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { healthySnapshot, now, stopped, withChanges } from '../../helpers/snapshots.ts';
import { done, fakeActions, leaderPreview, planPreview, preview, progress, settingPreview } from './fake-actions.ts';
import { progress as drillProgress, fakeDrills, unhealedEntry } from './fake-drills.ts';
import { openScreen, viewOf } from './screen.ts';

const started = (calls: readonly string[]) => calls.filter((what) => what.startsWith('start'));

test('a dialog cannot be confirmed while a small terminal hides it', async () => {
  const actions = fakeActions();
  const screen = await openScreen({ actions });
  screen.type('3r');
  await screen.until(/› restart it/);
  await screen.resize(50, 12);
  await screen.until(/requires 60×15/);
  screen.type('\r');
  await screen.resize(80, 24);
  await screen.until(/› restart it/);
  expect(started(actions.calls)).toEqual([]);
});

test('in a small terminal, q quits only once the action has finished', async () => {
  const actions = fakeActions();
  actions.setProgress(progress());
  const screen = await openScreen({ actions });
  await screen.resize(50, 12);
  await screen.until(/Ctrl\+C/);
  screen.type('q');
  await screen.resize(51, 12);
  await screen.until(/51×12/);
  expect(actions.calls).toEqual([]);

  actions.setProgress(progress({ stage: 'done', endedAt: progress().startedAt + 1_000, result: 'done' }));
  await screen.until(/press q/);
  screen.type('q');
  actions.resolveStop();
  expect(await screen.ended).toBe(0);
});

test('an action can be chosen from the menu, confirmed, followed, left running, reopened and dismissed', async () => {
  const actions = fakeActions();
  const screen = await openScreen({ actions });
  screen.type('3x');
  await screen.until(/Actions ── patroni1/);
  screen.type('restart\r');
  await screen.until(/› restart it/);
  expect(actions.calls).toEqual(['preview container.restart patroni1']);
  screen.type('\r');
  await screen.until(/running for 0 s/);
  expect(actions.calls).toContain('start container.restart patroni1: go');

  actions.setProgress(progress({ steps: [{ at: 0, text: 'patroni1 stops' }] }, 3_000));
  await screen.until(/patroni1 stops/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('running for') && /minimal 3 s/.test(text));
  expect(actions.calls).not.toContain('stop');
  screen.type('x');
  await screen.until(/running for 3 s/);
  screen.type('x');
  await screen.until((text) => !text.includes('running for'));

  screen.type('P');
  await screen.until(/running for 3 s/);
  actions.setProgress(done());
  await screen.until(/✔ Done after/);
  expect(actions.calls).not.toContain('dismiss');
  screen.type('\x1b');
  await screen.until((text) => !text.includes('minimal'));
  expect(actions.calls).toContain('dismiss');
  screen.type('x');
  await screen.until(/Actions ── patroni1/);
});

test.each([
  ['done', 'x', /Actions ── patroni1/],
  ['done', 'P', /Profiles ──/],
  ['failed', 'x', /Actions ── patroni1.*\n.*failed +Show why.*\n.*Restart/],
  ['failed', 'x\r', /✖ Failed after/],
] as const)('if an action with a hidden panel has ended as %s, %s opens %s', async (stage, key, opened) => {
  const actions = fakeActions();
  actions.setProgress(done({ stage }));
  const screen = await openScreen({ actions });
  screen.type(`3${key}`);
  await screen.until(opened);
  expect(actions.calls.includes('dismiss')).toBe(stage === 'done');
});

test.each([
  ['done', false],
  ['failed', true],
] as const)('a minute after an action has ended as %s, it is in the header: %s', async (stage, isShown) => {
  const actions = fakeActions();
  actions.setProgress(done({ stage, endedAt: now - 60_000 }));
  const screen = await openScreen({ actions });
  expect(screen.text().includes('profile minimal')).toBe(isShown);
});

test('r and S show a message instead of a dialog when nothing is selected', async () => {
  const screen = await openScreen({ actions: fakeActions() });
  for (const key of ['5r', 'S']) {
    screen.type(key);
    await screen.until(/› select a member/);
    screen.type('z');
    await screen.until((text) => !text.includes('select a member'));
  }
});

test('r and S open a dialog for the selection directly; S stops a running container and starts a stopped one', async () => {
  const actions = fakeActions();
  const screen = await openScreen({ actions, view: viewOf(withChanges(healthySnapshot(), stopped('etcd2'))) });
  screen.type('2gr');
  await screen.until(/Restart ── etcd1 \(paws-etcd1-1\)/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('Restart ──'));
  screen.type('S');
  await screen.until(/Stop ── etcd1/);
  screen.type('n');
  await screen.until((text) => !text.includes('Stop ──'));
  screen.type('jS');
  await screen.until(/Start ── etcd2/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('Start ──'));
  screen.type('r');
  await screen.until(/cannot run now/);
  expect(screen.text()).toMatch(/✖ the container is not running/);
  expect(started(actions.calls)).toEqual([]);
});

test('Enter or y confirms a choice, and n or Esc cancels it', async () => {
  const actions = fakeActions();
  actions.setPreview(leaderPreview);
  const screen = await openScreen({ actions });
  screen.type('3jr');
  await screen.until(/› switch over first/);
  screen.type('\x1b[B');
  await screen.until(/› restart now/);
  screen.type('n');
  await screen.until((text) => !text.includes('Restart ──'));
  expect(started(actions.calls)).toEqual([]);
  screen.type('r');
  await screen.until(/› switch over first/);
  screen.type('y');
  await screen.until(/running for 0 s/);
  expect(started(actions.calls)).toEqual(['start container.restart patroni2: switchover']);
});

test('choosing "cancel" starts nothing', async () => {
  const actions = fakeActions();
  actions.setPreview(leaderPreview);
  const screen = await openScreen({ actions });
  screen.type('3jr');
  await screen.until(/› switch over first/);
  screen.type('jj');
  await screen.until(/› cancel/);
  screen.type('\r');
  await screen.until((text) => !text.includes('Restart ──'));
  expect(started(actions.calls)).toEqual([]);
});

test("a destructive action requires the target's name, and printable keys are text input even while the preview loads", async () => {
  const actions = fakeActions();
  const pendingPreview = Promise.withResolvers<ReturnType<typeof preview>>();
  actions.setPreview(pendingPreview.promise);
  const screen = await openScreen({ actions });
  screen.type('3xreini\r');
  await screen.until(/loading …/);
  screen.type('nyq x');
  await screen.until(/> nyq x▏/);
  screen.type('\r');
  pendingPreview.resolve(preview({ choices: [{ id: 'go', label: 'reinitialise it' }] }));
  await screen.until(/› reinitialise it/);
  screen.type('\r');
  await screen.until(/does not match "patroni1"/);
  screen.type('\x15');
  await screen.until((text) => !text.includes('does not match'));
  screen.type('patroni1\r');
  await screen.until(/running for 0 s/);
  expect(started(actions.calls)).toEqual(['start patroni.reinitialise patroni1: go']);
});

test('a destructive action on several targets is confirmed by typing the action and their number', async () => {
  const actions = fakeActions();
  const screen = await openScreen({ actions });
  screen.type('4j  xremove\r');
  await screen.until(/Remove ── redis2 and redis3/);
  await screen.until(/Type remove 2 and press Enter/);
  screen.type('redis2\r');
  await screen.until(/does not match "remove 2"/);
  screen.type('\x15remove 2\r');
  await screen.until(/running for 0 s/);
  expect(started(actions.calls)).toEqual(['start container.remove redis2 redis3: go']);
});

test('a setting is typed, shown as a diff and sent; Esc returns to the typed input', async () => {
  const actions = fakeActions();
  actions.setPreview(settingPreview);
  const screen = await openScreen({ actions });
  screen.type('3xedit set\r');
  await screen.until(/Setting and value/);
  screen.type('\r');
  await screen.until(/✖ a value is required/);
  screen.type('work_mem=8MB\r');
  await screen.until(/› send it/);
  screen.type('\x1b');
  await screen.until(/> work_mem=8MB▏/);
  screen.type('\x15max_connections=100\r');
  await screen.until(/› send it/);
  screen.type('\r');
  await screen.until(/running for 0 s/);
  expect(actions.calls).toEqual([
    'preview patroni.setting patroni "work_mem=8MB"',
    'preview patroni.setting patroni "max_connections=100"',
    'start patroni.setting patroni "max_connections=100": go',
  ]);
});

test('if the stack changed since the preview, nothing starts and the dialog reopens with a new preview', async () => {
  const actions = fakeActions();
  const screen = await openScreen({ actions });
  screen.type('3r');
  await screen.until(/› restart it/);
  screen.type('\r');
  await screen.until(/running for 0 s/);
  actions.setProgress(
    progress({ stage: 'failed', endedAt: 0, result: 'the roles have changed', changedPreview: leaderPreview }),
  );
  const text = await screen.until(/▲ The stack has changed/);
  expect(text).toMatch(/Restart ── patroni1/);
  expect(text).toMatch(/patroni2 is the leader/);
  expect(actions.calls).toContain('dismiss');
  screen.type('\r');
  await screen.until(/running for 0 s/);
  expect(started(actions.calls)).toEqual([
    'start container.restart patroni1: go',
    'start container.restart patroni1: switchover',
  ]);
});

test('the dialog shows the error when an action fails to start or its preview fails to load', async () => {
  const actions = fakeActions();
  actions.failStartWith(new StackError('precondition', 'restart is still running'));
  const screen = await openScreen({ actions });
  screen.type('3r');
  await screen.until(/› restart it/);
  screen.type('\r');
  await screen.until(/▲ restart is still running/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('Restart ──'));
  actions.setPreview(Promise.reject(new StackError('unreachable', 'patroni1 did not answer')));
  screen.type('r');
  await screen.until(/✖ patroni1 did not answer/);
  screen.type('\r');
  expect(started(actions.calls)).toEqual([]);
});

test('a preview that arrives after its dialog was closed is ignored', async () => {
  const actions = fakeActions();
  const pendingPreview = Promise.withResolvers<ReturnType<typeof preview>>();
  actions.setPreview(pendingPreview.promise);
  const screen = await openScreen({ actions });
  screen.type('3r');
  await screen.until(/loading …/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('loading'));
  actions.setPreview(leaderPreview);
  screen.type('jr');
  await screen.until(/› switch over first/);
  pendingPreview.resolve(preview());
  await pendingPreview.promise;
  screen.type('\x1b[B');
  await screen.until(/Restart ── patroni2[\s\S]*› restart now/);
});

test('P reloads the profiles, and a long plan scrolls while the choices stay visible', async () => {
  const actions = fakeActions();
  actions.setPreview(planPreview);
  const screen = await openScreen({ size: [60, 15], actions });
  screen.type('P');
  await screen.until(/profile +minimal/);
  expect(actions.calls).toEqual(['refresh']);
  screen.type('mini\r');
  await screen.until(/› change to minimal/);
  screen.type('\x1b[C');
  expect(await screen.until(/request 1\. patroni1/)).toMatch(/more lines: PgDn/);
  screen.type('\x1b[6~\x1b[6~\x1b[6~\x1b[6~');
  await screen.until(/13\. wait until the verdict is ok/);
  expect(screen.text()).toMatch(/› change to minimal/);
  screen.type('\x1b[5~\x1b[5~\x1b[5~\x1b[5~');
  await screen.until(/▲ patroni1 takes over from patroni2/);
  screen.type('\r');
  await screen.until(/running for 0 s/);
  expect(started(actions.calls)).toEqual(['start profile.minimal paws: go']);
});

test('the profile menu shows a loading message, and an error if the profiles cannot be read', async () => {
  const actions = fakeActions();
  const reading = Promise.withResolvers<void>();
  const screen = await openScreen({ actions: { ...actions, refresh: () => reading.promise } });
  screen.type('P');
  expect(await screen.until(/loading the profiles/)).not.toMatch(/no action/);
  reading.reject(new StackError('precondition', 'the containers have no Compose file label'));
  await screen.until(/the containers have no Compose file label/);
  expect(screen.text()).toMatch(/stack +Pause everything/);
});

test('the steps can be scrolled, and scrolling to the end follows new steps again', async () => {
  const actions = fakeActions();
  actions.setProgress(progress());
  const screen = await openScreen({ size: [60, 15], actions });
  screen.type('x');
  await screen.until(/\+11\.6 s/);
  screen.type('g');
  await screen.until(/\+0\.0 s +patroni1 is made sync standby/);
  expect(screen.text()).not.toMatch(/\+11\.6 s/);
  screen.type('G');
  await screen.until(/\+11\.6 s/);
  actions.setProgress(
    progress({ steps: [...progress().steps, { at: progress().startedAt + 12_000, text: 'nearly there' }] }),
  );
  await screen.until(/nearly there/);
});

test('S stops the running action at its next safe point', async () => {
  const actions = fakeActions();
  actions.setProgress(progress());
  const screen = await openScreen({ actions });
  screen.type('x');
  await screen.until(/S stop action/);
  screen.type('S');
  await screen.until(/stopping at/);
  expect(actions.calls).toEqual(['stop']);
  actions.setProgress(done({ stage: 'failed', result: 'stopped; nothing was changed' }));
  await screen.until(/✖ Failed after 12 s: stopped/);
  expect(screen.text()).not.toMatch(/S stop action/);
});

test('the output of a failed build opens at its first error, and scrolls to both ends', async () => {
  const actions = fakeActions();
  actions.setProgress(progress());
  const screen = await openScreen({ actions });
  screen.type('x');
  await screen.until(/S stop action/);
  const lines = Array.from({ length: 50_000 }, (_, index) => `line ${index} ${'word '.repeat(index % 50)}`);
  actions.setProgress(
    done({ stage: 'failed', result: 'building web failed', whole: { lines, start: 700, firstError: 702 } }),
  );
  expect(await screen.until(/Failed after 12 s: building web failed/)).toMatch(/PgDn *\n *│ line 700\b/);
  expect(screen.raw()).toContain('\x1b[1m\x1b[31m│ \x1b[39mline 702 ');
  screen.type('k');
  await screen.until(/│ word.*\n *│ line 700\b/);
  screen.type('G');
  await screen.until(/│ line 49999 /);
  screen.type('g');
  await screen.until(/│ line 0\b/);
});

test('the command palette offers actions on every target, and profiles', async () => {
  const actions = fakeActions();
  const screen = await openScreen({ actions });
  screen.type(':restart patroni2');
  await screen.until(/restart patroni2/);
  screen.type('\r');
  await screen.until(/Restart ── patroni2/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('Restart ──'));
  screen.type(':rolling\r');
  await screen.until(/Rolling restart ── Patroni cluster/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('Rolling'));
  screen.type(':minimal');
  await screen.until(/profile minimal paws/);
  screen.type('\r');
  await screen.until(/Profile minimal ── paws/);
});

test('Space marks a row and moves down; marks survive a filter, and are cleared by Esc or when the row disappears', async () => {
  const actions = fakeActions();
  const screen = await openScreen({ actions });
  screen.type('4  ');
  await screen.until(/2 marked/);
  screen.type('k ');
  await screen.until(/1 marked/);
  screen.type('/sentinel\r ');
  await screen.until(/2 marked filter sentinel/);
  screen.type('x');
  await screen.until(/Actions ── 2 marked: redis1 and sentinel1/);
  expect(screen.text()).not.toMatch(/Sentinel +Reset/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('Actions ──'));
  screen.type('\x1b');
  await screen.until((text) => !text.includes('filter sentinel') && /2 marked/.test(text));
  const without = healthySnapshot();
  screen.show(viewOf({ ...without, sentinel: null, containers: without.containers.slice(0, 9) }));
  await screen.until(/1 marked/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('marked'));
});

test('marks are cleared when the action starts', async () => {
  const actions = fakeActions();
  const screen = await openScreen({ actions });
  screen.type('2  r');
  await screen.until(/› restart it/);
  screen.type('\r');
  await screen.until((text) => /running for 0 s/.test(text) && !text.includes('marked'));
  expect(started(actions.calls)).toEqual(['start container.restart etcd1 etcd2: go']);
});

test('an action and a drill cannot run at the same time, and each shows the reason', async () => {
  const actions = fakeActions();
  const drills = fakeDrills();
  const screen = await openScreen({ actions, drills });
  screen.type('3r');
  await screen.until(/› restart it/);
  drills.setProgress(drillProgress());
  screen.type('\r');
  await screen.until(/▲ the drill patroni-leader-kill/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('Restart ──'));
  screen.type('r');
  await screen.until(/✖ the drill patroni-leader-kill/);
  expect(started(actions.calls)).toEqual([]);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('Restart ──'));

  drills.setProgress(null);
  actions.setProgress(progress());
  screen.type('!\rpatroni2');
  await screen.until(/> patroni2▏/);
  screen.type('\r');
  await screen.until(/✖ the action "profile minimal"/);
  expect(started(drills.calls)).toEqual([]);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('> patroni2'));
  screen.type('\x1b');
  await screen.until((text) => !text.includes('Failure drills'));
  screen.type('H');
  await screen.until(/Enter/);
  screen.type('\r');
  await screen.until(/the action "profile minimal"/);
  expect(drills.calls.filter((call) => call.startsWith('heal'))).toEqual([]);
});

test('leftovers of an interrupted change are reported, except while an action is running', async () => {
  const actions = fakeActions();
  const drills = fakeDrills({ healMessages: ['the settings of Patroni are as before'] });
  drills.setJournal([{ ...unhealedEntry, drill: 'action', what: 'change of profile to minimal' }]);
  const screen = await openScreen({ actions, drills });
  expect(screen.text()).toMatch(/▲ 1 unfinished change: .*H/);
  actions.setProgress(progress());
  await screen.until((text) => !text.includes('unfinished change'));
  actions.setProgress(null);
  screen.type('H');
  await screen.until(/▲ change of profile to minimal \(action, 5m ago\)/);
});

test('q asks for confirmation while an action runs; Esc cancels, and a second q quits at the next safe point', async () => {
  const actions = fakeActions();
  actions.setProgress(progress());
  const screen = await openScreen({ actions });
  screen.type('q');
  await screen.until(/q again to stop the action/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('q again'));
  screen.type('qq');
  await screen.until(/▲ stopping the action .*15 s/);
  expect(actions.calls).toEqual(['stop']);
  actions.setProgress(
    progress({ stage: 'failed', endedAt: progress().startedAt + 13_000, result: 'stopped: redis2 and redis3 left' }),
  );
  actions.resolveStop();
  expect(await screen.ended).toBe(0);
  // The result is printed to the shell, because the UI is gone.
  expect(screen.errors()).toBe('paws-top: profile minimal: stopped: redis2 and redis3 left\n');
});

test('Ctrl+C waits up to 15 s for a safe point, and a second Ctrl+C quits immediately', async () => {
  const actions = fakeActions();
  actions.setProgress(progress());
  const screen = await openScreen({ actions });
  screen.type('\x03');
  await screen.until(/stopping the action safely/);
  expect(actions.calls).toEqual(['stop']);
  screen.type('\x03');
  expect(await screen.ended).toBe(0);
  expect(screen.errors()).toMatch(/^paws-top: profile minimal .*interrupted.*`paws-top status`.*\n$/);
});

test('SIGTERM also waits for a safe point', async () => {
  const actions = fakeActions();
  actions.setProgress(progress());
  const screen = await openScreen({ actions });
  process.emit('SIGTERM', 'SIGTERM');
  await screen.until(/stopping the action safely/);
  actions.resolveStop();
  expect(await screen.ended).toBe(143);
});

test('q quits immediately when the action has finished', async () => {
  const actions = fakeActions();
  actions.setProgress(done());
  const screen = await openScreen({ actions });
  screen.type('q');
  expect(await screen.ended).toBe(0);
  expect(actions.calls).not.toContain('stop');
});

test('in read-only mode, the action keys do nothing and are not shown anywhere', async () => {
  const screen = await openScreen({ readOnly: true });
  const before = screen.text();
  screen.type('xrSPeE ');
  screen.type('?');
  const help = await screen.until(/General/);
  expect(help).not.toMatch(/marked rows|Restart the container|Switch to a profile|shell in/);
  expect(before).not.toMatch(/x actions|P profile/);
  screen.type('?:restart');
  expect(await screen.until(/: restart▏/)).not.toMatch(/restart (etcd1|the container)|Restart/);
});

test('actions are not queried and add no timer while no action layer is open', async () => {
  let calls = 0;
  const actions = fakeActions();
  const counting = {
    ...actions,
    list: () => {
      calls += 1;
      return actions.list();
    },
  };
  const screen = await openScreen({ actions: counting });
  const idle = screen.timers();
  screen.show(viewOf({ ...healthySnapshot(), at: healthySnapshot().at + 1_000 }));
  await screen.until(/21:04:12/);
  expect(calls).toBe(0);
  actions.setProgress(progress());
  await screen.until(/minimal 13 s/);
  expect(screen.timers()).toBe(idle);
});

test('no action can start while the engine is unreachable, even from a dialog that is already open', async () => {
  const actions = fakeActions();
  const screen = await openScreen({ actions });
  screen.type('3r');
  await screen.until(/› restart it/);
  screen.show(
    viewOf(healthySnapshot({ engine: { state: 'reconnecting', version: '20.10', since: now, problem: null } })),
  );
  await screen.until(/engine connection/);
  screen.type('\r');
  await screen.until(/▲ the container engine/);
  screen.type('\x1b');
  await screen.until((text) => !text.includes('› restart it'));
  screen.type('x');
  await screen.until(/Actions ── .*\n +the container engine did not answer/);
  expect(started(actions.calls)).toEqual([]);
});
