import { afterAll, expect, inject } from 'vitest';
import { stackEnvironment, stateHome } from '../helpers/addresses.ts';
import { slotRequestFor } from './schedule.ts';
import { acquireSlot } from './slots.ts';

/** Returns the index of this file's stack, once the file may run. */
async function waitForTurn(): Promise<number> {
  if (!inject('usesSlots')) return Number(process.env.VITEST_POOL_ID) - 1;
  const { slot, release } = await acquireSlot(
    inject('run').slotsPort,
    slotRequestFor(expect.getState().testPath ?? ''),
  );
  afterAll(release);
  return slot;
}

const stack = inject('run').stacks[await waitForTurn()];
if (stack === undefined) throw new Error('there are more workers than stacks: set PAWS_TEST_WORKERS, not --maxWorkers');
// Every paws-top that a test starts inherits these, so none can act on the developer's own stack by default.
Object.assign(process.env, stackEnvironment(stack), { XDG_STATE_HOME: stateHome(stack) });
