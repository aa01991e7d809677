import { expect, test, vi } from 'vitest';
import { fakeActions } from './fake-actions.ts';
import { fakeDrills, progress } from './fake-drills.ts';
import { openScreen } from './screen.ts';

/** Returns the names of the palette's entries for the typed text. */
async function entriesFor(typed: string): Promise<string[]> {
  const screen = await openScreen({ drills: fakeDrills() });
  screen.type(`:${typed}`);
  const text = await screen.until((shown) => shown.includes(`: ${typed}▏`));
  return text
    .slice(text.indexOf('▏'))
    .split('\n')
    .slice(1, -1)
    .map((line) => line.trim().split(/ {2,}/)[0] ?? '');
}

test.each([
  ['kill leader', 'patroni-leader-kill'],
  ['patroni-leader-kill', 'patroni-leader-kill'],
  ['failover', 'patroni-failover'],
  ['sentinel2', 'sentinel2'],
  ['backend', 'backend'],
])('"%s" finds %s first', async (typed, name) => {
  expect((await entriesFor(typed))[0]).toBe(name);
});

test('scattered letters of a description do not match', async () => {
  expect((await entriesFor('kill')).filter((name) => !/kill|cascade|crash|quorum-loss/.test(name))).toEqual([]);
});

test('choosing a drill selects it in the menu, and starts nothing', async () => {
  const drills = fakeDrills();
  const screen = await openScreen({ drills });
  screen.type(':kill redis master\r');
  await screen.until(/kill master ── redis-master-kill/);
  expect(drills.calls.filter((call) => call.startsWith('start'))).toEqual([]);
});

test('choosing a member opens its details', async () => {
  const screen = await openScreen();
  screen.type(':redis3\r');
  await screen.until(/^╭.*redis3/m);
});

test('text that arrives in one read with Esc and the colon is typed into the palette', async () => {
  const screen = await openScreen({ drills: fakeDrills() });
  screen.type('\x1b:kill leader');
  await screen.until(/: kill leader▏/);
});

test.each([':', 'x', 'P'])('the end of a long search stays visible in the menu of %s', async (key) => {
  const screen = await openScreen({ size: [60, 15], actions: fakeActions() });
  screen.type(key);
  await screen.until(/: ▏/);
  screen.type(`\x1b[200~${'数a'.repeat(300)}end\x1b[201~`);
  expect(await screen.until(/end▏/)).toMatch(/: ….*end▏/);
});

const fakeStacks = () => ({
  list: async () => [{ label: 'other-shop', flags: ['--project', 'other-shop'] }],
  restartOnExit: vi.fn(),
});

test.each([
  ['the overview', ''],
  ['a page', '?'],
  ['a zoomed pane', 'z'],
])('choosing a stack above %s ends the screen', async (_, keys) => {
  const stacks = fakeStacks();
  const screen = await openScreen({ stacks });
  screen.type(`${keys}C`);
  await screen.until(/other-shop/);
  screen.type('\r');
  expect(await screen.ended).toBe(0);
  expect(stacks.restartOnExit.mock.calls).toEqual([[['--project', 'other-shop']]]);
});

test('a stack cannot be chosen if a drill has started since the list was shown', async () => {
  const stacks = fakeStacks();
  const drills = fakeDrills();
  const screen = await openScreen({ stacks, drills });
  screen.type('C');
  await screen.until(/other-shop/);
  drills.setProgress(progress());
  screen.type('\r');
  await screen.until((shown) => !shown.includes('other-shop'));
  expect(stacks.restartOnExit).not.toHaveBeenCalled();
  expect(drills.calls).not.toContain('stop');
});
