import { expect, test, vi } from 'vitest';
import { acquireSlot, serveSlots } from './slots.ts';

const heavy = { isHeavy: true, hasStack: true, rank: 0 };
const light = { isHeavy: false, hasStack: false, rank: 1 };
const endToEnd = { isHeavy: false, hasStack: true, rank: 2 };

test.each([heavy, endToEnd])('%j waits for a heavy file, while another file takes the free slot', async (request) => {
  const port = await serveSlots(2, async () => {});
  const first = await acquireSlot(port, heavy);
  const second = acquireSlot(port, request);
  const other = await acquireSlot(port, light);
  expect([first.slot, other.slot]).toEqual([0, 1]);
  first.release();
  expect((await second).slot).toBe(0);
  other.release();
  (await second).release();
});

test('the preparation runs once, and only when a slot is requested', async () => {
  const prepare = vi.fn(async () => {});
  const port = await serveSlots(1, prepare);
  expect(prepare).not.toHaveBeenCalled();
  for (const request of [heavy, light]) (await acquireSlot(port, request)).release();
  expect(prepare).toHaveBeenCalledOnce();
});
