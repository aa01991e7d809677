import { expect, test } from 'vitest';
import type { Container } from '../../source/base/topology.ts';
import { createShutdownTracker } from '../../source/monitor/engine-times.ts';
import { createEventLog } from '../../source/monitor/event-log.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { groupByCause } from '../../source/stack/causes/groups.ts';
import { type DiffBaseline, eventsBetween } from '../../source/stack/differences.ts';
import { StartAndStopTracker } from '../../source/stack/start-and-stop.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';

const running = { state: 'running', health: 'healthy', exitCode: null } as const;
const starting = { ...running, health: 'starting' } as const;
const exited = (exitCode: number) => ({ state: 'exited', health: 'none', exitCode }) as const;

/** Follows a healthy project through changes of the containers whose services match. */
function watch() {
  const request = { isRunning: false };
  const log = createEventLog();
  const stops = createShutdownTracker();
  const tracker = new StartAndStopTracker(stops, () => request.isRunning);
  let snapshot = healthySnapshot({ project: { profiles: [], inactiveServices: [] } });
  let known: DiffBaseline | null = null;
  let at = Date.now();

  function change(services: RegExp, state: Partial<Container>, afterMs = 1_000) {
    at += afterMs;
    if (state.state === 'running') record(services, 'started');
    const containers = snapshot.containers.map((row) =>
      services.test(row.service ?? '') ? { ...row, ...state } : row,
    );
    snapshot = { ...snapshot, containers };
    const report = assessSnapshot(snapshot);
    const changes = eventsBetween(known, report, at);
    known = changes.known;
    log.add(
      tracker.follow(report, changes.events, at).map((event) => ({ ...event, at })),
      at,
    );
    return report;
  }

  function record(services: RegExp, type: 'started' | 'signalled', signal = 15): void {
    const rows = snapshot.containers.filter(({ service }) => services.test(service ?? ''));
    stops.record(rows.map(({ id, name }) => ({ containerId: id, name, project: snapshot.stack, type, at, signal })));
  }

  function stop(services: RegExp) {
    record(services, 'signalled');
    return change(services, exited(0));
  }

  function failInspection(service: string) {
    const container = snapshot.containers.find((row) => row.service === service)?.name ?? '';
    const problem = { kind: 'timeout', message: 'the engine did not answer', cause: null, tookMs: 2_000 } as const;
    snapshot = { ...snapshot, uninspected: [{ container, problem, detailsAt: at }] };
    return wait(0);
  }

  const wait = (ms: number) => change(/./, {}, ms);
  wait(0);
  const incidents = () => log.incidents.map(({ system, to }) => `${system} ${to === null ? 'open' : 'closed'}`);
  const alarms = () => log.events.filter(({ level }) => level === 'bad' || level === 'warning').map(({ text }) => text);
  return { change, record, stop, wait, incidents, alarms, request, tracker, log, failInspection };
}

test('a project that stops and starts in stages leaves no incident', () => {
  const { change, stop, incidents } = watch();
  stop(/patroni/);
  expect(incidents()).toEqual(['patroni open']);

  const { verdict, project } = stop(/./);
  expect(project?.state).toBe('stopped');
  expect(groupByCause(verdict.reasons)[0]).toMatchObject({
    level: 'down',
    roots: [{ code: 'containers.project-stopped' }],
  });
  change(/etcd/, running);
  change(/./, starting);
  expect(change(/./, running).verdict.level).toBe('ok');
  expect(incidents()).toEqual([]);
});

test('servers that stop with their application open no incident, unless the rest keeps running', () => {
  const { stop, wait, incidents } = watch();
  stop(/backend/);
  stop(/patroni/);
  expect(incidents()).toEqual([]);
  wait(6_000);
  expect(incidents()).toEqual(['patroni open']);
});

test('replacing an application is no incident, and hides no killed member', () => {
  const { change, stop, incidents } = watch();
  stop(/backend/);
  change(/backend/, { state: 'removing' });
  expect(incidents()).toEqual([]);
  change(/etcd1/, exited(137));
  expect(incidents()).toEqual(['etcd open']);
});

test('an earlier failure stays on record when the project stops', () => {
  const { change, stop, wait, incidents } = watch();
  change(/etcd1/, exited(137));
  wait(2_000);
  stop(/./);
  expect(incidents()).toEqual(['etcd closed']);
});

test('a project whose containers were all killed is not merely stopped', () => {
  const { change, incidents } = watch();
  expect(change(/./, exited(137)).project?.state).toBe('running');
  expect(incidents()).toContain('patroni open');
});

test.each([
  [/backend/, exited(1), 'containers open'],
  [/etcd1/, exited(137), 'etcd open'],
])('a crash of %s during the start is an incident at once', (service, state, incident) => {
  const { change, stop, incidents } = watch();
  stop(/./);
  change(/./, starting);
  change(service, state);
  expect(incidents()).toEqual([incident]);
});

test('a hung start lowers the verdict at once, and becomes an incident', () => {
  const { change, stop, wait, incidents } = watch();
  stop(/./);
  expect(change(/./, starting).verdict.level).toBe('degraded');
  wait(20_000);
  expect(incidents()).toEqual([]);
  wait(11_000);
  expect(incidents()).toEqual(['containers open']);
  change(/./, running);
  expect(incidents()).toEqual(['containers closed']);
});

test.each([exited(143), exited(137), exited(1), { state: 'paused' }, { state: 'missing' }] as const)(
  'a requested change that leads through %o raises no alarm, however long it takes',
  (state) => {
    const { change, record, wait, incidents, alarms, request } = watch();
    request.isRunning = true;
    record(/backend/, 'signalled');
    change(/backend/, state);
    wait(40_000);
    change(/backend/, running);
    request.isRunning = false;
    wait(1_000);
    expect([alarms(), incidents()]).toEqual([[], []]);
  },
);

test('a problem that outlasts a requested change becomes an alarm', () => {
  const { change, wait, incidents, alarms, request } = watch();
  request.isRunning = true;
  change(/backend/, { state: 'paused' });
  request.isRunning = false;
  wait(1_000);
  expect([alarms(), incidents()]).toEqual([[expect.stringContaining('containers remains')], ['containers open']]);
});

test.each([
  ['a crash', null, 1, 'failed (exit 1)'],
  ['a kill', 9, 137, 'killed (exit 137)'],
])('%s during a requested change is an alarm at once', (_name, signal, exitCode, text) => {
  const { change, record, alarms, request } = watch();
  request.isRunning = true;
  if (signal !== null) record(/backend/, 'signalled', signal);
  change(/backend/, exited(exitCode));
  expect(alarms()).toContainEqual(expect.stringContaining(text));
});

test("a requested stop of a cluster's member stays an incident", () => {
  const { stop, incidents, request } = watch();
  request.isRunning = true;
  stop(/etcd1/);
  expect(incidents()).toEqual(['etcd open']);
});

test('an application that gives up with 0 ends a start', () => {
  const { change, stop, tracker } = watch();
  stop(/./);
  change(/./, starting);
  expect(tracker.isComingUp).toBe(true);
  change(/backend/, { ...exited(0), sign: 'published' });
  expect(tracker.isComingUp).toBe(false);
});

test.for([
  [15, true],
  [9, undefined],
] as const)('an exit with 137 after the signal %i from another tool keeps its level', ([signal, isRequested]) => {
  const { change, record, log } = watch();
  record(/backend/, 'signalled', signal);
  change(/backend/, exited(137));
  const event = log.events.find(({ code }) => code === 'container.killed');
  expect([event?.level, event?.isRequested]).toEqual(['bad', isRequested]);
});

test('a container that the engine cannot inspect is an incident, unless it is just being started', () => {
  const created = watch();
  created.change(/backend/, { state: 'created', health: 'none' });
  expect(created.failInspection('backend').verdict.reasons).toContainEqual(
    expect.objectContaining({ code: 'engine.container-not-inspected' }),
  );
  expect(created.incidents()).toEqual([]);
  created.wait(31_000);
  expect(created.incidents()).toContain('engine open');

  const settled = watch();
  settled.failInspection('backend');
  expect(settled.incidents()).toEqual(['engine open']);
});
