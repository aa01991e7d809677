/** No write is lost on the included stack. */
import { afterAll, beforeAll, describe } from 'vitest';
import { ensureStack } from '../../helpers/stack.ts';
import { openIncludedStack, repairIncludedStack } from './projects.ts';
import { testQuietDays, testSequences } from './suites.ts';

beforeAll(ensureStack);
afterAll(repairIncludedStack);

const options = { open: openIncludedStack, concurrent: false };

describe('quiet days', () => testQuietDays(options));
describe('sequences', () => testSequences(options, ['redis', 'patroni'], '1-4'));
