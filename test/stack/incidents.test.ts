import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { StackComponent, StackEvent } from '../../source/base/events.ts';
import type { Incident } from '../../source/model/incident.ts';
import { formatIncident, formatIncidentBrief } from '../../source/stack/incident-text.ts';
import { deriveIncidents, updateIncidents } from '../../source/stack/incidents.ts';
import { eventOf } from '../helpers/events.ts';

/** Builds a log from events in arrival order; `at` is in seconds. */
const logOf = (...partial: readonly (Partial<StackEvent> & { readonly at: number })[]): StackEvent[] =>
  partial.map((event, index) =>
    eventOf({ id: index + 1, ...event, at: event.at * 1_000, seenAt: (event.seenAt ?? event.at) * 1_000 }),
  );

const killed = (subject: string, system: StackComponent, at: number, more: Partial<StackEvent> = {}) =>
  ({
    at,
    source: 'docker',
    system,
    subject,
    level: 'bad',
    mark: 'cause',
    code: 'container.killed',
    text: `${subject} killed (exit 137)`,
    ...more,
  }) as const;
const verdict = (system: StackComponent, value: string | null, at: number, text = `${system} ok → ${value}: why`) =>
  ({ at, source: 'paws-top', system, text, level: 'warning', fact: { topic: `verdict.${system}`, value } }) as const;
const fact = (
  source: 'patroni' | 'redis' | 'etcd' | 'sentinel',
  topic: string,
  value: string | null,
  at: number,
  more: Partial<StackEvent> = {},
) =>
  ({
    at,
    source,
    fact: { topic, value },
    level: value === null || value === 'no' ? 'bad' : 'info',
    text: topic,
    ...more,
  }) as const;

const leaderKill = logOf(
  killed('patroni1', 'patroni', 100, { seenAt: 100.1, by: 'drill patroni-leader-kill' }),
  fact('patroni', 'patroni.leader', null, 100.1),
  fact('patroni', 'patroni.writable', 'no', 100.1),
  verdict('patroni', 'down', 100.1),
  { at: 120.5, source: 'patroni', subject: 'patroni1', level: 'bad', text: 'leader key gone', mark: 'detected' },
  fact('patroni', 'patroni.leader', 'patroni2', 120.7, { mark: 'elected', subject: 'patroni2' }),
  fact('patroni', 'patroni.writable', 'yes', 120.6 + 0.2),
  verdict('patroni', 'degraded', 121),
  verdict('patroni', 'ok', 131.2, 'patroni degraded → ok: redundancy restored'),
);

describe('a killed leader', () => {
  const [incident, ...others] = deriveIncidents(leaderKill) as [Incident];

  test("is one incident, from the engine's timestamp of the kill until the verdict is ok", () => {
    expect(others).toEqual([]);
    expect(incident).toMatchObject({
      system: 'patroni',
      from: 100_000,
      to: 131_200,
      cause: { code: 'container.killed', text: 'patroni1 killed', by: 'drill patroni-leader-kill' },
      affected: ['patroni1', 'patroni2'],
      open: [],
      outageSince: null,
      id: 1,
    });
    expect(incident.events).toEqual(leaderKill.map(({ id }) => id));
  });

  test('has phases measured from the kill', () => {
    expect(incident.phases).toEqual({ detectedMs: 20_500, electedMs: 20_700, writableMs: 20_800, redundantMs: 31_200 });
    expect(incident.outageMs).toBe(20_800);
  });

  test('is formatted as a full sentence and in a brief form', () => {
    expect([formatIncident(incident), formatIncidentBrief(incident)]).toMatchSnapshot();
  });

  test('states what has not recovered while it is ongoing', () => {
    const during = deriveIncidents(leaderKill.slice(0, 5))[0] as Incident;
    expect(during).toMatchObject({ to: null, outageSince: 100_000, open: ['patroni'] });
    const writable = deriveIncidents(leaderKill.slice(0, 8))[0] as Incident;
    const texts = [during, writable].flatMap((incident) => [formatIncident(incident), formatIncidentBrief(incident)]);
    expect(texts.map((text) => text.replace(/\d\d:\d\d:\d\d/, 'HH:MM:SS'))).toMatchSnapshot();
  });
});

test('an earlier event that arrives late moves the start of the incident and shifts its phases', () => {
  const [incident] = deriveIncidents(
    logOf(
      fact('redis', 'redis.master', null, 50),
      verdict('redis', 'down', 50),
      { ...killed('redis1', 'redis', 49.9), seenAt: 50.2 },
      fact('sentinel', 'sentinel.sdown.redis1', 'yes', 52, { level: 'bad', subject: 'redis1' }),
      fact('redis', 'redis.master', 'redis2', 52.4, { subject: 'redis2' }),
      verdict('redis', 'ok', 60),
    ),
  );
  expect(incident).toMatchObject({ from: 49_900, cause: { text: 'redis1 killed', by: null }, outageMs: 2_500 });
  // No Sentinel reported an election, so the replica's own report of its promotion is used instead.
  expect(incident?.phases).toEqual({ detectedMs: 2_100, electedMs: 2_500, writableMs: 2_500, redundantMs: 10_100 });
});

test('a Redis incident lasts until the Sentinels are healthy too, and they get no incident of their own', () => {
  const log = logOf(
    killed('redis1', 'redis', 10),
    fact('redis', 'redis.master', null, 10),
    verdict('redis', 'down', 10),
    verdict('sentinel', 'degraded', 12),
    fact('redis', 'redis.master', 'redis2', 12.5),
    { at: 13, source: 'sentinel', subject: 'redis2', text: 'redis2 is promoted', mark: 'elected', level: 'info' },
    verdict('redis', 'ok', 20),
    verdict('sentinel', 'ok', 22),
  );
  expect(deriveIncidents(log.slice(0, 7))).toMatchObject([{ to: null, open: ['sentinel'] }]);
  expect(deriveIncidents(log)).toMatchObject([
    { system: 'redis', to: 22_000, phases: { electedMs: 3_000, writableMs: 2_500 } },
  ]);
});

test('an incident does not wait for Sentinels that were removed from the stack', () => {
  const removal = logOf(verdict('sentinel', 'down', 10), verdict('sentinel', null, 12));
  expect(deriveIncidents(removal)).toMatchObject([{ system: 'sentinel', to: 12_000, open: [] }]);
  const failover = [verdict('redis', 'down', 10), verdict('sentinel', 'degraded', 11), verdict('redis', 'ok', 20)];
  expect(deriveIncidents(logOf(...failover, verdict('sentinel', null, 22)))).toMatchObject([
    { system: 'redis', to: 22_000 },
  ]);
});

test('a Sentinel that is killed during a Redis incident gets its own incident', () => {
  const log = logOf(
    killed('redis1', 'redis', 10),
    verdict('redis', 'down', 10),
    killed('sentinel1', 'sentinel', 11),
    verdict('sentinel', 'degraded', 11),
    verdict('redis', 'ok', 20),
    verdict('sentinel', 'ok', 22),
  );
  expect(deriveIncidents(log).map(({ system, to, cause }) => [system, to, cause?.text])).toEqual([
    ['redis', 20_000, 'redis1 killed'],
    ['sentinel', 22_000, 'sentinel1 killed'],
  ]);
});

test('a Sentinel that is killed while a Redis incident already waits for the Sentinels leaves no incident open', () => {
  const log = logOf(
    killed('redis1', 'redis', 10),
    verdict('redis', 'down', 10),
    verdict('sentinel', 'degraded', 12),
    killed('sentinel1', 'sentinel', 13),
    verdict('sentinel', 'down', 13),
    verdict('sentinel', 'ok', 20),
    verdict('redis', 'ok', 21),
  );
  expect(deriveIncidents(log).map(({ system, to }) => [system, to])).toEqual([['redis', 21_000]]);
});

describe('simultaneous incidents', () => {
  test('each have their own cause and are sorted by start time', () => {
    const log = logOf(
      { ...killed('etcd2', 'etcd', 10.05), seenAt: 10.1 },
      { ...killed('patroni1', 'patroni', 10), seenAt: 10.1 },
      fact('etcd', 'etcd.leader', null, 10.1),
      fact('patroni', 'patroni.writable', 'no', 10.1),
      verdict('etcd', 'degraded', 10.1),
      verdict('patroni', 'down', 10.1),
    );
    expect(deriveIncidents(log).map(({ system, cause }) => [system, cause?.text])).toEqual([
      ['patroni', 'patroni1 killed'],
      ['etcd', 'etcd2 killed'],
    ]);
  });

  const etcdFailureEvents = [
    killed('etcd2', 'etcd', 10, { by: 'drill etcd-quorum-loss' }),
    fact('etcd', 'etcd.leader', null, 10),
    verdict('etcd', 'down', 10),
    fact('patroni', 'patroni.writable', 'no', 11),
    verdict('patroni', 'down', 11),
  ] as const;

  test('an incident caused by a failed dependency names that dependency', () => {
    expect(deriveIncidents(logOf(...etcdFailureEvents))[1]).toMatchObject({
      system: 'patroni',
      cause: { text: expect.stringContaining('etcd2 killed'), by: 'drill etcd-quorum-loss', system: 'etcd' },
    });
  });

  test('a cause in the system itself that arrives a moment later replaces the dependency', () => {
    expect(deriveIncidents(logOf(...etcdFailureEvents, killed('patroni1', 'patroni', 11.2)))[1]?.cause).toEqual({
      code: 'container.killed',
      text: 'patroni1 killed',
      by: null,
    });
  });

  test.each([
    ['a dependency failed first', etcdFailureEvents.slice(0, 3), {}],
    ['writes were acknowledged after its cause', [killed('patroni3', 'patroni', 10)], { source: 'paws-top' }],
  ] as const)('an outage is not backdated to the first symptom when %s', (_, before, sourceOverride) => {
    const log = logOf(
      ...before,
      verdict('patroni', 'degraded', 10.1),
      fact('patroni', 'patroni.writable', 'no', 24, { ...sourceOverride, system: 'patroni' }),
      fact('patroni', 'patroni.writable', 'yes', 29, { ...sourceOverride, system: 'patroni' }),
    );
    expect(deriveIncidents(log).at(-1)).toMatchObject({ system: 'patroni', outageMs: 5_000 });
  });
});

describe('the start of an outage', () => {
  const state = (subject: string, value: string, at: number): Partial<StackEvent> & { readonly at: number } => ({
    at,
    source: 'docker',
    system: 'patroni',
    subject,
    fact: { topic: `container.${subject}`, value },
    ...(value === 'running' ? { level: 'good' } : { level: 'bad', mark: 'cause' }),
  });
  const planned = { source: 'paws-top', system: 'patroni', subject: 'patroni1', mark: 'cause' } as const;
  const replicaKilled = state('patroni3', 'exited 137', 10);
  const leaderKilled = state('patroni1', 'exited 137', 29.9);

  test.each([
    ['a replica was killed earlier', [replicaKilled], [], 30],
    ['a replica, then the leader was killed', [replicaKilled, leaderKilled], [], 29.9],
    ['the kill of the leader is reported late', [replicaKilled], [{ ...leaderKilled, seenAt: 30.2 }], 29.9],
    ['the leader is still paused', [replicaKilled, state('patroni1', 'paused', 15)], [], 15],
    [
      'the leader was resumed',
      [replicaKilled, state('patroni1', 'paused', 12), state('patroni1', 'running', 13)],
      [],
      30,
    ],
    ['a drill cut the leader off', [replicaKilled, { ...planned, at: 12, by: 'drill partition' }], [], 12],
    ['a backup of the leader is running', [{ ...planned, at: 10, by: 'action back up patroni1' }], [], 30],
  ] as const)('when %s', (_, before, after, startS) => {
    const log = logOf(
      ...before.slice(0, 1),
      verdict('patroni', 'degraded', 10.1),
      ...before.slice(1),
      fact('patroni', 'patroni.writable', 'no', 30),
      ...after,
      { at: 34, source: 'patroni', subject: 'patroni1', level: 'bad', text: 'leader key gone', mark: 'detected' },
      fact('patroni', 'patroni.writable', 'yes', 35),
    );
    expect(deriveIncidents(log)).toMatchObject([{ from: 10_000, outageMs: 35_000 - startS * 1_000 }]);
  });
});

describe('a planned action', () => {
  const plannedEvent = { at: 10, source: 'paws-top', subject: null, level: 'warning', mark: 'cause' } as const;

  test('is not an incident if every verdict stays ok', () => {
    expect(
      deriveIncidents(
        logOf({ ...plannedEvent, text: 'switch over patroni2', system: 'patroni', by: 'action switch over' }),
      ),
    ).toEqual([]);
  });

  test('is labelled as planned if it causes an incident', () => {
    const log = logOf(
      { ...plannedEvent, text: 'switch over patroni2', system: 'patroni', by: 'action switch over patroni2' },
      fact('patroni', 'patroni.writable', 'no', 11),
      verdict('patroni', 'down', 11),
      fact('patroni', 'patroni.writable', 'yes', 12.5),
      verdict('patroni', 'ok', 13),
    );
    expect(deriveIncidents(log).map(formatIncident)).toMatchSnapshot();
    expect(deriveIncidents(log)).toMatchObject([{ from: 10_000, to: 13_000, outageMs: 2_500 }]);
  });

  test('is used as the cause even if it concerns no particular system', () => {
    const log = logOf(
      {
        ...plannedEvent,
        text: 'change of profile to minimal',
        system: null,
        by: 'action change of profile to minimal',
      },
      verdict('redis', 'degraded', 15),
    );
    expect(deriveIncidents(log)[0]?.cause?.by).toBe('action change of profile to minimal');
  });

  test.each([
    ['on a member', { subject: 'patroni2', system: 'patroni' }, 'back up patroni2'],
    ['about no system', { system: null }, 'change of profile to full'],
  ] as const)('%s that has already finished is not the cause of a later failure', (_, about, first) => {
    const log = logOf(
      { ...plannedEvent, ...about, text: first, by: `action ${first}` },
      { ...about, at: 11, source: 'paws-top', text: 'done', ends: first },
      killed('patroni2', 'patroni', 35),
      fact('patroni', 'patroni.writable', 'no', 35),
      verdict('patroni', 'down', 35),
      fact('patroni', 'patroni.writable', 'yes', 55.6),
      verdict('patroni', 'ok', 66),
    );
    expect(deriveIncidents(log)).toMatchObject([
      { from: 35_000, to: 66_000, outageMs: 20_600, cause: { code: 'container.killed', by: null } },
    ]);
  });
});

test('a system that stays writable has no downtime', () => {
  const [incident] = deriveIncidents(
    logOf(killed('etcd3', 'etcd', 10), verdict('etcd', 'degraded', 10), verdict('etcd', 'ok', 25)),
  );
  expect(incident).toMatchObject({ outageMs: 0, phases: { writableMs: 0, redundantMs: 15_000 } });
  expect(formatIncident(incident as Incident)).toMatchSnapshot();
});

test('the first symptom is shown when no cause is known', () => {
  const silent = { at: 10, source: 'redis', subject: 'redis2', level: 'bad', text: 'redis2 did not answer' } as const;
  const [incident] = deriveIncidents(logOf(silent, verdict('redis', 'degraded', 10), verdict('redis', 'ok', 12)));
  expect(incident?.cause).toBeNull();
  expect(formatIncident(incident as Incident)).toMatchSnapshot();
});

test('while the engine is unreachable, its incident is the only one', () => {
  const log = logOf(
    { ...verdict('engine', 'unknown', 10, 'lost connection: refused'), source: 'docker', level: 'bad' },
    verdict('redis', 'unknown', 12),
    verdict('engine', 'ok', 20, 'reconnected'),
  );
  expect(deriveIncidents(log).map(({ system, cause, to }) => [system, cause?.text, to])).toEqual([
    ['engine', 'lost connection', 20_000],
  ]);
});

describe('setting the system clock back by an hour', () => {
  const failover = (at: number) => [
    killed('redis1', 'redis', at),
    fact('redis', 'redis.master', null, at),
    verdict('redis', 'down', at),
    fact('redis', 'redis.master', 'redis2', at + 3),
    verdict('redis', 'ok', at + 10),
  ];
  const spansOf = (log: readonly StackEvent[]) =>
    deriveIncidents(log).map(({ from, to, outageMs }) => [from, to, outageMs]);

  test('does not change the duration of later incidents', () => {
    const log = logOf(...failover(5_000), ...failover(1_400), verdict('redis', 'degraded', 1_420));
    expect(spansOf(log)).toEqual([
      [1_400_000, 1_410_000, 3_000],
      [1_420_000, null, 0],
      [5_000_000, 5_010_000, 3_000],
    ]);
  });

  test('shifts an open incident and keeps the duration it had at its last event', () => {
    const [before, after] = [failover(5_000).slice(0, 4), verdict('redis', 'ok', 1_405)];
    expect(spansOf(logOf(...before, after))).toEqual([[1_402_000, 1_405_000, 3_000]]);
  });
});

describe('for any event log', () => {
  const parts: readonly StackComponent[] = ['etcd', 'patroni', 'redis', 'sentinel', 'containers', 'engine'];
  const anyEvent = fc.record({
    part: fc.constantFrom(...parts),
    kind: fc.constantFrom('kill', 'ok', 'degraded', 'down', 'unknown', 'lost', 'back', 'detected', 'elected'),
    late: fc.integer({ min: 0, max: 8_000 }),
    gap: fc.integer({ min: 0, max: 6_000 }),
  });
  const anyLog = fc.array(anyEvent, { maxLength: 120 }).map((partial) => {
    let now = 1_000_000;
    return partial.map(({ part, kind, late, gap }, index): StackEvent => {
      now += gap;
      const common = {
        id: index + 1,
        at: now - late,
        seenAt: now,
        system: part,
        subject: `${part}1`,
        text: `${part}1 ${kind}`,
      };
      const level = kind === 'ok' || kind === 'back' ? 'good' : 'bad';
      const writeTopic =
        { patroni: 'patroni.writable', redis: 'redis.master', etcd: 'etcd.leader' }[part as string] ?? 'x';
      const back = part === 'patroni' ? 'yes' : 'member1';
      if (kind === 'kill') return eventOf({ ...common, level, mark: 'cause' });
      if (kind === 'detected' || kind === 'elected') return eventOf({ ...common, level, mark: kind });
      if (kind === 'lost')
        return eventOf({ ...common, level, fact: { topic: writeTopic, value: part === 'patroni' ? 'no' : null } });
      if (kind === 'back') return eventOf({ ...common, level, fact: { topic: writeTopic, value: back } });
      return eventOf({ ...common, level, source: 'paws-top', fact: { topic: `verdict.${part}`, value: kind } });
    });
  });

  test('no component has two open incidents, none ends before it starts, and they are sorted by start', async () => {
    await fc.assert(
      fc.property(anyLog, (log) => {
        const incidents = deriveIncidents(log);
        const open = incidents.filter(({ to }) => to === null).map(({ system }) => system);
        expect(new Set(open).size).toBe(open.length);
        expect(new Set(incidents.map(({ id }) => id)).size).toBe(incidents.length);
        expect(incidents.map(({ from }) => from)).toEqual(incidents.map(({ from }) => from).toSorted((a, b) => a - b));
        for (const { from, to, phases, outageMs, open: missing } of incidents) {
          if (to !== null) expect(to).toBeGreaterThanOrEqual(from);
          expect(missing.length > 0).toBe(to === null);
          for (const ms of [...Object.values(phases), outageMs]) expect(ms ?? 0).toBeGreaterThanOrEqual(0);
        }
      }),
    );
  });

  test("a component's incident never starts before its previous one has ended", async () => {
    await fc.assert(
      fc.property(anyLog, (log) => {
        for (const part of parts) {
          const own = deriveIncidents(log).filter(({ system }) => system === part);
          for (const [index, next] of own.slice(1).entries()) {
            expect(next.from).toBeGreaterThanOrEqual(own[index]?.to ?? Number.POSITIVE_INFINITY);
          }
        }
      }),
    );
  });

  test('processing the log at once or event by event gives the same result', async () => {
    await fc.assert(
      fc.property(anyLog, (log) => {
        let live: readonly Incident[] = [];
        for (const [index, event] of log.entries()) live = updateIncidents(live, event, log.slice(0, index + 1));
        expect(live).toEqual(deriveIncidents(log));
        const half = log.length >> 1;
        expect(deriveIncidents(log, { after: deriveIncidents(log.slice(0, half)), from: half })).toEqual(live);
      }),
    );
  });
});

test('only the newest 500 incidents are kept, and an open one is never dropped', () => {
  const log: StackEvent[] = [];
  const add = (partial: Partial<StackEvent> & { readonly at: number }) =>
    log.push(eventOf({ ...partial, id: log.length + 1, at: partial.at * 1_000, seenAt: partial.at * 1_000 }));
  add(verdict('etcd', 'degraded', 1));
  for (let second = 2; second < 1_500; second += 2) {
    add(verdict('redis', 'degraded', second));
    add(verdict('redis', 'ok', second + 1));
  }
  const incidents = deriveIncidents(log);
  expect(incidents).toHaveLength(500);
  expect(incidents[0]).toMatchObject({ system: 'etcd', to: null });
  expect(incidents.at(-1)).toMatchObject({ system: 'redis', to: 1_499_000 });
});

test('an incident that overlaps a suspension has no known duration, and a later one has', () => {
  const suspended = (at: number) => ({ at, source: 'paws-top', code: 'monitor.suspended' }) as const;
  const incidents = deriveIncidents(
    logOf(
      verdict('etcd', 'degraded', 1),
      killed('redis1', 'redis', 100, { seenAt: 600 }),
      suspended(600),
      verdict('etcd', 'ok', 600),
      verdict('redis', 'degraded', 600),
      verdict('redis', 'ok', 610),
      verdict('patroni', 'degraded', 620),
      verdict('patroni', 'ok', 630),
    ),
  );
  const hasDuration = (incident: Incident): boolean =>
    /after \d/.test(formatIncident(incident) + formatIncidentBrief(incident));
  expect(incidents.map((incident) => [incident.system, incident.hasGap, hasDuration(incident)])).toEqual([
    ['etcd', true, false],
    ['redis', true, false],
    ['patroni', undefined, true],
  ]);
});

test('an outage is not said to go on after a suspension, in which no test write could end it', () => {
  const [incident] = deriveIncidents(
    logOf(
      verdict('redis', 'down', 1),
      fact('redis', 'redis.writable', 'no', 2, { source: 'paws-top', system: 'redis' }),
      { at: 600, source: 'paws-top', code: 'monitor.suspended' },
    ),
  );
  expect(incident).toMatchObject({ hasFailedWrite: true, hasGap: true, outageSince: null, to: null });
});
