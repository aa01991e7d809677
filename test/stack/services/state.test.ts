import { expect, test } from 'vitest';
import { readLogSigns } from '../../../source/evidence/classify/lifecycle.ts';
import { listExits } from '../../../source/evidence/observe/exits.ts';
import type { Stall } from '../../../source/platform/socket-queues.ts';
import type { ConfinedPort } from '../../../source/platform/socket-table.ts';
import type { WatchedListeners } from '../../../source/platform/socket-watch.ts';
import { parseListeners } from '../../../source/platform/sockets.ts';
import { judgeService } from '../../../source/stack/services/state.ts';
import type { ServiceInput } from '../../../source/stack/services/types.ts';
import { container as createContainer } from '../../helpers/snapshots.ts';

type Situation = Partial<{
  ports: number[];
  open: number[];
  loopback: number[];
  log: string[];
  quietMs: number;
  uptimeMs: number;
  container: object;
  observed: object;
}> &
  Omit<ServiceInput, 'container' | 'observed'>;

/** By default, the service publishes port 3000, listens on nothing, and has been quiet for 20 of its 30 seconds. */
function judge({
  ports = [3000],
  open = [],
  loopback = [],
  log = [],
  quietMs = 20_000,
  uptimeMs = 30_000,
  ...more
}: Situation) {
  const published = ports.map((port) => ({ hostIp: null, hostPort: port, port }));
  const container = {
    ...createContainer('web', null),
    health: 'none' as const,
    ...(ports.length > 0 && { ports: published }),
    ...more.container,
  };
  const lines = log.map((text) => ({ at: uptimeMs - quietMs, text }));
  const signs = readLogSigns(lines, { startedAt: 0, now: uptimeMs, argv: [], redact: String });
  const defaults = {
    ...container,
    isPublished: ports.length > 0,
    uptimeMs,
    isIdle: false,
    closedMs: null,
    exits: [],
    lastWords: null,
  };
  const confined = loopback.map((port) => ({ port, address: '127.0.0.1', scope: 'loopback' as const }));
  const observed = { ...defaults, listeners: { open, loopback, confined, stalls: [] }, log: signs, ...more.observed };
  const { state, remarks } = judgeService({ ...more, container, observed });
  return { state, remarks, problems: remarks.filter(({ level }) => level !== 'ok').map(({ code }) => code) };
}

const ready = 'listening on port 3000';
const crash = ['SyntaxError: Unexpected token', '    at load (node:internal)', 'Node.js v22.1.0'];
const nodemonCrash = [...crash, '[nodemon] app crashed - waiting for file changes before starting...'];
const restart = '[nodemon] restarting due to changes...';
const exit = (code: number, ranMs: number, wasRequested: boolean | null = false) => ({
  code,
  ranMs,
  wasRequested,
  isOutOfMemory: false,
});
const exited = { state: 'exited', exitCode: 0 };

test.for<[string, Situation]>([
  ['a port on loopback', { loopback: [3000] }],
  ['a port on loopback, whose health check passes', { loopback: [3000], container: { health: 'healthy' } }],
  ['a port on loopback beside an open debugger', { ports: [3000, 9229], open: [9229], loopback: [3000] }],
  [
    'an unpublished port on loopback, behind a failing gateway',
    { ports: [], loopback: [3000], hasFailingDependent: true },
  ],
  [
    "a crash beside another program's port",
    { ports: [3000, 5173], open: [5173], log: [...nodemonCrash, 'VITE ready'] },
  ],
  ['a panic of a gRPC server', { ports: [50051], log: ['panic: boom'] }],
  ["a server on a debugger's port", { ports: [5678], loopback: [5678], log: ['ready on port 5678'] }],
  [
    'Vite on another port',
    { ports: [5173], open: [3000], log: ['VITE ready in 9 ms', 'Local: http://localhost:3000/'] },
  ],
  ['another port that it has named', { open: [9000], log: ['Starting server on :9000'], quietMs: 3_000 }],
  ['a lost network', { open: [3000], observed: { networkFix: 'docker network connect' } }],
  ['a start that keeps failing', { log: ['Starting Gitea', 'db.go:31 [E] attempt #8/10 failed', '[I] Backing off'] }],
  ['a retry that never ends', { log: [...crash, 'retrying'], quietMs: 40_000, uptimeMs: 50_000 }],
  ['another port', { open: [80] }],
  ['port 9000 in place of the published one', { ports: [8080], open: [9000] }],
  ['port 3000 in place of 8888', { ports: [8888], open: [3000], log: [ready] }],
  ['port 80 in place of 443', { ports: [443], open: [80] }],
  ['a port that Linux has picked', { open: [41234] }],
  ['another port on loopback', { loopback: [9000] }],
  ["another port with a debugger's number, which it has named", { open: [12345], log: ['listening on 12345'] }],
  ['a TCP port that has closed beside UDP', { observed: { hasUdpPort: true, closedMs: 3_000 } }],
  ['a crash beside UDP', { log: crash, observed: { hasUdpPort: true } }],
  ['a crash under nodemon', { log: nodemonCrash, quietMs: 0 }],
  ['a crash of a worker under nodemon', { ports: [], log: nodemonCrash }],
  ['a crash under an unknown watcher', { log: [ready, 'rerunning', ...crash], quietMs: 2_000 }],
  ['a crash at the first start, a day ago', { log: crash, quietMs: 9e7, uptimeMs: 9e7 }],
  ['a crash before an idle command', { log: crash, observed: { isIdle: true } }],
  ['a failed build', { log: ['building...', 'failed to build, error: exit status 1'] }],
  [
    'a reloader that keeps the port',
    { open: [3000], log: ['Started reloader process', 'Process SpawnProcess-2:', ...crash] },
  ],
  ['a port that was announced', { log: [ready], quietMs: 40_000, uptimeMs: 50_000 }],
  ['a port that has closed silently', { observed: { closedMs: 3_000 } }],
  ['a restart that never ends', { log: [ready, restart], quietMs: 90_000, uptimeMs: 100_000 }],
])('%s is not serving', ([, situation]) => {
  expect(judge(situation)).toMatchObject({ state: 'failing', problems: ['containers.not-serving'] });
});

test.for<[string, string, Situation]>([
  ['a spare port', 'serving', { ports: [3000, 4000], open: [3000] }],
  ['an error of a request', 'serving', { open: [3000], log: [ready, ...crash] }],
  ['a repaired crash', 'serving', { open: [3000], log: [...nodemonCrash, restart] }],
  [
    'a repaired crash under node --watch',
    'serving',
    { open: [3000], log: [...crash, "\x1b[31mFailed running 'app.js'", "\x1bc\x1b[32mRestarting 'app.js'"] },
  ],
  ['a dev container', 'running', { uptimeMs: 0, observed: { isIdle: true } }],
  ['a dev container whose server was ended', 'running', { observed: { isIdle: true, closedMs: 9_000 } }],
  ['a worker with a debugger and a failed job', 'running', { ports: [9229], loopback: [9229], log: crash }],
  ['sockets that cannot be read', 'running', { log: [ready], observed: { listeners: null } }],
  ['a debugger that waits for its client', 'running', { ports: [8000, 5678], open: [5678], loopback: [41234] }],
  ['a worker whose debugger is its only published port', 'serving', { ports: [9229], open: [3000] }],
  ["a build tool's port during a compile", 'starting', { open: [41234], log: ['Compiling...'] }],
  ['a port that is published for UDP too', 'serving', { open: [8080], log: [ready], observed: { hasUdpPort: true } }],
  ['a banner before the start', 'starting', { log: ['App running at http://localhost:3000'] }],
  ['a cluster port before the client port', 'starting', { ports: [9042], open: [7000], log: ['Waiting for gossip'] }],
  ['a quiet migration', 'starting', { log: ['Starting Gitea', 'PING DATABASE postgres'] }],
  ['a first compile', 'starting', { log: ['Compiling...'] }],
  ['a silent first compile', 'starting', { cpuPercent: 90, uptimeMs: 200_000 }],
  ['a start that retries', 'starting', { log: [...crash, 'retrying in 30 s'] }],
  ["a watcher's restart", 'starting', { log: [ready, restart], quietMs: 8_000, observed: { closedMs: 8_000 } }],
  ["MongoDB's initialisation", 'starting', { ports: [27017], loopback: [27017] }],
  [
    'a worker with a time limit',
    'running',
    { ports: [], uptimeMs: 0, container: { restarts: 9 }, observed: { exits: [exit(0, 15_000)] } },
  ],
  ['the pause of such a worker', 'running', { ports: [], container: { state: 'restarting', exitCode: 0 } }],
  [
    'crashes that are over',
    'serving',
    { open: [3000], container: { restarts: 5 }, observed: { exits: [exit(1, 500)] } },
  ],
  [
    'a job that others name',
    'finished',
    { ports: [], container: exited, dependents: ['api'], observed: { exits: [exit(0, 60_000, null)] } },
  ],
  ['a marked job with a port', 'finished', { container: { ...exited, isJob: true } }],
  ['a server that the user stopped', 'stopped', { container: { ...exited, exitCode: 137, isStoppedByUser: true } }],
  ['a server that was stopped', 'stopped', { container: exited, observed: { exits: [exit(0, 2_000, true)] } }],
])('%s is healthy, and %s', ([, state, situation]) => {
  expect(judge(situation)).toMatchObject({ state, problems: [] });
});

test.for<[string, string, Situation]>([
  [
    'a slow crash loop',
    'failing',
    { open: [3000], container: { restarts: 2 }, observed: { exits: [exit(1, 40_000)] } },
  ],
  [
    'the start after a crash',
    'starting',
    { log: ['Starting'], container: { restarts: 1 }, observed: { exits: [exit(1, 30_000)] } },
  ],
  [
    'a needed server that exits with 0',
    'failing',
    { container: { ...exited, sign: 'server' }, observed: { exits: [exit(0, 300)] } },
  ],
  ['a server that exits with 0', 'failing', { container: exited, observed: { exits: [exit(0, 60_000)] } }],
  ['such an exit, once forgotten', 'failing', { container: exited, observed: { exits: [exit(0, 9e6, null)] } }],
  [
    'a server that keeps ending with 0',
    'failing',
    { open: [3000], uptimeMs: 5_000, container: { restarts: 4 }, observed: { exits: [exit(0, 15_000)] } },
  ],
  [
    'a needed service that the user stopped',
    'stopped',
    { container: { ...exited, exitCode: 143, isStoppedByUser: true }, dependents: ['api'] },
  ],
  [
    'the last service, which the user stopped',
    'stopped',
    { container: { ...exited, exitCode: 143, isStoppedByUser: true }, isStackIdle: true },
  ],
  [
    'a shell that is restarted for ever',
    'failing',
    { ports: [], container: { state: 'restarting', exitCode: 0 }, observed: { exits: [exit(0, 5)] } },
  ],
  [
    'a dependency that was stopped long ago',
    'stopped',
    {
      ports: [],
      container: { ...exited, sign: 'health-check' },
      dependents: ['api'],
      observed: { exits: [exit(0, 60_000, null)] },
    },
  ],
])('%s is a problem, and %s', ([, state, situation]) => {
  expect(judge(situation)).toMatchObject({ state, problems: ['containers.not-running'] });
});

test.for<[string, string]>([
  ['  VITE v7.0.0  ready in 300 ms', '--host 0.0.0.0'],
  ['Watching for file changes with StatReloader', 'runserver 0.0.0.0:3000'],
])('after %j, the fix names the option', ([line, option]) => {
  expect(judge({ loopback: [3000], log: [line] }).remarks[0]?.fix).toContain(option);
});

test.for<[string, string, number]>([
  ['go on', 'starting', 50_000],
  ['end with it', 'failing', 58_000],
])('with a closed port and logged requests that %s, a service is %s', ([, state, unservedSince]) => {
  const lines = Array.from({ length: 60 }, (_, id) => ({ at: id * 1_000, text: `GET /orders/${id} 200` }));
  const log = readLogSigns(lines, { startedAt: 0, now: 60_000, unservedSince, argv: [], redact: String });
  expect(judge({ uptimeMs: 60_000, observed: { log } }).state).toBe(state);
});

test('a closed port is a failure, even if the next of its rare requests is not yet due', () => {
  const now = 605_000;
  const lines = Array.from({ length: 61 }, (_, id) => ({ at: id * 10_000, text: `GET /orders/${id} 200` }));
  const log = readLogSigns(lines, { startedAt: 0, now, argv: [], redact: String });
  expect(judge({ uptimeMs: now, observed: { log } }).state).toBe('failing');
});

test('only a service that was seen to listen is said to listen no longer', () => {
  const log = ['GET /orders/1 200'];
  expect(judge({ log }).remarks[0]?.text).not.toContain('no longer');
  expect(judge({ log, observed: { closedMs: 3_000 } }).remarks[0]?.text).toContain('no longer');
});

test("Docker's resolver is no listener, and a port that is also open is not hidden", () => {
  const addresses = ['0B00007F:A1B2', '0100007F:0BB8', '00000000:0BB8', `${'0'.repeat(24)}01000000:1435`];
  const table = addresses.map((address, index) => `   ${index}: ${address} 00000000:0000 0A 0:0`).join('\n');
  expect(parseListeners(table)).toEqual({ open: [3000], loopback: [5173] });
});

test('the log gives the length of a crash loop that the engine has forgotten', () => {
  const details = { container: createContainer('web', null), argv: [], ports: [], lastExitAt: 40_000 } as never;
  const lines = [20_000, 40_000].flatMap((at) => crash.map((text) => ({ at, text })));
  expect(listExits(details, [], lines)).toMatchObject([{ code: null, ranMs: 20_000 }]);
});

test('a logged SIGTERM shows a stop only in a service without a published port', () => {
  const container = { ...createContainer('web', null), ...exited };
  const lines = [{ at: 0, text: 'system | sending SIGTERM to all processes' }];
  const read = (ports: object[]) => listExits({ container, argv: [], ports } as never, [], lines).at(-1)?.wasRequested;
  expect([read([]), read([{ port: 8000, hostPort: 8000 }])]).toEqual([true, null]);
});

const listening = (more: Partial<WatchedListeners>) => ({
  listeners: { open: [3000], loopback: [], confined: [], stalls: [], ...more },
});

test.for<[ConfinedPort['scope'], string, Situation, string, string | undefined]>([
  ['loopback', '::1', {}, 'failing', 'containers.not-serving'],
  ['other-network', '172.19.0.2', {}, 'failing', 'containers.not-serving'],
  ['other-network', '172.19.0.2', { ports: [], hasFailingDependent: true }, 'serving', undefined],
  ['ipv6', '::', {}, 'running', 'containers.port-unused'],
])('a listener with the scope %s at %s and %j is %s', ([scope, address, situation, state, code]) => {
  const judged = judge({ ...situation, observed: listening({ confined: [{ port: 3000, address, scope }] }) });
  const remarks = code === undefined ? [] : [{ code, text: expect.stringContaining(`only at ${address},`) }];
  expect(judged).toMatchObject({ state, remarks });
});

function judgeStall(changes: Partial<Stall>, situation: Situation = {}) {
  const stall: Stall = { port: 3000, count: 5, kind: 'unaccepted', hasAccepted: true, debugger: 'none', ...changes };
  return judge({ log: [ready], ...situation, observed: { ...listening({ stalls: [stall] }), ...situation.observed } });
}

const hung = 'failing containers.not-serving degraded';
const paused = 'running containers.not-answering ok';
const loading = 'starting containers.starting ok';
const booting = 'Booting worker with pid: 7';

test.for<[string, Partial<Stall>, Situation, string]>([
  ['of a server that has worked', {}, {}, hung],
  ['with a debugger attached', { debugger: 'attached' }, { cpuPercent: 100 }, paused],
  ['beside a client of another port', { debugger: 'possible' }, {}, paused],
  ['in a terminal', {}, { observed: { hasTerminal: true } }, paused],
  ['in a dev container', {}, { observed: { isIdle: true } }, paused],
  ['of a loop in a terminal', {}, { cpuPercent: 100, observed: { hasTerminal: true } }, hung],
  ['of a loop that only /proc shows', { isSpinning: true }, { observed: { hasTerminal: true } }, hung],
  ['of unread requests', { kind: 'unread' }, {}, paused],
  ['during the first start', { hasAccepted: false }, {}, loading],
  ['after a first start that has gone quiet', { hasAccepted: false }, { quietMs: 60_000, uptimeMs: 70_000 }, hung],
  ['during a build', {}, { log: [ready, 'Compiling /'] }, loading],
  ['long after a build', {}, { log: [ready, 'Compiling /'], quietMs: 60_000, uptimeMs: 70_000 }, hung],
  ['soon after the first boot', {}, { log: [booting], quietMs: 29_000 }, hung],
  ['during a later boot', {}, { log: [booting], quietMs: 6_000 }, loading],
  ['before the first health check', {}, { container: { health: 'starting' } }, 'starting containers.starting degraded'],
  ["at a debugger's own port", { port: 5678 }, {}, 'serving'],
])('a stalled queue %s', ([, stall, situation, expected]) => {
  const { state, remarks } = judgeStall(stall, situation);
  expect([state, ...remarks.flatMap(({ code, level }) => [code, level])].join(' ')).toBe(expected);
});

test('a stalled queue is reported with its length, and with the container to restart', () => {
  expect(judgeStall({}).remarks).toMatchObject([
    {
      text: 'does not answer on port 3000: 5 connections wait, and it is busy, hung or in a debugger',
      fix: expect.stringMatching(/docker restart \S*web\S*$/),
    },
  ]);
});

test('a service whose work keeps failing is failing, although its port is open', () => {
  expect(judge({ open: [3000] }).state).toBe('serving');
  expect(judge({ open: [3000], hasFailingWork: true }).state).toBe('failing');
});

test.for<[string, Situation]>([
  ['containers.starting', { log: ['Compiling...'] }],
  ['containers.not-serving', { open: [8080], log: ['listening on port 8080'] }],
  ['containers.not-serving', { log: [ready], observed: { closedMs: 20_000 } }],
  ['containers.port-unused', { open: [8080], log: [ready], observed: { hasUdpPort: true } }],
])("%s tells the container's port from the published one (%#)", ([code, situation]) => {
  const container = { ports: [{ hostIp: '127.0.0.1', hostPort: 3917, port: 3000 }] };
  expect(judge({ ...situation, container }).remarks).toMatchObject([
    { code, text: expect.stringContaining('its port 3000 (published as 3917)') },
  ]);
  expect(judge(situation).remarks[0]?.text).toContain('its published port 3000');
});

test.for([['listening for jobs'], ['celery@a1 ready.', 'ValueError: no'], ['Starting worker']])(
  'a service that listens on no port fails after 90 s, whatever it logs (%#)',
  (log) => {
    expect(judge({ log, uptimeMs: 89_000, quietMs: 89_000 }).state).toBe('starting');
    const { state, remarks } = judge({ log, uptimeMs: 91_000, quietMs: 91_000 });
    expect([state, remarks[0]?.fix]).toEqual(['failing', expect.stringContaining('remove its `ports`')]);
  },
);

test('a passing health check does not show that a closed port works', () => {
  const container = { health: 'healthy' };
  expect(judge({ container, uptimeMs: 2_000, quietMs: 2_000 }).state).toBe('starting');
});

/** Judges a start that has logged `lineAt(second)` in every second, and does not listen yet. */
function judgeLongStart(seconds: number, lineAt: (second: number) => string) {
  const stamp = (second: number) => new Date(second * 1_000).toISOString();
  const lines = Array.from({ length: seconds }, (_, at) => ({ at: at * 1_000, text: `${lineAt(at)} [${stamp(at)}]` }));
  const uptimeMs = seconds * 1_000;
  const log = readLogSigns(lines.slice(-150), { startedAt: 0, now: uptimeMs, argv: [], redact: String });
  return { state: judge({ uptimeMs, observed: { log } }).state, hasProgress: (log.progressMs ?? uptimeMs) < 60_000 };
}

const wordOf = (number: number): string => [...String(number)].map((digit) => 'abcdefghij'[Number(digit)]).join('');

test.for<[string, (second: number) => string, string]>([
  ['numbered migrations', (at) => `Applying migration ${at}`, 'starting'],
  ['named steps', (at) => `Running upgrade ${wordOf(at)}`, 'starting'],
  ['indented steps', (at) => `  Applying shop.${at}_auto... OK`, 'starting'],
  ['a count', (at) => `copied ${at} of 900`, 'starting'],
  [
    'a wait for the database, and then migrations',
    (at) => (at < 100 ? 'waiting for db' : `migration ${at}`),
    'starting',
  ],
  ['one error among migrations', (at) => (at === 150 ? 'Error: it exists, skipped' : `migration ${at}`), 'starting'],
  ['the same step', () => 'Applying migration 1', 'failing'],
  ['a ticker', (at) => `tick ${at}`, 'failing'],
  ['an error loop', (at) => `Error: attempt ${at} failed`, 'failing'],
  ['a wait that never ends', (at) => `waiting for db (${at}/500)`, 'failing'],
  ['an error in every round', (at) => (at % 20 === 5 ? 'Error: no such table' : `Starting attempt ${at}`), 'failing'],
  ["a worker's jobs", (at) => (at === 60 ? 'Starting worker' : `sent mail to ${wordOf(at)}`), 'failing'],
])('a service that does not listen after 200 s of %s', ([, lineAt, state]) => {
  expect(judgeLongStart(200, lineAt)).toEqual({ state, hasProgress: state === 'starting' });
});

test('the verdict gives up on a start after 10 minutes, although its log shows progress', () => {
  expect(judgeLongStart(601, (at) => `Applying migration ${at}`)).toEqual({ state: 'failing', hasProgress: true });
});

test.for<[number[], string]>([
  [[15, 9], 'stopped'],
  [[9], 'failing'],
  [[], 'failing'],
])('after the signals %j, a service that has exited with 137 is %s', ([signals, state]) => {
  const container = { ...createContainer('web', null), ...exited, exitCode: 137 };
  const events = [...signals.map((signal) => ({ type: 'signalled', signal })), { type: 'exited', exitCode: 137 }].map(
    (event) => ({ ...event, containerId: container.id, at: 0 }),
  );
  const exits = listExits({ container, argv: [], ports: [] } as never, events as never, []);
  expect(judge({ container, observed: { exits } })).toMatchObject({ state, problems: ['containers.not-running'] });
});
