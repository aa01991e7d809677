import { expect, test } from 'vitest';
import { type EventHistorySources, reconstructPastEvents } from '../../../source/commands/events/events-history.ts';
import { incidentsFromDrills } from '../../../source/commands/events/events-incidents.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import type { ContainerEvent, ContainerEventType } from '../../../source/platform/container.ts';
import type { JournalEntry } from '../../../source/systems/contract/drills/types.ts';
import { patroniLeaderKill } from '../../helpers/drill-reports.ts';
import { eventOf } from '../../helpers/events.ts';
import { healthySnapshot, now } from '../../helpers/snapshots.ts';

const minute = 60_000;
const hour = 60 * minute;
/** Excludes the entry from 40 minutes ago in the fixture's Patroni history. */
const range = { since: now - hour / 2, until: now };

const engineEvent = (
  name: string,
  type: ContainerEventType,
  at: number,
  rest: Partial<ContainerEvent> = {},
): ContainerEvent => ({
  containerId: `id of ${name}`,
  name,
  project: 'paws',
  type,
  at,
  ...rest,
});

const reconstruct = (sources: Partial<EventHistorySources>) =>
  reconstructPastEvents(
    {
      snapshot: healthySnapshot(),
      engineEvents: [],
      containers: [],
      reports: [],
      faults: [],
      clockSkewMs: 0,
      ...sources,
    },
    range,
  );
/** Summarizes each event as its time in seconds from now, its code and subject, and its cause. */
const pastEvents = (sources: Partial<EventHistorySources>): [number, string, string | null][] =>
  reconstruct(sources).map(({ at, code, subject, by = null }) => [
    (at - now) / 1_000,
    `${code} ${subject ?? ''}`.trim(),
    by,
  ]);

const drill = (rest: Partial<DrillReport>): DrillReport => ({
  ...patroniLeaderKill,
  target: 'patroni1',
  fault: 'kill',
  startedAt: new Date(now - 62_000).toISOString(),
  injectedAt: new Date(now - 60_000).toISOString(),
  endedAt: new Date(now - 30_000).toISOString(),
  verdict: 'passed',
  systems: [],
  why: 'All went well.',
  ...rest,
});

const inspectedContainer = (
  service: string,
  rest: object,
  lastExitAt?: number,
): EventHistorySources['containers'][number] => {
  const container = healthySnapshot().containers.find((candidate) => candidate.service === service);
  if (container === undefined) throw new Error(`no ${service}`);
  const times = { startedAt: now - 2 * hour, ...rest };
  return { container: { ...container, ...times }, ...(lastExitAt === undefined ? {} : { lastExitAt }) };
};

test('engine events have the codes of the timeline, sorted by time, and limited to this stack and time range', () => {
  const other = { project: 'shop', containerId: 'x' };
  expect(
    pastEvents({
      engineEvents: [
        engineEvent('paws-redis2-1', 'started', now - 10_000),
        engineEvent('paws-redis1-1', 'signalled', now - 20_001, { signal: 9 }),
        engineEvent('paws-redis1-1', 'exited', now - 20_000, { exitCode: 137 }),
        engineEvent('paws-redis3-1', 'paused', now - 9_000),
        engineEvent('paws-redis3-1', 'resumed', now - 8_000),
        engineEvent('paws-redis3-1', 'unhealthy', now - 7_000),
        engineEvent('paws-redis3-1', 'out-of-memory', now - 6_000),
        engineEvent('shop-web-1', 'exited', now - 5_000, other),
        engineEvent('paws-gone-1', 'removed', now - 4_000, { service: 'gone' }),
        engineEvent('paws-run-1', 'exited', now - 3_000, { isOneOff: true }),
        engineEvent('paws-redis3-1', 'started', now - hour / 2 - 1),
        engineEvent('paws-redis3-1', 'started', now + 1),
      ],
    }),
  ).toEqual([
    [-20, 'container.killed redis1', null],
    [-10, 'container.started redis2', null],
    [-9, 'container.paused redis3', null],
    [-8, 'container.resumed redis3', null],
    [-7, 'container.unhealthy redis3', null],
    [-6, 'container.out-of-memory redis3', null],
    [-4, 'container.removed gone', null],
  ]);
});

test('a new container joining its network is not reported, however slow the engine; a forced disconnect is reported once', () => {
  const network = { network: 'paws' };
  expect(
    pastEvents({
      engineEvents: [
        engineEvent('paws-redis1-1', 'created', now - 20_000),
        engineEvent('paws-redis1-1', 'network-connected', now - 18_500, network),
        engineEvent('paws-redis1-1', 'started', now - 17_000),
        engineEvent('paws-redis1-1', 'network-disconnected', now - 10_000, network),
        engineEvent('paws-redis1-1', 'network-disconnected', now - 9_996, network),
      ],
    }),
  ).toEqual([
    [-17, 'container.started redis1', null],
    [-10, 'container.network-disconnected redis1', null],
  ]);
});

test('network events are reported for a partition, but not when a container exits or starts', () => {
  const network = { network: 'paws' };
  expect(
    pastEvents({
      engineEvents: [
        engineEvent('paws-redis1-1', 'network-disconnected', now - 9_800, network),
        engineEvent('paws-redis1-1', 'exited', now - 10_000, { exitCode: 0 }),
        engineEvent('paws-redis2-1', 'network-disconnected', now - 10_000, network),
        engineEvent('paws-redis2-1', 'network-connected', now - 5_000, network),
      ],
    }),
  ).toEqual([
    [-10, 'container.stopped redis1', null],
    [-10, 'container.network-disconnected redis2', null],
    [-5, 'container.network-connected redis2', null],
  ]);
});

test('beyond the engine’s event log, a container’s last exit and start are used, without duplicates', () => {
  expect(
    pastEvents({
      engineEvents: [engineEvent('paws-redis1-1', 'started', now - 10_000.5)],
      containers: [
        inspectedContainer('redis1', { startedAt: now - 10_050 }, now - 30_000),
        inspectedContainer('redis2', { state: 'exited', startedAt: null, finishedAt: now - 20_000, exitCode: 1 }),
        inspectedContainer('redis3', {}),
      ],
    }),
  ).toEqual([
    [-30, 'container.exited redis1', null],
    [-20, 'container.failed redis2', null],
    [-10.0005, 'container.started redis1', null],
  ]);
});

test('Patroni’s history is taken from the member with the longest one', () => {
  const healthy = healthySnapshot();
  const defaultReason = 'no recovery target specified';
  const lines = [
    { timeline: 5, reason: defaultReason, at: now - 2 * hour, newLeader: 'patroni3' },
    { timeline: 6, reason: 'before 2026', at: now - 2 * minute, newLeader: 'patroni1' },
    { timeline: 7, reason: defaultReason, at: now - minute, newLeader: 'patroni2' },
  ];
  const patroni = healthy.patroni?.map((member, index) => {
    const { reading } = member;
    if (reading.status !== 'ok') return member;
    return { ...member, reading: { ...reading, value: { ...reading.value, history: lines.slice(0, 1 + index) } } };
  });
  const snapshot = { ...healthy, patroni: patroni ?? null } as Snapshot;
  expect(pastEvents({ snapshot })).toEqual([
    [-120, 'patroni.leader-changed patroni1', null],
    [-60, 'patroni.leader-changed patroni2', null],
  ]);
  expect(reconstruct({ snapshot }).map(({ text }) => text)).toEqual([
    expect.stringMatching(/6→7 \(before 2026\)$/),
    expect.stringMatching(/7→8$/),
  ]);
});

test('a drill’s fault and result are reported, and container events are attributed to the drill', () => {
  const by = 'drill patroni-leader-kill';
  const ended = [-30, 'drill.passed', by];
  expect(pastEvents({ reports: [drill({})] })).toEqual([[-60, 'drill.fault-injected patroni1', by], ended]);
  expect(
    pastEvents({
      reports: [drill({})],
      containers: [inspectedContainer('patroni1', { startedAt: now - 40_000 }, now - 59_900)],
      engineEvents: [engineEvent('paws-patroni1-1', 'healthy', now - 35_000)],
    }),
  ).toEqual([
    [-59.9, 'container.killed patroni1', by],
    [-40, 'container.started patroni1', by],
    [-35, 'container.healthy patroni1', null],
    ended,
  ]);
});

test('an exit during a pause drill is not reported as the pause', () => {
  const containers = [inspectedContainer('patroni1', { startedAt: now - 40_000 }, now - 45_000)];
  expect(pastEvents({ reports: [drill({ fault: 'pause' })], containers })).toContainEqual([
    -45,
    'container.exited patroni1',
    'drill patroni-leader-kill',
  ]);
});

test('a slow stop is reported once, as is a kill without an exit event', () => {
  const by = 'drill patroni-leader-kill';
  const of = (fault: string) => ({
    reports: [drill({ fault })],
    engineEvents: [engineEvent('paws-patroni1-1', 'started', now - 35_000)],
  });
  const [stop, kill] = [of('stop'), of('kill')];
  const died = engineEvent('paws-patroni1-1', 'exited', now - 58_400, { exitCode: 0 });
  expect(pastEvents({ ...stop, engineEvents: [died, ...stop.engineEvents] }).slice(0, -1)).toEqual([
    [-58.4, 'container.stopped patroni1', by],
    [-35, 'container.started patroni1', by],
  ]);
  expect(pastEvents(kill).slice(0, -1)).toEqual([
    [-60, 'drill.fault-injected patroni1', by],
    [-35, 'container.started patroni1', by],
  ]);
});

test('events from an engine whose clock is 90 s ahead are converted to the local clock', () => {
  const clockSkewMs = 90_000;
  const engineEvents = [engineEvent('paws-patroni1-1', 'exited', now - 60_000 + clockSkewMs, { exitCode: 137 })];
  expect(pastEvents({ engineEvents, reports: [drill({})], clockSkewMs })[0]).toEqual([
    -60,
    'container.killed patroni1',
    'drill patroni-leader-kill',
  ]);
});

test('a drill that was not run and a fault that is not undone yet are both reported', () => {
  const fault: JournalEntry = {
    schema: 1,
    id: 'f',
    project: 'paws',
    host: null,
    drill: 'redis-master-pause',
    what: 'pause: redis1',
    createdAt: now - 5_000,
    deadlineAt: now,
    undo: [{ op: 'unpause', container: 'id', name: 'redis1' }],
    owner: { pid: 1, startedAt: '' },
  };
  expect(
    pastEvents({
      reports: [drill({ verdict: 'not-run', injectedAt: null, why: 'There is no leader.' })],
      faults: [fault],
    }),
  ).toEqual([
    [-30, 'drill.not-run', 'drill patroni-leader-kill'],
    [-5, 'drill.fault-unhealed', 'drill redis-master-pause'],
  ]);
});

test('past events name their container, exit code, fault and drill result', () => {
  const events = reconstruct({
    engineEvents: [engineEvent('paws-redis1-1', 'exited', now - 20_000, { exitCode: 137 })],
    containers: [
      inspectedContainer('redis2', { state: 'exited', startedAt: null, finishedAt: now - 15_000, exitCode: 1 }),
      inspectedContainer('redis3', { startedAt: now - 5_000 }, now - 10_000),
    ],
    reports: [drill({}), drill({ fault: 'partition', target: 'etcd1', verdict: 'failed', why: 'No quorum.' })],
  });
  expect(events.map(({ text }) => text)).toMatchSnapshot();
});

test('a drill’s measurements become an incident with the events of that period', () => {
  const phases = { detectedMs: 19_000, electedMs: 20_000, writableMs: 20_600, redundantMs: 29_000 };
  const system = { ...patroniLeaderKill.systems[0], system: 'patroni', phases, outageMs: 20_600 } as const;
  const report = drill({ systems: [system] as unknown as DrillReport['systems'] });
  const by = 'drill patroni-leader-kill';
  const events = [
    eventOf({ id: -4, at: now - 61_500, source: 'patroni' }),
    eventOf({ id: -3, at: now - 60_000, by }),
    eventOf({ id: -2, at: now - 40_000, source: 'patroni' }),
    eventOf({ id: -1, at: now - 40_000, source: 'redis' }),
  ];
  expect(incidentsFromDrills([report], events)).toMatchObject([
    {
      id: -3,
      system: 'patroni',
      from: now - 60_000,
      to: now - 31_000,
      cause: { text: 'patroni1 killed', by },
      affected: ['patroni1'],
      phases,
      outageMs: 20_600,
      events: [-3, -2],
    },
  ]);
  const never = { ...system, phases: { ...phases, redundantMs: null } };
  expect(incidentsFromDrills([drill({ systems: [never] as never })], events)).toEqual([]);
});
