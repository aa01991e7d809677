import { expect, test } from 'vitest';
import { createReason } from '../../../source/model/member-reasons.ts';
import { formatQuote } from '../../../source/model/quotes.ts';
import { createStore } from '../../../source/monitor/store.ts';
import type { Checkout } from '../../../source/ui/dependencies.ts';
import { healthySnapshot, stopped, withChanges } from '../../helpers/snapshots.ts';
import { openScreen, viewOf } from '../screens/screen.ts';

const readOtherFolder = () => '/home/ada/a/shop';
const healthy = healthySnapshot();
const degraded = { ...withChanges(healthy, stopped('redis2')), stack: 'a-project-with-a-rather-long-name' };

test.each([
  [200, healthy, 'belongs to another folder, /home/ada/a/shop'],
  [120, healthy, 'belongs to another folder'],
  [120, degraded, 'another folder'],
  [80, degraded, 'another folder'],
  [60, healthy, "another folder's"],
  [60, degraded, "another folder's"],
])('in %i columns, the header says that the project belongs to another folder', async (columns, snapshot, text) => {
  const screen = await openScreen({ size: [columns, 15], view: viewOf(snapshot), readOtherFolder });
  const [header] = (await screen.until((shown) => /OK|DEGRADED/.test(shown))).split('\n');
  expect(header).toContain(text);
});

const noMembers = { etcd: null, patroni: null, redis: null, sentinel: null, profile: null };
const shop = {
  ...healthy,
  ...noMembers,
  stack: 'shop',
  containers: healthy.containers.filter(({ role }) => role === 'backend'),
};

async function openCheckout(columns: number, first: Checkout) {
  const checkout = createStore<Checkout>();
  checkout.publish(first);
  return { checkout, screen: await openScreen({ size: [columns, 15], view: viewOf(shop), checkout }) };
}

test.each([
  [120, '~/code/shop', 'cart', / shop · ~\/code\/shop \(cart\) · 1 container /],
  [80, '~/code/of/a/customer/shop', 'cart', / shop \(cart\) /],
  [80, '~/code/of/a/customer/shop-2', 'cart', / shop · shop-2 \(cart\) /],
  [60, '~/shop-2', 'feature/a-cart-that-remembers-its-items', / shop \(feature\/a-car…\) /],
  [120, '~/code/shop', null, / shop · ~\/code\/shop · 1 container /],
])('in %i columns, the header names the folder %s and the branch %s', async (columns, folder, branch, expected) => {
  const { screen } = await openCheckout(columns, { folder, branch });
  expect(screen.text().split('\n')[0]).toMatch(expected);
});

test('a switch of the branch is drawn at once, and names stay text', async () => {
  const { checkout, screen } = await openCheckout(120, { folder: '~/shop', branch: 'main' });
  checkout.publish({ folder: '~/a\x1b]0;title\x07\nb', branch: 'next\x1b[2J' });
  await screen.until(/^ ● OK .*b \(next.*21:04:11/);
  expect(screen.raw()).not.toContain('\x1b]0;title');
});

const quote = { author: 'web', text: 'getaddrinfo ENOTFOUND postgres' };

test.each([
  [
    { text: 'web cannot use db: localhost (the host in DATABASE_URL) is its own container' },
    'web cannot use db: localhost is its own container',
  ],
  [
    {
      text: 'web keeps restarting, and has ended with an error 14 times (exit 1)',
      evidence: [formatQuote(quote)],
      quotes: [quote],
    },
    'web keeps restarting, and has ende…: getaddrinfo ENOTFOUND postgres',
  ],
])('in 80 columns, a long problem keeps its cause and its key: %#', async (fields, expected) => {
  const view = viewOf(shop);
  const reasons = [{ ...createReason('containers.not-running', 'degraded', 'web', ''), ...fields }];
  const report = { ...view.report, verdict: { level: 'degraded', reasons } } as const;
  const screen = await openScreen({ size: [80, 24], view: { ...view, report } });
  expect(
    screen
      .text()
      .split('\n')[1]
      ?.replace(/ +fix \(f\)$/, ' [f]'),
  ).toBe(` ▲ ${expected} [f]`);
});

test('a named project without containers is stopped, not unknown', async () => {
  const screen = await openScreen({ view: viewOf({ ...healthy, ...noMembers, containers: [] }) });
  expect(screen.text()).toMatch(/^ – STOPPED +paws .*\n – the project paws has no containers/);
});
