import { expect, test } from 'vitest';
import type { LiveStatement } from '../../source/rehearsal/attach/types.ts';
import { Expectation } from '../../source/rehearsal/expectation.ts';
import type { TracedRequest } from '../../source/rehearsal/request-log.ts';
import type { ObservedRequest, StoredChange } from '../../source/rehearsal/rows/types.ts';
import { RowWatch } from '../../source/rehearsal/rows/watch.ts';
import { added, request, send, withUnread } from './rows/requests.ts';

const insert = () => send("INSERT INTO orders VALUES ('paws7')", ['orders']);
const complete = () => send('SELECT complete_job(17)', ['results']);
const clean = (...more: readonly (LiveStatement[] | StoredChange)[]) =>
  request(insert(), complete(), added('orders', { id: 'paws7' }), added('results'), ...more);

test.each<[string, ObservedRequest, boolean]>([
  ['a further run that changes no row', clean(complete()), true],
  ['a further run that adds a row', clean(complete(), added('results')), false],
  ['a further run whose table is unread', withUnread(clean(complete()), 'results'), false],
  ['the usual runs', clean(), false],
])('the request after a cut holds only its retry, with %s', (_, next, isRetry) => {
  const timing = { hasTail: true, hasWorker: true, windowMs: 0 };
  const samples = [clean(), clean(), clean()] as TracedRequest[];
  const expectation = new Expectation(samples, [], timing, new RowWatch([], () => []));
  expect(expectation.holdsRetry(next as TracedRequest, complete()[0] ?? null)).toBe(isRetry);
});

test.each([1, 2])('a job may be left if a request has removed fewer than its usual %i', (jobs) => {
  const addJob = () => send("INSERT INTO jobs VALUES ('paws7')", []);
  const removeJob = () => send('DELETE FROM jobs WHERE id = 1', []);
  function removing(count: number): TracedRequest {
    const additions = Array.from({ length: jobs }, addJob);
    const removals = Array.from({ length: count }, removeJob);
    return { ...request(...additions, insert(), ...removals), isAcknowledged: true } as TracedRequest;
  }
  const timing = { hasTail: true, hasWorker: true, windowMs: 0 };
  const samples = [removing(jobs), removing(jobs), removing(jobs)];
  const expectation = new Expectation(samples, [], timing, new RowWatch([], () => []));
  expect(expectation.mayHaveLeftJob([removing(jobs), removing(jobs)])).toBe(false);
  expect(expectation.mayHaveLeftJob([removing(jobs), removing(jobs - 1)])).toBe(true);
});
