import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { connectEngines } from '../../source/platform/docker/connect.ts';
import type { ContainerControl } from '../../source/platform/platform.ts';
import { type Routes, standardEngineRoutes, startFakeHttpEngine } from './http-engine.ts';

type RecordedRequest = { readonly call: string; readonly body: Record<string, unknown> | null };
type FakeResponse = { readonly code?: number; readonly body?: object | Buffer };

/** A fake engine that records requests and returns the given responses; other paths return 404. */
async function engineWith(
  answers: Readonly<Record<string, FakeResponse>>,
): Promise<{ control: ContainerControl; requests: RecordedRequest[] }> {
  const requests: RecordedRequest[] = [];
  const route =
    ({ code = 200, body }: FakeResponse) =>
    async (request: IncomingMessage, response: ServerResponse) => {
      const hasBody = request.headers['content-type'] === 'application/json';
      requests.push({
        call: `${request.method} ${request.url}`,
        body: hasBody ? ((await json(request)) as never) : null,
      });
      response.writeHead(code);
      response.end(Buffer.isBuffer(body) ? body : body === undefined ? '' : JSON.stringify(body));
    };
  const routes: Routes = Object.fromEntries(Object.entries(answers).map(([path, answer]) => [path, route(answer)]));
  const { address } = await startFakeHttpEngine({ ...standardEngineRoutes, ...routes });
  const engine = await connectEngines({ host: address, env: {} });
  onTestFinished(() => engine.close());
  return { control: engine.control, requests };
}
const calls = (requests: readonly RecordedRequest[]) => requests.map(({ call }) => call);
const errorResponse = (code: number, message: string): FakeResponse => ({ code, body: { message } });

function frames(...parts: readonly (readonly [number, string])[]): Buffer {
  return Buffer.concat(
    parts.map(([stream, text]) => {
      const head = Buffer.alloc(8);
      head[0] = stream;
      head.writeUInt32BE(text.length, 4);
      return Buffer.concat([head, Buffer.from(text)]);
    }),
  );
}

test('kill sends SIGKILL unless another signal is given', async () => {
  const { control, requests } = await engineWith({ '/containers/c1/kill': { code: 204 } });
  await control.kill('c1');
  await control.kill('c1', 'SIGTERM');
  expect(calls(requests)).toEqual([
    'POST /containers/c1/kill?signal=SIGKILL',
    'POST /containers/c1/kill?signal=SIGTERM',
  ]);
});

test("stop uses the container's grace period unless one is given, and succeeds if already stopped", async () => {
  const { control, requests } = await engineWith({
    '/containers/c1/json': { body: { Id: 'c1', Config: { StopTimeout: 3 } } },
    '/containers/c1/stop': { code: 304 },
    '/containers/c1/restart': { code: 204 },
  });
  await control.stop('c1');
  await control.stop('c1', 2);
  await control.restart('c1', 0);
  expect(calls(requests)).toEqual([
    'GET /containers/c1/json',
    'POST /containers/c1/stop',
    'POST /containers/c1/stop?t=2',
    'POST /containers/c1/restart?t=0',
  ]);
});

test.each([
  ['OCI runtime pause failed: unable to freeze: unknown', 5],
  ['Container c1 is already paused', 1],
])('a pause that fails with "%s" is tried %i times', async (message, attempts) => {
  const { control, requests } = await engineWith({ '/containers/c1/pause': errorResponse(500, message) });
  await expect(control.pause('c1')).rejects.toMatchObject({ cause: { json: { message } } });
  expect(requests).toHaveLength(attempts);
});

test.each([
  [409, 'Container c1 is not running', 'not-running'],
  [500, 'Container c1 is not paused', 'not-running'],
  [500, '"c1" is not running, can\'t pause: container state improper', 'not-running'],
  [500, 'something broke', 'rejected'],
  [404, 'No such container: c1', 'rejected'],
] as const)('%i "%s" is %s', async (code, message, kind) => {
  const { control } = await engineWith({ '/containers/c1/unpause': errorResponse(code, message) });
  await expect(control.unpause('c1')).rejects.toMatchObject({ kind });
});

const attachment = { network: 'a net', ipv4: '10.0.0.2', ipv6: 'fd00::2', aliases: ['db'], links: ['other:o'] };

test('network attachments are returned as configured, without the aliases that the engine adds', async () => {
  const endpoint = {
    IPAMConfig: { IPv4Address: '10.0.0.2', IPv6Address: 'fd00::2' },
    Aliases: ['db', '0123456789ab'],
    Links: ['other:o'],
  };
  const Networks = {
    'a net': endpoint,
    auto: { IPAddress: '10.1.0.9', IPAMConfig: null, Aliases: null },
    host: {},
    none: null,
  };
  const { control } = await engineWith({
    '/containers/c1/json': { body: { Id: '0123456789abcdef', NetworkSettings: { Networks } } },
  });
  expect(await control.networksOf('c1')).toEqual([
    attachment,
    { network: 'auto', ipv4: null, ipv6: null, aliases: [], links: [] },
  ]);
});

test('reconnecting restores static settings and lets the engine assign the rest', async () => {
  const { control, requests } = await engineWith({
    '/networks/a%20net/connect': {},
    '/networks/a%20net/disconnect': {},
  });
  await control.disconnect('c1', 'a net');
  await control.connect('c1', attachment);
  await control.connect('c1', { ...attachment, ipv4: null, ipv6: null, aliases: [], links: [] });
  expect(requests.map(({ body }) => body)).toEqual([
    { Container: 'c1', Force: false },
    {
      Container: 'c1',
      EndpointConfig: {
        IPAMConfig: { IPv4Address: '10.0.0.2', IPv6Address: 'fd00::2' },
        Aliases: ['db'],
        Links: ['other:o'],
      },
    },
    { Container: 'c1', EndpointConfig: {} },
  ]);
});

const helper = { image: 'paws-top/nettools:latest', argv: ['sh', '-c', 'true'], project: 'paws' };
const helperAnswers = {
  '/containers/create': { code: 201, body: { Id: 'h1' } },
  '/containers/h1/attach': { body: frames([1, 'out '], [2, 'err']) },
  '/containers/h1/wait': { body: { StatusCode: 3 } },
  '/containers/h1/start': { code: 204 },
  '/containers/h1': errorResponse(404, 'gone'),
  '/containers/json': { body: [] },
};

test('a helper may change only the network of the target container', async () => {
  const { control, requests } = await engineWith(helperAnswers);
  expect(await control.runSidecar('c1', helper)).toEqual({ exitCode: 3, output: 'out err' });
  expect(requests[0]?.body).toMatchObject({
    Image: 'paws-top/nettools:latest',
    Entrypoint: ['sh'],
    Cmd: ['-c', 'true'],
    Labels: { 'paws-top.helper': 'paws' },
    HostConfig: {
      NetworkMode: 'container:c1',
      CapDrop: ['ALL'],
      CapAdd: ['NET_ADMIN', 'NET_RAW'],
      AutoRemove: true,
      RestartPolicy: { Name: 'no' },
    },
  });
  expect(calls(requests)).toContain('DELETE /containers/h1?force=true&v=true');
});

test('a helper that cannot be started is removed', async () => {
  const { control, requests } = await engineWith({
    ...helperAnswers,
    '/containers/h1/start': errorResponse(409, 'cannot join network of a non running container: c1'),
  });
  await expect(control.runSidecar('c1', helper)).rejects.toMatchObject({ kind: 'not-running' });
  expect(calls(requests)).toContain('DELETE /containers/h1?force=true&v=true');
});

test('unstarted helpers left by a dead process are removed, but new ones are kept', async () => {
  const made = (Id: string, ageMs: number) => ({ Id, Labels: { 'paws-top.made': String(Date.now() - ageMs) } });
  const { control, requests } = await engineWith({
    ...helperAnswers,
    '/containers/json': { body: [made('old', 5_000), made('new', 100)] },
    '/containers/old': { code: 204 },
  });
  await control.runSidecar('c1', helper);
  expect(calls(requests).filter((call) => call.startsWith('DELETE'))).toEqual([
    'DELETE /containers/h1?force=true&v=true',
    'DELETE /containers/old?force=true&v=true',
  ]);
});

test('a command in a container returns stdout, stderr and the exit code', async () => {
  const { control, requests } = await engineWith({
    '/containers/c1/exec': { code: 201, body: { Id: 'e1' } },
    '/exec/e1/start': { body: frames([1, 'out\n'], [2, 'err\n']) },
    '/exec/e1/json': { body: { ExitCode: 4 } },
  });
  expect(await control.command('c1', ['id'])).toEqual({ exitCode: 4, output: 'out\nerr\n' });
  await control.command('c1', ['id'], { user: '0' });
  const created = requests.filter(({ call }) => call.includes('/containers/c1/exec')).map(({ body }) => body);
  expect(created).toMatchObject([
    { Cmd: ['id'], AttachStdout: true, AttachStderr: true },
    { Cmd: ['id'], User: '0' },
  ]);
  expect(created[0]).not.toHaveProperty('User');
});

test('a command in a paused container does not run', async () => {
  const { control } = await engineWith({ '/containers/c1/exec': errorResponse(409, 'Container c1 is paused') });
  await expect(control.command('c1', ['id'])).rejects.toMatchObject({ kind: 'not-running' });
});

test.each([
  { end: 'within a frame', output: frames([1, '/data\n']).subarray(0, -2), exec: { ExitCode: 0 } },
  { end: 'while it still runs', output: frames([1, '/data\n']), exec: { ExitCode: null, Running: true } },
])('a command whose output ends $end has no result', async ({ output, exec }) => {
  const { control } = await engineWith({
    '/containers/c1/exec': { code: 201, body: { Id: 'e1' } },
    '/exec/e1/start': { body: output },
    '/exec/e1/json': { body: exec },
  });
  await expect(control.command('c1', ['pwd'])).rejects.toMatchObject({ kind: 'closed' });
});
