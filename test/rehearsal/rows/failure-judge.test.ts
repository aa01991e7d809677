import { expect, test } from 'vitest';
import type { WriteComparison, WriteDifference } from '../../../source/model/drills/rehearsal.ts';
import { selectWorstFinding } from '../../../source/rehearsal/rows/failure-judge.ts';
import { learnProfile } from '../../../source/rehearsal/rows/profile.ts';
import { compareRepeats } from '../../../source/rehearsal/rows/repeat-judge.ts';
import type { ObservedRequest } from '../../../source/rehearsal/rows/types.ts';
import { request, send, updated } from './requests.ts';

const paid = () => updated('carts', { state: 'open' }, { state: 'paid' });
const sold = () => updated('stock', { sold: '0' }, { sold: '1' });
const pay = () => send("UPDATE carts SET state = 'paid' WHERE id = 1", ['carts']);
const payWithTrigger = () => send("UPDATE carts SET state = 'paid' WHERE id = 1", ['carts', 'stock']);
const call = () => send('SELECT place_order()', ['carts']);
const poll = () => send('DELETE FROM jobs RETURNING *', [], { deliversJob: true });
const pollOtherServer = () => send('DELETE FROM jobs RETURNING *', [], { deliversJob: true, server: 1 });
const unseenCall = () => send('SELECT place_order()', []);
const queueCall = () => send('SELECT lock_job()', ['jobs']);
const acknowledge = (observed: ObservedRequest) => ({ ...observed, isAcknowledged: true, isAlone: true });

test.each([
  ['an update without a trigger', () => request(pay(), paid()), pay, 'all'],
  ['an update with a trigger', () => request(payWithTrigger(), paid(), sold()), payWithTrigger, 'unknown'],
  ['an update whose trigger fires only then', () => request(pay(), paid()), payWithTrigger, 'unknown'],
  [
    'an update with another value',
    () => request(pay(), paid()),
    () => send("UPDATE carts SET state = 'sent' WHERE id = 1", ['carts']),
    'unknown',
  ],
  ['a call', () => request(call(), paid()), call, 'unknown'],
  ["a worker's call that changes data", () => request(poll(), call(), paid()), call, 'unknown'],
  ["a worker's call on another server", () => request(pollOtherServer(), unseenCall()), unseenCall, 'unknown'],
  ["a queue's call", () => request(poll(), queueCall(), updated('jobs', { n: '0' }, { n: '1' })), queueCall, 'all'],
])('a request of a fault repeats %s', (_, clean, repeat, result) => {
  const profile = learnProfile([clean(), clean(), clean()]);
  const repeated = request(clean().statements as ReturnType<typeof send>, repeat());
  expect(compareRepeats(profile, [clean(), clean()].map(acknowledge)).result).toBe('all');
  expect(compareRepeats(profile, [clean(), repeated].map(acknowledge)).result).toBe(result);
});

test.each([
  ['an insert', "INSERT INTO orders VALUES ('paws7')", 'repeated'],
  ['an update', "UPDATE orders SET state = 'paid' WHERE ref = 'paws7'", 'unknown'],
])('a failed request that overlapped with others does not hide the repetition of %s with the id', (_, sql, result) => {
  const write = () => send(sql, [], { carriesId: true });
  const profile = learnProfile([request(write()), request(write()), request(write())]);
  const failed = { ...request(), isAcknowledged: false, isAlone: false };
  expect(compareRepeats(profile, [failed, acknowledge(request(write()))]).result).toBe('all');
  expect(compareRepeats(profile, [failed, acknowledge(request(write(), write()))]).result).toBe(result);
});

test.each([
  ['an insert', "INSERT INTO orders VALUES ('book')", 'unattributed'],
  ['a call', 'SELECT place_order()', 'opaque'],
])('a failed request that overlapped accounts for %s only if it has stored its id', (_, sql, reason) => {
  const write = () => send(sql, []);
  const withId = (table: string) => send(`INSERT INTO ${table} VALUES ('paws7')`, [], { carriesId: true });
  const clean = () => request(withId('jobs'), write());
  const profile = learnProfile([clean(), clean(), clean()]);
  const compareBeside = (failed: ObservedRequest) =>
    compareRepeats(profile, [acknowledge(clean()), { ...failed, isAcknowledged: false, isAlone: false }]);
  const doubt = { result: 'unknown', differences: [{ kind: 'repeated', reason }] };
  expect(compareBeside(clean()).result).toBe('all');
  expect(compareBeside(request(write()))).toMatchObject(doubt);
  expect(compareBeside(request(withId('error_log'), write()))).toMatchObject(doubt);
});

test('the doubt about one request does not hide that about the others, but damage does', () => {
  const write = { kind: 'missing', weight: 'unknown', system: 'postgres', target: 'stock', statement: '' } as const;
  const opaque: WriteDifference = { ...write, reason: 'opaque' };
  const unattributed: WriteDifference = { ...write, reason: 'unattributed' };
  const toData = (result: WriteComparison['result'], ...differences: WriteDifference[]): WriteComparison => ({
    result,
    committed: [],
    differences,
  });
  const doubts = [
    { id: 'a', data: toData('unknown', opaque) },
    { id: 'b', data: toData('unknown', opaque) },
    { data: toData('unknown', unattributed) },
  ];
  expect(selectWorstFinding(doubts)).toEqual({ id: 'a', data: toData('unknown', opaque, unattributed) });
  expect(selectWorstFinding([...doubts, { id: 'c', data: toData('partial') }])?.id).toBe('c');
  expect(selectWorstFinding([{ data: toData('all') }])).toBeUndefined();
});
