import { expect, test } from 'vitest';
import type { Finding, FindingCode } from '../../../source/model/finding.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import type { StackView } from '../../../source/model/view.ts';
import type { ActionProgress } from '../../../source/systems/contract/actions/types.ts';
import { findOwnStart } from '../../../source/ui/frame/own-start.ts';
import { initialUiState, type UiState } from '../../../source/ui/layers.ts';
import * as h from '../../helpers/snapshots.ts';
import { action, done, fakeActions, progress, target } from '../screens/fake-actions.ts';
import { openScreen, viewOf } from '../screens/screen.ts';

const healthy = h.healthySnapshot({ project: { profiles: [], inactiveServices: [] } });
const services = healthy.containers.map(({ service }) => service ?? '');
const patronis = ['patroni1', 'patroni2', 'patroni3'];
const change = (...modifiers: readonly h.Modifier[]): Snapshot => h.withChanges(healthy, ...modifiers);
const stoppedBefore = (service: string): h.Modifier => h.stopped(service, 0, 60_000);
const allStopped = change(...services.map(stoppedBefore));
const allStarting = change(...services.map((service) => h.starting(service)));

const startAll = action({ id: 'stack.up', label: 'Start all', description: '', scope: 'stack', danger: 'safe' });
const startingAll = progress({ action: startAll });
const startingOne = (service: string): ActionProgress =>
  progress({ action: { ...startAll, id: 'container.up' }, targets: [target(service)] });

function findStart(before: Snapshot, view: StackView, running = startingAll, state: Partial<UiState> = {}) {
  const uiState = { ...initialUiState, containersBeforeAction: before.containers, ...state };
  return findOwnStart({ view, state: uiState, actions: { list: () => [], progress: running } });
}

const listWaits = (...args: Parameters<typeof findStart>) => findStart(...args)?.waitsFor ?? null;

function withProblem(snapshot: Snapshot, problem: Pick<Finding, 'system' | 'code'> & Partial<Finding>): StackView {
  const view = viewOf(snapshot);
  const reasons = [...view.report.verdict.reasons, { level: 'degraded', text: '', ...problem } as const];
  return { ...view, report: { ...view.report, verdict: { level: 'degraded', reasons } } };
}

test.each([
  ['nothing has started yet', allStopped, services],
  ['everything is starting', allStarting, services],
  ['one service is left', change(h.starting('backend')), ['backend']],
  ['a cluster has no leader yet', change(h.noLeader), ['patroni']],
  ['all is ready, but the start has not ended', healthy, []],
])('a start says what it waits for while %s', (_, snapshot, expected) => {
  expect(listWaits(allStopped, viewOf(snapshot))?.toSorted()).toEqual(expected.toSorted());
});

test.each(['backend', 'etcd1'])('a start has no step while Compose has yet to create %s', (service) => {
  const created = services.map((name) => h.withContainerFields(name, { state: 'created', exitCode: null }));
  const creating = h.withChanges(allStopped, ...created, h.missing(service));
  expect(findStart(change(...services.map(h.missing)), viewOf(creating))).toMatchObject({ step: null });
});

test('a start does not explain the removal of a container that was running', () => {
  const before = change(stoppedBefore('backend'));
  expect(findStart(before, viewOf(change(h.starting('backend'), h.missing('redis2'))))).toBeNull();
});

test('a service that ended with an error before the start is awaited, until it does so again', () => {
  const before = change(h.stopped('backend', 1, 60_000));
  expect(listWaits(before, viewOf(before))).toEqual(['backend']);
  expect(listWaits(before, viewOf(change(h.stopped('backend', 1, 500))))).toBeNull();
});

test.each([
  ['exits', h.stopped('patroni2', 1, 500)],
  ['exits with 0', h.stopped('patroni2', 0, 500)],
  ['is killed', h.stopped('backend', 137, 500)],
  ['is paused', h.paused('etcd1')],
  ['is unhealthy', h.withContainerFields('backend', { health: 'unhealthy' })],
  ['has been restarted by the engine', h.withContainerFields('backend', { restarts: 1 })],
  ['loses its network', h.disconnected('redis2')],
  ['becomes a second master', h.twoMasters()],
  ['cannot be seen, because the engine is lost', h.engineLost()],
])('the verdict returns as soon as a started container %s', (_, modifier) => {
  expect(listWaits(allStopped, viewOf(change(h.starting('sentinel3'), modifier)))).toBeNull();
});

test.each([
  { system: 'patroni', code: 'patroni.member-unauthorized', member: 'patroni1' },
  { system: 'redis', code: 'redis.no-leader', isLasting: true },
  { system: 'containers', code: 'containers.link-failed', member: 'backend' },
  { system: 'etcd', code: 'etcd.a-future-code' as FindingCode },
] as const)('a start does not explain $code', (problem) => {
  expect(listWaits(allStopped, withProblem(allStarting, problem))).toBeNull();
});

test.each([
  ['unknown', ['redis']],
  ['degraded', null],
] as const)('if a started server is unreachable at the level %s, the start waits for %j', (level, waits) => {
  const view = withProblem(healthy, { system: 'redis', code: 'redis.member-unreachable', level });
  expect(listWaits(allStopped, view)).toEqual(waits);
});

test('a start does not hide the trouble of what was running before it', () => {
  const before = change(stoppedBefore('backend'));
  expect(listWaits(before, viewOf(change(h.starting('backend'))))).toEqual(['backend']);
  expect(listWaits(before, viewOf(change(h.starting('backend'), h.noLeader)))).toBeNull();
  expect(listWaits(before, viewOf(change(h.starting('backend'), h.stopped('redis2'))))).toBeNull();
});

test('a cluster keeps its verdict while one of its members returns, but not while all of them start', () => {
  expect(listWaits(change(h.stopped('patroni1')), viewOf(change(h.starting('patroni1'))))).toBeNull();
  const starting = viewOf(change(...patronis.map((member) => h.starting(member))));
  expect(listWaits(change(...patronis.map(stoppedBefore)), starting)).toEqual(patronis);
});

test('the start of one service does not explain another that is stopped', () => {
  const before = change(stoppedBefore('backend'));
  expect(listWaits(before, viewOf(before), startingOne('backend'))).toEqual(['backend']);
  const both = change(stoppedBefore('backend'), ...patronis.map(stoppedBefore));
  expect(listWaits(both, viewOf(both), startingOne('backend'))).toBeNull();
});

test('the verdict is shown for other actions, after the start, in the past and while the display is paused', () => {
  const view = viewOf(allStarting);
  expect(listWaits(allStopped, view, progress())).toBeNull();
  expect(listWaits(allStopped, view, done({ action: startAll, stage: 'failed' }))).toBeNull();
  expect(listWaits(allStopped, view, startingAll, { past: h.now })).toBeNull();
  expect(listWaits(allStopped, view, startingAll, { isPaused: true })).toBeNull();
});

const listWaitsElsewhere = (view: StackView) =>
  findOwnStart({ view: { isComingUp: true, ...view }, state: initialUiState, actions: null })?.waitsFor ?? null;
const justStarted = services.map((service) => h.withContainerFields(service, { startedAt: h.now - 5_000 }));

test.each([
  ['everything is starting', viewOf(allStarting), services.toSorted()],
  ['a cluster has no leader yet', viewOf(change(...justStarted, h.noLeader)), ['patroni']],
  ['the rest is still stopped', viewOf(h.withChanges(change(stoppedBefore('backend')), ...justStarted)), ['backend']],
  ['nothing runs yet', viewOf(allStopped), null],
  ['all is well', viewOf(change(...justStarted)), null],
  ['a cluster that ran before has no leader', viewOf(change(h.starting('backend'), h.noLeader)), null],
  [
    'a container is unhealthy',
    viewOf(change(...justStarted, h.withContainerFields('backend', { health: 'unhealthy' }))),
    null,
  ],
  ['it has failed or stalled', { ...viewOf(allStarting), isComingUp: false }, null],
])('a start made elsewhere, when %s', (_, view, expected) => {
  expect(listWaitsElsewhere(view)?.toSorted() ?? null).toEqual(expected);
});

test.each([60, 120])('at %i columns, the header says STARTING from u until the start has ended', async (columns) => {
  const actions = { ...fakeActions(), list: () => [startAll] };
  const screen = await openScreen({ size: [columns, 40], view: viewOf(allStopped), actions });
  screen.type('u');
  await screen.until(/›/);
  screen.type('\r');
  await screen.until(/^ … STARTING .*waiting for /);

  screen.show(viewOf(allStarting));
  expect(await screen.until(/are starting/)).not.toMatch(/[✖▲]|failing|fix/);
  screen.show(viewOf(change(h.starting('backend'))));
  await screen.until(/^ … STARTING .*waiting for backend\b/);
  screen.show(viewOf(change(h.stopped('backend', 1, 500))));
  await screen.until(/^ ▲ DEGRADED/);

  screen.show(viewOf(healthy));
  await screen.until(/^ … STARTING/);
  actions.setProgress(done({ action: startAll }));
  await screen.until(/^ ● OK/);
});
