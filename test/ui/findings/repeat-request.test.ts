import { createServer } from 'node:http';
import { expect, test } from 'vitest';
import { hasRecovered } from '../../../source/evidence/recoveries.ts';
import type { Finding } from '../../../source/model/finding.ts';
import { createReason } from '../../../source/model/member-reasons.ts';
import { isolateSavedState } from '../../evidence/corpus/replay.ts';
import { openFakeFeed } from '../../evidence/services/fake-feed.ts';
import { listenForTest } from '../../helpers/listen.ts';
import { container, healthySnapshot } from '../../helpers/snapshots.ts';
import { fakeActions } from '../screens/fake-actions.ts';
import { openScreen, type ScreenTestOptions, viewOf } from '../screens/screen.ts';

isolateSavedState();

async function open(
  status: number,
  path: string,
  options: ScreenTestOptions = { actions: fakeActions() },
  otherPorts: readonly number[] = [],
) {
  const note: Finding = {
    ...createReason(
      'containers.last-failure',
      'ok',
      'web',
      'web was last seen failing',
      "Run the application's migrations.",
    ),
    failedRequest: `GET ${path.replace(/\?.*/, '')}`,
  };
  const requests: string[] = [];
  const server = createServer(({ method, url }, response) => {
    requests.push(`${method} ${url}`);
    response.writeHead(status, { location: '/login' }).end();
  });
  const hostPort = await listenForTest(server);

  const ports = [3_000, ...otherPorts].map((port) => ({ hostIp: null, hostPort, port }));
  const web = { ...container('web', null), ports };
  const evidence = { at: 0, entryPoints: [], limits: [], recurringLogLines: [], unchecked: [], reasons: [note] };
  const healthy = healthySnapshot();
  const view = viewOf({ ...healthy, containers: [...healthy.containers, web], evidence });
  const { feed, write } = openFakeFeed(view);
  write('web', `GET ${path} 500`);
  const services = { openLogFeed: async () => feed, describe: async () => [], findHost: () => '127.0.0.1' };
  const screen = await openScreen({ view, services, ...options });
  return { screen, requests, write, isRecovered: () => hasRecovered(web, view.snapshot.at - 5_000) };
}

test.for([
  [200, '/cart?id=7', true],
  [500, '/cart', false],
  [302, '/cart', false],
  [200, '//localhost:1/cart', true],
] as const)('Enter sends the failed request once; an answer %i to %s is a recovery: %s', async (given) => {
  const [status, path, expected] = given;
  const { screen, requests, isRecovered } = await open(status, path);
  screen.type('f');
  await screen.until(/Enter: Send GET \S*\/cart again/);
  expect(requests).toEqual([]);

  screen.type('\r');
  await screen.until(new RegExp(`/cart with ${status}`));
  expect([requests, isRecovered()]).toEqual([[`GET ${path}`], expected]);
});

test("while Enter offers the team's command, r sends the request", async () => {
  const listCommands = () => [{ name: 'migrate', service: 'web', run: 'true' }];
  const consoles = { find: () => Promise.reject(new Error('nothing may run')), listCommands };
  const { screen, requests } = await open(200, '/cart', { actions: fakeActions(), consoles });
  screen.type('f');
  await screen.until(/Enter: Run migrate in web.*\n.*r: Send GET \/cart again/);
  screen.type('r');
  await screen.until(/cart with 200/);
  expect(requests).toEqual(['GET /cart']);
});

test('a request that has failed since the offer is not sent in its place', async () => {
  const { screen, requests, write } = await open(200, '/cart');
  screen.type('f');
  await screen.until(/Enter: Send GET \/cart again/);
  write('web', 'GET /unsubscribe 500');
  screen.type('\r');
  await screen.until(/send the request yourself| with 200/);
  expect(requests).toEqual([]);
});

test('with several web ports, a success is no recovery, because another program may have answered', async () => {
  const { screen, requests, isRecovered } = await open(200, '/cart', { actions: fakeActions() }, [8_000]);
  screen.type('f');
  await screen.until(/Enter: Send GET \/cart again/);
  screen.type('\r');
  await screen.until(/GET \/cart with 200/);
  expect([requests, isRecovered()]).toEqual([['GET /cart'], false]);
});

test('without actions, as with --read-only, no request is offered', async () => {
  const { screen } = await open(200, '/cart', {});
  screen.type('f');
  expect(await screen.until(/containers\.last-failure/)).not.toContain('Enter: Send');
});

test.for([
  [120, 40],
  [80, 24],
  [60, 15],
] as const)('at %i×%i, an OK names the service with errors', async (size) => {
  const { screen } = await open(200, '/cart', { size: [...size] });
  expect((await screen.until(/OK/)).split('\n')[0]).toContain('errors in web');
});
