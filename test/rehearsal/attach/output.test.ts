import { expect, test } from 'vitest';
import { createStatementQueue, formatJsonLines, formatTextLines } from '../../../source/commands/trace/trace-output.ts';
import type { LiveStatement } from '../../../source/rehearsal/attach/types.ts';

const statement = (number: number, fields: Partial<LiveStatement> = {}): LiveStatement => ({
  number,
  connection: 1,
  transaction: number,
  server: 0,
  system: 'postgres',
  member: 'db',
  user: 'app',
  database: 'shop',
  role: 'read',
  text: 'SELECT ?',
  summary: 'SELECT ?',
  sql: "SELECT 'private'",
  changes: [],
  sentAt: 0,
  durationMs: 1,
  rows: 1,
  error: null,
  fate: 'committed',
  cut: null,
  ...fields,
});

test('each statement is printed once and in order: when its transaction ends, or when it has waited too long', () => {
  const queue = createStatementQueue();
  queue.add([statement(2), statement(1, { fate: 'open' }), statement(3, { fate: 'open' })], 10);
  expect(queue.take(0)).toEqual([]);
  queue.add([statement(1, { fate: 'rolled-back', isUpdate: true })], 20);
  expect(queue.take(0)).toMatchObject([{ number: 1, fate: 'rolled-back' }, { number: 2 }]);
  expect(queue.take(10)).toMatchObject([{ number: 3, fate: 'open' }]);
  queue.add([statement(3, { isUpdate: true })], 30);
  expect(queue.take(30)).toEqual([]);
});

test('repeats are folded, an error is not, and no value or control character is printed', () => {
  const statements = [
    statement(1),
    statement(2),
    statement(3, { error: '57014' }),
    statement(4, { text: 'TABLE "\x1b[2J\n"' }),
  ];
  const text = formatTextLines(statements, ['db']);
  expect(text.trimEnd().split('\n')).toEqual(
    [/2\.0 ms +2 rows +×2 SELECT/, /57014/, /TABLE/].map((line) => expect.stringMatching(line)),
  );
  for (const hidden of ['private', '\x1b']) expect(text + formatJsonLines(statements)).not.toContain(hidden);
});
