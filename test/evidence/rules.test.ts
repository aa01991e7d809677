import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { doctorChecks } from '../../source/doctor/checks.ts';
import { evaluateChecks } from '../../source/doctor/diagnose.ts';
import { createStackInspection } from '../../source/evidence/inspect.ts';
import { createObstacle } from '../../source/model/member-reasons.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { createFinding } from '../../source/systems/contract/diagnosis/check.ts';
import type { MemberFact } from '../../source/systems/contract/diagnosis/facts.ts';
import type { Rule } from '../../source/systems/contract/diagnosis/rule.ts';
import { healthyMachine } from '../doctor/machine-cases.ts';
import * as h from '../helpers/snapshots.ts';

const redis2 = { system: 'redis', name: 'redis2' } as const;
const healthy = h.healthySnapshot();
const linkDown = h.withChanges(
  healthy,
  h.withMemberStatus('redis', 'redis2', () => ({ link: 'down' as const })),
);

/** A costly fact whose reads give the next of `answers`, and then `fine`. An Error is thrown. */
function createFact(name: string, ...answers: (string | Error)[]) {
  const fact: MemberFact<string> & { reads: number } = {
    name,
    reads: 0,
    describe: (member) => `the ${name} of ${member}`,
    maxAgeMs: 180_000,
    async read() {
      const answer = answers[fact.reads++] ?? 'fine';
      if (answer instanceof Error) throw answer;
      return answer;
    },
  };
  return fact;
}

const obstacleRule = (fact: MemberFact<string>): Rule => ({
  when: 'always',
  find: ({ read }) =>
    read(fact, redis2) === 'broken' ? [createObstacle('redis', 'redis2', 'is broken', 'Fix it.')] : [],
});

/** Returns a function that inspects a snapshot with these rules for Redis, 30 s after its last call. */
function createInspector(...rules: readonly Rule[]) {
  let now = h.now;
  const inspect = createStackInspection({ readFailovers: async () => [], now: () => now });
  return (snapshot: Snapshot = healthy) => {
    now += 30_000;
    const listed = { ...snapshot, redis: snapshot.redis?.map((node) => ({ ...node, container: '' })) ?? null };
    const access = [{ member: redis2, credentials: {} }];
    const input = {
      snapshot: listed,
      report: assessSnapshot(listed),
      platform: {},
      access,
      containers: [],
      logins: [],
    };
    return inspect(input as never, new Map([['redis', { rules, log: {} }]]));
  };
}

async function countReads(times: number, fact: ReturnType<typeof createFact>, ...rules: readonly Rule[]) {
  const inspect = createInspector(...rules);
  const counts = [];
  while (counts.length < times) counts.push((await inspect()) && fact.reads);
  return counts;
}

test('a costly fact is read once for all rules, and again after 3 minutes', async () => {
  const fact = createFact('rights');
  expect(await countReads(7, fact, obstacleRule(fact), obstacleRule(fact))).toEqual([1, 1, 1, 1, 1, 1, 2]);
});

test('a problem is confirmed by a new read, until it is gone', async () => {
  const fact = createFact('rights', 'broken', 'broken');
  expect(await countReads(4, fact, obstacleRule(fact))).toEqual([1, 2, 3, 3]);
});

test('a fact is read again when a member of its system fails', async () => {
  const fact = createFact('rights');
  const inspect = createInspector(obstacleRule(fact));
  await inspect();
  await inspect(linkDown);
  expect(fact.reads).toBe(2);
});

test('a read that failed is tried again by the next inspection', async () => {
  const fact = createFact('rights', new StackError('timeout', 'no answer'));
  const inspect = createInspector(obstacleRule(fact));
  expect((await inspect()).unchecked).toEqual(['the rights of redis2: no answer']);
  expect((await inspect()).unchecked).toEqual([]);
});

test('a read that keeps failing is not repeated, and the doctor still lists it as not checked', async () => {
  const denied = new StackError('rejected', 'denied');
  const fact = createFact('rights', denied, denied);
  const inspect = createInspector(obstacleRule(fact));
  await inspect();
  await inspect();
  const snapshot = { ...healthy, evidence: await inspect() };
  expect(fact.reads).toBe(2);
  const facts = { ...healthyMachine, stackState: { snapshot, report: assessSnapshot(snapshot) } };
  expect(evaluateChecks(facts, doctorChecks, { at: 0, tookMs: 1 }).unread).toEqual(['the rights of redis2: denied']);
});

test.each([
  ['look', 1],
  ['fine', 0],
])('a fact that a rule needs only after the answer "look" is read after "%s": %i', async (answer, reads) => {
  const first = createFact('hint', answer);
  const second = createFact('rights', 'broken');
  const inspect = createInspector({
    when: 'always',
    find: (input) => (input.read(first, redis2) === 'look' ? (obstacleRule(second).find?.(input) as never) : []),
  });
  expect([(await inspect()).reasons.length, second.reads]).toEqual([reads, reads]);
});

const check = (fact: MemberFact<string>, severity: 'bad' | 'warning') =>
  ({
    when: 'doctor',
    id: 'redis.masterauth',
    what: '',
    why: '',
    source: '',
    fix: 'Set it.',
    find: ({ read }) =>
      read(fact, redis2) ? [createFinding('redis.masterauth', severity, 'redis2', 'unset', 'GET')] : [],
  }) satisfies Rule;

test("a doctor's check reads nothing in an inspection, until there is a problem that it explains", async () => {
  const fact = createFact('password');
  const inspect = createInspector(check(fact, 'bad'), { ...check(fact, 'bad'), explains: ['redis.link-down'] });
  expect([(await inspect()).causes, fact.reads]).toEqual([undefined, 0]);
  expect((await inspect(linkDown)).causes).toMatchObject([
    { members: ['redis2'], text: 'redis2: unset', fix: 'Set it.' },
  ]);
});

test('only what a check finds bad becomes a note of the verdict', async () => {
  const fact = createFact('password');
  const inspect = createInspector(
    { ...check(fact, 'bad'), addsNote: true },
    { ...check(fact, 'warning'), addsNote: true },
  );
  expect((await inspect()).reasons).toMatchObject([{ code: 'redis.masterauth', level: 'ok', fix: 'Set it.' }]);
});
