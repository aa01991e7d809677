import { expect, test } from 'vitest';
import { toPlainPostgresLine } from '../../source/base/log-formats/postgres-json.ts';
import { parseFirstLine } from '../../source/logs/entry/first-line.ts';
import { parseLogLevel } from '../../source/logs/entry/levels.ts';
import { loadStampedLines } from './entries-fixture.ts';

/** Leaves out the minor fields, and gives the others as pairs. */
function parseLogLine(text: string) {
  const { level, message, format, fields } = parseFirstLine(text);
  return {
    level,
    message,
    format,
    fields: fields.filter(({ isMinor }) => !isMinor).map(({ name, value }) => [name, value]),
  };
}

test('a JSON line is parsed into its message and fields, without time, level and caller', () => {
  expect(
    parseLogLine(
      '{"level":"warn","ts":"2026-11-23T21:00:00.1Z","caller":"embed/config.go:689","msg":"slow \\"disk\\"","took":"2s","peers":["a","b"],"of":{"a":1},"none":null}',
    ),
  ).toEqual({
    level: 'warning',
    message: 'slow "disk"',
    fields: [
      ['took', '2s'],
      ['peers', '["a","b"]'],
      ['of', '{"a":1}'],
      ['none', 'null'],
    ],
    format: 'record',
  });
});

test('a large number keeps all its digits', () => {
  expect(parseLogLine('{"msg":"x","lease":7587883012345678901}').fields).toEqual([['lease', '7587883012345678901']]);
});

test("pino's pid and hostname fields are minor, but other loggers' pid is not", () => {
  expect(parseLogLine('{"level":30,"time":1795467600123,"pid":7,"hostname":"h","msg":"up","port":1}')).toEqual({
    level: 'info',
    message: 'up',
    fields: [['port', '1']],
    format: 'record',
  });
  expect(parseLogLine('{"level":"info","msg":"up","pid":7}').fields).toEqual([['pid', '7']]);
});

test('a field named like a time or level is kept if its value is not one', () => {
  expect(parseLogLine('{"message":"x","time":"3 s","level":"loud","t":5}').fields).toEqual([
    ['time', '3 s'],
    ['level', 'loud'],
    ['t', '5'],
  ]);
});

test('an object without a message has only fields', () => {
  expect(parseLogLine('{"a":1}')).toEqual({ level: null, message: '', fields: [['a', '1']], format: 'record' });
});

test.each(['{"msg":"cut o', '{"msg":"a"} and more', '{not json}', '{"a":1,}', '{"a":"b" "c":1}', '{'])(
  '%.30s is text',
  (line) => {
    expect(parseLogLine(line)).toEqual({ level: null, message: line, fields: [], format: 'text' });
  },
);

test('each etcd line has a message and a level', () => {
  const lines = loadStampedLines('etcd').map(({ text }) => parseLogLine(text));
  expect(lines.filter((line) => line.format !== 'record' || line.message === '' || line.level === null)).toEqual([]);
  expect(lines.flatMap((line) => line.fields.map(([name]) => name))).not.toContain('ts');
});

test.for([
  ['app=DBeaver 24 - Main', [['app', 'DBeaver 24 - Main']]],
  ['app=[unknown]', []],
])('the prefix with %s gives the fields %j', ([application, fields]) => {
  expect(parseLogLine(`2026-11-23 21:00:00.123 UTC [33] app@paws ${application} ERROR:  deadlock`)).toMatchObject({
    message: 'deadlock',
    fields: [['session', 'app@paws'], ...(fields ?? [])],
  });
});

test('the time and level prefixes of PostgreSQL, Patroni and Redis are removed, and the origin is kept as fields', () => {
  expect(parseLogLine('2026-11-23 21:00:00.123 UTC [33] app@paws ERROR:  division by zero')).toEqual({
    level: 'error',
    message: 'division by zero',
    fields: [['session', 'app@paws']],
    format: 'text',
  });
  expect(parseLogLine('2026-11-23 21:00:00.123 UTC [33] app@paws DETAIL:  Key (id)=(1) already exists.')).toMatchObject(
    {
      level: null,
      message: 'DETAIL:  Key (id)=(1) already exists.',
    },
  );
  expect(parseLogLine('2026-11-23 21:25:48 INFO: no action.')).toMatchObject({
    level: 'info',
    message: 'no action.',
    fields: [],
  });
  expect(parseLogLine('7:M 23 Nov 2026 21:18:07.601 * Synchronization succeeded')).toMatchObject({
    level: 'notice',
    message: 'Synchronization succeeded',
  });
  expect(parseFirstLine('7:M 23 Nov 2026 21:18:07.601 * Ready').fields).toEqual([
    { name: 'role', value: 'master', isMinor: true },
  ]);
});

test.each([
  '2026-11-23 21:00:00.123 UTC something else',
  'due 2027/01/04 23:28:49 at the latest',
  '2026-11-23 21:00:00.123 UTC [33] no level',
  'redis: using 172.28.3.1:6379',
  '',
])('%j is left unchanged', (line) => {
  expect(parseLogLine(line)).toMatchObject({ message: line, fields: [], format: 'text' });
});

test.each([
  ['2026-11-23T21:00:00Z WARN a time of its own', 'warning', 'a time of its own'],
  ['2027/01/04 23:28:49.123456 main.go:12: ready', null, 'main.go:12: ready'],
  ['2027-01-04T23:28:49.123Z ERROR 7 --- [shop] [nio-8080-exec-1] c.e.Orders   : failed', 'error', 'failed'],
  ['[2027-01-04 23:28:49] local.ERROR: failed {"order":17} []', 'error', 'failed'],
  ['[ALERT]    (1) : Binding [haproxy.cfg:3] failed', 'fatal', 'Binding [haproxy.cfg:3] failed'],
  ['time=2027-01-04T23:28:49Z level=WARN msg="slow \\"disk\\"" took=2s', 'warning', 'slow "disk"'],
])('%s has its level and its message', (line, level, message) => {
  expect(parseFirstLine(line)).toMatchObject({ level, message });
});

test('JSON that a reader has cut off at any place keeps the fields before that place', () => {
  const line = JSON.stringify({
    level: 50,
    msg: 'x'.repeat(2_000),
    err: { codes: [1, { a: 'é\n"\u0001' }], stack: 'a\\b' },
  });
  for (let end = 2_030; end < line.length; end += 1)
    expect(parseFirstLine(line.slice(0, end))).toMatchObject({ level: 'error', format: 'record' });
});

const rejection = 'pg_hba.conf rejects replication connection for host "10.0.0.2"';
const record = { user_name: 'app', session_id: '1.2', hint: '', error_severity: 'FATAL', message: rejection };

test.each([
  ['CloudNativePG', { level: 'info', logger: 'postgres', msg: 'record', record }],
  ['jsonlog', { timestamp: '2026-11-23 21:00:00.100 UTC', user: 'app', error_severity: 'FATAL', message: rejection }],
])("a line from %s has the level and the message of PostgreSQL's record", (_, object) => {
  const line = JSON.stringify(object);
  expect(parseLogLine(line)).toEqual({
    level: 'fatal',
    message: rejection,
    fields: [['user', 'app']],
    format: 'record',
  });
  expect(parseLogLevel(line)).toBe('fatal');
  expect(toPlainPostgresLine(line)).toBe(`FATAL:  ${rejection}`);
});

test('a message that only quotes such a record is not taken for one', () => {
  const line = JSON.stringify({ level: 'info', msg: JSON.stringify(record) });
  expect([parseLogLevel(line), toPlainPostgresLine(line)]).toEqual(['info', line]);
});
