import { describe, expect, test } from 'vitest';
import { migrateDrillReport, migrateSnapshot } from '../../source/migration/migrate.ts';
import { at, renameField } from '../../source/migration/steps.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { cascade, patroniLeaderKill } from '../helpers/drill-reports.ts';
import { haproxyMember } from '../helpers/proxies.ts';
import { healthySnapshot, postgres } from '../helpers/snapshots.ts';

/** Copies a value as a file would hold it, without some fields. It is frozen, because a step must not change it. */
const store = (value: unknown, ...omitted: readonly string[]): unknown =>
  JSON.parse(JSON.stringify(value), (key, inner) => (omitted.includes(key) ? undefined : Object.freeze(inner)));

test('what this version stores is opened without a copy', () => {
  const snapshot = store(healthySnapshot());
  const report = store(cascade);
  expect(migrateSnapshot(snapshot)).toBe(snapshot);
  expect(migrateDrillReport(report)).toBe(report);
});

test('a step copies only the objects on the way to its change', () => {
  const stored = { members: [{ old: 1 }, { other: 2 }, null], engine: {} };
  const migrated = at('members.*', renameField('old', 'new'))(stored) as typeof stored;
  expect(migrated).toStrictEqual({ members: [{ new: 1 }, { other: 2 }, null], engine: {} });
  expect(migrated.members[1]).toBe(stored.members[1]);
  expect(migrated.engine).toBe(stored.engine);
});

describe('a snapshot', () => {
  const polled = (value: object) => [{ reading: { value } }];
  const failed = (problem: object) => [{ reading: { value: null, problem } }];
  const noPassword = { kind: 'unauthorized', message: 'redis1 asks for a password, and none was found' };
  const wrongPassword = { kind: 'unauthorized', message: 'WRONGPASS' };
  const listening = (listeners: object) => ({ evidence: { services: [{ listeners }, { listeners: null }] } });
  const sockets = { open: [], loopback: [3000] };
  const heldBy = <Session>(session: Session) => {
    const blockage = { by: session, head: { ...session, behind: 1 }, sessions: 2, ms: 9_000 };
    const stalled = [{ session, pids: [7], waits: { ...blockage, isByDesign: false } }];
    const replication = { ...blockage, isLogical: false, isBlockerCertain: true };
    return { held: { old: session, locks: blockage, replication, expected: { ...blockage, by: null }, stalled } };
  };

  test.each<[string, object, object]>([
    [
      'the quotes in the lines of evidence and context',
      {
        evidence: {
          reasons: [{ evidence: ['web logs: a: b', '3 failures'] }],
          contexts: [{ facts: [{ text: 'db logged: c' }] }],
        },
      },
      {
        evidence: {
          reasons: [{ evidence: ['web logs: a: b', '3 failures'], quotes: [{ author: 'web', text: 'a: b' }] }],
          contexts: [{ facts: [{ text: 'db logged: c', quote: { author: 'db', text: 'c' } }] }],
        },
      },
    ],
    [
      'the members that serve only others',
      { evidence: { servingOthers: ['db'] } },
      { evidence: { refusals: [{ member: 'db', listens: 'for-others' }] } },
    ],
    [
      'the code of a missing password',
      { redis: failed(noPassword), sentinel: failed(wrongPassword) },
      { redis: failed({ ...noPassword, code: 'unauthorized.no-password' }), sentinel: failed(wrongPassword) },
    ],
    ['the fix of a finding', { evidence: { reasons: [{ mend: 'Go.' }] } }, { evidence: { reasons: [{ fix: 'Go.' }] } }],
    ['the sign of a server', { containers: [{ isLongRunning: true }] }, { containers: [{ sign: 'health-check' }] }],
    [
      'the addresses of ports on loopback',
      listening(sockets),
      listening({ ...sockets, confined: [{ port: 3000, address: '127.0.0.1', scope: 'loopback' }], stalls: [] }),
    ],
    [
      "the kind of a backup's session",
      { postgres: polled(heldBy({ application: 'pg_dump' })) },
      { postgres: polled(heldBy({ application: 'pg_dump', kind: 'backup' })) },
    ],
    [
      'a placeholder for the role that lacks pg_monitor',
      { postgres: polled({ lacksMonitorRole: true }) },
      { postgres: polled({ lacksMonitorRole: true, login: 'ROLE' }) },
    ],
    ['a list of replication ids', { redis: polled({}) }, { redis: polled({ replicationIds: [] }) }],
  ])('gets %s', (_, earlier, current) => {
    expect(migrateSnapshot(store(earlier))).toStrictEqual(current);
    expect(migrateSnapshot(store(current))).toStrictEqual(current);
  });

  const session = { pid: 7, kind: 'client', application: 'psql', state: 'active', ms: 9_000 } as const;
  test.each<[string, Snapshot]>([
    ['kind', postgres('patroni2', heldBy(session))(healthySnapshot())],
    ['replicaCount', healthySnapshot()],
    ['frontends', { ...healthySnapshot(), haproxy: [haproxyMember('patroni2')] }],
  ])('of a whole stack gets the field %s back', (field, current) => {
    expect(store(current, field)).not.toEqual(store(current));
    expect(migrateSnapshot(store(current, field))).toEqual(store(current));
  });
});

describe('a report without codes', () => {
  const [passed] = patroniLeaderKill.systems;
  const system = (change: object) => ({ ...passed, verdict: undefined, failureCodes: undefined, ...change });
  const open = (change: object) => migrateDrillReport(store({ ...patroniLeaderKill, ...change }, 'codes'));

  test('is the same as a new one if it passed', () => {
    expect(open({ systems: [system({})] })).toEqual(store(patroniLeaderKill));
  });

  test('gets a code for each problem, and blames only the systems that failed', () => {
    const unread = system({ writes: { ...passed?.writes, lost: null } });
    const systems = [system({ failures: ['too slow', 'writes lost'] }), system({}), unread];
    const report = open({ verdict: 'failed', systems, apps: [{ brokenLimits: ['too slow'] }] });
    expect(report).toMatchObject({
      codes: ['drill.recorded'],
      systems: [
        { verdict: 'failed', failureCodes: ['drill.recorded', 'drill.recorded'] },
        { verdict: 'passed', failureCodes: [] },
        { verdict: 'inconclusive', failureCodes: [] },
      ],
      apps: [{ brokenLimitCodes: ['drill.recorded'] }],
    });
  });

  test("gives its systems the drill's verdict if none of them failed", () => {
    expect(open({ verdict: 'failed', systems: [system({})] })?.systems).toMatchObject([{ verdict: 'failed' }]);
  });
});

test.for([null, 7, 'text', [], {}, { ...cascade, schema: 2 }, { ...cascade, systems: [null] }, { ...cascade, why: 1 }])(
  'value %# is not a report',
  (value) => {
    expect(migrateDrillReport(value)).toBeNull();
  },
);
