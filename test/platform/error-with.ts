import { expect } from 'vitest';
import type { ErrorCode } from '../../source/base/errors.ts';

/** Matches an error with this code whose message contains, or matches, `value`. */
export const errorWith = (code: ErrorCode, value: string | RegExp = '') =>
  expect.objectContaining({
    code,
    message: typeof value === 'string' ? expect.stringContaining(value) : expect.stringMatching(value),
  });
