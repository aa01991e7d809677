import { describe, expect, test } from 'vitest';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import * as h from '../../helpers/snapshots.ts';

/** Removes Patroni's settings, so that everything must be inferred from the members' status. */
const withoutSettings = ['patroni1', 'patroni2', 'patroni3'].map((name) =>
  h.withMemberStatus('patroni', name, () => ({ settings: null })),
);
const assessShape = (shape: Partial<h.StackShape>, ...modifiers: h.Modifier[]) =>
  assessSnapshot(h.withChanges(h.healthySnapshot({}, shape), ...withoutSettings, ...modifiers));
const assess = (...modifiers: h.Modifier[]) => assessShape({}, ...modifiers);
const reasonsOf = (result: ReturnType<typeof assessSnapshot>) =>
  result.verdict.reasons.filter(({ system }) => system === 'patroni');
const codesOf = (result: ReturnType<typeof assessSnapshot>) => reasonsOf(result).map(({ code }) => code);
/** Matches a reason by its code without the `patroni.` prefix, its member, and the values in its text. */
const reason = (code: string, member?: string, values = /./): object =>
  expect.objectContaining({ code: `patroni.${code}`, ...(member && { member }), text: expect.stringMatching(values) });
const all = ['patroni1', 'patroni2', 'patroni3'];
/** The status that other members report after `name` was promoted. */
const promoted = (name: string) => (status: import('../../../source/systems/patroni/types.ts').PatroniProbeResult) => ({
  timeline: 8,
  cluster: status.cluster && {
    ...status.cluster,
    members: status.cluster.members.map((row) => ({
      ...row,
      timeline: 8,
      role: row.name === name ? 'leader' : 'replica',
    })),
  },
});

test('a healthy cluster is writable through its leader and tolerates one failure', () => {
  const { patroni } = assess();
  expect(patroni).toMatchObject({
    verdict: 'ok',
    scope: 'paws',
    leader: 'patroni2',
    writable: true,
    timeline: 7,
    paused: false,
    syncMode: 'on',
    canLose: 1,
  });
  expect(patroni?.members.map((row) => [row.role, row.state, row.lagBytes])).toEqual([
    ['sync_standby', 'streaming', 0],
    ['leader', 'running', null],
    ['replica', 'streaming', 0],
  ]);
});

test("treats Patroni 3's master role like Patroni 4's primary", () => {
  expect(assessShape({ patroniVersion: '3.3.1' }).patroni).toEqual(assess().patroni);
});

test("before Patroni 3.0.4, the leader's streams determine which replicas are streaming", () => {
  const old = { patroniVersion: '3.0.2' };
  const silent = all.map((name) => h.withMemberStatus('patroni', name, () => ({ replicationState: null })));
  expect(assessShape(old, ...silent).patroni).toEqual(assess().patroni);
  const without = h.withMemberStatus('patroni', 'patroni2', ({ streams }) => ({
    streams: streams.filter(({ name }) => name !== 'patroni3'),
  }));
  expect(reasonsOf(assessShape(old, ...silent, without))).toEqual([reason('not-streaming', 'patroni3', /running$/)]);
});

/** Makes a replica lag behind the others in received WAL. */
const lagging = (name: string, bytes: number) =>
  h.withMemberStatus('patroni', name, ({ receivedLsn, replayedLsn, cluster }) => ({
    receivedLsn: (receivedLsn ?? 0) - bytes,
    replayedLsn: (replayedLsn ?? 0) - bytes,
    cluster: cluster && {
      ...cluster,
      members: cluster.members.map((row) => (row.name === name ? { ...row, lagBytes: bytes } : row)),
    },
  }));
const replayLag2MiB = h.postgres('patroni2', {
  replication: [
    {
      name: 'patroni3',
      address: null,
      state: 'streaming',
      syncState: 'async',
      sentLagBytes: 0,
      replayLagBytes: 2 ** 21,
    },
  ],
});

describe('tolerance', () => {
  const table: [string, Partial<h.StackShape>, h.Modifier[], number, string | null][] = [
    ['one sync standby of three members', {}, [], 1, 'on'],
    ['two sync standbys', { syncStandbys: ['patroni1', 'patroni3'] }, [], 2, 'on'],
    ['asynchronous', { syncMode: 'off', syncStandbys: [] }, [], 2, 'off'],
    [
      'quorum commit with ANY 1 of two standbys',
      { syncMode: 'quorum', syncStandbys: ['patroni1', 'patroni3'] },
      [],
      1,
      'quorum',
    ],
    [
      'quorum commit with one of the two standbys stopped',
      { syncMode: 'quorum', syncStandbys: ['patroni1', 'patroni3'] },
      [h.stopped('patroni3')],
      0,
      'quorum',
    ],
    ['the sync standby gone', {}, [h.stopped('patroni1')], 0, 'on'],
    ['another replica gone', {}, [h.stopped('patroni3')], 1, 'on'],
    ['no leader', {}, [h.noLeader], 0, 'on'],
    [
      'asynchronous, one replica tagged nofailover',
      { syncMode: 'off', syncStandbys: [] },
      [h.withMemberStatus('patroni', 'patroni3', () => ({ tags: { nofailover: true } }))],
      1,
      'off',
    ],
    [
      'asynchronous, one replica too far behind',
      { syncMode: 'off', syncStandbys: [] },
      [replayLag2MiB, lagging('patroni3', 2 ** 21)],
      1,
      'off',
    ],
    [
      'asynchronous, one replica that has received all WAL but lags in replay',
      { syncMode: 'off', syncStandbys: [] },
      [replayLag2MiB],
      2,
      'off',
    ],
    ['etcd without quorum', {}, [h.stopped('etcd1'), h.stopped('etcd2')], 0, 'on'],
    ['one member only', { patroni: 1, patroniLeader: 'patroni1', syncStandbys: [] }, [], 0, null],
  ];
  test.each(table)('%s', (_, shape, modifiers, canLose, syncMode) => {
    expect(assessShape(shape, ...modifiers).patroni).toMatchObject({ canLose, syncMode });
  });

  test('a single member tolerates no failure but is still healthy', () => {
    expect(assessShape({ patroni: 1, patroniLeader: 'patroni1', syncStandbys: [] }).verdict).toEqual({
      level: 'ok',
      reasons: [],
    });
  });
});

describe('unresponsive members', () => {
  const table: [string, h.Modifier[], string, boolean | null, string | null, object][] = [
    [
      'a replica is stopped',
      [h.stopped('patroni3')],
      'degraded',
      true,
      'patroni2',
      reason('member-down', 'patroni3', /\(replica\).*exit 137.*can lose 1/),
    ],
    [
      'a replica hangs',
      [h.silent('patroni3')],
      'degraded',
      true,
      'patroni2',
      reason('member-unresponsive', 'patroni3', /4 s.*can lose 1/),
    ],
    [
      'the sync standby is paused',
      [h.paused('patroni1')],
      'degraded',
      true,
      'patroni2',
      reason('member-down', 'patroni1', /\(sync standby\).*paused.*cannot lose/),
    ],
    [
      'the leader is killed',
      [h.stopped('patroni2')],
      'down',
      false,
      null,
      reason('leader-down', 'patroni2', /exit 137.*lease/),
    ],
    [
      'the leader is paused',
      [h.paused('patroni2')],
      'down',
      false,
      null,
      reason('leader-down', 'patroni2', /paused.*lease/),
    ],
    [
      'the leader hangs',
      [h.silent('patroni2')],
      'degraded',
      null,
      'patroni2',
      reason('member-unresponsive', 'patroni2', /4 s.*unknown/),
    ],
    [
      'the leader refuses connections',
      [h.refusing('patroni2')],
      'down',
      false,
      'patroni2',
      reason('leader-down', 'patroni2', /refuses/),
    ],
    ['all are stopped', all.map((name) => h.stopped(name)), 'down', false, null, reason('all-down')],
    ['all hang', all.map((name) => h.silent(name)), 'unknown', null, null, reason('state-unknown')],
    ['all are starting', all.map((name) => h.starting(name)), 'down', false, null, reason('no-leader')],
  ];
  test.each(table)('%s', (_, modifiers, verdict, writable, leader, first) => {
    const result = assess(...modifiers);
    expect(result.patroni).toMatchObject({ verdict, writable, leader });
    expect(reasonsOf(result)[0]).toEqual(first);
    expect(reasonsOf(result).filter(({ text }) => text.includes('patroni2')).length).toBeLessThan(2);
  });

  test("is degraded but writable if the leader's REST API is unreachable and its Postgres accepts writes", () => {
    const restUnreachable: h.Modifier = (snapshot) => ({
      ...snapshot,
      patroni:
        snapshot.patroni?.map((row) =>
          row.name === 'patroni2'
            ? { ...row, reading: { ...row.reading, status: 'failed' as const, at: snapshot.at - 4000 } }
            : row,
        ) ?? null,
    });
    const result = assess(restUnreachable);
    expect(result.patroni).toMatchObject({ verdict: 'degraded', leader: 'patroni2', writable: true });
    expect(reasonsOf(result)).toEqual([reason('member-unresponsive', 'patroni2', /4 s.*Postgres accepts writes/)]);
  });

  test('a dead former leader is no longer shown as leader once another member leads', () => {
    const result = assess(
      h.stopped('patroni2'),
      ...['patroni1', 'patroni3'].map((name) => h.withMemberStatus('patroni', name, promoted('patroni1'))),
    );
    expect(result.patroni?.leader).toBe('patroni1');
    expect(result.patroni?.members[1]).toMatchObject({ reading: 'absent', role: 'replica' });
  });
});

describe('writability of the member that holds the leader key', () => {
  const table: [string, h.Modifier, boolean | null, string, object | undefined][] = [
    ['in recovery', h.postgres('patroni2', { inRecovery: true }), false, 'down', reason('in-recovery', 'patroni2')],
    ['read-only', h.postgres('patroni2', { readOnly: true }), false, 'down', reason('read-only', 'patroni2')],
    [
      'Postgres refuses connections',
      h.postgresRefusing('patroni2'),
      false,
      'down',
      reason('postgres-refused', 'patroni2'),
    ],
    [
      'commits wait for a missing standby',
      h.postgres('patroni2', { waitingForSync: 3, replication: [] }),
      false,
      'down',
      reason('sync-standby-missing', 'patroni2', /3 commits/),
    ],
    [
      'commits wait briefly for a connected standby',
      h.postgres('patroni2', { waitingForSync: 3 }),
      true,
      'ok',
      undefined,
    ],
    [
      'commits wait several seconds for a streaming standby',
      h.postgres('patroni2', { waitingForSync: 3, held: { syncMs: 4_000 } }),
      true,
      'degraded',
      reason('sync-standby-stalled', 'patroni2', /3 commits.* 4 s.*patroni1/),
    ],
    [
      'commits hang',
      h.postgres('patroni2', { waitingForSync: 1, held: { syncMs: 12_000 } }),
      false,
      'down',
      reason('sync-standby-stalled', 'patroni2', /1 commit .* 12 s.*patroni1/),
    ],
    [
      'sessions wait for a lock',
      h.postgres('patroni2', {
        held: {
          locks: {
            sessions: 12,
            ms: 71_000,
            by: { pid: 7, kind: 'client', application: 'psql', state: 'idle in transaction', ms: 73_000 },
          },
        },
      }),
      true,
      'degraded',
      reason('lock-wait', 'patroni2', /12 sessions.*1m 11s.*psql \(pid 7\).*idle in transaction.*1m 13s/),
    ],
    [
      'all connections used',
      h.postgres('patroni2', { held: { full: true } }),
      true,
      'degraded',
      reason('connections-exhausted', 'patroni2', /50 connections/),
    ],
  ];
  test.each(table)('%s', (_, modifier, writable, verdict, first) => {
    const result = assess(modifier);
    expect(result.patroni).toMatchObject({ leader: 'patroni2', writable, verdict });
    expect(reasonsOf(result)[0]).toEqual(first);
  });

  test('is only degraded if the sync standby has just died, because Patroni will replace it', () => {
    const waits = h.postgres('patroni2', { waitingForSync: 1, replication: [] });
    expect(assess(h.stopped('patroni1'), waits).patroni).toMatchObject({ writable: null, verdict: 'degraded' });
    expect(assess(h.stopped('patroni1', 137, 20_000), waits).patroni).toMatchObject({
      writable: false,
      verdict: 'down',
    });
  });

  test('a sync standby does not count if only its own outdated status names it as one', () => {
    const late = h.withMemberStatus('patroni', 'patroni1', ({ cluster }) => ({
      cluster: cluster && {
        ...cluster,
        members: cluster.members.map((row) => ({ ...row, role: row.role === 'sync_standby' ? 'replica' : row.role })),
      },
    }));
    expect(reasonsOf(assess(late))[0]).toEqual(reason('no-sync-standby'));
  });

  test('a frozen sync standby does not count as confirming, although the leader still lists it', () => {
    const frozen = [
      h.withContainerFields('patroni1', { state: 'paused' }),
      h.postgres('patroni2', { waitingForSync: 3 }),
    ];
    expect(assess(...frozen).patroni?.writable).not.toBe(true);
  });

  test('a hung replica that reports streaming is flagged if the leader no longer lists it', () => {
    const leader = h.healthySnapshot().patroni?.find(({ name }) => name === 'patroni2')?.postgres.value;
    const replication = leader?.replication.filter(({ name }) => name !== 'patroni3') ?? [];
    const dropped = h.postgres('patroni2', { replication });
    // A replica that has just started is listed only on the next poll.
    expect(assess(dropped).patroni).toMatchObject({ verdict: 'ok', canLose: 1 });
    const result = assess(dropped, h.postgres('patroni3', { unheardMs: 111_000 }));
    expect(reasonsOf(result)).toEqual([reason('stream-dropped', 'patroni3', /patroni2.*1m 51s/)]);
  });

  test('a replica tagged nostream that replicates from the archive is healthy', () => {
    const archive = { state: 'in archive recovery', tags: { nostream: true } };
    const leader = h.healthySnapshot().patroni?.find(({ name }) => name === 'patroni2')?.postgres.value;
    const replication = leader?.replication.filter(({ name }) => name !== 'patroni3') ?? [];
    const follows = h.withMemberStatus('patroni', 'patroni3', () => archive);
    expect(assess(follows, h.postgres('patroni2', { replication })).patroni?.verdict).toBe('ok');
  });

  describe('without a confirming sync standby', () => {
    const unconfirmed = { replication: [] };
    test('writability is unknown until the next commit', () => {
      const result = assess(h.postgres('patroni2', unconfirmed));
      expect(result.patroni).toMatchObject({ leader: 'patroni2', writable: null, verdict: 'degraded' });
      expect(reasonsOf(result)[0]).toEqual(reason('sync-standby-missing', 'patroni2', /next commit/));
    });

    test.each([
      ['Patroni has cleared synchronous_standby_names', { synchronousStandbyNames: '' }],
      ['synchronous_commit is local', { synchronousCommit: 'local' }],
      ['synchronous_commit is off', { synchronousCommit: 'off' }],
    ])('%s: writable', (_, settings) => {
      const alone = [h.stopped('patroni1'), h.stopped('patroni3')];
      expect(assess(...alone, h.postgres('patroni2', { ...unconfirmed, ...settings })).patroni).toMatchObject({
        writable: true,
      });
    });

    test('in strict mode, a leader without any standby is degraded and its writability is unknown', () => {
      const strict = { profile: 'minimal' };
      const alone = h.withChanges(
        h.healthySnapshot(strict),
        h.postgres('patroni1', { ...unconfirmed, synchronousStandbyNames: '*' }),
      );
      expect(assessSnapshot(alone).patroni).toMatchObject({ writable: null, verdict: 'degraded' });
    });
  });

  test('is down if no member holds the leader key', () => {
    const result = assess(h.noLeader);
    expect(result.patroni).toMatchObject({ verdict: 'down', leader: null, writable: false });
    expect(reasonsOf(result)).toEqual([reason('no-leader', undefined, /leader key/)]);
  });

  test('without etcd, warns that the leader will step down unless failsafe mode is active', () => {
    const lost = [h.stopped('etcd1'), h.stopped('etcd2')];
    expect(reasonsOf(assess(...lost))[0]).toEqual(reason('etcd-no-quorum', 'patroni2', /steps down/));
    const failsafe = all.map((name) =>
      h.withMemberStatus('patroni', name, () => ({ failsafe: true, clusterUnlocked: true })),
    );
    const result = assess(...lost, ...failsafe);
    expect(result.patroni).toMatchObject({ leader: 'patroni2', writable: true, verdict: 'degraded' });
    expect(reasonsOf(result)[0]).toEqual(reason('etcd-no-quorum', 'patroni2', /failsafe/));
  });
});

describe('determining the leader', () => {
  const withoutClusterView = (name: string) => h.withMemberStatus('patroni', name, () => ({ cluster: null }));

  test('a member without a cluster view does not vote, unless it is the primary', () => {
    for (const name of all)
      expect(assess(withoutClusterView(name)).patroni).toMatchObject({ verdict: 'ok', leader: 'patroni2' });
    expect(assess(withoutClusterView('patroni1'), withoutClusterView('patroni3')).patroni).toMatchObject({
      verdict: 'ok',
      leader: 'patroni2',
    });
    expect(assess(...all.map(withoutClusterView)).patroni).toMatchObject({
      verdict: 'ok',
      leader: 'patroni2',
      writable: true,
    });
  });

  test("uses the leader's last status if it is briefly late and no responsive member has a cluster view", () => {
    const result = assess(withoutClusterView('patroni1'), withoutClusterView('patroni3'), h.silent('patroni2', 2000));
    expect(result.patroni).toMatchObject({ leader: 'patroni2', verdict: 'degraded' });
  });

  test('the leader is unknown, not absent, if one member is unresponsive and the others have no cluster view', () => {
    const result = assess(withoutClusterView('patroni1'), withoutClusterView('patroni3'), h.silent('patroni2'));
    expect(result.patroni).toMatchObject({ leader: null, writable: null, verdict: 'unknown' });
    expect(reasonsOf(result)[0]).toEqual(reason('leader-unknown'));
  });

  test('is down if no member has a cluster view and none is primary', () => {
    const result = assess(withoutClusterView('patroni1'), withoutClusterView('patroni3'), h.stopped('patroni2'));
    expect(result.patroni).toMatchObject({ leader: null, writable: false, verdict: 'down' });
    expect(reasonsOf(result)[0]).toEqual(reason('no-leader', undefined, /primary/));
  });

  test('a cluster view without a leader means that no member holds the key', () => {
    const empty = all.map((name) =>
      h.withMemberStatus('patroni', name, (status) => ({
        role: 'replica',
        cluster: status.cluster && { ...status.cluster, members: [] },
      })),
    );
    expect(assess(...empty).patroni).toMatchObject({ leader: null, writable: false, verdict: 'down' });
  });

  test("a status from before another member's promotion does not count as split brain", () => {
    const split = h.withChanges(
      h.healthySnapshot(),
      h.withMemberStatus('patroni', 'patroni1', (status) => ({
        ...promoted('patroni1')(status),
        role: 'primary',
        state: 'running',
      })),
      h.withMemberStatus('patroni', 'patroni3', promoted('patroni1')),
      h.postgres('patroni1', { inRecovery: false }),
    );
    const old = {
      ...split,
      patroni:
        split.patroni?.map((row) =>
          row.name === 'patroni2'
            ? { ...row, reading: { ...row.reading, at: h.now - 900 }, postgres: { ...row.postgres, at: h.now - 900 } }
            : row,
        ) ?? null,
    };
    expect(codesOf(assessSnapshot(split))).toContain('patroni.split-brain');
    expect(codesOf(assessSnapshot(old)).join()).not.toMatch(/split-brain|multiple-primaries/);
  });

  test('split brain: two members that accept writes make the cluster down, regardless of the leader key', () => {
    const result = assess(
      h.withMemberStatus('patroni', 'patroni1', (status) => ({
        role: 'primary',
        state: 'running',
        ...promoted('patroni1')(status),
      })),
      h.withMemberStatus('patroni', 'patroni3', promoted('patroni1')),
      h.postgres('patroni1', { inRecovery: false }),
    );
    expect(result.patroni).toMatchObject({ leader: 'patroni1', verdict: 'down', timeline: 8 });
    expect(reasonsOf(result)[0]).toEqual(reason('split-brain', 'patroni2', /patroni1 and patroni2/));
  });

  test('is degraded if two members report being primary but only one accepts writes', () => {
    const result = assess(h.withMemberStatus('patroni', 'patroni3', () => ({ role: 'primary', state: 'running' })));
    expect(result.patroni).toMatchObject({ leader: 'patroni2', verdict: 'degraded' });
    expect(reasonsOf(result)).toContainEqual(reason('multiple-primaries', 'patroni3', /patroni2 and patroni3/));
  });

  test('on a tied vote, the primary on the higher timeline is the leader', () => {
    const result = assess(
      h.stopped('patroni3'),
      h.withMemberStatus('patroni', 'patroni1', (status) => ({
        ...promoted('patroni1')(status),
        role: 'primary',
        timeline: 8,
      })),
    );
    expect(result.patroni?.leader).toBe('patroni1');
  });

  test('a leader that is not a monitored container is shown by its Patroni name', () => {
    const remoteLeader = all.map((name) =>
      h.withMemberStatus('patroni', name, (status) => ({
        role: 'replica',
        cluster: status.cluster && {
          ...status.cluster,
          members: [
            { name: 'remote1', role: 'leader', state: 'running', host: '10.0.0.9', timeline: 7, lagBytes: null },
          ],
        },
      })),
    );
    expect(reasonsOf(assess(...remoteLeader))).toContainEqual(reason('leader-not-monitored', undefined, /remote1/));
  });

  test("Patroni's own names are mapped to members by address", () => {
    const renamed = all.map((name) =>
      h.withMemberStatus('patroni', name, (status) => ({
        name: `node-${name}`,
        cluster: status.cluster && {
          ...status.cluster,
          members: status.cluster.members.map((row) => ({ ...row, name: `node-${row.name}` })),
        },
      })),
    );
    expect(assess(...renamed).patroni).toMatchObject({ verdict: 'ok', leader: 'patroni2', canLose: 1 });
  });
});

describe('problems reported by the members', () => {
  const table: [string, h.Modifier, object][] = [
    [
      'lower timeline',
      h.withMemberStatus('patroni', 'patroni3', () => ({ timeline: 6 })),
      reason('old-timeline', 'patroni3', /timeline 6.* 7/),
    ],
    [
      'not streaming',
      h.withMemberStatus('patroni', 'patroni3', () => ({ state: 'creating replica', replicationState: null })),
      reason('not-streaming', 'patroni3', /creating replica$/),
    ],
    ['Postgres refuses connections', h.postgresRefusing('patroni3'), reason('postgres-refused', 'patroni3')],
    ['paused', h.withMemberStatus('patroni', 'patroni2', () => ({ paused: true })), reason('maintenance')],
    [
      'unhealthy container',
      h.withContainerFields('patroni3', { health: 'unhealthy' }),
      reason('member-unhealthy', 'patroni3'),
    ],
  ];
  test.each(table)('%s', (_, modifier, expected) => {
    const result = assess(modifier);
    expect(result.patroni?.verdict).toBe('degraded');
    expect(reasonsOf(result)).toEqual([expected]);
  });

  test('reports replay lag above 16 MiB', () => {
    const behind = (bytes: number) =>
      assess(
        h.postgres('patroni2', {
          replication: [
            {
              name: 'patroni1',
              address: '172.28.2.1',
              state: 'streaming',
              syncState: 'sync',
              sentLagBytes: 0,
              replayLagBytes: 0,
            },
            {
              name: 'patroni3',
              address: '172.28.2.3',
              state: 'streaming',
              syncState: 'async',
              sentLagBytes: 0,
              replayLagBytes: bytes,
            },
          ],
        }),
      );
    expect(behind(2 ** 22).patroni).toMatchObject({ verdict: 'ok' });
    expect(behind(2 ** 22).patroni?.members[2]?.lagBytes).toBe(2 ** 22);
    expect(reasonsOf(behind(40 * 2 ** 20))).toEqual([reason('replica-lagging', 'patroni3', /40M/)]);
  });

  test('a cluster in maintenance mode tolerates no failure', () => {
    expect(assess(h.withMemberStatus('patroni', 'patroni2', () => ({ paused: true }))).patroni).toMatchObject({
      paused: true,
      canLose: 0,
    });
  });

  test('a pending restart is shown on the row but does not affect the verdict', () => {
    const result = assess(h.withMemberStatus('patroni', 'patroni3', () => ({ pendingRestart: true })));
    expect(result.patroni?.members[2]?.pendingRestart).toBe(true);
    expect(result.verdict.level).toBe('ok');
  });

  test('a replica that an old Patroni reports as `running` counts as streaming if the leader lists its stream', () => {
    const old = ['patroni1', 'patroni3'].map((name) =>
      h.withMemberStatus('patroni', name, () => ({ state: 'running', replicationState: null })),
    );
    expect(assessShape({ patroniVersion: '3.0.2' }, ...old).patroni).toMatchObject({ verdict: 'ok', canLose: 1 });
  });

  test('a standby cluster is healthy although its leader accepts no writes', () => {
    const standby = [
      h.withMemberStatus('patroni', 'patroni2', (status) => ({
        role: 'standby_leader',
        cluster: status.cluster && {
          ...status.cluster,
          members: status.cluster.members.map((row) =>
            row.role === 'leader' ? { ...row, role: 'standby_leader' } : row,
          ),
        },
      })),
      h.postgres('patroni2', { inRecovery: true }),
    ];
    const result = assess(...standby);
    expect(result.patroni).toMatchObject({ verdict: 'ok', leader: 'patroni2', writable: false });
    expect(result.patroni?.members[1]?.role).toBe('standby_leader');
  });
});

describe("Patroni's synchronous mode setting", () => {
  const set = (settings: import('../../../source/systems/patroni/types.ts').PatroniSettings) =>
    ['patroni1', 'patroni2', 'patroni3'].map((name) => h.withMemberStatus('patroni', name, () => ({ settings })));
  const on = h.patroniSettings;
  /** Replicas stream, but Patroni has not named a sync standby. */
  const unnamed = ['patroni1', 'patroni2', 'patroni3'].map((name) =>
    h.withMemberStatus('patroni', name, (status) => ({
      syncStandby: false,
      cluster: status.cluster && {
        ...status.cluster,
        members: status.cluster.members.map((row) => (row.role === 'sync_standby' ? { ...row, role: 'replica' } : row)),
      },
    })),
  );
  const streams = h.healthySnapshot().patroni?.find(({ name }) => name === 'patroni2')?.postgres.value?.replication;
  const unconfirmed = h.postgres('patroni2', {
    replication: (streams ?? []).map((stream) => ({ ...stream, syncState: 'async' })),
    synchronousStandbyNames: '',
  });
  const assessWith = (...modifiers: h.Modifier[]) => assessSnapshot(h.withChanges(h.healthySnapshot(), ...modifiers));

  test.each([
    ['the key names one, as it does after a start, but Postgres waits for none', [unconfirmed]],
    ['Postgres waits for one, but the key does not name it yet', unnamed],
  ])('reports no sync standby yet if %s', (_, modifiers) => {
    expect(assessWith(...set(on), ...modifiers).verdict).toMatchObject({
      level: 'degraded',
      reasons: [{ code: 'patroni.no-sync-standby' }],
    });
  });

  test('synchronous mode without a sync standby is degraded and tolerates no failure', () => {
    const { verdict, patroni } = assessWith(...set(on), ...unnamed, unconfirmed);
    expect(verdict).toMatchObject({
      level: 'degraded',
      reasons: [{ code: 'patroni.no-sync-standby' }],
    });
    expect(patroni).toMatchObject({ syncMode: 'on', canLose: 0 });
  });

  test("uses the other members' settings if the leader's have not been read yet", () => {
    const unread = h.withMemberStatus('patroni', 'patroni2', () => ({ settings: null }));
    const { verdict, patroni } = assessWith(...set(on), unread, ...unnamed, unconfirmed);
    expect(verdict.reasons).toMatchObject([{ code: 'patroni.no-sync-standby' }]);
    expect(patroni?.syncMode).toBe('on');
  });

  test('is healthy with a sync standby, and also as a single member without one', () => {
    expect(assessWith(...set(on)).verdict).toEqual({ level: 'ok', reasons: [] });
    const alone = h.withChanges(
      h.healthySnapshot({ profile: 'minimal' }),
      h.withMemberStatus('patroni', 'patroni1', () => ({ settings: on })),
    );
    expect(assessSnapshot(alone).verdict.level).toBe('ok');
  });
});

describe('no failover candidate after the leader is lost', () => {
  const async = { syncMode: 'off', syncStandbys: [] } as const;
  const nofailover = h.withMemberStatus('patroni', 'patroni3', () => ({ tags: { nofailover: true } }));
  const farBehind = lagging('patroni1', 48 * 2 ** 20);
  const gone = h.stopped('patroni2', 137);
  const table: [string, Partial<h.StackShape>, h.Modifier[], RegExp | null][] = [
    [
      'one replica lags too much, and the other is tagged nofailover',
      async,
      [farBehind, nofailover],
      /patroni1 .*48M.*patroni3 .*nofailover.*maximum_lag_on_failover .*1\.0M.*patronictl failover/,
    ],
    [
      'all running replicas are tagged nofailover',
      async,
      [h.stopped('patroni1'), nofailover],
      /nofailover.*patroni3.*patronictl reload paws/,
    ],
    [
      'the sync standby is gone too',
      {},
      [h.stopped('patroni1'), h.withMemberStatus('patroni', 'patroni3', () => ({ settings: h.patroniSettings }))],
      /sync standby.*not patroni3.*patronictl failover/,
    ],
    ['one replica can be promoted', async, [farBehind], null],
    ['the sync standby can be promoted', {}, [nofailover], null],
  ];
  test.each(table)('%s', (_, shape, modifiers, expected) => {
    const duringLease = reasonsOf(assessShape(shape, ...modifiers, gone));
    const afterLease = reasonsOf(assessShape(shape, ...modifiers, h.noLeader, gone));
    expect(duringLease).toContainEqual(reason('leader-down', 'patroni2', expected ?? /lease/));
    expect(afterLease).toContainEqual(
      expected === null ? reason('no-leader') : reason('no-candidate', undefined, expected),
    );
  });

  test('a sync standby that has lost its data is no candidate', () => {
    const empty = h.withMemberStatus('patroni', 'patroni1', () => ({ role: 'uninitialized', state: 'stopped' }));
    const settings = h.withMemberStatus('patroni', 'patroni3', () => ({ settings: h.patroniSettings }));
    const reasons = reasonsOf(assess(h.noLeader, gone, empty, settings));
    expect(reasons).toContainEqual(reason('no-candidate', undefined, /patronictl failover --candidate patroni3/));
  });
});

test('reports an unused slot that retains or has lost WAL, but not the slot of an absent member', () => {
  const slots = ['cdc', 'patroni3', 'lost'].map((name) => ({
    name,
    bytes: name === 'lost' ? null : 200 * 2 ** 20,
    limitBytes: 256 * 2 ** 20,
  }));
  const keeps = h.withMemberStatus('patroni', 'patroni2', () => ({
    settings: { ...h.patroniSettings, slots: ['cdc', 'lost'] },
  }));
  const result = assess(h.postgres('patroni2', { slots }), keeps);
  expect(result.patroni).toMatchObject({ verdict: 'degraded', writable: true });
  expect(reasonsOf(result)).toEqual([
    reason('slot-unused', 'patroni2', /200M.*slot cdc.*256M/),
    reason('slot-lost', 'patroni2', /slot lost/),
  ]);
});

describe("the leader's inactive slots", () => {
  const withSlots =
    (...names: string[]): h.Modifier =>
    (snapshot) => ({
      ...snapshot,
      patroni: (snapshot.patroni ?? []).map((member) => {
        const { postgres } = member;
        const physicalSlots = names.map((name) => ({ name, isActive: false, wasUsed: true }));
        return { ...member, postgres: { ...postgres, value: postgres.value && { ...postgres.value, physicalSlots } } };
      }),
    });
  const byAddress: h.Modifier = (snapshot) => ({ ...snapshot, containers: [] });
  const assessWith = (...modifiers: h.Modifier[]) => assessSnapshot(h.withChanges(h.healthySnapshot(), ...modifiers));

  test('name a member that Patroni has dropped', () => {
    expect(reasonsOf(assessWith(byAddress, withSlots('patroni1', 'patroni4')))).toEqual([
      reason('member-dropped', 'patroni2', /patroni4/),
    ]);
  });

  test('are expected after containers were scaled down', () => {
    expect(codesOf(assessWith(withSlots('patroni4')))).toEqual([]);
  });
});
