/** What a rehearsal sends before its trials, to small servers on loopback. */
import { createServer } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { sendAppRequest } from '../../source/application/app.ts';
import type { AppRequest } from '../../source/base/app.ts';
import { AppClient } from '../../source/rehearsal/app-client.ts';
import { Application } from '../../source/rehearsal/application.ts';
import * as libraries from '../../source/rehearsal/libraries.ts';
import { findOccupiedOrigin } from '../../source/rehearsal/other-instance.ts';
import { reportRehearsal } from '../../source/rehearsal/report.ts';
import { TestWrites } from '../../source/rehearsal/writes.ts';
import { listenForTest } from '../helpers/listen.ts';
import { simulateServer } from './simulated-server.ts';

const { signal } = new AbortController();
const launcher = {
  start: async () => {},
  stop: async () => {},
  describeExit: () => null,
  readOutput: () => [],
};
const common = { launcher, setup: null, limitMs: 10_000, signal, print: () => {} };

/** It answers with the request's login. */
async function serve(status: number) {
  const requests: string[] = [];
  const server = createServer(({ method, url, headers }, response) => {
    requests.push(`${method} ${url}`);
    response.writeHead(status).end(`no such login: ${headers.authorization?.split(' ')[1]}`);
  });
  const port = await listenForTest(server);
  return { requests, url: `http://127.0.0.1:${port}/orders` };
}

function rehearse(write: AppRequest, changes: object) {
  const options = {
    ...common,
    apps: [{ write }],
    verify: null,
    accepted: [],
    only: [],
    settleMs: 0,
    workerDelayMs: 0,
    relays: [],
    rowSources: [],
    hasRaces: false,
    canBypassRelays: false,
    startsProcess: true,
    argv: [],
    env: {},
    ...changes,
  };
  return reportRehearsal(options, String);
}

test.each<[string, (url: string) => AppRequest]>([
  ['a URL', (url) => ({ url, method: 'POST' })],
  ['a command', (url) => ({ command: `curl -d a=1 '${url}'` })],
  ['a command without a scheme', (url) => ({ command: `curl -d a=1 ${url.replace('http://', '')}` })],
])('another instance gets no write that is given as %s', async (_, toWrite) => {
  const { url, requests } = await serve(404);
  const describeExit = vi.fn<() => string | null>(() => 'exited with 1').mockReturnValueOnce(null);
  const report = await rehearse(toWrite(url), { launcher: { ...launcher, describeExit } });
  expect(report).toMatchObject({ verdict: 'not-run', codes: ['precondition.app-not-started'] });
  expect(requests).toEqual(['HEAD /']);
});

test('a proxy that waits for its application is no other instance', async () => {
  const { url } = await serve(502);
  expect(await findOccupiedOrigin({ url })).toBeNull();
});

test('Ctrl+C after the warning about another program prevents every write', async () => {
  const { url, requests } = await serve(200);
  const interrupt = new AbortController();
  const print = (line: string) => line.includes(new URL(url).origin) && interrupt.abort();
  const { codes, why } = await rehearse({ url }, { print, signal: interrupt.signal });
  expect(requests).toEqual(['HEAD /']);
  expect(codes).toEqual(['drill.stopped']);
  expect(why).not.toContain('drill');
});

test('a worker that keeps running beside a web server is rehearsed', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const client = new AppClient({}, common.limitMs);
  client.send = vi.fn(async () => ({ status: 201, body: '' }));
  const writes = new TestWrites({ write: { url: 'http://app/' } }, client, common.limitMs, signal);
  const starting = new Application({ ...common, client, writes, checks: [] }).start('http://app');
  await vi.advanceTimersByTimeAsync(14_000);
  expect(client.send).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(2_000);
  await starting;
  expect(client.send).toHaveBeenCalled();
});

test.each([
  { status: 422, listensAt: 300, worksAt: Infinity, endsBy: 600 },
  { status: 404, listensAt: 300, worksAt: Infinity, endsBy: 2_500 },
  { status: 404, listensAt: 4_000, worksAt: 9_000, endsBy: 9_200 },
])('a start with $status from $listensAt ms ends by $endsBy ms', async ({ status, listensAt, worksAt, endsBy }) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const startedAt = performance.now();
  const client = new AppClient({}, common.limitMs);
  client.send = async () => {
    const at = performance.now() - startedAt;
    const refusal = { failure: { code: 'app.wrong-status', text: '' }, isRefused: true };
    client.lastAnswer = at >= worksAt ? { status: 201, body: '' } : { ...refusal, status: at < listensAt ? 0 : status };
    return client.lastAnswer;
  };
  const writes = new TestWrites({ write: { url: 'http://app/' } }, client, common.limitMs, signal);

  let result = 'waiting';
  new Application({ ...common, client, writes, checks: [] }).start().then(
    () => (result = 'started'),
    ({ code }) => (result = code),
  );
  await vi.advanceTimersByTimeAsync(endsBy);
  expect(result).toBe(worksAt < endsBy ? 'started' : 'precondition.app-not-started');
});

test.each<[string, (url: string) => AppRequest]>([
  ['a header', (url) => ({ url, headers: { Authorization: 'token plum4711pear' } })],
  ['a command', (url) => ({ command: `curl -H 'Authorization: Bearer plum4711pear' ${url}` })],
])('a refusal is quoted without the login from %s', async (_, toRequest) => {
  const client = new AppClient({}, common.limitMs);
  await client.send(toRequest((await serve(401)).url));
  expect(client.describeLastAnswer()).toContain('no such login');
  expect(client.describeLastAnswer()).not.toContain('plum4711pear');
});

test.each(['', '>/dev/null 2>&1', '2>/dev/null'])('HTTP 500 is no acknowledgement for curl %s', async (redirection) => {
  const { url } = await serve(500);
  expect(await sendAppRequest({ command: `curl ${url} ${redirection}` }, common.limitMs)).toHaveProperty('failure');
});

test.each([
  [400, '{"query":"mutation{create(name:1){id}}"}', '{ id }'],
  [0, '', '--timeout'],
])('a start that fails with status %i and the body %j names %s', async (status, body, hint) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const client = new AppClient({}, common.limitMs);
  const refusal = { failure: { code: 'app.wrong-status', text: '' }, isRefused: true, status };
  client.lastAnswer = refusal;
  client.send = async () => refusal;
  const writes = new TestWrites({ write: { url: 'http://app/', body } }, client, common.limitMs, signal);
  const failure = new Application({ ...common, client, writes, checks: [] }).start().catch(String);
  await vi.advanceTimersByTimeAsync(61_000);
  expect(await failure).toContain(hint);
});

test('the libraries of a system are identified by the clients of all its relays', async () => {
  const identify = vi.spyOn(libraries, 'identifyLibraries').mockResolvedValue([]);
  onTestFinished(() => identify.mockRestore());
  const relays = ['one', 'two'].map((name) => ({ ...simulateServer().relay, clientNames: new Set([name]) }));
  await rehearse({ command: 'true' }, { relays, apps: [], launcher: null, startsProcess: false });
  expect(identify.mock.calls).toEqual([[{ system: 'postgres', clientNames: new Set(['one', 'two']) }, []]]);
});
