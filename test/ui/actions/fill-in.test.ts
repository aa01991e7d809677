import { expect, test } from 'vitest';
import type { Platform } from '../../../source/platform/platform.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';
import { fakeActions } from '../screens/fake-actions.ts';
import { fakeDrills } from '../screens/fake-drills.ts';
import { openScreen, viewOf } from '../screens/screen.ts';

const own = { profiles: [], inactiveServices: [] };
const stacks = {
  'the included stack': healthySnapshot({ project: { ...own, isShipped: true } }),
  "the user's project": healthySnapshot({ project: own }),
  'a stack without files': healthySnapshot(),
};
const engines = {
  'this machine': { local: true, machine: {} },
  'a desktop engine': { local: false, machine: { isOnThisComputer: true } },
  'another machine': { local: false, machine: {} },
  'a forwarded port': { local: false, machine: { forwardsPorts: true } },
  'a lost engine': null,
};

async function openStack(stack: keyof typeof stacks, engine: keyof typeof engines) {
  const drills = fakeDrills();
  const actions = fakeActions();
  const readPlatform = () => ({ platform: engines[engine] as Platform | null, details: [] });
  const screen = await openScreen({ view: viewOf(stacks[stack]), drills, actions, readPlatform });
  return { screen, drills, actions };
}

test.each(['this machine', 'a desktop engine'] as const)(
  'on the included stack on %s, Tab fills in the name, and only Enter starts the drill',
  async (engine) => {
    const { screen, drills } = await openStack('the included stack', engine);
    screen.type('!\rxy');
    await screen.until(/> xy▏.*Tab fill in/s);
    screen.type('\t');
    await screen.until(/> patroni2▏/);
    expect(drills.calls.filter((call) => call.startsWith('start'))).toEqual([]);
    screen.type('\r');
    await expect.poll(() => drills.calls).toContain('start patroni-leader-kill on patroni2');
  },
);

test('Tab also fills in the name for a destructive action, but types nothing into a filter', async () => {
  const { screen, actions } = await openStack('the included stack', 'this machine');
  screen.type('3xremove\t');
  expect(await screen.until(/remove▏/)).not.toContain('Tab fill in');
  screen.type('\r');
  await screen.until(/› .*Type patroni1/s);
  screen.type('\t\r');
  await expect.poll(() => actions.calls).toContain('start container.remove patroni1: go');
});

test.each([
  ['the included stack', 'another machine'],
  ['the included stack', 'a forwarded port'],
  ['the included stack', 'a lost engine'],
  ["the user's project", 'this machine'],
  ['a stack without files', 'this machine'],
] as const)('on %s on %s, the name must be typed', async (stack, engine) => {
  const { screen, drills } = await openStack(stack, engine);
  screen.type('!\r\t\r');
  expect(await screen.until(/does not match/)).not.toContain('Tab');
  expect(drills.calls.filter((call) => call.startsWith('start'))).toEqual([]);
});
