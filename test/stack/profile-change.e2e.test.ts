// @module-tag last
import { beforeAll, test } from 'vitest';
import { withActionDependencies } from '../helpers/action-dependencies.ts';
import { ensureStack } from '../helpers/stack.ts';
import { runProfileSequence } from './profile-sequence.ts';

beforeAll(ensureStack);

// This file runs last, so it need not switch back. profiles.compat.test.ts does that.
test('switching to minimal follows the plan, with no data loss and no failover', () =>
  withActionDependencies((dependencies) => runProfileSequence(dependencies, ['minimal'])));
