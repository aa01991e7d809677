import { chmodSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connectPlatform } from '../../source/platform/connect.ts';
import { connectToFirstEngine } from '../../source/platform/docker/connect.ts';
import { toEngineError } from '../../source/platform/docker/request.ts';
import { listenForTest } from '../helpers/listen.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';
import { errorWith } from './error-with.ts';
import { closesMidResponse, hangs, standardEngineRoutes, startFakeHttpEngine } from './http-engine.ts';

const connectError = (host: string) =>
  connectPlatform({ host, env: {} }).then(
    () => expect.fail('the connection unexpectedly succeeded'),
    (error: unknown) => error,
  );

test('connects to an engine and reports its version', async () => {
  const { address } = await startFakeHttpEngine(standardEngineRoutes);
  const engine = await connectPlatform({ host: address, env: {} });
  expect(await engine.version()).toBe('Docker 99.1.2');
  expect(engine).toMatchObject({ address, local: false, rootless: false });
  engine.close();
});

test('Podman is detected by its components, and rootless mode by its security options', async () => {
  const { address } = await startFakeHttpEngine({
    '/version': { Version: '5.2.1+build', Components: [{ Name: 'Podman Engine' }] },
    '/info': { Name: 'elsewhere', SecurityOptions: ['name=seccomp,profile=default', 'name=rootless'] },
  });
  const engine = await connectPlatform({ host: address, env: {} });
  expect(await engine.version()).toBe('Podman 5.2.1');
  expect(engine.rootless).toBe(true);
  engine.close();
});

test('the DOCKER_HOST of the process does not override the requested host', async () => {
  vi.stubEnv('DOCKER_HOST', 'tcp://127.0.0.1:1');
  onTestFinished(() => void vi.unstubAllEnvs());
  const { address } = await startFakeHttpEngine(standardEngineRoutes);
  const engine = await connectPlatform({ host: address, env: {} });
  await expect(engine.ping()).rejects.toMatchObject({ kind: 'rejected' }); // the fake has no /_ping, so this proves it was reached
  engine.close();
});

test('the error for a missing socket names the address and where it was configured', async () => {
  const error = await connectPlatform({ host: null, env: { DOCKER_HOST: 'unix:///nowhere/x.sock' } }).catch(
    (e: unknown) => e,
  );
  expect(error).toMatchObject({ kind: 'no-engine' });
  expect(String(error)).toMatch(/unix:\/\/\/nowhere\/x\.sock from DOCKER_HOST .*not found/);
});

const defaultSocket = (path: string) => ({ address: `unix://${path}`, source: 'default', certificates: null });

test('the first of several addresses that responds is used', async () => {
  const [first, second] = [
    await startFakeHttpEngine(standardEngineRoutes),
    await startFakeHttpEngine(standardEngineRoutes),
  ];
  const engine = await connectToFirstEngine([
    defaultSocket('/nowhere/x.sock'),
    defaultSocket(first.path),
    defaultSocket(second.path),
  ]);
  expect(engine.address).toBe(first.address);
  engine.close();
});

test('if no address responds, the error lists them all and gives advice', async () => {
  await expect(
    connectToFirstEngine([defaultSocket('/nowhere/x.sock'), defaultSocket('/nowhere/y.sock')]),
  ).rejects.toThrow(
    errorWith('no-engine', /x\.sock \(.*not found\), unix:\/\/\/nowhere\/y\.sock \(.*Docker or Podman.*--host/),
  );
});

test('a stale socket is reported as connection refused', async () => {
  const folder = createTestFolder();
  const path = join(folder, 'x.sock');
  writeFileSync(path, '');
  expect(await connectError(path)).toMatchObject({
    kind: 'no-engine',
    message: expect.stringContaining('connection refused'),
  });
});

test('a server that does not speak HTTP or is not an engine is rejected', async () => {
  const server = createServer((socket) => socket.end('SSH-2.0-OpenSSH_9.2\r\n'));
  const port = await listenForTest(server);
  expect(await connectError(`tcp://127.0.0.1:${port}`)).toMatchObject({
    kind: 'no-engine',
    cause: { kind: 'garbage', message: expect.stringContaining('HTTP') },
  });
  const { address } = await startFakeHttpEngine({ ...standardEngineRoutes, '/version': '<html>welcome</html>' });
  expect(await connectError(address)).toMatchObject({
    kind: 'no-engine',
    cause: { kind: 'garbage', message: expect.stringContaining('JSON') },
  });
});

test('connecting to a hanging engine times out', async () => {
  const { address } = await startFakeHttpEngine({ ...standardEngineRoutes, '/version': hangs });
  const startedAt = performance.now();
  expect(await connectError(address)).toMatchObject({
    kind: 'no-engine',
    cause: { kind: 'timeout' },
    message: expect.stringContaining('no answer'),
  });
  expectWithinMs(performance.now() - startedAt, 4000);
});

test('connecting fails immediately if the engine closes the connection mid-response', async () => {
  const { address } = await startFakeHttpEngine({ ...standardEngineRoutes, '/version': closesMidResponse });
  const startedAt = performance.now();
  expect(await connectError(address)).toMatchObject({ kind: 'no-engine', cause: { kind: 'closed' } });
  expectWithinMs(performance.now() - startedAt, 1000);
});

test('permission denied on the socket is reported with instructions for getting access', async () => {
  const { path } = await startFakeHttpEngine(standardEngineRoutes);
  chmodSync(path, 0);
  // Root ignores permissions, so the test switches to the user `nobody` while connecting.
  const isRoot = process.getuid?.() === 0;
  if (isRoot) {
    chmodSync(join(path, '..'), 0o755);
    process.seteuid?.(65534);
  }
  const error = await connectError(path).finally(() => isRoot && process.seteuid?.(0));
  expect(error).toEqual(errorWith('not-permitted.socket', 'usermod -aG docker $USER'));
});

test.each([
  [{ code: 'EACCES' }, 'not-permitted.socket'],
  [{ code: 'ECONNREFUSED' }, 'no-engine'],
  [{ code: 'ECONNRESET' }, 'closed'],
  [{ code: 'HPE_INVALID_CONSTANT' }, 'garbage'],
  [{ statusCode: 404 }, 'rejected.not-found'],
  [{ statusCode: 409 }, 'not-running'],
])('%j is %s', (error, code) => {
  expect(toEngineError('test', error, 1).code).toBe(code);
});
