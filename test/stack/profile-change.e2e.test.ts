// @module-tag smoke
import { beforeAll, test } from 'vitest';
import { ensureStack } from '../helpers/stack.ts';
import { runProfileSequence } from './profile-sequence.ts';

beforeAll(ensureStack);

test(
  'switching full, minimal, full follows the plan, with no data loss and no downtime over 5 s',
  () => runProfileSequence(['minimal', 'full']),
  150_000,
);
