/** What the menus, the help and the dialogs offer, with the real actions. */
import { expect, test } from 'vitest';
import { loadActionCatalogue } from '../../../source/actions/catalogue.ts';
import { dailyKeys } from '../../../source/keys/daily-keys.ts';
import { containerEngineOffer } from '../../../source/platform/faults/kinds.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';
import { fakeActions, leaderPreview } from './fake-actions.ts';
import { fakeDrills } from './fake-drills.ts';
import { fakeLogs } from './fake-logs.ts';
import { openScreen, viewOf } from './screen.ts';

const catalogue = await loadActionCatalogue();
const rightArrow = '\x1b[C';

async function openWithCatalogue(size: readonly [number, number] = [120, 40]) {
  const actions = { ...fakeActions(), list: () => catalogue };
  return openScreen({ size, actions, drills: fakeDrills(), logs: fakeLogs() });
}

test('x lists only what can be done to the row now, the most common first', async () => {
  const screen = await openWithCatalogue();
  screen.type('3jx');
  const text = await screen.until(/Actions ── patroni2/);
  const menu = text.slice(text.indexOf('Actions ──'));
  expect(menu).toMatch(/▏\n +container +Restart .*\n +Stop .*\n +Patroni +Switch over [\s\S]*Recreate .*\n +Remove /);
  expect(menu).not.toMatch(/unavailable|Reinitialise|Take down|kill/);
});

test.each([
  ['x', 'reinit', /Reinitialise +unavailable: .*leader/],
  ['x', 'take down', /stack +Take down/],
  ['P', 'resume', /Resume stack +unavailable: no container is paused/],
])('in the menu of %s, a search for "%s" finds what is not listed', async (key, typed, entry) => {
  const screen = await openWithCatalogue();
  screen.type(`3j${key}`);
  expect(await screen.until(/▏(?![\s\S]*loading the)/)).not.toMatch(entry);
  screen.type(typed);
  await screen.until(entry);
});

test('a row without actions says how to find the others', async () => {
  const screen = await openWithCatalogue();
  screen.type('5x');
  await screen.until(/Actions ── .*\n.*type to search all actions/);
});

test.each([
  ['backup', 'back up database patroni'],
  ['restore', 'restore database patroni'],
  ['restart', 'restart'],
  ['snapshot', 'snapshots'],
  ['up', 'start project'],
  ['down', 'take down paws'],
  ['stop', 'stop or start'],
  ['psql', 'console'],
  ['exec', 'shell'],
  ['drill', 'drills'],
])('the palette finds the command %s first, as "%s"', async (command, name) => {
  const screen = await openWithCatalogue();
  screen.type(`:${command}`);
  expect(await screen.until(new RegExp(`: ${command}▏`))).toMatch(new RegExp(`▏.*\\n +${name}  `));
});

test('at 80×24, help begins with all daily keys on one screen, and every key follows', async () => {
  const screen = await openWithCatalogue([80, 24]);
  screen.type('?');
  const text = await screen.until(/Keys .*\n.*Daily keys/);
  for (const { help } of dailyKeys) expect(text).toContain(help);
  screen.type('\x1b[6~');
  await screen.until(/Go to the previous pane/);
});

test('a dialog shows its commands on a key that it names, and its warnings all the time', async () => {
  const actions = fakeActions();
  actions.setPreview(leaderPreview);
  const screen = await openScreen({ size: [80, 24], actions });
  screen.type('3jr');
  const text = await screen.until(/▲ patroni2 is the leader[\s\S]*→ commands/);
  expect(text).not.toContain('POST');
  screen.type(rightArrow);
  await screen.until(/▲ patroni2 is the leader[\s\S]*POST \/containers/);
  screen.type(rightArrow);
  await screen.until((shown) => !shown.includes('POST'));
});

test('the commands can be shown while a name is being typed', async () => {
  const screen = await openScreen({ actions: fakeActions() });
  screen.type('3xreini\rpat');
  await screen.until(/> pat▏[\s\S]*→ commands/);
  screen.type(rightArrow);
  await screen.until(/request POST[\s\S]*> pat▏/);
});

test('commands that come from a members file are shown at once', async () => {
  const snapshot = healthySnapshot();
  const engine = { ...snapshot.engine, faults: { ...containerEngineOffer, usesCommands: true } } as const;
  const screen = await openScreen({ view: viewOf({ ...snapshot, engine }), actions: fakeActions() });
  screen.type('3r');
  await screen.until(/request POST/);
});

test('the prompt of a backup offers a file name', async () => {
  const screen = await openWithCatalogue();
  screen.type(':backup\r');
  await screen.until(/> paws-\d{4}-\d\d-\d\d-\d{6}\.sql\.gz▏/);
});
