import { chmodSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { ignoreError } from '../../../source/base/debug.ts';
import { fallbackOnStackError, StackError } from '../../../source/base/errors.ts';
import { openDebugLogFile } from '../../../source/commands/debug/log-file.ts';
import { describeProgram } from '../../../source/commands/debug/processes.ts';
import { describeStatement } from '../../../source/systems/postgres/login/describe.ts';
import { captureDebugLog } from '../../helpers/debug-log.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

const withCode = (message: string, code: string): Error => Object.assign(new Error(message), { code });

describe('the lines', () => {
  test("other people's text cannot add a line or reach the terminal", () => {
    const { log, lines } = captureDebugLog();
    log.write('discovery', 'db\n2026 run exit\r\x1b[2J\x9b\u2028\u202e');
    expect(lines).toEqual([String.raw`discovery db\u{a}2026 run exit\u{d}\u{1b}[2J\u{9b}\u{2028}\u{202e}`]);
  });

  test('a long text is cut after its secrets are masked', () => {
    const { log, lines } = captureDebugLog();
    log.hide('hunter2-hunter2');
    log.write('run', `${'x'.repeat(1_990)}hunter2-hunter2${'y'.repeat(10_000)}`);
    expect(lines[0]).toMatch(/^run x{1990}\*\*\*y{7}…$/);
  });

  test('masks known passwords, also URL-encoded, and the patterns of unknown ones', () => {
    const { log, lines } = captureDebugLog();
    log.hide('p@ss/word');
    log.write('run', 'a p@ss/word b p%40ss%2Fword c tcp://me:other@host d password=third');
    expect(lines).toEqual(['run a *** b *** c tcp://me:***@host d password=***']);
  });

  test('does not give away a password such as "postgres" by masking it', () => {
    const { log, lines } = captureDebugLog();
    log.hide('postgres');
    log.write('discovery', 'recognised as postgres');
    expect(lines).toEqual(['discovery recognised as postgres']);
  });

  test('a decision is written again only if it changed', () => {
    const { log, lines } = captureDebugLog();
    for (const text of ['a', 'a', 'b', 'a']) log.writeIfNew('route', text, 'db');
    expect(lines).toEqual(['route a', 'route b', 'route a']);
  });

  test('a request is written with its outcome, or as one that has not ended', async () => {
    const { log, lines } = captureDebugLog();
    log.track('http', 'GET /a', Promise.resolve(200), (status) => `HTTP ${status}`);
    log.track(
      'http',
      'GET /b',
      Promise.reject(new StackError('closed', 'gone', { cause: withCode('reset', 'EPIPE') })),
    );
    log.track('http', 'GET /c', new Promise(() => {}));
    await nextTurn();
    log.writePendingRequests();
    expect(lines).toEqual([
      'http GET /a: HTTP 200',
      'http GET /b: failed: gone [closed]; caused by: reset [EPIPE]',
      'http GET /c: has not ended',
    ]);
  });

  const invalidInput = withCode('invalid input syntax for type integer: "hunter2"', '22P02');
  test.each([
    new SyntaxError('Unexpected token, "hunter2" is not valid JSON'),
    invalidInput,
    new StackError('rejected', `db rejected the request: ${invalidInput.message}`, { cause: invalidInput }),
    new AggregateError([withCode('syntax error at or near "hunter2"', '42601')]),
    new Error("ERR unknown command 'auth', with args beginning with: 'hunter2'"),
    new Error('invalid YAML\n  key: hunter2'),
    { password: 'hunter2' },
  ])('leaves out the data that an error quotes: %#', (error) => {
    const { log, lines } = captureDebugLog();
    log.writeError('ignored', 'could not', error);
    expect(lines).toHaveLength(1);
    expect(lines[0]).not.toContain('hunter2');
  });

  test('an ignored error gives its fallback, whether or not the log is on', () => {
    expect(ignoreError('read a file', 7)(new Error('off'))).toBe(7);

    const { lines } = captureDebugLog();
    expect(ignoreError('read a file', null)(withCode('no such file', 'ENOENT'))).toBeNull();
    expect(fallbackOnStackError(1)(new StackError('timeout', 'no answer'))).toBe(1);
    expect(lines).toEqual([
      'ignored could not read a file: no such file [ENOENT]',
      'ignored continuing after an error: no answer [timeout]',
    ]);
  });
});

test.each([
  ['select pg_is_in_recovery()', 'select pg_is_in_recovery()'],
  ["alter role app\n  password 'hunter2'", 'alter role app password …'],
  ['select $x$hunter2$x$', 'select …'],
  ['select * from cards where pin = 1234', 'select * from cards where pin = …'],
  ['explain /* hunter2 */ select', 'explain …'],
])('the statement %j is shown without values', (statement, shown) => {
  expect(describeStatement(statement)).toBe(shown);
});

test.each([
  [['/usr/bin/docker', 'compose', '-p', 'shop'], 'docker compose'],
  [['/bin/sh', '-c', 'redis-cli -a hunter2'], 'sh'],
  [['./fail-over', 'hunter'], 'fail-over'],
])('the program %j is shown without arguments', (argv, shown) => {
  expect(describeProgram(argv)).toBe(shown);
});

describe('the file', () => {
  const options = { onError: (message: string) => expect.fail(message) };
  function newPath(): string {
    const folder = createTestFolder();
    return join(folder, 'debug.log');
  }

  test('replaces an earlier log, and only its owner can read it', () => {
    const path = newPath();
    openDebugLogFile(path, options).append('first\n');
    expect(statSync(path).mode & 0o777).toBe(0o600);

    chmodSync(path, 0o644);
    openDebugLogFile(path, options).append('second\n');
    expect(readFileSync(path, 'utf8')).toMatch(/^paws-top debug log.*\nsecond\n$/);
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  test('refuses to replace any other file', () => {
    const path = newPath();
    writeFileSync(path, 'a backup');
    expect(() => openDebugLogFile(path, options)).toThrow(expect.objectContaining({ code: 'usage.file-exists' }));
    expect(readFileSync(path, 'utf8')).toBe('a backup');
  });

  test('says why it cannot be written', () => {
    expect(() => openDebugLogFile(join(newPath(), 'debug.log'), options)).toThrow(/debug log .*: no such directory/);
  });

  test('keeps its start and its latest lines within the limit', () => {
    const path = newPath();
    const file = openDebugLogFile(path, { ...options, maxBytes: 1_000 });
    for (let line = 0; line < 500; line++) {
      file.append(`line ${line} …\n`);
      expect(statSync(path).size).toBeLessThanOrEqual(1_000);
    }
    const kept =
      /^paws-top debug log.*\nline 0 …\n(line \d+ …\n)+… lines were removed.*\n(line 4\d\d …\n)+line 499 …\n$/;
    expect(file.read().toString()).toMatch(kept);
  });
});
