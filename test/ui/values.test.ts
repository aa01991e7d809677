import { expect, test } from 'vitest';
import { describeField } from '../../source/ui/detail/fields.ts';
import { formatFieldValue, toDetailBlocks } from '../../source/ui/detail/values.ts';

process.env.TZ = 'UTC';
const now = Date.UTC(2026, 0, 15, 21, 4, 11);

const line = (path: string, value: unknown, kind: Parameters<typeof describeField>[1] = null) => {
  const { name, unit } = describeField(path, kind);
  return `${name}: ${formatFieldValue(value, unit, now)}`;
};

test('a metric field uses the label and format of its graph', () => {
  expect(line('cpuPercent', 3.876, 'containers')).toBe('cpu: 3.9 %');
  expect(line('memoryBytes', 25_439_693, 'containers')).toBe('memory: 24M');
  expect(line('memoryBytes', 1_200_000, 'redis')).toBe('used memory: 1.1M');
  expect(line('receivedBytesPerSecond', 2_574, 'containers')).toBe('received: 2.5k/s');
  expect(line('tps', 41.3, 'patroni')).toBe('transactions: 41/s');
});

test('other fields are labelled from their name, with the unit shown next to the value', () => {
  expect(line('memoryLimitBytes', 201_326_592)).toBe('memory limit: 192M');
  expect(line('exitCode', null)).toBe('exit code: –');
  expect(line('raftIndex', 18_204)).toBe('raft index: 18 204');
  expect(line('dbInUseBytes', 0)).toBe('database in use: 0');
  expect(line('receivedLsn', 69_902_728)).toBe('received LSN: 0/42AA188');
  expect(line('settings.ttlMs', 20_000)).toBe('settings ttl: 20 s');
  expect(line('failoverTimeoutMs', 90_000)).toBe('failover timeout: 1m 30s');
  expect(line('downAfterMs', 2_500)).toBe('down after: 2.5 s');
  expect(line('lagSeconds', 1)).toBe('lag: 1 s');
  expect(line('tags.myBytes', 7)).toBe('tag myBytes: 7');
});

test('roles are named as in the panes', () => {
  expect(line('role', 'sync_standby')).toBe('role: sync standby');
  expect(line('role', 'slave')).toBe('role: replica');
  expect(line('flags', ['slave', 's_down'])).toBe('flags: replica, s_down');
});

test('timestamps show their age, and their date if it is not today', () => {
  expect(line('startedAt', now - 120_000)).toBe('started: 21:02:11 (2m ago)');
  expect(line('history.at', now - 86_400_000)).toBe('history at: 2026-01-14 21:04:11 (1d ago)');
  expect(line('at', 5)).toBe('at: 5');
});

test('null, an empty string and an empty list are formatted differently', () => {
  expect([null, '', [], false].map((value) => formatFieldValue(value, null, now))).toEqual([
    '–',
    '(empty)',
    'none',
    'no',
  ]);
});

test('lists of flat objects become tables, and nested objects get one block each', () => {
  const peers = [
    { address: 'a:1', flags: ['slave', 's_down'] },
    { address: 'b:2', lagBytes: 2048 },
  ];
  const value = { id: 7, nested: { deep: true }, masters: [{ name: 'paws', peers }] };
  expect(toDetailBlocks('Status', value, { now, kind: null, note: 'ok' })).toEqual([
    {
      title: 'Status',
      note: 'ok',
      entries: [
        ['id', '7'],
        ['nested deep', 'yes'],
      ],
    },
    {
      title: 'Status · masters · paws',
      entries: [
        ['name', 'paws'],
        {
          name: 'peers',
          fields: ['address', 'flags', 'lag'],
          rows: [
            ['a:1', 'replica, s_down', '–'],
            ['b:2', '–', '2.0k'],
          ],
        },
      ],
    },
  ]);
});
