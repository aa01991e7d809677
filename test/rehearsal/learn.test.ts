/** A read that fails while the write path is learned says nothing about the write. */
import { expect, onTestFinished, test, vi } from 'vitest';
import * as learning from '../../source/rehearsal/learn.ts';
import { TestWrites } from '../../source/rehearsal/writes.ts';
import { rehearseSimulatedShop } from './simulated-shop.ts';

/** `fails` gets the id of a read, and those of all earlier reads. */
function rehearseWithFailedReads(fails: (id: string, earlier: readonly string[]) => boolean) {
  const { countCopies } = TestWrites.prototype;
  const ids: string[] = [];
  const spy = vi.spyOn(TestWrites.prototype, 'countCopies');
  spy.mockImplementation(async function (this: TestWrites, id) {
    const hasFailed = fails(id, ids);
    ids.push(id);
    const copies = await countCopies.call(this, id);
    return hasFailed ? null : copies;
  });
  onTestFinished(() => spy.mockRestore());
  return rehearseSimulatedShop({}, { hasRead: true, only: ['cut-before'] });
}

test('a failed read is no sign of a worker', async () => {
  const learn = vi.spyOn(learning, 'learnWritePath');
  onTestFinished(() => learn.mockRestore());
  await rehearseWithFailedReads((id, earlier) => !earlier.includes(id) && new Set(earlier).size < 2);
  expect(learn.mock.settledResults).toMatchObject([{ value: { hasUnseenWorker: false } }]);
});

test('no trial runs if the first write cannot be read again after the second', async () => {
  const result = await rehearseWithFailedReads((id, earlier) => id === earlier[0] && new Set(earlier).size > 1);
  expect(result).toMatchObject({ verdict: 'not-run', codes: ['precondition.app-unsteady'] });
});
