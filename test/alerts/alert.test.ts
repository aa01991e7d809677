import { expect, test } from 'vitest';
import { engineLost, leaderless, noLeader, silent, stopped } from '../helpers/snapshots.ts';
import { type AlertScenarioStep, simulateAlertMessages } from './scenario.ts';

const summarize = (...scenes: readonly AlertScenarioStep[]): string[] =>
  simulateAlertMessages(...scenes).map(({ event, level, systems }) => `${event} ${level} ${systems}`);
const noQuorum = [stopped('etcd1'), stopped('etcd3'), leaderless('etcd2')];

test('a killed leader produces two alerts: one with the cause and one with the downtime', () => {
  const messages = simulateAlertMessages([22, stopped('patroni2'), noLeader], [20]);
  expect(messages.map(({ title, text }) => `${title}\n${text}`)).toMatchSnapshot();
  const codes = { causeCode: 'container.killed', reasonCodes: ['patroni.member-down', 'patroni.no-leader'] };
  expect(messages).toMatchObject([codes, codes]);
  expect(new Set(messages.map(({ incident }) => incident)).size).toBe(1);
});

test('a flapping member produces a single alert', () => {
  const flap: AlertScenarioStep[] = [[2, stopped('redis3')], [8]];
  expect(simulateAlertMessages(...flap, ...flap, ...flap, [20])).toMatchObject([
    { event: 'opened', level: 'degraded', cause: 'redis3 killed' },
    { event: 'closed', times: 3, durationMs: 22_000, outages: [] },
  ]);
});

test('one slow response sends no alert, but repeated ones do', () => {
  const slow: AlertScenarioStep[] = [[2, silent('redis3')], [5]];
  expect(summarize(...slow, [30])).toEqual([]);
  expect(simulateAlertMessages(...slow, [6, stopped('redis2')])).toMatchObject([
    { durationMs: 5_000, members: ['redis2'] },
  ]);
  expect(summarize(...slow, ...slow, ...slow, [30])).toEqual(['opened degraded redis', 'closed ok redis']);
});

test('a cascading failure joins the alert of its root cause', () => {
  expect(summarize([10, ...noQuorum], [20, ...noQuorum, noLeader], [5, noLeader], [20])).toEqual([
    'opened down etcd,patroni',
    'closed ok etcd,patroni',
  ]);
});

test('a long-running alert does not hide a new failure', () => {
  const old = stopped('etcd1');
  expect(summarize([60, old], [20, old, stopped('patroni2'), noLeader], [20, old])).toEqual([
    'opened degraded etcd',
    'opened down patroni',
    'closed ok patroni',
  ]);
});

test('a worsening is sent quickly, an improvement only once it lasts', () => {
  const old = stopped('patroni3');
  const scenes: AlertScenarioStep[] = [
    [60, old],
    [6, old, stopped('patroni2'), noLeader],
    [100, old],
  ];
  expect(summarize(...scenes)).toEqual(['opened degraded patroni', 'updated down patroni']);
  expect(summarize(...scenes, [30, old]).slice(2)).toEqual(['updated degraded patroni']);
});

test('an alert keeps its cause and start time across a restart of paws-top', () => {
  const dead = [stopped('patroni2'), noLeader];
  expect(simulateAlertMessages([8, ...dead], { away: 4 }, [10, ...dead], [20])).toMatchObject([
    { event: 'opened' },
    { event: 'closed', cause: 'patroni2 killed', durationMs: 22_000, outages: [{ ms: 22_000 }], unwatchedMs: 5_000 },
  ]);
});

test('an alert that ended during a monitoring gap is closed and mentions the gap', () => {
  const [, closed] = simulateAlertMessages([8, stopped('redis3')], { away: 599 }, [20]);
  expect(closed).toMatchObject({ event: 'closed', unwatchedMs: 600_000, text: expect.stringContaining('10 min 0 s') });
});

test('a problem that predates startup is reported by its reason', () => {
  expect(simulateAlertMessages({ away: 0 }, [6, stopped('redis3')])).toMatchObject([
    {
      cause: null,
      causeCode: null,
      reasonCodes: ['redis.member-down'],
      title: expect.stringContaining('degraded – redis3'),
    },
  ]);
});

test('without a cause, the text does not repeat the title, and the closing title is in the past tense', () => {
  const [opened, closed] = simulateAlertMessages({ away: 0 }, [22, noLeader], [20]);
  expect(opened).toMatchObject({ cause: null, title: `paws: down – ${opened?.reasons[0]}` });
  expect(opened?.text).not.toContain('no leader');
  expect(closed?.title).toMatch(/^paws: patroni recovered after \d+ s \(was: no leader\)$/);
});

test('losing the engine does not close open alerts', () => {
  expect(summarize([10, stopped('redis3')], [60, engineLost(60_000)])).toEqual([
    'opened degraded redis',
    'opened unknown engine',
  ]);
});
