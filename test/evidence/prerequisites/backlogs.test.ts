import { expect, test } from 'vitest';
import { findRepeatedAttempts } from '../../../source/evidence/judge/attempts.ts';
import { judgeAttempts, judgeBacklog } from '../../../source/systems/advice/backlogs.ts';
import { patroniInspection } from '../../../source/systems/patroni/inspection/inspection.ts';
import { redisInspection } from '../../../source/systems/redis/inspection/inspection.ts';

test.each([
  ['new work after a day of rest', 2, 86_400, []],
  ['a burst that is being worked off', 300, 3, []],
  ['no progress', 60, 86_400, ['postgres.backlog-stalled']],
  ['progress that does not keep up', 1_000, 3, ['postgres.backlog-old']],
  ['old work whose progress is unknown', 60, null, ['postgres.backlog-old']],
])('a backlog with %s', (_, ageS, idleS, codes) => {
  const backlog = {
    member: 'pg1',
    text: 'has work',
    fix: 'Look.',
    ageMs: ageS * 1_000,
    idleMs: idleS && idleS * 1_000,
  };
  expect(judgeBacklog('postgres', backlog).map(({ code }) => code)).toEqual(codes);
});

function judgeLog(...lines: readonly (readonly [secondsAgo: number, text: string])[]): readonly string[] {
  const timed = lines.map(([secondsAgo, text]) => ({ at: -1_000 * secondsAgo, text }));
  const attempts = findRepeatedAttempts(timed, [redisInspection.log, patroniInspection.log], 0);
  return attempts.flatMap((repeated) => judgeAttempts('redis', 'redis2', repeated)).map(({ code }) => code);
}

const resync = (secondsAgo: number, id = 'aa') =>
  [secondsAgo, `1:S 30 Dec 2026 10:00:00.000 * Full resync from master: ${id}:${secondsAgo}`] as const;

test('the third full resynchronisation from one master is a finding, until they stop', () => {
  expect(judgeLog(resync(70), resync(10))).toEqual([]);
  expect(judgeLog(resync(130), resync(70), resync(10))).toEqual(['redis.starting-over']);
  expect(judgeLog(resync(130), resync(120), resync(110))).toEqual([]);
});

test('a resynchronisation after each failover is none', () => {
  expect(judgeLog(resync(130, 'aa'), resync(70, 'bb'), resync(10, 'cc'))).toEqual([]);
});

test('base backups that keep failing are a finding', () => {
  const failure = (secondsAgo: number) =>
    [secondsAgo, "2026-12-30 10:00:00 ERROR: failed to bootstrap from leader 'pg1'"] as const;
  expect(judgeLog(failure(200), failure(110), failure(20))).toHaveLength(1);
  expect(judgeLog(failure(200), failure(110), failure(20), [5, "INFO: bootstrapped from leader 'pg1'"])).toEqual([]);
});

test("Redis 8's resynchronisations over the RDB channel count too, unless each follows a failover", () => {
  const overChannel = (secondsAgo: number, id = 'aa') =>
    [
      [secondsAgo, `* Trying a partial resynchronization (request ${id}:2100379).`],
      [secondsAgo, '* PSYNC is not possible, initialize RDB channel.'],
    ] as const;
  expect(judgeLog(...overChannel(20), ...overChannel(11), ...overChannel(2))).toEqual(['redis.starting-over']);
  expect(judgeLog(...overChannel(20), ...overChannel(11, 'bb'), ...overChannel(2, 'cc'))).toEqual([]);
});
