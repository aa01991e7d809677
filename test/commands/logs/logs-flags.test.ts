import { expect, test } from 'vitest';
import { parseArguments } from '../../../source/commands/arguments.ts';
import { parseSince } from '../../../source/commands/logs/logs-flags.ts';
import type { Flags } from '../../helpers/flags.ts';

const now = new Date(2026, 10, 23, 21, 10, 57, 123).getTime();
const flags = (...argv: string[]) => {
  const parsed = parseArguments(['logs', ...argv], () => '');
  return 'flags' in parsed ? (parsed.flags as Flags<'logs'>) : expect.fail('text');
};

test.each([
  ['10m', now - 600_000],
  ['2h', now - 7_200_000],
  ['1h30m', now - 5_400_000],
  ['1d', now - 86_400_000],
  ['45s', now - 45_000],
  ['09:05', new Date(2026, 10, 23, 9, 5).getTime()],
  ['21:10:57', new Date(2026, 10, 23, 21, 10, 57).getTime()],
  ['2026-11-23T20:00:00Z', Date.UTC(2026, 10, 23, 20)],
  ['2026-11-23T20:00:00+02:00', Date.UTC(2026, 10, 23, 18)],
])('--since %s is parsed', (text, ms) => {
  expect(parseSince(text, now)).toEqual({ ms, ns: 0 });
});

test('a log timestamp is parsed with nanosecond precision', () => {
  expect(parseSince('2026-11-23T20:00:00.123456789Z', now)).toEqual({
    ms: Date.UTC(2026, 10, 23, 20, 0, 0, 123),
    ns: 456_789,
  });
});

test('sizes, levels and line counts are parsed', () => {
  expect(flags('--archive-size', '500m', '--level', 'WARN', '--tail', '20')).toMatchObject({
    archiveSize: 500 * 2 ** 20,
    level: 'warning',
    tail: 20,
  });
  expect(flags('--tail', 'all', 'redis1', 'etcd1').tail).toBeUndefined();
  expect(parseArguments(['--log-lines', '5000', '--log-bytes', '2G'], () => '')).toMatchObject({
    flags: { logLines: 5_000, logBytes: 2 ** 31 },
  });
});

test('a value may begin with a dash', () => {
  expect(flags('--grep', '-x', '--tail', '3')).toMatchObject({ grep: '-x', tail: 3 });
  expect(flags('--since', '-5m').since).toBe('-5m');
});

test.each([
  [['--since', 'yesterday'], 'invalid-value', /--since "yesterday".*1h30m.*21:10/],
  [['--since', '25:00'], 'invalid-value', /--since "25:00"/],
  [['--level', 'loud'], 'invalid-value', /--level .*debug, info, notice, warning, error, fatal/],
  [['--level', 'constructor'], 'invalid-value', /--level /],
  [['--tail', '-3'], 'invalid-value', /--tail .*"all"/],
  [['--archive-size', 'big'], 'invalid-value', /--archive-size .*64M/],
  [['--context', '1.5'], 'invalid-value', /--context .* 0 to 1000/],
  [['--log-lines', '5000'], 'unknown-flag', /--log-lines.*--grep/],
  [['--archive', '/tmp/a', '--grep', 'x'], 'conflicting-flags', /--grep .*--archive/],
  [['--grep'], 'missing-value', /--grep/],
  [['--grep', 'x', '--context'], 'missing-value', /--context/],
  [['--context', '2'], 'missing-flag', /--context .*--grep/],
  [['--since', '10m', '--since=5m'], 'duplicate-flag', /--since/],
  [['--from='], 'missing-value', /--from .*directory/],
])('%j is rejected with a usage error', (argv, code, values) => {
  expect(() => flags(...argv)).toThrow(
    expect.objectContaining({ code: `usage.${code}`, message: expect.stringMatching(values) }),
  );
});
