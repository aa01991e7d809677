import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import type { EventInput } from '../../../source/base/events.ts';
import type { PastEventsAndReports } from '../../../source/commands/events/events-backlog.ts';
import { followEvents, formatTimelineLines, printPastEvents } from '../../../source/commands/events/events-print.ts';
import { createTextEventFormat, jsonEventFormat } from '../../../source/commands/events/events-text.ts';
import { openPipeWriter } from '../../../source/commands/logs/logs-output.ts';
import type { DiscoveredStack } from '../../../source/model/access.ts';
import type { Incident } from '../../../source/model/incident.ts';
import { createMonitor } from '../../../source/monitor/monitor.ts';
import { eventOf } from '../../helpers/events.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';

const eventInput = (at: number, text: string, rest: Partial<EventInput> = {}): EventInput => ({
  at,
  source: 'docker',
  subject: text.split(' ')[0] ?? null,
  level: 'warning',
  code: `container.${text.split(' ')[1]}`,
  text,
  ...rest,
});

/** A monitor of two containers that belong to no known system. */
function createTestMonitor() {
  const engine = fakeEngine(['web1', 'web2'].map((name) => details(name)));
  const monitor = createMonitor({
    connect: engine.connect,
    discover: async (_, found): Promise<DiscoveredStack> => {
      const containers = found.map(({ container }) => ({ ...container, role: null }));
      return { topology: { stack: 'paws', profile: null, containers, members: [] }, access: [] };
    },
    openProbe: () => {
      throw new Error('no member should be probed');
    },
    intervalMs: 100,
    timeoutMs: 90,
    now: Date.now,
  });
  onTestFinished(() => monitor.stop());
  return { engine, monitor };
}

function run(readBacklog: (until: number) => Promise<PastEventsAndReports>, stdout = new PassThrough()) {
  const { engine, monitor } = createTestMonitor();
  const interrupted = new AbortController();
  const output = openPipeWriter(stdout);
  const errors: unknown[] = [];
  let text = '';
  stdout.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
  });
  const done = followEvents({
    monitor,
    loadPastEvents: (_, until) => readBacklog(until),
    format: jsonEventFormat,
    output,
    signal: AbortSignal.any([interrupted.signal, output.closed]),
    onError: (error) => errors.push(error),
  });
  const lines = () =>
    text
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  return { engine, monitor, interrupted, stdout, errors, done, lines, text: () => text };
}

const pause = (engine: ReturnType<typeof fakeEngine>, name: string, at: number): void => {
  engine.put(details(name, 'paused'));
  engine.emit({ containerId: name, type: 'paused', at });
};

test('past events come first and are marked, then live events, each once and on its own line', async () => {
  const { engine, done, lines, interrupted, text } = run(async (until) => ({
    events: [eventInput(until - 60_000, 'web2 killed (exit 137)'), eventInput(until - 1_000, 'web2 started')],
    reports: [],
  }));
  await expect.poll(() => lines()).toHaveLength(3);
  const at = Date.now();
  pause(engine, 'web1', at);
  await expect.poll(() => lines().map((line) => line.text)).toContain('web1 paused');
  const summaries = lines().map(({ code, subject, past, id }) => [code, subject, past, id]);
  expect(summaries.slice(0, 4)).toEqual([
    ['container.killed', 'web2', true, -2],
    ['container.started', 'web2', true, -1],
    ['monitor.started', null, undefined, 1],
    ['container.paused', 'web1', undefined, 2],
  ]);
  expect(lines().find((line) => line.text === 'web1 paused')).toMatchObject({
    schema: 1,
    at: new Date(at).toISOString(),
    seenAt: expect.stringMatching(/^\d{4}-.*Z$/),
    source: 'docker',
    by: null,
    code: 'container.paused',
    subject: 'web1',
    level: 'warning',
  });
  expect(text().endsWith('\n')).toBe(true);
  const interruptedAt = performance.now();
  interrupted.abort();
  await done;
  expectWithinMs(performance.now() - interruptedAt, 500);
});

test('an event that happens while the past is loading is printed once, whether or not the past includes it', async () => {
  const read = Promise.withResolvers<void>();
  const requested = Promise.withResolvers<number>();
  const { engine, monitor, done, lines, interrupted } = run(async (until) => {
    requested.resolve(until);
    await read.promise;
    return { events: [eventInput(until - 2, 'web1 paused'), eventInput(until - 5_000, 'web2 started')], reports: [] };
  });
  const until = await requested.promise;
  pause(engine, 'web1', until - 2);
  pause(engine, 'web2', until + 50);
  const timeline = () => monitor.store.get()?.events.map(({ text }) => text);
  await expect.poll(() => timeline()).toEqual(expect.arrayContaining(['web1 paused', 'web2 paused']));
  expect(lines()).toEqual([]);
  read.resolve();
  const texts = () => lines().map(({ text, past }) => `${past === true ? 'past ' : ''}${text}`);
  await expect.poll(() => texts()).toContain('web2 paused');
  expect(texts()[0]).toBe('past web2 started');
  for (const text of ['web1 paused', 'web2 paused']) expect(texts().filter((line) => line === text)).toHaveLength(1);
  expect(texts()).not.toContain('past web1 paused');
  interrupted.abort();
  await done;
});

test('a failure to load past events is reported, and live events are still printed', async () => {
  const failure = new Error('busy');
  const { engine, done, lines, interrupted, errors } = run(() => Promise.reject(failure));
  await expect.poll(() => lines()).toHaveLength(1);
  expect(errors).toEqual([failure]);
  pause(engine, 'web1', Date.now());
  await expect.poll(() => lines().map((line) => line.text)).toContain('web1 paused');
  interrupted.abort();
  await done;
});

test('Ctrl+C ends the command while past events are loading and while the engine is unreachable', async () => {
  const reading = run(() => new Promise(() => {}));
  await expect.poll(() => reading.monitor.store.get()?.events).toHaveLength(1);
  reading.interrupted.abort();
  await reading.done;
  const lost = run(async () => ({ events: [], reports: [] }));
  lost.engine.lose();
  lost.interrupted.abort();
  await lost.done;
  expect(lost.text()).toBe('');
});

test('the command ends when the reader closes the pipe', async () => {
  const { engine, done, lines, stdout } = run(async () => ({ events: [], reports: [] }));
  await expect.poll(() => lines()).toHaveLength(1);
  stdout.destroy(Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }));
  pause(engine, 'web1', Date.now());
  await done;
});

test('without --follow only past events are printed', async () => {
  const { monitor } = createTestMonitor();
  const stdout = new PassThrough();
  const past = [
    eventInput(Date.now() - 1_000, 'web2 started'),
    eventInput(Date.now() - 5_000, 'web2 killed (exit 137)'),
  ];
  const lines = await printPastEvents({
    monitor,
    loadPastEvents: async () => ({ events: past, reports: [] }),
    format: createTextEventFormat({ color: false }, Date.now()),
    output: openPipeWriter(stdout),
  });
  expect(lines).toBe(2);
  expect(String(stdout.read())).toMatch(/^\S+ ▲ docker {3}web2 killed \(exit 137\)\n\S+ ▲ docker {3}web2 started\n$/);
});

test('without --follow the command does not wait for the reader to consume all output', async () => {
  const { monitor } = createTestMonitor();
  const stdout = new PassThrough({ highWaterMark: 10 });
  const past = [eventInput(Date.now() - 1_000, 'web2 started')];
  const lines = await printPastEvents({
    monitor,
    loadPastEvents: async () => ({ events: past, reports: [] }),
    format: jsonEventFormat,
    output: openPipeWriter(stdout),
  });
  expect(lines).toBe(1);
  expect(stdout.writableNeedDrain).toBe(true);
});

const incident = (from: number, to: number | null): Incident => ({
  id: -2,
  system: 'patroni',
  from,
  to,
  cause: { text: 'patroni1 killed', by: 'drill patroni-leader-kill' },
  affected: ['patroni1'],
  phases: { detectedMs: 19_000, electedMs: 20_000, writableMs: 20_600, redundantMs: to === null ? null : to - from },
  outageMs: 20_600,
  outageSince: null,
  open: to === null ? ['patroni'] : [],
  events: [-2, -1],
});
const noon = new Date(2026, 10, 23, 12).getTime();

test('an incident is printed after the events up to its end, and a date line marks a different day', () => {
  const events = [
    eventOf({ id: -3, at: noon, text: 'patroni1 killed (exit 137)', level: 'bad', by: 'drill patroni-leader-kill' }),
    eventOf({ id: -2, at: noon + 31_000, text: 'patroni1 healthy', level: 'good' }),
    eventOf({ id: -1, at: noon + 31_002.5, source: 'paws-top', text: 'all healthy' }),
  ];
  const lines = formatTimelineLines(
    events,
    [incident(noon, noon + 31_001)],
    createTextEventFormat({ color: false }, noon + 86_400_000),
  );
  expect(lines.join('').split('\n')).toEqual([
    '2026-11-23',
    '12:00:00.000 ✖ docker   patroni1 killed (exit 137) · drill patroni-leader-kill',
    '12:00:31.000 ● docker   patroni1 healthy',
    expect.stringMatching(/^12:00:31\.001 ■ incident patroni1 killed by drill patroni-leader-kill → 20\.6 s .*31 s$/),
    '12:00:31.002 · paws-top all healthy',
    '',
  ]);
});

test('the member that reported an event is shown with "via", not as its cause', () => {
  const reported = { at: noon, source: 'etcd', by: 'etcd2', subject: 'patroni1' } as const;
  const text = createTextEventFormat({ color: false }, noon);
  const gone = eventOf({ ...reported, text: 'patroni1 lost the leader key' });
  expect(text.event(gone)).toMatch(/patroni1 lost the leader key · via etcd2\n$/);
  expect(text.event(eventOf({ ...reported, text: 'etcd2 is raft leader' }))).toMatch(/ etcd2 is raft leader\n$/);
});

test('an incident is printed as text once it closes, and as JSON when it opens and when it closes', () => {
  const text = createTextEventFormat({ color: false, ascii: true }, noon);
  expect(text.incident(incident(noon, null))).toBe('');
  expect(text.incident(incident(noon, noon + 31_000))).toMatch(/^12:00:31\.000 # incident .* > /);
  const open = JSON.parse(jsonEventFormat.incident(incident(noon, null)));
  expect(open).toMatchObject({
    schema: 1,
    incident: { system: 'patroni', to: null, from: new Date(noon).toISOString() },
  });
  const closed = JSON.parse(jsonEventFormat.incident(incident(noon, noon + 31_000)));
  expect(closed.incident).toMatchObject({
    to: new Date(noon + 31_000).toISOString(),
    outageMs: 20_600,
    affected: ['patroni1'],
  });
});
