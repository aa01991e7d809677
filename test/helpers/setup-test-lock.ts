import { setPriority } from 'node:os';
import { afterAll, inject } from 'vitest';
import { acquireTestLock } from './test-lock.ts';

const of = inject('turn');
// Tests that run alongside the stack's tests get a low CPU priority, so that they do not disturb the measurements.
if (of === 'beside') setPriority(10);

/** The lock covers a whole test file: it is taken before the file loads and released after its last test. */
afterAll(await acquireTestLock(of));
