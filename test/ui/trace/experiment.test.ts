import { expect, test } from 'vitest';
import type { LiveStatement } from '../../../source/rehearsal/attach/types.ts';
import { TraceBuffer } from '../../../source/ui/trace/buffer.ts';
import { CutExperiment } from '../../../source/ui/trace/experiment.ts';
import { answerLost, cutBefore, type Step, transaction } from './statements.ts';

type Script = readonly (readonly [atMs: number, ...steps: Step[]])[];

const count = 'update files set downloads = downloads + 1 where id = 7';
const order = (id: number): string => `insert into orders values (${id})`;
const tick = 'insert into ticks values (1)';
const play = (script: Script) => script.flatMap(([atMs, ...steps]) => transaction(atMs, ...steps));

/** Selects the last statement of `before`. */
function watch(before: Script, after: Script, skipped = 0, buffer = new TraceBuffer()): CutExperiment {
  buffer.add(play(before));
  const experiment = new CutExperiment('answer-lost', buffer.listed().at(-1) as LiveStatement, buffer);
  const later = play(after);
  buffer.add(later);
  experiment.observe(later, skipped, 0);
  return experiment;
}

// biome-ignore format: one case in two lines
const cases: readonly (readonly [name: string, label: string, before: Script, after: Script])[] = [
  ['a retried increment', 'APPLIED TWICE',
    [[0, count]], [[5_000, answerLost(count)], [5_010, count]]],
  ['a retried increment after a double click', 'APPLIED TWICE',
    [[0, count], [600, count]], [[900, answerLost(count)], [910, count]]],
  ['a retried transaction', 'APPLIED TWICE',
    [[0, 'begin', order(1), 'commit']], [[5_000, 'begin', order(2), answerLost('commit')], [7_000, 'begin', order(2), 'commit']]],
  ['a retry of what never arrived', 'STORED ONCE SO FAR',
    [[0, order(1)]], [[5_000, cutBefore(order(2))], [5_010, order(2)]]],
  ['a request that stops halfway', 'PARTLY STORED',
    [[0, order(1)], [5, count]], [[5_000, order(2)], [5_005, cutBefore(count)]]],
  ['a rolled-back transaction', 'NOTHING STORED',
    [[0, 'begin', order(1), 'commit']], [[5_000, 'begin', order(2), cutBefore('commit')]]],
  ["a timer's writes beside the request", 'STORED ONCE SO FAR',
    [[0, tick], [5, count]], [[2_000, tick], [4_000, tick], [8_000, tick], [8_500, answerLost(count)], [10_000, tick]]],
  ['a second cut, chosen on the retry of the first', 'APPLIED TWICE',
    [[0, count], [5_000, answerLost(count)], [5_010, count]], [[9_000, answerLost(count)], [9_010, count]]],
  ['steady traffic with its own values', 'STORED ONCE SO FAR',
    [[0, order(1)], [500, order(2)], [1_000, order(3)]], [[1_500, answerLost(order(4))], [2_000, order(5)]]],
  ['a retry within steady traffic', 'APPLIED TWICE',
    [[0, order(1)], [500, order(2)], [1_000, order(3)]], [[1_500, answerLost(order(4))], [2_000, order(5)], [2_100, order(4)]]],
  ['steady traffic with the same values', 'NOT COMPARED',
    [[0, count], [2_000, count], [4_000, count]], [[6_000, answerLost(count)], [8_000, count]]],
  ['a timer that was seen only once before', 'NOT COMPARED',
    [[0, order(1)]], [[2_000, answerLost(order(2))], [4_000, order(3)]]],
  ['a retry that has not committed yet', 'NOT COMPARED',
    [[0, count]], [[5_000, answerLost(count)], [5_010, 'begin', [count, { fate: 'open' }]]]],
  ['a statement that has only ever failed', 'NOT COMPARED',
    [[0, [count, { error: '25006', fate: 'rolled-back' }]]], [[5_000, answerLost(count)]]],
];

test.each(cases)('%s: %s', (_, label, before, after) => {
  const experiment = watch(before, after);
  experiment.finishIfDue(2_999);
  expect(experiment.findings).toEqual([]);
  experiment.finishIfDue(3_000);
  expect(experiment.findings[0]?.label).toBe(label);
});

// biome-ignore format: one case in two lines
test.each<[name: string, label: string, before: Script, cut: Script, late: Script]>([
  ['a retry', 'APPLIED TWICE',
    [[0, order(1)]], [[5_000, answerLost(order(2))]], [[35_000, order(2)]]],
  ['a retry of what never arrived', 'STORED ONCE SO FAR',
    [[0, order(1)]], [[5_000, cutBefore(order(2))]], [[35_000, order(2)]]],
  ['a run with the usual values', 'NOT COMPARED',
    [[0, count]], [[5_000, answerLost(count)]], [[35_000, count]]],
  ['a run with new values', 'NOT COMPARED',
    [[0, order(1)]], [[5_000, answerLost(order(2))]], [[35_000, order(3)]]],
  ['a retry within steady traffic', 'APPLIED TWICE',
    [[0, order(1)], [500, order(2)], [1_000, order(3)]], [[1_500, answerLost(order(4))]], [[9_000, order(5)], [9_500, order(4)]]],
  ['only steady traffic', 'STORED ONCE SO FAR',
    [[0, order(1)], [500, order(2)], [1_000, order(3)]], [[1_500, answerLost(order(4))]], [[9_000, order(5)]]],
])('%s after the first result: %s', (_, label, before, cut, late) => {
  const buffer = new TraceBuffer();
  const experiment = watch(before, cut, 0, buffer);
  experiment.finishIfDue(3_000);
  const statements = play(late);
  buffer.add(statements);
  experiment.observe(statements, 0, 30_000);
  experiment.finishIfDue(33_000);
  expect(experiment.findings[0]?.label).toBe(label);
});

test('a trace with a gap, or one that ends early, is not compared', () => {
  const withGap = watch([[0, count]], [[5_000, answerLost(count)]], 1);
  withGap.finishIfDue(3_000);
  const ended = watch([[0, count]], [[5_000, answerLost(count)]]);
  ended.abandon();
  expect([...withGap.findings, ...ended.findings].map(({ level }) => level)).toEqual(['unknown', 'unknown']);
});

test('a COMMIT is cut only in a transaction with the same write', () => {
  expect(watch([[0, 'begin', order(1), 'commit']], []).cut).toMatchObject({
    shape: 'commit',
    after: 'insert into orders values (?)',
  });
});
