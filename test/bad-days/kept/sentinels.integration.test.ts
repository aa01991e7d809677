// @module-tag serial
/** No write is lost on an ordinary Sentinel set-up. */
import { describe } from 'vitest';
import { openSentinelProject } from './projects.ts';
import { testQuietDays, testSequences } from './suites.ts';

const options = { open: openSentinelProject, concurrent: true };

describe('sequences', () => testSequences(options, ['redis'], '1-8'));
describe('quiet days', () => testQuietDays(options, ['a power cut']));
