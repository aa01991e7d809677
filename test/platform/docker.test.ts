import { createServer, type ServerResponse } from 'node:http';
import { expect, test } from 'vitest';
import { listForSelection } from '../../source/commands/target/select.ts';
import type { ContainerEvent } from '../../source/platform/container.ts';
import { connectEngines } from '../../source/platform/docker/connect.ts';
import { listAllContainersOn } from '../../source/platform/listing.ts';
import type { ContainerPlatform } from '../../source/platform/platform.ts';
import { isInspected, isUninspected } from '../../source/platform/platform.ts';
import { listStackNames } from '../../source/systems/find/stacks.ts';
import { listenForTest } from '../helpers/listen.ts';
import { loadCapturedInspects } from './containers.ts';
import { errorWith } from './error-with.ts';
import { closesMidResponse, hangs, type Routes, standardEngineRoutes, startFakeHttpEngine } from './http-engine.ts';

async function connected(routes: Routes): Promise<ContainerPlatform> {
  const { address } = await startFakeHttpEngine({ ...standardEngineRoutes, ...routes });
  return connectEngines({ host: address, env: {} });
}

const listed = (ids: readonly string[]) => ids.map((Id) => ({ Id, Names: [`/${Id}`], State: 'running' }));
const inspected = (ids: readonly string[], rest: object = {}) =>
  Object.fromEntries(ids.map((Id) => [`/containers/${Id}/json`, { Id, Name: `/${Id}`, ...rest }]));

test('lists 300 containers by name, in whatever order the engine answers', async () => {
  const ids = Array.from({ length: 300 }, (_, at) => `c${at}`);
  const engine = await connected({ '/containers/json': listed(ids.toReversed()), ...inspected(ids) });
  const names = (await engine.list()).map(({ container }) => container.name);
  expect(names).toEqual(ids);
  engine.close();
});

test('lists the volumes by name', async () => {
  const engine = await connected({ '/volumes': { Volumes: ['b', 'c', 'a'].map((Name) => ({ Name })) } });
  const volumes = await (await engine.openVolumes?.())?.list();
  expect(volumes?.map(({ name }) => name)).toEqual(['a', 'b', 'c']);
  engine.close();
});

test('to select a stack, only the containers without a project and those that the caller needs are inspected', async () => {
  const labelsOf = (service: string) => ({
    'com.docker.compose.project': 'shop',
    'com.docker.compose.service': service,
    'com.docker.compose.container-number': '1',
  });
  const services = listed(['web', 'db']).map((entry) => ({ ...entry, Labels: labelsOf(entry.Id) }));
  const routes = { '/containers/json': [...services, ...listed(['plain'])], '/containers/db/json': hangs };
  const engine = await connected({ ...routes, ...inspected(['web', 'plain']) });
  const list = await listForSelection(engine, ({ container }) => container.service === 'web');
  expect(
    list
      .filter(isInspected)
      .map(({ container }) => container.id)
      .toSorted(),
  ).toEqual(['plain', 'web']);
  expect(list.filter(isUninspected)).toEqual([]);
  expect(listStackNames(list)).toEqual(['shop']);
  engine.close();
});

test('a container that vanishes between list and inspect is left out', async () => {
  const engine = await connected({ '/containers/json': listed(['a', 'gone']), ...inspected(['a']) });
  expect((await engine.list()).map(({ container }) => container.id)).toEqual(['a']);
  expect(await engine.inspect('gone')).toBe(null);
  engine.close();
});

test('lists the stack from captured engine responses', async () => {
  const raw = loadCapturedInspects('full');
  const routes = Object.fromEntries(raw.map((answer) => [`/containers/${answer.Id}/json`, answer]));
  const engine = await connected({ '/containers/json': raw.map(({ Id }) => ({ Id, Names: null })), ...routes });
  const etcd = (await engine.list()).find(({ container }) => container.service === 'etcd2');
  expect(etcd).toMatchObject({
    container: { name: 'paws-etcd2-1', project: 'paws', state: 'running', health: 'healthy', exitCode: null },
    argv: ['etcd'],
    ports: [{ port: 2379, hostIp: '127.0.0.1', hostPort: 2479 }],
    networks: [{ name: 'paws', address: '172.28.1.2' }],
  });
  engine.close();
});

test('a response that is not a list and a truncated response are reported as different errors', async () => {
  const garbage = await connected({ '/containers/json': { message: 'hello' } });
  await expect(garbage.list()).rejects.toMatchObject({ kind: 'garbage' });
  const cut = await connected({ '/containers/json': closesMidResponse });
  await expect(cut.list()).rejects.toMatchObject({ kind: 'closed' });
});

test('ping times out if the engine hangs', async () => {
  const routes: Record<string, unknown> = { ...standardEngineRoutes, '/_ping': 'OK' };
  const engine = await connectEngines({ host: (await startFakeHttpEngine(routes)).address, env: {} });
  routes['/_ping'] = hangs;
  await expect(engine.ping()).rejects.toMatchObject({ kind: 'timeout' });
  engine.close();
});

test('one container on which the engine hangs does not hide the others', async () => {
  const routes = { ...inspected(['a']), '/containers/stuck/json': hangs };
  const engine = await connected({ '/containers/json': listed(['stuck', 'a']), ...routes });
  const list = await listAllContainersOn(engine);
  expect(list.filter(isUninspected)).toMatchObject([{ container: { name: 'stuck' }, failure: { kind: 'timeout' } }]);
  expect(list.map(({ container }) => `${container.name} ${container.state}`).toSorted()).toEqual([
    'a dead',
    'stuck running',
  ]);
  engine.close();
}, 10_000);

const refuses = (_: unknown, response: { writeHead(code: number): { end(text: string): void } }) =>
  response.writeHead(500).end('{"message":"RWLayer of container broken is unexpectedly nil"}');

test.each([
  ['the engine returns an error', refuses],
  ['the engine returns invalid JSON', 'no JSON'],
  ['the engine closes the connection midway', closesMidResponse],
])('a container for which %s fails only the listings that need it', async (_, route) => {
  const routes = { ...inspected(['a']), '/containers/broken/json': route };
  const engine = await connected({ '/containers/json': listed(['broken', 'a']), ...routes });
  const error = { code: 'precondition.container-not-inspected', message: expect.stringContaining('broken') };
  await expect(engine.list()).rejects.toMatchObject(error);
  await expect(engine.list(['broken'])).rejects.toMatchObject(error);
  await expect(engine.list('containers')).rejects.toMatchObject(error);
  expect((await engine.list('shop')).map(({ container }) => container.name)).toEqual(['a']);
  engine.close();
});

test('clock skew is measured to within half the round trip', async () => {
  const ahead = (_: unknown, response: ServerResponse) =>
    response.end(JSON.stringify({ Name: 'elsewhere', SystemTime: new Date(Date.now() + 90_000).toISOString() }));
  const engine = await connected({ '/info': ahead });
  const { ms, halfTripMs } = await engine.skew();
  expect(Math.abs(ms - 90_000)).toBeLessThanOrEqual(halfTripMs + 2);
  engine.close();
});

test('listing fails if the engine closes the connection midway', async () => {
  const engine = await connected({ '/containers/json': closesMidResponse });
  await expect(engine.list()).rejects.toMatchObject({ kind: 'closed' });
});

const event = (Action: string, ID: string, Attributes = {}) =>
  `${JSON.stringify({ Type: 'container', Action, Actor: { ID, Attributes: { name: `n-${ID}`, ...Attributes } }, time: 1, timeNano: 1_500_000_000 })}\n`;

test('events are parsed however the stream is chunked, and the end of the stream is an error', async () => {
  const text = event('kill', 'a') + event('exec_start: sh', 'a') + event('die', 'ü', { exitCode: '137' });
  const bytes = Buffer.from(text);
  const engine = await connected({
    '/events': async (_: unknown, response: { write(part: Buffer, done: () => void): void; end(): void }) => {
      for (let at = 0; at < bytes.length; at += 7) {
        await new Promise<void>((resolve) => response.write(bytes.subarray(at, at + 7), resolve));
      }
      response.end();
    },
  });
  const received: ContainerEvent[] = [];
  let opened = 0;
  const reading = (async () => {
    for await (const next of engine.events(new AbortController().signal, () => opened++)) received.push(next);
  })();
  await expect(reading).rejects.toThrow(errorWith('closed', 'event stream'));
  expect(opened).toBe(1);
  expect(received.map(({ name, type, at }) => [name, type, at])).toEqual([
    ['n-a', 'signalled', 1500],
    ['n-ü', 'exited', 1500],
  ]);
  engine.close();
});

test('the event stream ends without an error when aborted', async () => {
  const engine = await connected({
    '/events': (_: unknown, response: { flushHeaders(): void; write(text: string): void }) => {
      response.flushHeaders();
      response.write(event('start', 'a'));
    },
  });
  const stop = new AbortController();
  const actions: string[] = [];
  for await (const { type } of engine.events(stop.signal, () => {})) {
    actions.push(type);
    stop.abort();
  }
  expect(actions).toEqual(['started']);
  engine.close();
});

test('usage is fetched from the engine if the containers are remote', async () => {
  const stats = (total: number, at: string) => ({
    read: at,
    cpu_stats: { cpu_usage: { total_usage: total } },
    memory_stats: { usage: 5000, stats: { inactive_file: 1000 } },
    networks: { eth0: { rx_bytes: total, tx_bytes: 0 } },
  });
  const answers = [stats(0, '2026-01-01T00:00:00Z'), stats(500_000_000, '2026-01-01T00:00:01Z')];
  const engine = await connected({
    '/containers/a/stats': (_: unknown, response: { end(text: string): void }) =>
      response.end(JSON.stringify(answers.shift())),
  });
  const sampler = engine.usage();
  const targets = [
    { id: 'a', pid: 1 },
    { id: 'stopped', pid: null },
  ];
  expect((await sampler.sample(targets)).get('a')).toMatchObject({ cpuPercent: null, memoryBytes: 4000 });
  const second = await sampler.sample(targets);
  expect(second.get('a')).toMatchObject({ cpuPercent: 50, receivedBytesPerSecond: 500_000_000 });
  expect(second.get('stopped')).toMatchObject({ kind: 'not-running' });
  engine.close();
});

test('past events between two times are fetched from the engine', async () => {
  let query = new URLSearchParams();
  const die = { Type: 'container', Action: 'die', Actor: { ID: 'a', Attributes: { name: 'one', exitCode: '137' } } };
  const engine = await connected({
    '/events': (request: { url: string }, response: { end(text: string): void }) => {
      query = new URL(request.url, 'http://engine').searchParams;
      const lines = [
        { ...die, timeNano: 1_795_492_703_274_747_100 },
        { ...die, Action: 'exec_start: x' },
      ];
      response.end(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    },
  });
  const events = await engine.pastEvents(1_795_492_000_500, 1_795_492_800_000);
  expect(events).toMatchObject([{ containerId: 'a', name: 'one', type: 'exited', exitCode: 137 }]);
  expect(events[0]?.at).toBeCloseTo(1_795_492_703_274.747, 1);
  expect([query.get('since'), query.get('until')]).toEqual(['1795492000.500', '1795492800.000']);
  engine.close();
});

test('a listing inspects a container again after a failure', async () => {
  let attempts = 0;
  function failsOnce(request: unknown, response: ServerResponse): void {
    attempts += 1;
    if (attempts === 1) refuses(request, response);
    else response.end('{"Id":"a","Name":"/a"}');
  }
  const engine = await connected({ '/containers/json': listed(['a']), '/containers/a/json': failsOnce });
  expect(await engine.list()).toMatchObject([{ container: { name: 'a' } }]);
  engine.close();
});

test('an image that cannot be inspected is not taken for a missing one', async () => {
  const engine = await connected({ '/images/app/json': refuses });
  await expect(engine.inspectImage?.('app')).rejects.toMatchObject({ kind: 'rejected' });
  expect(await engine.inspectImage?.('missing')).toBeNull();
  engine.close();
});

test('a redirect is not followed', async () => {
  let followed = 0;
  const target = createServer((_, response) => {
    followed += 1;
    response.end('{}');
  });
  const port = await listenForTest(target);
  const location = `http://127.0.0.1:${port}/`;
  const redirects = (_: unknown, response: ServerResponse) => response.writeHead(301, { location }).end();

  const engine = await connected({ '/containers/a/json': redirects, '/containers/a/exec': redirects });
  await expect(engine.inspect('a')).rejects.toMatchObject({ cause: { statusCode: 301 } });
  await expect(engine.exec('a', ['true'])).rejects.toMatchObject({ cause: { statusCode: 301 } });
  expect(followed).toBe(0);
  engine.close();
});

test('no request is sent for an empty id', async () => {
  const { address, server } = await startFakeHttpEngine(standardEngineRoutes);
  const engine = await connectEngines({ host: address, env: {} });
  const urls: unknown[] = [];
  server.on('request', ({ url }) => urls.push(url));
  expect(await engine.inspect('')).toBeNull();
  expect(await engine.inspectImage?.('')).toBeNull();
  await expect(engine.exec('', ['true'])).rejects.toMatchObject({ code: 'rejected.not-found' });
  await expect(engine.control.stop('')).rejects.toMatchObject({ kind: 'rejected' });
  expect(urls).toEqual([]);
  engine.close();
});

test('a command whose answer breaks off fails without waiting for its timeout', async () => {
  const engine = await connected({ '/containers/a/pause': closesMidResponse });
  await expect(engine.control.pause('a')).rejects.toMatchObject({ kind: 'closed' });
  engine.close();
});
