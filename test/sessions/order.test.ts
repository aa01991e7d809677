import { expect, test } from 'vitest';
import { toBlockingTree } from '../../source/sessions/order.ts';
import { type SessionRow, sessionKeyOf } from '../../source/systems/contract/sessions.ts';
import { session } from './session.ts';

const drawn = (rows: readonly SessionRow[]) =>
  toBlockingTree(rows).map(
    ({ id, depth, blockedCount }) => `${'  '.repeat(depth)}${id}${blockedCount === 0 ? '' : ` (${blockedCount})`}`,
  );

test('lock waiters are nested under the holder in queue order, followed by active, idle-in-transaction and idle sessions', () => {
  const rows = [
    session('7', { state: 'idle', sinceMs: 900_000 }),
    session('3', { blockedBy: ['2'], sinceMs: 50 }),
    session('4', { blockedBy: ['2', '1'], sinceMs: 80 }),
    session('2', { blockedBy: ['1'] }),
    session('6', { state: 'idle in transaction', sinceMs: 5_000 }),
    session('5', { sinceMs: 200 }),
    session('1', { state: 'idle in transaction' }),
  ];
  expect(drawn(rows)).toEqual(['1 (3)', '  2 (2)', '    4', '    3', '5', '6', '7']);
  expect(drawn(rows.toReversed())).toEqual(drawn(rows));
});

test('two deadlocked sessions and a third waiting behind them are each listed once', () => {
  const rows = [
    session('1', { blockedBy: ['2'] }),
    session('2', { blockedBy: ['1'] }),
    session('3', { blockedBy: ['1'] }),
  ];
  expect(
    drawn(rows)
      .map((line) => line.trim().slice(0, 1))
      .sort(),
  ).toEqual(['1', '2', '3']);
});

test('the same pid on another member is a different session', () => {
  const other = {
    ...session('1'),
    member: 'patroni3',
    key: sessionKeyOf({ system: 'patroni', member: 'patroni3' }, '1'),
  };
  expect(drawn([session('1'), other, session('2', { blockedBy: ['1'] })])).toEqual(['1 (1)', '  2', '1']);
});
