import { expect, test } from 'vitest';
import { acquireSlot, serveSlots } from './slots.ts';

test('a second heavy file waits for the first one, while another file takes the free slot', async () => {
  const port = await serveSlots(2);
  const first = await acquireSlot(port, true);
  const second = acquireSlot(port, true);
  const other = await acquireSlot(port, false);
  expect([first.slot, other.slot]).toEqual([0, 1]);
  first.release();
  expect((await second).slot).toBe(0);
  other.release();
  (await second).release();
});
