/** Replays a project with several services, of which one has failed its requests. */
import { expect, test } from 'vitest';
import { loadRecording } from './recording.ts';
import { isolateSavedState, replay } from './replay.ts';

isolateSavedState();

type Line = readonly [second: number, text: string];
type Service = {
  readonly lines?: readonly Line[];
  readonly dependencies?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly argv?: readonly string[];
  readonly isServer?: true;
  readonly startSecond?: number;
};

/** The services take the place of the recorded application. `status` runs at second 60. */
async function judge(services: Readonly<Record<string, Service>>) {
  const recording = loadRecording('failing-without-error');
  const toTime = (second: number): number => recording.snapshot.at + (300 + second) * 1_000;
  const web = recording.containers.find(({ container }) => container.service === 'web');
  const row = recording.snapshot.containers.find(({ service }) => service === 'web');
  if (web === undefined || row === undefined) throw new Error('the recording has no web');

  const containers = recording.containers.filter((details) => details !== web);
  const rows = recording.snapshot.containers.filter((other) => other !== row);
  const logs: Record<string, readonly string[]> = {};
  for (const [name, service] of Object.entries(services)) {
    const { lines = [], dependencies = [], env = {}, argv = ['shop'], isServer, startSecond = -200 } = service;
    const facts = { id: name, name, service: name, startedAt: toTime(startSecond) };
    const ports = isServer ? [{ port: 8000, hostIp: null, hostPort: null }] : [];
    containers.push({ ...web, container: { ...web.container, ...facts }, networks: [], ports, env, argv });
    rows.push({ ...row, ...facts, dependencies });
    logs[name] = lines.map(([second, text]) => `${new Date(toTime(second)).toISOString()} ${text}`);
  }
  const snapshot = { ...recording.snapshot, containers: rows, at: toTime(60) };
  return replay({ ...recording, containers, snapshot, logs });
}

const thrice = (...texts: readonly string[]): readonly Line[] =>
  [0, 2, 4].flatMap((second) => texts.map((text): Line => [second, text]));
const lines = thrice('"GET /a HTTP/1.1" 500 -');
const restarted = { startSecond: 30 };
const server = { ...restarted, isServer: true } as const;

test.for<[string, Service, Record<string, Service>]>([
  ['a worker restarts', {}, { worker: restarted }],
  ['a worker reloads', {}, { worker: { lines: [[30, 'Reloading']] } }],
  ['another server restarts', {}, { api: server }],
  ['a service that depends on it restarts', {}, { front: { ...server, dependencies: ['web'] } }],
  ['a service restarts that has the name of its database', { env: { DB_NAME: 'shop' } }, { shop: server }],
  ['a worker that logs errors reloads', {}, { worker: { lines: [...thrice('Error: no key'), [30, 'Reloading']] } }],
  ['it is a proxy, and a worker restarts', { argv: ['/docker-entrypoint.sh', 'nginx'] }, { worker: restarted }],
  [
    'it is a proxy for another server',
    { argv: ['/docker-entrypoint.sh', 'nginx'], dependencies: ['api'] },
    { api: {}, admin: server },
  ],
])('failed requests stay a problem if %s', async ([, web, others]) => {
  const { verdict } = await judge({ web: { lines, ...web }, ...others });
  expect(verdict.reasons[0]).toMatchObject({ code: 'containers.requests-failing', level: 'degraded', member: 'web' });
});

const refused = thrice('Error: connect ECONNREFUSED api:8000', 'GET /a 502');

test.for<[string, Service, Record<string, Service>]>([
  ['itself', { lines: [...lines, [30, 'Reloading']] }, {}],
  ['a dependency', { dependencies: ['api'] }, { api: restarted }],
  ["a dependency's own", { dependencies: ['api'] }, { api: { dependencies: ['auth', 'web'] }, auth: restarted }],
  ['the host of a URL in its variables', { env: { BACKEND: 'http://user:secret@api/v1' } }, { api: restarted }],
  ['a host in its variables', { env: { API_HOST: 'api' } }, { api: restarted }],
  ['the host that it could not reach', { lines: refused }, { api: restarted }],
  ['a server that failed at the same time', {}, { api: { lines: [...lines, [30, 'Reloading']] } }],
  ['any server, for a proxy with unknown routes', { argv: ['/docker-entrypoint.sh', 'nginx'] }, { api: server }],
])('failed requests become a note after a change of %s', async ([, web, others]) => {
  const { verdict } = await judge({ web: { lines, ...web }, ...others });
  expect(verdict.level).toBe('ok');
  expect(verdict.reasons).toContainEqual(expect.objectContaining({ code: 'containers.last-failure', member: 'web' }));
});

test.for<[string, Service]>([
  ['degraded', restarted],
  ['ok', { ...restarted, dependencies: ['web'] }],
])('refused requests are %s after the restart of %j', async ([level, other]) => {
  const web = { lines: thrice('Blocked hosts: web', 'GET /a 403') };
  expect((await judge({ web, other })).verdict.level).toBe(level);
});

test('a project with 130 services is OK, unless the last one fails', async () => {
  const names = Array.from({ length: 130 }, (_, index) => `app${100 + index}`);
  const services = Object.fromEntries(names.map((name): [string, Service] => [name, { lines: [[0, 'GET / 200']] }]));
  const { verdict, evidence } = await judge(services);
  expect(verdict).toEqual({ level: 'ok', reasons: [] });
  expect(evidence?.unchecked).toEqual([]);
  expect((await judge({ ...services, app229: { lines } })).verdict).toMatchObject({
    level: 'degraded',
    reasons: [{ code: 'containers.requests-failing', member: 'app229' }],
  });
});

const behindProxy = { API_URL: 'http://api:8000', http_proxy: 'http://ann:secret@gateway:3128' };
const gatewayError = 'urllib.error.HTTPError: HTTP Error 504: Gateway Timeout';

test.for<[string, Record<string, string>, string, Service, boolean]>([
  ['is not excluded', {}, gatewayError, {}, true],
  ['is excluded', { NO_PROXY: 'api' }, gatewayError, {}, false],
  ['has nothing to do with the error', {}, 'KeyError: total', {}, false],
  ['has failed itself', {}, gatewayError, { lines }, false],
])('whether an HTTP proxy is blamed if the peer %s', async ([, env, error, api, isBlamed]) => {
  const web = { env: { ...behindProxy, ...env }, lines: thrice(error, '"GET /a HTTP/1.1" 500 -') };
  const finding = (await judge({ web, api })).verdict.reasons.find(({ member }) => member === 'web');
  expect(finding?.fix?.includes('Add api to both no_proxy') ?? false).toBe(isBlamed);
  expect(JSON.stringify(finding)).not.toContain('secret');
});
