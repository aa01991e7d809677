import { expect, test } from 'vitest';
import { parseArguments } from '../../../source/commands/arguments.ts';

const parse = (line: string) => parseArguments(line.split(' '), () => '');

test.each([
  ['up .', { pull: undefined, cache: true }],
  ['up --pull .', { pull: 'always' }],
  ['up . --pull --no-cache', { pull: 'always', cache: false }],
  ['up --pull never .', { pull: 'never' }],
  ['up --pull=missing --run-jobs --renew-anon-volumes .', { pull: 'missing', runJobs: true, renewAnonVolumes: true }],
])('%s', (line, flags) => {
  expect(parse(line)).toMatchObject({ args: ['.'], flags });
});

test('an unknown pull policy is rejected', () => {
  expect(() => parse('up . --pull=often')).toThrow(expect.objectContaining({ code: 'usage.invalid-value' }));
});

test.each([
  ['up . --env-file a --env-file b', false],
  ['profile tools --env-file a', false],
  ['--compose-file c.yaml --env-file a', false],
  ['backup --compose-file c.yaml --env-file a', true],
  ['status --env-file a --env-file b', false],
  ['status --env-file a', true],
  ['backup --env-file a', true],
])('whether %s reads addresses', (line, expected) => {
  expect('startAddresses' in parse(line)).toBe(expected);
});
