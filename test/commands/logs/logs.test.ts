import { readdirSync } from 'node:fs';
import { PassThrough, Readable, Writable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError, toProblem } from '../../../source/base/errors.ts';
import { logsCommand } from '../../../source/commands/logs/logs.ts';
import { archiveLogs } from '../../../source/commands/logs/logs-archive.ts';
import type { LogRange, Platform } from '../../../source/platform/platform.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import { defaultFlagsOf, type Flags } from '../../helpers/flags.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';
import { buildLogFrame } from '../../logs/frame.ts';

/** `[ms after the hour, text, stream]` */
type FakeLogLine = readonly [number, string, ('out' | 'err')?];

const hour = Date.UTC(2026, 10, 23, 21);
const bytes = ([ms, text, kind = 'out']: FakeLogLine): Buffer =>
  buildLogFrame(kind, Buffer.from(`${new Date(hour + ms).toISOString().slice(0, -1)}456789Z ${text}\n`));
/** The line's time in epoch ms, including the sub-millisecond part of its timestamp. */
const timeOf = ([ms]: FakeLogLine): number => hour + ms + 0.456789;
const secondsOf = (moment: string | undefined) => (moment === undefined ? null : Number(moment) * 1_000);

/** A fake engine that stores logs and streams new lines to followers. */
function engineWith(services: Readonly<Record<string, readonly FakeLogLine[]>>, refused: readonly string[] = []) {
  const stored = new Map(Object.entries(services).map(([service, lines]) => [service, [...lines]]));
  const open: { id: string; stream: PassThrough }[] = [];
  const requests: (LogRange & { readonly id: string })[] = [];
  const logsOf: Platform['logs'] = async (id, range, signal) => {
    requests.push({ ...range, id });
    if (refused.includes(id)) throw new StackError('rejected', 'unsupported log driver');
    const [since, until] = [secondsOf(range.since), secondsOf(range.until)];
    const lines = (stored.get(id) ?? []).slice(range.tail === undefined ? 0 : -range.tail || Number.POSITIVE_INFINITY);
    const wanted = lines.filter(
      (line) => (since === null || timeOf(line) >= since) && (until === null || timeOf(line) <= until),
    );
    if (!range.follow) return { stream: Readable.from(wanted.map(bytes)), framed: true, timestampsEachPart: false };
    const stream = new PassThrough();
    for (const line of wanted) stream.write(bytes(line));
    open.push({ id, stream });
    signal.addEventListener('abort', () => stream.destroy());
    return { stream, framed: true, timestampsEachPart: false };
  };
  const engine = fakeEngine(
    Object.keys(services).map((service) => details(service)),
    undefined,
    logsOf,
  );
  return {
    connect: engine.connect,
    calls: engine.calls,
    requests,
    /** Appends a line to a service's log and sends it to its followers. */
    append(service: string, line: FakeLogLine) {
      stored.get(service)?.push(line);
      for (const { id, stream } of open) if (id === service && !stream.destroyed) stream.write(bytes(line));
    },
    /** Adds a container that is already running when its creation is reported, as on a busy machine. */
    add(service: string) {
      stored.set(service, []);
      engine.put(details(service));
      engine.emit({ containerId: service, type: 'created' });
    },
    following: () => open.filter(({ stream }) => !stream.destroyed).length,
  };
}

function run(
  connect: () => Promise<Platform>,
  flags: Partial<Flags<'logs'>> = {},
  services: readonly string[] = [],
  isTTY = false,
) {
  const stdout = Object.assign(new PassThrough(), { isTTY });
  const interrupted = new AbortController();
  const text = { out: '', notices: [] as string[] };
  stdout.setEncoding('utf8').on('data', (chunk: string) => {
    text.out += chunk;
  });
  const code = logsCommand({
    flags: { ...defaultFlagsOf('logs'), project: 'paws', follow: false, ...flags },
    services,
    connect,
    stdout,
    color: false,
    print: (line) => text.notices.push(line),
    interrupted: interrupted.signal,
  });
  return { code, text, interrupted, stdout };
}

const two = {
  redis1: [
    [1_000, '1:M 23 Nov 2026 21:00:01.000 # slow'],
    [3_000, '1:M 23 Nov 2026 21:00:03.000 * fine'],
  ],
  web: [
    [2_000, 'ERROR: it failed', 'err'],
    [2_001, '    at line 3', 'err'],
    [4_000, 'INFO: still running'],
  ],
} as const satisfies Record<string, FakeLogLine[]>;

test('the lines of all services are sorted by time and prefixed with the service name', async () => {
  const { code, text } = run(engineWith(two).connect);
  expect(await code).toBe(0);
  expect(text.out).toBe(
    [
      'redis1 | 1:M 23 Nov 2026 21:00:01.000 # slow',
      'web    | ERROR: it failed',
      'web    |     at line 3',
      'redis1 | 1:M 23 Nov 2026 21:00:03.000 * fine',
      'web    | INFO: still running',
      '',
    ].join('\n'),
  );
});

test('without following, the containers are listed only once', async () => {
  const { connect, calls } = engineWith(two);
  expect(await run(connect).code).toBe(0);
  expect(calls).toEqual({ connect: 1, list: 1, inspect: 0 });
});

test('--level keeps multi-line entries together and treats a line without a level as info', async () => {
  const { code, text } = run(engineWith(two).connect, { level: 'warning', timestamps: true });
  expect(await code).toBe(0);
  expect(text.out).toBe(
    [
      'redis1 | 2026-11-23T21:00:01.000456789Z 1:M 23 Nov 2026 21:00:01.000 # slow',
      'web    | 2026-11-23T21:00:02.000456789Z ERROR: it failed',
      'web    | 2026-11-23T21:00:02.001456789Z     at line 3',
      '',
    ].join('\n'),
  );
});

test('--context adds the lines of the same service around each match', async () => {
  const { code, text } = run(engineWith(two).connect, { grep: 'AT LINE', context: 1 });
  expect(await code).toBe(0);
  expect(text.out.split('\n')).toEqual(['']); // a capital letter makes the search case-sensitive
  const lower = run(engineWith(two).connect, { grep: 'at line', context: 1 });
  expect(await lower.code).toBe(0);
  expect(lower.text.out).toBe('web    | ERROR: it failed\nweb    |     at line 3\nweb    | INFO: still running\n');
});

test('--exclude hides lines, also from the context of a match', async () => {
  const { code, text } = run(engineWith(two).connect, { grep: 'at line', exclude: '^info', context: 1 });
  expect(await code).toBe(0);
  expect(text.out).toBe('web    | ERROR: it failed\nweb    |     at line 3\n');
});

test('--json prints one object per line, with the parsed message and fields', async () => {
  const { code, text } = run(engineWith({ web: [[5, '{"level":"warn","msg":"slow","ms":12}', 'err']] }).connect, {
    json: true,
  });
  expect(await code).toBe(0);
  expect(JSON.parse(text.out)).toEqual({
    at: '2026-11-23T21:00:00.005456789Z',
    service: 'web',
    container: 'paws-web-1',
    stream: 'stderr',
    level: 'warning',
    text: '{"level":"warn","msg":"slow","ms":12}',
    message: 'slow',
    fields: { ms: 12 },
  });
});

test('only the named services are printed, and an unknown one is rejected with the valid names', async () => {
  const { code, text } = run(engineWith(two).connect, { tail: 1 }, ['web']);
  expect(await code).toBe(0);
  expect(text.out).toBe('web | INFO: still running\n');
  await expect(run(engineWith(two).connect, {}, ['weeb']).code).rejects.toMatchObject({
    code: 'usage.unknown-service',
    message: expect.stringMatching(/"weeb".*redis1, web$/),
  });
});

test('lines go into a pipe unchanged, and --no-color strips their escape sequences', async () => {
  const services = { web: [[1, '\x1b[31mred\x1b[0m \x07 bell']] } as const satisfies Record<string, FakeLogLine[]>;
  const kept = run(engineWith(services).connect); // no colours are added, as for any pipe
  await kept.code;
  expect(kept.text.out).toBe('web | \x1b[31mred\x1b[0m \x07 bell\n');
  const stripped = run(engineWith(services).connect, { color: false });
  await stripped.code;
  expect(stripped.text.out).toBe('web | red \x07 bell\n');
});

test('past lines are followed by live lines without gaps or duplicates, until interrupted', async () => {
  const began = Date.now() - hour;
  const past = Array.from({ length: 300 }, (_, index): FakeLogLine => [began - 6_000 + 20 * index, `${index}`]);
  const engine = engineWith({ web: past });
  const { code, text, interrupted } = run(engine.connect, { follow: true });
  await expect.poll(() => engine.following()).toBe(1);
  for (let number = 300; number < 320; number++) engine.append('web', [Date.now() - hour, `${number}`]);
  const all = Array.from({ length: 320 }, (_, index) => `web | ${index}\n`).join('');
  await expect.poll(() => text.out).toBe(all);
  interrupted.abort();
  expect(await code).toBe(130);
  expect(text.out).toBe(all);
});

test('a container that appears after the past lines were printed does not hold back any line', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const engine = engineWith({ first: [] });
  const { text, interrupted, code } = run(engine.connect, { follow: true });
  await expect.poll(engine.following).toBe(1);
  vi.advanceTimersByTime(5_000);
  await expect.poll(() => vi.getTimerCount()).toBe(0);
  engine.add('second');
  await expect.poll(engine.following).toBe(2);
  for (const service of ['first', 'second']) engine.append(service, [Date.now() - hour, `live in ${service}`]);
  await expect.poll(() => text.out).toMatch(/live in first.*live in second/s);
  interrupted.abort();
  await code;
});

test('an unreadable log does not block the others, which are printed in full before the command fails', async () => {
  const lines = Array.from({ length: 20_000 }, (_, index): FakeLogLine => [index, `${index}`]);
  const { code, text } = run(engineWith({ mute: [], web: lines }, ['mute']).connect);
  await expect(code).rejects.toMatchObject({ code: 'rejected.logs-incomplete' });
  expect(text.out).toBe(lines.map(([, line]) => `web  | ${line}\n`).join(''));
  expect(text.notices).toEqual([expect.stringMatching(/mute: unsupported log driver$/)]);
});

test('an unreadable log is reported once while the others are followed', async () => {
  const engine = engineWith({ mute: [], web: [[1, 'past']] }, ['mute']);
  const { code, text, interrupted } = run(engine.connect, { follow: true });
  await expect.poll(() => engine.following()).toBe(1);
  const began = performance.now();
  engine.append('web', [Date.now() - hour, 'new']);
  await expect.poll(() => text.out).toBe('web  | past\nweb  | new\n');
  expectWithinMs(performance.now() - began, 2_500); // shorter than the wait for a silent source
  interrupted.abort();
  expect(await code).toBe(130);
  expect(text.notices).toEqual([expect.stringMatching(/mute: unsupported log driver$/)]);
});

test('a full disk on the output is reported as an error', async () => {
  const engine = engineWith(two);
  const full = new Writable({
    write(_chunk, _encoding, callback) {
      callback(Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' }));
    },
  });
  const code = logsCommand({
    flags: { ...defaultFlagsOf('logs'), project: 'paws', follow: false },
    services: [],
    connect: engine.connect,
    stdout: full,
    color: false,
    print: () => {},
    interrupted: new AbortController().signal,
  });
  await expect(code).rejects.toMatchObject({ code: 'precondition.cannot-write', cause: { code: 'ENOSPC' } });
});

test('a service whose past lines arrive late is awaited before newer lines of others are printed', async () => {
  const began = Date.now() - hour;
  const past: Record<string, { line: FakeLogLine; afterMs: number }> = {
    busy: { line: [began - 1_000, 'newer'], afterMs: 0 },
    slow: { line: [began - 2_000, 'older'], afterMs: 400 },
  };
  const late: Platform['logs'] = async (id, _range, signal) => {
    const stream = new PassThrough();
    const { line, afterMs } = past[id] ?? expect.fail(id);
    setTimeout(() => stream.write(bytes(line)), afterMs);
    signal.addEventListener('abort', () => stream.destroy());
    return { stream, framed: true, timestampsEachPart: false };
  };
  const engine = fakeEngine([details('busy'), details('slow')], undefined, late);
  const { code, text, interrupted } = run(engine.connect, { follow: true, tail: 10 });
  await expect.poll(() => text.out.split('\n')).toHaveLength(3);
  expect(text.out).toBe('slow | older\nbusy | newer\n');
  interrupted.abort();
  expect(await code).toBe(130);
});

test('the command exits 0 when the reader closes the pipe', async () => {
  const engine = engineWith(two);
  const { code, stdout } = run(engine.connect, { follow: true });
  await expect.poll(() => engine.following()).toBe(2);
  stdout.destroy();
  expect(await code).toBe(0);
});

test('a stalled reader applies backpressure instead of filling memory, and Ctrl+C still works', async () => {
  let sent = 0;
  const chunk = () => Buffer.concat(Array.from({ length: 200 }, (_, index) => bytes([sent + index, 'x'.repeat(200)])));
  const flood: Platform['logs'] = async () => ({
    stream: Readable.from(
      (function* () {
        for (; sent < 500_000; sent += 200) yield chunk();
      })(),
    ),
    framed: true,
    timestampsEachPart: false,
  });
  const engine = fakeEngine([details('web')], undefined, flood);
  const interrupted = new AbortController();
  const stuck = new Writable({ write: () => {} });
  const code = logsCommand({
    flags: { ...defaultFlagsOf('logs'), project: 'paws', follow: false },
    services: [],
    connect: engine.connect,
    stdout: stuck,
    color: false,
    print: () => {},
    interrupted: interrupted.signal,
  });
  let before = -1;
  await vi.waitFor(
    () => {
      const still = sent === before && sent > 0;
      before = sent;
      expect(still).toBe(true);
    },
    { interval: 200, timeout: 10_000 },
  );
  expect(sent).toBeLessThan(100_000);
  interrupted.abort();
  expect(await code).toBe(130);
});

test('a regular expression with catastrophic backtracking ends the command with a timeout error', async () => {
  const { code } = run(engineWith({ web: [[1, `${'a'.repeat(60)}!`]] }).connect, { grep: '(a+)+$' });
  await expect(code).rejects.toMatchObject({ code: 'timeout.slow-regex', message: expect.stringContaining('(a+)+$') });
});

test('an archive resumes where it ended and reads back the same as the engine’s logs', async () => {
  const dir = createTestFolder();
  const services = { redis1: [...two.redis1] as FakeLogLine[], web: [...two.web] as FakeLogLine[] };
  const notices: string[] = [];
  const archive = async () =>
    archiveLogs({
      flags: { ...defaultFlagsOf('logs'), project: 'paws', follow: false, archive: dir },
      services: [],
      connect: engineWith(services).connect,
      stdout: new PassThrough(),
      color: false,
      print: (line) => notices.push(line),
      interrupted: new AbortController().signal,
    });
  expect(await archive()).toBe(0);
  expect(notices).toEqual([expect.stringMatching(`\\(2\\) .*${dir} .*\\b1 GiB\\)$`)]);
  // Add a line with the same timestamp as the last one, and one that arrived out of sequence.
  services.web.push([4_000, 'INFO: at the same moment'], [3_999, 'INFO: late', 'err'], [9_000, 'INFO: later']);
  expect(await archive()).toBe(0);
  expect(await archive()).toBe(0);
  const flags: Partial<Flags<'logs'>> = { timestamps: true };
  const [engine, archived] = [run(engineWith(services).connect, flags), run(expect.fail, { ...flags, from: dir })];
  expect([await engine.code, await archived.code]).toEqual([0, 0]);
  expect(archived.text.out.split('\n')).toHaveLength(9);
  expect(archived.text.out).toBe(engine.text.out);
  expect(archived.text.notices).toEqual([]);
});

test('a resumed archive requests each service’s logs only from that service’s last archived line', async () => {
  const dir = createTestFolder();
  const engine = engineWith({
    quiet: [[0, 'once']],
    busy: [
      [0, 'first'],
      [60_000, 'last'],
    ],
  });
  const archive = () =>
    archiveLogs({
      flags: { ...defaultFlagsOf('logs'), project: 'paws', follow: false, archive: dir },
      services: [],
      connect: engine.connect,
      stdout: new PassThrough(),
      color: false,
      print: () => {},
      interrupted: new AbortController().signal,
    });
  expect(await archive()).toBe(0);
  engine.requests.length = 0;
  expect(await archive()).toBe(0);
  const since = Object.fromEntries(engine.requests.map(({ id, since }) => [id, Number(since) - hour / 1_000]));
  expect(since).toEqual({ quiet: -1, busy: 59 });
});

test('a directory without an archive is reported as an error', async () => {
  const dir = createTestFolder();
  await expect(run(expect.fail, { from: dir }, ['web']).code).rejects.toMatchObject({
    code: 'precondition.empty-archive',
    message: expect.stringContaining(dir),
  });
});

test.each(['/dev/null/archive', import.meta.filename])(
  'the unwritable archive path %s is reported as an error',
  async (dir) => {
    const code = archiveLogs({
      flags: { ...defaultFlagsOf('logs'), project: 'paws', follow: false, archive: dir },
      services: [],
      connect: engineWith(two).connect,
      stdout: new PassThrough(),
      color: false,
      print: () => {},
      interrupted: new AbortController().signal,
    });
    await expect(code).rejects.toMatchObject({
      code: 'precondition.cannot-write',
      message: expect.stringContaining(dir),
    });
  },
);

test('a multi-file archive resumes without duplicates, even if all lines fall within one second', async () => {
  const dir = createTestFolder();
  const lines = Array.from(
    { length: 6_000 },
    (_, index): FakeLogLine => [Math.floor(index / 10), `${index} ${'x'.repeat(500)}`],
  );
  for (const flags of [{ archiveSize: 2 ** 20 }, {}]) {
    const code = archiveLogs({
      flags: { ...defaultFlagsOf('logs'), project: 'paws', follow: false, archive: dir, ...flags },
      services: ['web'],
      connect: engineWith({ web: lines }).connect,
      stdout: new PassThrough(),
      color: false,
      print: () => {},
      interrupted: new AbortController().signal,
    });
    expect(await code).toBe(0);
  }
  expect(readdirSync(dir).filter((name) => name.endsWith('.gz')).length).toBeGreaterThan(4);
  const archived = run(expect.fail, { from: dir });
  expect(await archived.code).toBe(0);
  expect(archived.text.out).toBe(lines.map(([, text]) => `web | ${text}\n`).join(''));
});

test.each([
  ['api', ''],
  ['api-2', ''],
  ['api', '@east'],
  ['api@east', '@east'],
  ['api-2', '@east'],
  ['api-2@east', '@east'],
])('asking for %s gives the error of its container that cannot be inspected (host "%s")', async (name, host) => {
  const replica = (number: number) => {
    const base = details(`api-${number}`);
    return { ...base, container: { ...base.container, service: 'api', name: `paws-api-${number}${host}` } };
  };
  const error = new StackError('timeout', 'no answer');
  const listed = [replica(1), { ...replica(2), failure: toProblem(error) }];
  const platform = {
    ...(await engineWith({}).connect()),
    listAll: async () => listed,
    inspect: () => Promise.reject(error),
  };
  await expect(run(async () => platform, {}, [name]).code).rejects.toMatchObject({
    code: 'precondition.container-not-inspected',
  });
});

test('a replica is read by its name, although the other replica cannot be inspected', async () => {
  const replica = (number: number) => {
    const base = details(`api-${number}`);
    return { ...base, container: { ...base.container, service: 'api', name: `paws-api-${number}` } };
  };
  const error = new StackError('timeout', 'no answer');
  const platform = {
    ...(await engineWith({ 'api-1': [[1_000, 'ready']] }).connect()),
    listAll: async () => [replica(1), { ...replica(2), failure: toProblem(error) }],
    inspect: () => Promise.reject(error),
  };
  const { code, text } = run(async () => platform, {}, ['api-1']);
  expect(await code).toBe(0);
  expect(text.out).toBe('api-1 | ready\n');
});

const failedOrder = JSON.stringify({
  level: 50,
  user: 42,
  err: { message: 'no items', stack: 'Error: no items\n    at total (/srv/a.js:2:7)' },
  msg: 'order failed',
}).replace('{', '{"lease":7587883012345678901,');
const orders = {
  api: [
    [1_000, failedOrder],
    [2_000, '{"level":30,"user":7,"msg":"done"}'],
    [3_000, 'charge failed TypeError: boom', 'err'],
    [3_000, 'GET /orders 500'],
    [3_000, '    at charge (/srv/b.js:1:2)', 'err'],
  ],
} as const satisfies Record<string, FakeLogLine[]>;
const trace = 'api | charge failed TypeError: boom\napi |     at charge (/srv/b.js:1:2)\n';

test.for([
  [{ grep: 'user=42' }, `api | ${failedOrder}\n`],
  [{ grep: 'err.message=no items' }, `api | ${failedOrder}\n`],
  [{ grep: '"user":42' }, `api | ${failedOrder}\n`],
  [{ grep: 'b\\.js' }, trace],
  [{ level: 'error', exclude: 'at total' }, trace],
  [{ grep: 'boom', exclude: 'charge failed' }, ''],
  [{ grep: 'boom', exclude: '/srv/' }, 'api | charge failed TypeError: boom\n'],
] as const)('%j selects whole entries, and a pipe gets their lines as they are', async ([flags, expected]) => {
  const { code, text } = run(engineWith(orders).connect, flags);
  expect(await code).toBe(0);
  expect(text.out).toBe(expected);
});

test('only FIELD=VALUE finds a field that was not logged as one', async () => {
  const engine = engineWith({ cache: [[5, '1:M 23 Nov 2026 21:00:00.005 * Ready to accept connections']] });
  const runs = ['master', 'role=master'].map((grep) => run(engine.connect, { grep }));
  await Promise.all(runs.map(({ code }) => code));
  expect(runs.map(({ text }) => text.out.includes('Ready'))).toEqual([false, true]);
});

test('a terminal gets the row of the screen, and the trace below it', async () => {
  const { code, text } = run(engineWith(orders).connect, { grep: 'user=42' }, [], true);
  expect(await code).toBe(0);
  expect(text.out.split('\n').map((line) => line.slice('21:00:01.000 '.length))).toEqual([
    'api | E order failed: no items  lease=7587883012345678901 user=42',
    'api |   Error: no items',
    'api |       at total (/srv/a.js:2:7)',
    '',
  ]);
});

test('--json keeps nested fields and large numbers, and says which lines continue an entry', async () => {
  const deep = `{"msg":"deep","a":${'['.repeat(1_000)}${']'.repeat(1_000)},"b":NaN}`;
  const { code, text } = run(engineWith({ api: [...orders.api, [4_000, deep]] }).connect, { json: true });
  expect(await code).toBe(0);
  expect(text.out).toContain('"lease":7587883012345678901');
  expect(
    text.out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toMatchObject([
    { message: 'order failed', error: 'no items', fields: { user: 42, err: { message: 'no items' } } },
    { message: 'done' },
    { level: 'error', body: ['    at charge (/srv/b.js:1:2)'] },
    { level: 'error', continues: true },
    { message: 'GET /orders 500' },
    { fields: { a: expect.stringMatching(/^\[+\]+$/), b: 'NaN' } },
  ]);
});
