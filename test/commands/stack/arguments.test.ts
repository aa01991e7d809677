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
  ['up . --vars-file a --vars-file b', false],
  ['profile tools --vars-file a', false],
  ['--compose-file c.yaml --vars-file a', false],
  ['backup --compose-file c.yaml --vars-file a', true],
  ['status --vars-file a --vars-file b', false],
  ['status --vars-file a', true],
  ['backup --vars-file a', true],
])('whether %s reads addresses', (line, expected) => {
  expect('startAddresses' in parse(line)).toBe(expected);
});

test.each(['status --env-file a', 'up . --env-file=a', '--env-file'])('%s is refused with the right flag', (line) => {
  const refusal = { code: 'usage.unknown-flag', message: 'unknown flag --env-file; use --vars-file' };
  expect(() => parse(line)).toThrow(expect.objectContaining(refusal));
});
