import { expect, test } from 'vitest';
import { ServiceLog } from '../../source/evidence/services/service-log.ts';
import { createMultilineEntryTracker } from '../../source/logs/entry/grouping.ts';
import { withoutOwnStatements } from '../../source/logs/own-statements.ts';
import type { FollowedLog } from '../../source/monitor/types.ts';
import { containerWith } from '../platform/containers.ts';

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
const texts = ours.flatMap((entry, index) => `${entry}\n${theirs[index]}`.split('\n'));

test('hides whole entries of monitoring statements, but no error and nothing of another client', () => {
  const shown: string[] = [];
  const sink = withoutOwnStatements(({ text }) => shown.push(String(text)));
  const findEntry = createMultilineEntryTracker();
  for (const [ms, line] of texts.entries()) {
    const at = { ms, ns: 0 };
    const text = Buffer.from(line);
    sink({ source: 0, kind: 'err', at, entry: findEntry(text, at), text, cut: 0 });
  }
  expect(shown.join('\n')).toBe(theirs.join('\n'));
});

test("the overview's pane hides the same lines", () => {
  const container = { ...containerWith({}).container, role: 'postgres' } as const;
  const source = { lines: texts.map((text, at) => ({ at, text })), skewMs: 0 } as unknown as FollowedLog;
  const log = new ServiceLog({ container, source, redact: (text) => text, onChange() {} });
  expect(log.listLast(5, Infinity).flatMap(({ lines }) => lines.map(({ text }) => text))).toEqual(
    theirs.join('\n').split('\n'),
  );
});
