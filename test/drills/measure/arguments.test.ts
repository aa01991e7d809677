import { expect, test } from 'vitest';
import { parseArguments } from '../../../source/commands/arguments.ts';

const parse = (...argv: string[]) => parseArguments(argv, () => '1.2.3');

test.each([
  [['measure', 'db:5432']],
  [['db:5432', '--rate', '1000', 'measure']],
  [['--project', 'status', 'measure', 'db:5432']],
])('after %j, nothing behind -- is parsed', (head) => {
  const command = ['aws', '--json', '--json', '--help', '--version', '-n', 'redis://x', '--', '1e3', '', '--timeout'];
  expect(parse(...head, '--', ...command)).toMatchObject({
    command: 'measure',
    userCommand: command,
    startAddresses: ['db:5432'],
    flags: { json: false, timeout: 600_000, settle: '30s' },
  });
});

test('other commands still read their arguments behind --', () => {
  expect(parse('logs', 'measure', '--', 'web')).toMatchObject({ command: 'logs', args: ['measure', 'web'] });
});

test.each([
  ['90', 90_000],
  ['2m', 120_000],
])('--timeout accepts %s', (text, timeout) => {
  expect(parse('measure', '--timeout', text)).toMatchObject({ flags: { timeout } });
});

test.each([
  [['measure', '--'], 'usage.missing-argument'],
  [['measure', 'db:5432', 'hunter2'], 'usage.unexpected-argument'],
  [['measure', '--rate', '1001'], 'usage.invalid-value'],
  [['measure', '--timeout', 'soon'], 'usage.invalid-value'],
  [['drill', '--rate', '1000'], 'usage.invalid-value'],
])('%j is refused', (argv, code) => {
  expect(() => parse(...argv)).toThrow(
    expect.objectContaining({ code, message: expect.not.stringContaining('hunter2') }),
  );
});
