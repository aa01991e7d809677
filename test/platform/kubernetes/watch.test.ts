import type { ServerResponse } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { watchCollection } from '../../../source/platform/kubernetes/client/watch.ts';
import { type Handler, reply, skipTime, startApiServer } from './mock-server.ts';

const pod = (name: string, resourceVersion = '1') => ({ metadata: { name, resourceVersion } });
const line = (type: string, object: unknown): string => `${JSON.stringify({ type, object })}\n`;
const listOf = (name: string, metadata: object = { resourceVersion: '1' }) => ({ items: [pod(name)], metadata });
const listA: Handler = (_, response) => reply(response, 200, listOf('a'));
const until = (read: () => unknown) => expect.poll(read, { interval: 5 });

async function startWatch(list: Handler = listA, watch: Handler = (_, response) => response.flushHeaders()) {
  const streams: ServerResponse[] = [];
  const mock = await startApiServer((request, response) => {
    if (request.query.watch) streams.push(response);
    return (request.query.watch ? watch : list)(request, response);
  });
  const [api, closing] = [await mock.client(), new AbortController()];
  onTestFinished(() => closing.abort());
  const pods = watchCollection(api, '/pods', {
    signal: closing.signal,
    onChange: () => {},
    isWanted: ({ metadata }) => metadata.name !== 'unwanted',
  });
  await pods.settle();
  /** Each request as "list", or as the version that it watches from. */
  const history = (): string[] => mock.requests.map(({ query }) => query.resourceVersion ?? 'list');
  return { ...mock, pods, streams, closing, history, names: (): string[] => [...pods.items.keys()] };
}

test('lists in pages, applies split events, and resumes from a bookmark without a list', async () => {
  const { streams, names, history } = await startWatch(({ query }, response) =>
    reply(response, 200, query.continue === 'next' ? listOf('b') : listOf('a', { continue: 'next' })),
  );
  expect(names()).toEqual(['a', 'b']);
  const added = Buffer.from(line('ADDED', pod('é', '2')));
  const middle = added.indexOf('é') + 1;
  streams[0]?.write(added.subarray(0, middle));
  streams[0]?.write(added.subarray(middle));
  streams[0]?.write(line('DELETED', pod('a', '3')) + line('ADDED', pod('unwanted', '4')));
  streams[0]?.end(`${line('BOOKMARK', { metadata: { resourceVersion: '9' } })}{"type":"ADD`);
  await until(history).toEqual(['list', 'list', '1', '9']);
  expect(names()).toEqual(['b', 'é']);
});

test.each([
  ['an expired version', line('ERROR', { code: 410 })],
  ['a version from before an etcd restore', line('ERROR', { code: 504 })],
  ['an event that is not JSON', '<html>\n'],
  ['an event without an object', '{}\n'],
])('lists again after %s', async (_, text) => {
  let name = 'a';
  const { streams, names, pods } = await startWatch((_, response) => reply(response, 200, listOf(name)));
  name = 'b';
  streams[0]?.write(text);
  await until(() => streams[0]?.destroyed).toBe(true);
  await pods.settle();
  await until(() => [names(), pods.problem]).toEqual([['b'], null]);
});

test.each(['<html>', '{}', '{"items":[null],"metadata":{"resourceVersion":"1"}}'])(
  'reports the list %s',
  async (text) => {
    expect((await startWatch((_, response) => response.end(text))).pods.problem?.kind).toBe('garbage');
  },
);

test('settles although every watch is answered with 410', async () => {
  const { pods } = await startWatch(listA, (_, response) => reply(response, 410));
  expect(pods.problem).toMatchObject({ statusCode: 410 });
});

test('does not repeat a forbidden list for each settle, but notices a new permission', async () => {
  let status = 403;
  const { pods, history } = await startWatch((_, response) => reply(response, status, listOf('a')));
  for (let count = 0; count < 5; count++) await pods.settle();
  expect([pods.problem?.code, history()]).toEqual(['rejected.forbidden', ['list']]);
  status = 200;
  skipTime(6_000);
  await pods.settle();
  expect(pods.problem).toBeNull();
});

test('keeps its items while the server is gone, paces its retries, and resumes', async () => {
  const startedAt = performance.now();
  const { pods, stop, restart, names, history, lost } = await startWatch();
  stop();
  await until(() => pods.problem?.code).toBe('no-engine.kubernetes');
  expect([names(), lost.length]).toEqual([['a'], 1]);
  await pods.settle();
  await restart();
  await Promise.all([pods.settle(), pods.settle()]);
  // At least three attempts have followed the first, each 250 ms after the start of the one before.
  expect(performance.now() - startedAt).toBeGreaterThan(700);
  expect([pods.problem, history()]).toEqual([null, ['list', '1', '1']]);
});

test('resumes after interrupt, and settles when it is closed', async () => {
  const { pods, history, closing } = await startWatch();
  const reason = new StackError('no-engine.kubernetes', 'no answer');
  pods.interrupt(reason);
  pods.interrupt(reason);
  expect(pods.problem).toBe(reason);
  await pods.settle();
  expect([pods.problem, history()]).toEqual([null, ['list', '1', '1']]);
  pods.interrupt(reason);
  const pending = pods.settle();
  closing.abort();
  await Promise.all([pending, pods.settle()]);
});

test('lists again if its watches keep breaking off, because they would never deliver a change', async () => {
  let name = 'a';
  const { names } = await startWatch(
    (_, response) => reply(response, 200, listOf(name)),
    (_, response) => response.write('{"type":', () => response.destroy()),
  );
  name = 'b';
  await expect.poll(names).toEqual(['b']);
});

test('reports a watch that falls silent, until a later one has ended on time', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { pods, streams, requests } = await startWatch();
  await vi.advanceTimersByTimeAsync(24_000);
  expect(pods.problem).toBeNull();

  await vi.advanceTimersByTimeAsync(2_000);
  await until(() => streams.length).toBe(2);
  expect(requests.map(({ query }) => query.timeoutSeconds)).toEqual([undefined, '20', '1']);
  const settled = pods.settle();
  expect(pods.problem?.kind).toBe('timeout');
  streams[1]?.end();
  await settled;
  expect(pods.problem).toBeNull();
});
