import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { judgeDrill } from '../../../source/drills/judge/judge.ts';
import type { RehearsedFault } from '../../../source/drills/judge/rehearsal.ts';
import {
  formatOutcome,
  listHeadlines,
  listTrialProblems,
  listTrialTables,
} from '../../../source/drills/report/rehearsal-view.ts';
import { formatAdvice } from '../../../source/model/drills/client-libraries.ts';
import {
  isDamaged,
  type Trial,
  type TrialCheck,
  type WriteComparison,
} from '../../../source/model/drills/rehearsal.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { listFixes } from '../../../source/rehearsal/fixes.ts';
import { printRuns } from '../../helpers/print-reports.ts';

const data = (result: WriteComparison['result']) => ({ data: { result, committed: [], differences: [] } });
const trial: Trial = {
  id: 'insert-0000:answer-lost',
  system: 'postgres',
  kind: 'answer-lost',
  statement: { number: 1, text: 'INSERT' },
  contact: 'met',
  health: 'working',
  isAcknowledged: true,
  isResent: true,
  why: null,
  lostIds: [],
  duplicatedIds: [],
  unread: 0,
  ...data('all'),
};
const fault: RehearsedFault = {
  kind: 'rehearsed',
  trials: [trial],
  plannedTrials: 1,
  idPrefix: null,
  requests: 5,
  hasWrite: true,
  hasServer: true,
  cleanAnswer: 'HTTP 200',
  isBypassed: false,
  hasUnseenWrite: false,
  hasUnseenId: false,
  hasUnseenWorker: false,
  hasTwoPhaseCommit: false,
  uncutWrites: [],
  lateWrites: [],
  endedWrites: [],
  backgroundTargets: [],
  unreadTables: [],
  unfedQueues: [],
  sharedTargets: [],
  doubledTables: [],
  hasRaces: false,
  negligibleTrials: 0,
  unusedServers: [],
  unmatched: [],
  limitMs: 1_000,
  settleMs: null,
};

function judge(changes: Partial<RehearsedFault>) {
  const { verdict, codes, rehearsal } = judgeDrill({
    fault: { ...fault, ...changes },
    stopped: false,
    planned: [],
    measurements: [],
    apps: [],
    limits: {},
  });
  if (rehearsal === undefined) throw new Error('the trials were not judged');
  return { verdict, codes, rehearsal };
}

test.each<[string, Partial<Trial>]>([
  ['passed retried', {}],
  ['passed stored', { isResent: false }],
  ['passed error', { isAcknowledged: false, ...data('nothing') }],
  ['failed partial', { isAcknowledged: false, isConfirmed: true, ...data('partial') }],
  ['failed dropped', { isConfirmed: true, check: { result: 'passed' }, ...data('dropped') }],
  ['failed repeated', { isConfirmed: true, ...data('repeated') }],
  ['failed duplicated', { duplicatedIds: ['a'], isConfirmed: false, ...data('repeated') }],
  ['failed lost', { lostIds: ['a'] }],
  ['failed exited', { health: 'exited' }],
  ['failed check-failed', { check: { result: 'failed' } }],
  ['failed check-failed', { isInterrupted: true, check: { result: 'failed' }, ...data('dropped') }],
  ['failed check-failed', { isInterrupted: true, check: { result: 'failed' }, ...data('partial') }],
  ['inconclusive unconfirmed', { isConfirmed: false, ...data('repeated') }],
  ['inconclusive unread', { unread: 1 }],
  ['inconclusive unread', { isInterrupted: true, lostIds: ['a'] }],
  ['inconclusive unverified', { isInterrupted: true, ...data('dropped') }],
  ['inconclusive unverified', { isInterrupted: true, ...data('partial') }],
  ['inconclusive unread', { check: { result: 'unknown' } }],
  ['inconclusive unread', { check: { result: 'skipped' } }],
  ['inconclusive not-reached', { contact: 'missed' }],
  ['inconclusive unverified', data('unknown')],
  ['inconclusive unverified', { check: { result: 'skipped' }, ...data('unknown') }],
  ['passed retried', { check: { result: 'passed' }, ...data('unknown') }],
  ['passed retried', { isCoveredByRead: true, ...data('unknown') }],
])('%s: %j', (expected, changes) => {
  const { verdict, rehearsal } = judge({ trials: [{ ...trial, ...changes }] });
  expect(`${verdict} ${rehearsal.trials[0]?.outcome}`).toBe(expected);
});

test.each<[Partial<RehearsedFault>, string]>([
  [{ isBypassed: true }, 'drill.relay-bypassed'],
  [{ hasUnseenId: true }, 'drill.relay-bypassed'],
  [{ hasUnseenWorker: true }, 'drill.relay-bypassed'],
  [{ unusedServers: ['cache'] }, 'drill.relay-bypassed'],
  [{ hasUnseenWrite: true }, 'drill.app-loss-unknown'],
  [{ uncutWrites: ['INSERT'] }, 'drill.write-not-cut'],
  [{ lateWrites: ['INSERT'] }, 'drill.write-not-cut'],
  [{ endedWrites: ['INSERT'] }, 'drill.app-loss-unknown'],
  [{ hasTwoPhaseCommit: true }, 'drill.write-not-cut'],
  [{ unmatched: ['writes'] }, 'drill.not-reached'],
  [{ plannedTrials: 2 }, 'drill.not-reached'],
  [{ unfedQueues: ['jobs'] }, 'drill.write-not-cut'],
  [{ sharedTargets: ['stock'] }, 'drill.app-loss-unknown'],
  [{ backgroundTargets: ['stats'] }, 'drill.app-loss-unknown'],
])('trials that pass prove nothing with %j', (changes, code) => {
  const { verdict, codes, rehearsal } = judge(changes);
  expect({ verdict, codes }).toEqual({ verdict: 'inconclusive', codes: [code] });
  expect(listHeadlines(rehearsal)[0]?.[1]).toMatch(/^inconclusive/);
});

test.each<[Partial<Trial>, string, string]>([
  [{ isSuspected: true }, 'suspected', 'drill.app-exited'],
  [{ isSuspected: true, contact: 'missed', unread: 1 }, 'suspected', 'drill.app-exited'],
  [{ check: { result: 'shared' } }, 'unread', 'drill.app-check-failed'],
])('%j fails the rehearsal, but not the trial', (changes, outcome, code) => {
  const { verdict, codes, rehearsal } = judge({ trials: [trial, { ...trial, ...changes }] });
  expect({ verdict, code: codes[0] }).toEqual({ verdict: 'failed', code });
  expect(rehearsal.trials).toMatchObject([{ verdict: 'passed' }, { verdict: 'inconclusive', outcome }]);
  expect(codes[1]).toBe(outcome === 'suspected' ? 'drill.not-confirmed' : 'drill.app-loss-unknown');
  expect(rehearsal.remarks[0]).toContain('several trials');
  expect(listHeadlines(rehearsal).join()).toContain('inconclusive');
});

test('no note of a rehearsal that passes says that something is unknown or untested', () => {
  const traits = { hasWrite: false, hasServer: false, negligibleTrials: 1, unreadTables: ['a'], doubledTables: ['b'] };
  const { verdict, rehearsal } = judge({ ...traits, requests: 0, trials: [{ ...trial, isRestarted: true }] });
  expect(verdict).toBe('passed');
  expect([...rehearsal.remarks, ...listHeadlines(rehearsal)].join()).not.toMatch(
    /unknown|never cut|not (judged|tested)/,
  );
});

const rarely = <T>(usual: T, ...others: T[]) =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: 6 }, fc.constantFrom(usual, ...others));
const anyTrial: fc.Arbitrary<Trial> = fc
  .record({
    contact: rarely<Trial['contact']>('met', 'missed', 'no-connection'),
    health: rarely<Trial['health']>('working', 'exited', 'hanging', 'failing', 'stalled'),
    lostIds: rarely<string[]>([], ['a']),
    duplicatedIds: rarely<string[]>([], ['a']),
    result: rarely<WriteComparison['result']>('all', 'nothing', 'partial', 'dropped', 'repeated', 'unknown'),
    isConfirmed: rarely(true, false),
    check: rarely<TrialCheck | null>(null, { result: 'failed' }, { result: 'skipped' }),
  })
  .map(({ result, isConfirmed, check, ...observed }) => ({
    ...trial,
    ...observed,
    ...data(result),
    ...(isDamaged(data(result).data) && { isConfirmed }),
    ...(check && { check }),
  }));

/** Each way in which a trial can lack a piece of its evidence. Null stands for the whole trial. */
const removals: readonly ((known: Trial) => Trial | null)[] = [
  () => null,
  (known) => ({ ...known, contact: 'missed' }),
  (known) => ({ ...known, lostIds: [], duplicatedIds: [], unread: 1 }),
  (known) => ({ ...known, ...data('unknown') }),
  (known) => ({ ...known, check: { result: 'unknown' } }),
  (known) => ({ ...known, isConfirmed: false }),
];

test('removing a piece of evidence never makes a rehearsal pass', async () => {
  const property = fc.property(fc.array(anyTrial, { minLength: 1, maxLength: 3 }), (trials) => {
    const plannedTrials = trials.length;
    fc.pre(judge({ trials, plannedTrials }).verdict !== 'passed');
    for (const reduced of trials) {
      for (const remove of removals) {
        const remaining = trials.map((known) => (known === reduced ? remove(known) : known));
        expect(judge({ trials: remaining.filter((known) => known !== null), plannedTrials }).verdict).not.toBe(
          'passed',
        );
      }
    }
  });
  await fc.assert(property, { numRuns: 300 });
});

test('the suspicion of an exit hides no damage', () => {
  const { rehearsal } = judge({ trials: [{ ...trial, isSuspected: true, lostIds: ['a'] }] });
  expect(rehearsal.trials[0]?.outcome).toBe('lost');
});

test('the table groups transactions, and folds the reads that passed', () => {
  const statements = [
    ['BEGIN', 1],
    ['SELECT', 1],
    ['LPUSH', 2],
    ['COMMIT', 1],
    ['SELECT', 3],
  ] as const;
  const trials = statements.map(([text, transaction], number) => ({
    ...trial,
    statement: { number, text, transaction, isRead: text === 'SELECT' },
  }));
  const [table] = listTrialTables(judge({ trials }).rehearsal);
  expect(table?.rows.map(({ name }) => name)).toEqual([
    '┌ BEGIN',
    '└ COMMIT',
    'LPUSH',
    expect.stringContaining('2 reads'),
  ]);
});

test('one hanging trial among passed ones is enough for the note on --timeout', () => {
  const explain = (...trials: Trial[]) =>
    judgeDrill({ fault: { ...fault, trials }, stopped: false, planned: [], measurements: [], apps: [], limits: {} })
      .why;
  expect(explain(trial, { ...trial, health: 'hanging' })).toContain('--timeout');
  expect(explain(trial)).not.toContain('--timeout');
});

test('a long headline keeps its end, and shortens only its statement', () => {
  const statement = { number: 1, text: `INSERT INTO orders (${'a_column, '.repeat(9)}id)` };
  const { verdict, rehearsal } = judge({ trials: [{ ...trial, statement, ...data('dropped') }] });
  const text = printRuns('terminal', [{ verdict, rehearsal } as DrillReport]);
  expect(text.split('\n  data')[0]).toMatch(/^FAILED[^…]*INSERT[^…]*…\s+is\s+lost$/);
});

function losing(number: number, result: WriteComparison['result'], ...tables: string[]): Trial {
  const rows = { column: null, clean: '3 rows', trial: '1' };
  const common = { kind: 'missing', weight: 'damage', system: 'postgres', statement: 'INSERT', rows } as const;
  const differences = tables.map((target) => ({ ...common, target }));
  const statement = { number, text: 'COMMIT', tables: ['orders'] };
  return { ...trial, id: `commit-${number}`, statement, data: { result, committed: [], differences } };
}

test('one bug is one entry, the worst is first, and the summary fits a screen', () => {
  const smaller = Array.from({ length: 40 }, (_, number) => losing(number, 'partial', 'stats'));
  const trials = [
    ...smaller,
    losing(40, 'partial', 'lines', 'stats'),
    losing(41, 'partial', 'mail:?'),
    losing(42, 'dropped', 'stats'),
  ];
  const { verdict, rehearsal } = judge({ trials });
  const problems = listTrialProblems(rehearsal);
  const accepted = problems.map(({ facts }) => parse(Object.fromEntries(facts)['to accept'] ?? '').rehearse.accept);
  expect(accepted).toEqual([['stats'], ['stats'], ['mail:?']]);
  expect(Object.fromEntries(problems[1]?.facts ?? [])['to accept']).toContain('# covers only commit-0,');
  expect(problems[0]?.title).toContain('COMMIT of orders');

  const text = printRuns('terminal', [{ verdict, rehearsal } as DrillReport]);
  expect(text.split('\n').slice(0, 12).join('\n')).toMatch(/41 +lines +clean 3 rows +cut 1/);
});

test.each<[Partial<RehearsedFault>, string]>([
  [{ isBypassed: true }, '--no-reload'],
  [{ isBypassed: true, unusedServers: ['db'], cleanAnswer: 'HTTP 302' }, 'HTTP 302'],
  [{ unfedQueues: ['celery'] }, 'celery'],
  [{ unreadTables: ['stock (permission denied)'] }, 'stock (permission denied)'],
  [{ trials: [{ ...trial, isRestarted: true }] }, trial.id],
  [{}, '--race'],
])('the remarks for %j name %s', (changes, text) => {
  expect(judge(changes).rehearsal.remarks.join()).toContain(text);
});

test('a missing column is not one entry with a missing row', () => {
  const trials = [losing(1, 'partial', 'member', 'session'), losing(2, 'partial', 'session')];
  const rows = { column: 'activeOrganizationId', clean: '1 updated', trial: '0' };
  for (const { data } of trials) Object.assign(data?.differences.at(-1) ?? {}, { rows });
  const problems = listTrialProblems(judge({ trials }).rehearsal);
  const accepted = problems.map(({ facts }) => parse(Object.fromEntries(facts)['to accept'] ?? '').rehearse.accept);
  expect(accepted).toEqual([['member', 'session'], ['session']]);
});

test('the summary does not count the unfinished work of an application that has exited as dropped', () => {
  const trials: Trial[] = [losing(1, 'dropped', 'shipments'), { ...losing(2, 'dropped', 'jobs'), health: 'exited' }];
  expect(listHeadlines(judge({ trials }).rehearsal)[0]?.[1]).toContain('1 DROPPED, 1 effect unknown');
});

test('the summary counts the results by the names that the table gives them', () => {
  const trials = ['changed', 'unexpected', 'missing'].map((kind, number) => {
    const unknown = losing(number, 'unknown', 'jobs');
    Object.assign(unknown.data?.differences[0] ?? {}, { kind, weight: 'unknown' });
    return unknown;
  });
  const { rehearsal } = judge({ trials });
  expect(rehearsal.trials.map(formatOutcome)).toEqual(['row differs', 'extra row', 'effect unknown']);
  expect(listHeadlines(rehearsal)[0]?.[1]).toContain('1 row differs, 1 extra row, 1 effect unknown');
});

test.each([
  ['unknown', 'unknown', 'unproven'],
  ['dropped', 'damage', 'not stored'],
] as const)('a write that no row shows is called "not stored" only with proof (%s)', (result, weight, label) => {
  const other = losing(1, result, 'jobs');
  Object.assign(other.data?.differences[0] ?? {}, { weight, rows: undefined });
  expect(listTrialProblems(judge({ trials: [other] }).rehearsal)[0]?.facts[0]).toEqual([label, 'INSERT']);
});

test.each([
  ['possible-copy', 0],
  ['opaque', 1],
] as const)('a check is advised only where it can make the trial pass (%s)', (reason, count) => {
  const other = losing(1, 'unknown', 'sessions');
  Object.assign(other.data?.differences[0] ?? {}, { kind: 'unexpected', weight: 'unknown', reason });
  const fixes = judge({ trials: [other] }).rehearsal.trials.flatMap((result) => listFixes(result, []));
  expect(fixes).toHaveLength(count);
});

test.each([
  ['outage', 'event', 'crash'],
  ['demotion', 'event', 'crash'],
  ['blackhole', 'event', 'crash'],
  ['demotion', 'rejection', 'demotion'],
  ['blackhole', 'rejection', 'blackhole'],
] as const)('an exit in the trial %s, at an unhandled %s, gets the advice for a %s', (kind, cause, advised) => {
  const library = {
    name: 'driver',
    runtime: 'node',
    source: 'its manual',
    sign: /driver/,
    places: { setup: 'at the start' },
    changes: { crash: { setup: 'listen()' }, demotion: { setup: 'reconnect()' }, blackhole: { setup: 'timeOut()' } },
  } as const;
  const output = [cause === 'event' ? "Emitted 'error' event on Pool instance at:" : 'Error: Connection terminated'];
  const { rehearsal } = judge({ trials: [{ ...trial, kind, health: 'exited', why: 'exited with 1', output }] });
  const fixes = rehearsal.trials.flatMap((result) => listFixes(result, [library]));
  expect(fixes).toEqual([expect.stringContaining(formatAdvice(library, advised) ?? 'no advice')]);
});

test.each([
  ['unexpected', 'extra row'],
  ['changed', 'row differs'],
] as const)('a row that is only %s comes after proven damage, with the line that accepts it', (kind, label) => {
  const other = losing(1, 'unknown', 'sessions');
  Object.assign(other.data?.differences[0] ?? {}, { kind, weight: 'unknown' });
  const { rehearsal } = judge({ trials: [other, losing(2, 'partial', 'pages')] });
  expect(rehearsal.trials.map(formatOutcome)).toEqual([label, 'PARTLY STORED']);
  const accepted = listTrialProblems(rehearsal).map(({ facts }) => parse(Object.fromEntries(facts)['to accept'] ?? ''));
  expect(accepted.map(({ rehearse }) => rehearse.accept)).toEqual([['pages'], ['sessions']]);
});

test.each<Partial<Trial>>([{ isCoveredByRead: true }, { check: { result: 'passed' } }])(
  'a possible copy stays inconclusive with %j',
  (changes) => {
    const copied = { ...losing(1, 'unknown', 'charges'), ...changes };
    Object.assign(copied.data?.differences[0] ?? {}, {
      kind: 'unexpected',
      weight: 'unknown',
      reason: 'possible-copy',
    });
    expect(judge({ trials: [copied] }).rehearsal.trials).toMatchObject([
      { verdict: 'inconclusive', outcome: 'unverified' },
    ]);
  },
);

test('a rehearsal is complete unless it ends early or misses writes', () => {
  const evidence = { fault, planned: [], measurements: [], apps: [], limits: {} };
  const whole = judgeDrill({ ...evidence, stopped: false });
  const stopped = judgeDrill({ ...evidence, stopped: true });
  expect(whole.rehearsal?.isComplete).toBe(true);
  expect(stopped).toMatchObject({
    verdict: 'inconclusive',
    codes: ['drill.stopped'],
    rehearsal: { isComplete: false },
  });
  expect(stopped.rehearsal?.remarks.slice(1)).toEqual(whole.rehearsal?.remarks);
  expect(judge({ hasTwoPhaseCommit: true }).rehearsal.isComplete).toBe(false);
});
