import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { buffer, text } from 'node:stream/consumers';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connectEngines } from '../../source/platform/docker/connect.ts';
import type { ContainerPlatform } from '../../source/platform/platform.ts';
import { isNotFoundError } from '../../source/platform/platform.ts';
import { errorWith } from './error-with.ts';
import { closesMidResponse, type Routes, standardEngineRoutes, startFakeHttpEngine } from './http-engine.ts';

async function connected(routes: Routes): Promise<ContainerPlatform> {
  const { address } = await startFakeHttpEngine({ ...standardEngineRoutes, ...routes });
  const engine = await connectEngines({ host: address, env: {} });
  onTestFinished(() => engine.close());
  return engine;
}

const never = new AbortController().signal;
const inspected = (Tty: boolean, id = 'a') => ({ [`/containers/${id}/json`]: { Id: id, Config: { Tty } } });

test('logs are requested with both streams, timestamps and the given range', async () => {
  const requests: string[] = [];
  const engine = await connected({
    ...inspected(false),
    '/containers/a/logs': (request: { url: string }, response: ServerResponse) => {
      requests.push(request.url);
      response.end('bytes');
    },
  });
  for (const range of [
    { follow: true, tail: 10 },
    { since: '1.000000002', until: '3.000000004' },
  ]) {
    const { stream, framed, timestampsEachPart } = await engine.logs('a', range, never);
    expect({ framed, timestampsEachPart, text: await text(stream) }).toEqual({
      framed: true,
      timestampsEachPart: false,
      text: 'bytes',
    });
  }
  const path = '/containers/a/logs?stdout=1&stderr=1&timestamps=1';
  expect(requests).toEqual([`${path}&follow=1&tail=10`, `${path}&since=1.000000002&until=3.000000004&follow=0`]);
});

test('a log with a TTY is unframed, and Podman is detected by a response header', async () => {
  const podman = (_: unknown, response: ServerResponse) => response.setHeader('Libpod-Api-Version', '5.2.1').end();
  const engine = await connected({
    ...inspected(true),
    ...inspected(false, 'b'),
    '/containers/a/logs': podman,
    '/containers/b/logs': podman,
  });
  for (const follow of [true, false]) {
    expect(await engine.logs('a', { follow }, never)).toMatchObject({ framed: false, timestampsEachPart: true });
    expect(await engine.logs('b', { follow }, never)).toMatchObject({ framed: true, timestampsEachPart: true });
  }
});

test.each([true, false])(
  'a missing container and a rejected request are reported as errors (follow: %o)',
  async (follow) => {
    const engine = await connected({
      ...inspected(false),
      ...inspected(false, 'none'),
      '/containers/a/logs': (_: unknown, response: ServerResponse) => response.writeHead(500).end('{"message":"no"}'),
      '/containers/none/logs': (_: unknown, response: ServerResponse) =>
        response.writeHead(501).end('{"message":"no"}'),
    });
    await expect(engine.logs('none', { follow }, never)).rejects.toThrow(errorWith('rejected.logs-unreadable'));
    await expect(engine.logs('a', { follow }, never)).rejects.toThrow(errorWith('rejected', 'read logs'));
    expect(isNotFoundError(await engine.logs('gone', { follow }, never).catch((error: unknown) => error))).toBe(true);
  },
);

test('a connection that the engine closes early is reported as an error', async () => {
  const engine = await connected({
    ...inspected(false),
    '/containers/a/logs': (_: unknown, response: ServerResponse) => response.destroy(),
  });
  await expect(engine.logs('a', { follow: true }, never)).rejects.toMatchObject({ kind: 'closed' });
  const cut = await connected({ ...inspected(false), '/containers/a/logs': closesMidResponse });
  await expect(text((await cut.logs('a', {}, never)).stream)).rejects.toThrow('aborted');
});

test('a large log arrives intact, with backpressure while it is not being read', async () => {
  const flood = randomBytes(20 * 1024 * 1024);
  let sent = 0;
  const engine = await connected({
    ...inspected(false),
    '/containers/a/logs': (_: unknown, response: ServerResponse) => {
      const write = (): void => {
        while (sent < flood.length) {
          const piece = flood.subarray(sent, sent + 10_000);
          sent += piece.length;
          if (!response.write(piece)) return void response.once('drain', write);
        }
        response.end();
      };
      write();
    },
  });
  const { stream } = await engine.logs('a', { follow: true }, never);
  let before = -1;
  await vi.waitFor(() => {
    const isStalled = sent === before;
    before = sent;
    expect(isStalled).toBe(true);
  });
  expect(sent).toBeLessThan(1024 * 1024);
  const hash = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest('hex');
  expect(hash(await buffer(stream))).toBe(hash(flood));
});

test('aborting the signal closes the stream on both sides', async () => {
  const ended = Promise.withResolvers<void>();
  const engine = await connected({
    ...inspected(false),
    '/containers/a/logs': (_: unknown, response: ServerResponse) => {
      response.on('close', ended.resolve);
      response.write('begun');
    },
  });
  const leave = new AbortController();
  const { stream } = await engine.logs('a', { follow: true }, leave.signal);
  const closed = Promise.withResolvers<void>();
  stream.on('close', closed.resolve).on('error', () => {});
  leave.abort();
  await Promise.all([ended.promise, closed.promise]);
  await turn();
  expect(stream.destroyed).toBe(true);
});

test('a held log delivers nothing until it is released, and then every line', async () => {
  const opened = Promise.withResolvers<ServerResponse>();
  const engine = await connected({
    ...inspected(true),
    '/containers/a/logs': (_: unknown, response: ServerResponse) => {
      response.flushHeaders();
      opened.resolve(response);
    },
  });
  const { stream, hold } = await engine.logs('a', { follow: true }, never);
  const response = await opened.promise;
  let received = '';
  stream.on('data', (chunk: Buffer) => {
    received += chunk;
  });
  await turn();

  const release = hold?.();
  await new Promise((resolve) => response.write('one\n', resolve));
  response.end('two\n');
  await engine.inspect('a'); // the lines were sent before this answer
  expect(received).toBe('');
  release?.();
  await once(stream, 'end');
  expect(received).toBe('one\ntwo\n');
});
