import { expect, test } from 'vitest';
import { loadDumpOperations } from '../../../source/changes/operable-systems.ts';
import { applicableDrills, findDrill } from '../../../source/drills/plan/choose.ts';
import { emptyDrillFacts } from '../../../source/drills/plan/facts.ts';
import { planDrill } from '../../../source/drills/plan/plan.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { parseConnectionString } from '../../../source/systems/postgres/connection-string.ts';
import type { ManagerStatus } from '../../../source/systems/postgres/types.ts';
import { systems } from '../../../source/systems/systems.ts';
import { haproxyMember, pgbouncerMember } from '../../helpers/proxies.ts';
import { container, healthySnapshot } from '../../helpers/snapshots.ts';
import { primary, type Server, silent, snapshotOf, standby, stopped } from './servers.ts';

const steps = [{ minMs: 4_000, maxMs: 8_000, text: 'it waits' }];
const managed = (voters: number, more: Partial<ManagerStatus> = {}) => ({
  manager: { name: 'boss', failover: { voters, steps }, ...more },
});
const obstacle = { text: 'its daemon is paused', fix: 'Resume it' };
const sync = { synchronousStandbyNames: 'ANY 1 (*)' };
const ordinary = { lacksMonitorRole: true } as const;
const shutdown = { shutdown: { waitsFor: [{ application: 'shop', connections: 2 }] } };
const archiveOnly = { upstream: null, isStreaming: false };
const slot = { name: 'x', isActive: false, wasUsed: true };
const idleSlot = { physicalSlots: [slot] };
const [a, b] = [primary('a'), standby('b', 'a')];

// The level, whether it is writable, and the codes of the reasons.
test.each<[string, Server[], string]>([
  ['a single server', [a], 'ok true'],
  ['a cascade', [a, b, standby('c', 'b')], 'ok true'],
  ['a stopped single server', [stopped(a)], 'down false all-down member-down'],
  ['a silent primary', [silent(a), b], 'unknown null member-unresponsive'],
  ['a stopped primary', [stopped(a), b], 'down false no-primary member-down'],
  ['a cascade without its primary', [stopped(a), b, standby('c', 'b')], 'down false no-primary member-down'],
  ['a standby that follows the archive', [a, standby('b', 'a', archiveOnly)], 'ok true restricted-replica'],
  ['a detached standby', [a, standby('b', 'a', { ...archiveOnly, lsn: 0 })], 'degraded true replica-lagging'],
  ['a primary that has never answered', [stopped({ name: 'a', status: null }), b], 'down false no-primary member-down'],
  [
    'a standby that has never answered, but has left a slot',
    [
      primary('a', { physicalSlots: [{ name: 'b', isActive: false, wasUsed: true }] }),
      stopped({ name: 'b', status: null }),
    ],
    'degraded true member-down slot-inactive',
  ],
  ['a broken stream', [a, standby('b', 'a', { isStreaming: false })], 'degraded true not-streaming'],
  ['lag', [a, standby('b', 'a', { lsn: 0 })], 'degraded true replica-lagging'],
  ['a deliberate delay', [a, standby('b', 'a', { lsn: 0, applyDelay: '1h' })], 'ok true restricted-replica'],
  ['a paused replay', [a, standby('b', 'a', { isReplayPaused: true })], 'degraded true replay-paused'],
  ['a standby of an outside server', [standby('b', 'far')], 'ok null primary-not-monitored'],
  ['a standby of a dead outside server', [standby('b', 'far', { isStreaming: false })], 'down false no-primary'],
  ['a read-only primary', [primary('a', { readOnly: true })], 'down false read-only'],
  ['a stopped sync standby', [primary('a', sync), stopped(b)], 'down false sync-standby-missing member-down'],
  ['a promoted standby beside its primary', [a, primary('b', { timeline: 2 })], 'down true split-brain'],
  ['a login without pg_monitor', [primary('a', { ...sync, ...ordinary }), b], 'ok true not-checked'],
  [
    'sync standbys that even such a login knows to be missing',
    [primary('a', { synchronousStandbyNames: 'ANY 3 (x, y, z)', ...ordinary }), b],
    'down false sync-standby-missing not-checked',
  ],
  ['a failing archive', [primary('a', { isArchiveFailing: true })], 'degraded true archive-failing'],
  ['a primary in a smart shutdown', [primary('a', shutdown), b], 'down false shutting-down'],
  ['a standby in a smart shutdown', [a, standby('b', 'a', shutdown)], 'degraded true shutting-down'],
  ['the slot of an unknown standby', [primary('a', idleSlot)], 'degraded true slot-inactive'],
  [
    'a slot that was never used',
    [primary('a', { physicalSlots: [{ ...slot, wasUsed: false }] })],
    'ok true slot-inactive',
  ],
  [
    'the slot of a stopped member',
    [primary('a', idleSlot), stopped(standby('b', 'a', { slotName: 'x' }))],
    'degraded true member-down',
  ],
  ['the slot of a cascaded standby', [a, standby('b', 'a', idleSlot)], 'degraded true slot-inactive'],
  [
    "a standby's copy of a slot",
    [primary('a', { physicalSlots: [{ ...slot, isActive: true }] }), standby('b', 'a', idleSlot)],
    'ok true',
  ],
  [
    'sync standbys that may not be listed',
    [primary('a', { ...sync, refused: { standbys: 'denied' } })],
    'ok true not-checked',
  ],
  ["a provider's image in a container", [primary('a', { provider: 'Supabase' })], 'ok true'],
  ['a lost slot', [primary('a', { slots: [{ name: 'x', bytes: null, limitBytes: null }] })], 'degraded true slot-lost'],
  [
    'a standby that cannot take over',
    [a, standby('b', 'a', managed(1, { obstacle }))],
    'degraded true failover-obstacle',
  ],
])('%s', (_, servers, expected) => {
  const { verdict, postgres, clusters } = assessSnapshot(snapshotOf(...servers));
  const codes = verdict.reasons.map(({ code }) => code.replace('postgres.', ''));
  expect([verdict.level, String(postgres?.writable), ...codes].join(' ')).toBe(expected);
  expect(clusters).toBeUndefined();
});

test('a standby that streams under another name is no reason to turn synchronous replication off', () => {
  const { verdict } = assessSnapshot(snapshotOf(primary('a', { synchronousStandbyNames: 'other', ...ordinary }), b));
  expect(verdict.reasons[0]).toMatchObject({
    code: 'postgres.sync-standby-missing',
    fix: expect.stringContaining('application_name'),
  });
});

test('unrelated servers are clusters of their own, even if their data comes from one image', () => {
  const report = assessSnapshot(snapshotOf(a, b, primary('copy'), primary('other', { systemId: '8' })));
  expect(report.verdict).toMatchObject({
    level: 'degraded',
    reasons: [{ code: 'postgres.primary-copy', member: 'copy' }],
  });
  const accepted = { ...snapshotOf(a, primary('copy')), accepted: ['postgres.primary-copy'] };
  expect(assessSnapshot(accepted).verdict.level).toBe('ok');
  expect(report.clusters?.map(({ members }) => members.map(({ name }) => name))).toEqual([
    ['a', 'b'],
    ['copy'],
    ['other'],
  ]);
});

test('a standby that has lost standby.signal is a split brain, although both are on timeline 1', () => {
  const report = assessSnapshot(snapshotOf(primary('a', { formerUpstream: { host: 'b', port: 5432 } }), primary('b')));
  expect(report.verdict).toMatchObject({ level: 'down', reasons: [{ code: 'postgres.split-brain', member: 'a' }] });
  expect(report.postgres?.leader).toBe('b');
});

const witness = primary('witness', { systemId: '8' });
const withWitness = standby('b', 'a', managed(2, { witnesses: [{ host: 'witness', port: 5432 }] }));

test.each<[string, Server[], number]>([
  ['a running witness', [a, withWitness, witness], 1],
  ['a stopped witness', [a, withWitness, stopped(witness)], 0],
  ['an operator, and one of two standbys down', [a, standby('b', 'a', managed(1)), stopped(standby('c', 'a'))], 1],
  ['no manager', [a, b, standby('c', 'a')], 0],
  ['one candidate', [a, standby('b', 'a', managed(1))], 1],
  [
    'two candidates that need each other for a majority',
    [a, ...['b', 'c'].map((name) => standby(name, 'a', managed(2)))],
    1,
  ],
  ['one of them down', [a, standby('b', 'a', managed(2)), stopped(standby('c', 'a', managed(2)))], 0],
  ['three candidates', [a, ...['b', 'c', 'd'].map((name) => standby(name, 'a', managed(3)))], 2],
  [
    'only a cascaded candidate',
    [a, standby('b', 'a', managed(2, { failover: null })), standby('c', 'b', managed(2))],
    0,
  ],
  ['a stopped cascaded standby', [a, standby('b', 'a', managed(1)), stopped(standby('c', 'b', managed(1)))], 1],
  [
    'a spare sync standby that is known only by its name',
    [
      primary('a', { synchronousStandbyNames: 'ANY 1 ("B", c)', ...ordinary }),
      ...['b', 'c'].map((name) => standby(name, 'a', managed(1))),
    ],
    1,
  ],
  ['a candidate that commits wait for', [primary('a', sync), standby('b', 'a', managed(1))], 0],
])('the tolerance with %s', (_, servers, canLose) => {
  expect(assessSnapshot(snapshotOf(...servers)).postgres?.canLose).toBe(canLose);
});

const stateOf = (snapshot: Snapshot) => ({ snapshot, report: assessSnapshot(snapshot) });
function plan(id: string, snapshot: Snapshot) {
  const state = stateOf(snapshot);
  return planDrill(findDrill(id, state), state, emptyDrillFacts);
}

test('without an automatic failover, the restart of the primary is measured, also through a pooler', () => {
  const { drill, missing, predictions } = plan('postgres-primary-kill', {
    ...snapshotOf(a, b),
    pgbouncer: [pgbouncerMember()],
  });
  expect(missing).toEqual([]);
  expect(drill.expects).toMatchObject({
    postgres: { change: 'same-leader', outage: 'until-healed', loss: 'none' },
    pgbouncer: { outage: 'until-healed' },
  });
  expect(predictions.postgres?.untilHealed).toBe(true);
});

test('with a manager, a failover is expected and predicted from its steps', () => {
  const { drill, missing, predictions } = plan('postgres-primary-kill', snapshotOf(a, standby('b', 'a', managed(1))));
  expect(missing).toEqual([]);
  expect(drill).toMatchObject({
    hold: 'recovered',
    expects: { postgres: { change: 'new-leader', loss: 'as-configured' } },
  });
  expect(predictions.postgres).toMatchObject({ minMs: 4_000, boundMs: 8_000 });
});

test('a drill is refused while it is unknown whether the manager fails over', () => {
  const unknown = standby('b', 'a', managed(1, { failover: null, unchecked: 'no privilege' }));
  expect(plan('postgres-primary-kill', snapshotOf(a, unknown)).missingCodes).toEqual(['precondition.failover-blocked']);
});

test('the loss of a standby stops writes only if commits wait for it', () => {
  const outageOf = (...servers: Server[]) =>
    plan('postgres-standby-kill', snapshotOf(...servers)).drill.expects.postgres?.outage;
  expect([outageOf(a, b), outageOf(primary('a', sync), b), outageOf(primary('a', sync), b, standby('c', 'a'))]).toEqual(
    ['none', 'until-healed', 'none'],
  );
});

test('a login that cannot see which standby is synchronous assumes that the lost one is', () => {
  const { drill } = plan('postgres-standby-kill', snapshotOf(primary('a', { ...sync, ...ordinary }), b));
  expect(drill.expects.postgres?.outage).toBe('until-healed');
});

test('unrelated databases, even broken ones, do not change the drills of the rest of the stack', () => {
  const alone = healthySnapshot({ haproxy: [haproxyMember('patroni2')] });
  const { postgres = [], containers } = snapshotOf(stopped(a), primary('other', { systemId: '8' }));
  const beside = { ...alone, postgres, containers: [...alone.containers, ...containers] };
  for (const { id } of applicableDrills(stateOf(alone))) {
    const { tolerance: _, ...expected } = plan(id, alone);
    expect(plan(id, beside)).toEqual({ ...expected, tolerance: expect.anything() });
  }
});

test.each([
  [String.raw`user=r password='it\'s host=evil' host=db1 port = 5433 application_name='b 1'`, 'db1', 5433, 'b 1'],
  ['host=db1,db2 port=1,2', 'db1', 1, null],
  ['host=/run/postgresql', 'localhost', 5432, null],
  ['postgresql://r:p@ss@[::1]:5433/x?application_name=b', '::1', 5433, 'b'],
  ['postgres://db1,db2/x', 'db1', 5432, null],
])('the connection string %s', (text, host, port, applicationName) => {
  expect(parseConnectionString(text)).toEqual({ host, port, applicationName });
});

test('a backup or restore uses the database that --cluster names, and else Patroni', async () => {
  const [patroni, plain] = [healthySnapshot(), snapshotOf(a)];
  const snapshot = {
    ...patroni,
    postgres: plain.postgres ?? [],
    containers: [...patroni.containers, ...plain.containers],
  };
  const state = { snapshot, report: assessSnapshot(snapshot) };
  const dumps = await Promise.all(['a', null].map((cluster) => loadDumpOperations(state, cluster)));
  expect(dumps.map(({ system }) => system)).toEqual(['postgres', 'patroni']);
});

test.each<[string, Server[], boolean]>([
  ['a stopped server that may be another database', [a, stopped({ name: 'users', status: null })], true],
  ['a stopped standby that has answered before', [a, stopped(b)], false],
])('a backup or restore beside %s may need --cluster', async (_, servers, isAmbiguous) => {
  const snapshot = snapshotOf(...servers);
  const state = { snapshot, report: assessSnapshot(snapshot) };
  const { describeAmbiguity } = await loadDumpOperations(state);
  expect(describeAmbiguity?.(state) !== null).toBe(isAmbiguous);
});

test.each<[string, Server[], boolean]>([
  [
    'a server of unknown role after a promotion',
    [stopped({ name: 'a', status: null }), primary('b', { timeline: 2 })],
    true,
  ],
  ['the former primary', [stopped(a), primary('b', { timeline: 2 })], true],
  ['a standby after a promotion', [primary('a', { timeline: 2 }), stopped(b)], false],
  ['a server of unknown role without any promotion', [a, stopped({ name: 'b', status: null })], false],
])('whether %s must become a standby before it starts', (_, servers, mustRejoin) => {
  const { reasons } = assessSnapshot(snapshotOf(...servers)).verdict;
  const finding = reasons.find(({ code }) => code === 'postgres.member-down');
  expect(finding).toBeDefined();
  expect(finding?.fix?.includes('standby.signal') ?? false).toBe(mustRejoin);
});

test('only a slot that the manager owns gets the advice to start its standby', () => {
  const slots = ['x', 'cdc'].map((name) => ({ name, bytes: 1e9, limitBytes: null }));
  const server = primary('a', { ...idleSlot, slots, ...managed(1, { ownsSlots: true }) });
  const { reasons } = assessSnapshot(snapshotOf(server)).verdict;
  const advised = reasons.filter(({ code, fix }) => code === 'postgres.slot-unused' && fix?.includes('standby'));
  expect(advised.map((reason) => reason.slot)).toEqual(['x']);
});

test('the tolerance is unknown if a failover depends on a monitor that is not read', () => {
  const manager = { name: 'pg_auto_failover', failover: { voters: 1, steps: [] }, monitor: 'monitor' };
  const snapshot = snapshotOf(primary('a', { manager }), standby('b', 'a', { manager }));
  const report = assessSnapshot({ ...snapshot, containers: [...snapshot.containers, container('monitor', null)] });
  expect(report.postgres).toMatchObject({ canLose: 0, canLoseAtBest: 1, unread: 'the monitor (monitor)' });
  expect(report.postgres && systems.postgres.canLose?.(report.postgres)).toBeNull();
  expect(report.verdict).toMatchObject({ level: 'ok', reasons: [{ code: 'postgres.tolerance-unknown' }] });
});

test('a primary that rejects a test write for lack of space is down at once', () => {
  const snapshot = snapshotOf(a);
  const write = {
    system: 'postgres',
    member: 'a',
    since: snapshot.at,
    why: 'No space left on device (53100)',
  } as const;
  const levelWith = (more: object) =>
    assessSnapshot({ ...snapshot, testWrites: [{ ...write, ...more }] }).verdict.level;
  expect([levelWith({ isRejected: true }), levelWith({})]).toEqual(['down', 'degraded']);
});
