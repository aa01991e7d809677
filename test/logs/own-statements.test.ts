import { expect, test } from 'vitest';
import { createMultilineEntryTracker } from '../../source/logs/entries.ts';
import { withoutOwnStatements } from '../../source/logs/own-statements.ts';

const prefix = '2026-01-01 10:00:00.000 UTC [7] ';
const ours = [
  `${prefix}LOG:  statement: /* paws-top */ select 1\n\tfrom pg_class`,
  `${prefix}LOG:  execute paws-top-status: /* paws-top */ select $1\n${prefix}DETAIL:  parameters: $1 = '1'`,
  `${prefix}LOG:  duration: 0.120 ms  bind <unnamed>: /* paws-top */ select 1`,
];
const theirs = [
  `${prefix}LOG:  statement: select *\n\tfrom orders`,
  `${prefix}LOG:  statement: select 'LOG:  statement: /* paws-top */ '`,
  `${prefix}ERROR:  permission denied\n${prefix}STATEMENT:  /* paws-top */ select 1`,
];

test('hides whole entries of monitoring statements, but no error and nothing of another client', () => {
  const shown: string[] = [];
  const sink = withoutOwnStatements(({ text }) => shown.push(String(text)));
  const findEntry = createMultilineEntryTracker();
  for (const line of ours.flatMap((entry, index) => `${entry}\n${theirs[index]}`.split('\n')).entries()) {
    const at = { ms: line[0], ns: 0 };
    const text = Buffer.from(line[1]);
    sink({ source: 0, kind: 'err', at, entry: findEntry(text, at), text, cut: 0 });
  }
  expect(shown.join('\n')).toBe(theirs.join('\n'));
});
