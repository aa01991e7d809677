import { expect, test } from 'vitest';
import { wholeError } from '../../../source/base/finding.ts';
import { createLogRedactor } from '../../../source/base/redact/log-redactor.ts';
import { createErrorList, isRecurring, toErrorRows } from '../../../source/evidence/classify/error-list.ts';
import { findClientErrors, findServerErrors } from '../../../source/evidence/classify/occurrences.ts';
import { findFirstErrorBefore, findLastError } from '../../../source/logs/last-error.ts';

const env = { DATABASE_URL: 'postgres://shop:s3cret-word@dbx:5439/shop', API_URL: 'http://api:8080' };
const toLines = (text: string, at = 0) => text.split('\n').map((line) => ({ at, text: line }));
const common = { skewMs: 0, redact: createLogRedactor(env) };
const web = { ...common, side: 'client', client: 'web', member: null, container: 'shop-web-1' } as const;
const db = { ...common, side: 'server', client: null, member: 'db', container: 'shop-db-1' } as const;

function listRows(clientLog: string, serverLog = '') {
  const list = createErrorList();
  for (const error of findClientErrors(toLines(clientLog), env)) list.add(web, error);
  for (const error of findServerErrors(toLines(serverLog))) list.add(db, error);
  const groups = list.retain(() => true);
  return toErrorRows(groups, () => ({ isOngoing: false }), 0);
}

test.for([
  ['Error: connect ECONNREFUSED 127.0.0.1:6379', 'refused', '127.0.0.1:6379'],
  ['  Error: connect ECONNREFUSED ::1:5432', 'refused', '[::1]:5432'],
  ['connect ETIMEDOUT', 'network', null],
  ['Error: getaddrinfo EAI_AGAIN dbx', 'name', 'dbx'],
  [
    'OperationalError: connection to server at "db" (10.0.0.2), port 5433 failed: Connection refused',
    'refused',
    'db:5433',
  ],
  [
    'redis.exceptions.ConnectionError: Error -2 connecting to cache:6379. Name or service not known.',
    'name',
    'cache:6379',
  ],
  ['2026/01/02 10:11:12 main.go:1234: dial tcp 10.0.0.2:5439: connect: connection refused', 'refused', '10.0.0.2:5439'],
  ['org.postgresql.util.PSQLException: Connection to localhost:5432 refused. Check', 'refused', 'localhost:5432'],
  ['Npgsql.NpgsqlException (0x80004005): Failed to connect to 127.0.0.1:5432', 'network', '127.0.0.1:5432'],
  ["Error: P1001: Can't reach database server at `db`:`5432`", 'network', 'db:5432'],
  ['{"level":50,"err":{"message":"relation \\"orders\\" does not exist"},"msg":"failed"}', 'missing-object', null],
  ['level=error msg="pq: password authentication failed for user \\"shop\\""', 'login', null],
  ['PDOException: SQLSTATE[08006] [7] FATAL:  sorry, too many clients already', 'connections', null],
  ['PG::DuplicatePstatement: ERROR:  prepared statement "a1" already exists', 'pooler', null],
  ['MigrationLocked: Migration table is already locked', 'migration', null],
  [
    "Error: All sentinels are unreachable. Last error: ERR unknown command 'sentinel', with args",
    'missing-object',
    null,
  ],
  ['Error: All sentinels are unreachable. Last error: ERR No such master with that name', 'database', null],
  ['Error: Connection is closed.', 'disconnected', null],
  ['PG::DivisionByZero: ERROR:  division by zero', 'unknown', null],
  ['HikariPool-1 - Connection is not available, request timed out after 30000ms.', 'pool', null],
  ['\x1b[31mReplyError: MOVED 3999 10.0.0.3:6379\x1b[0m', 'wrong-server', null],
  ["redis.exceptions.ReadOnlyError: You can't write against a read only replica.", 'read-only', null],
  ['error: duplicate key value violates unique constraint "users_pkey"', 'constraint', null],
] as const)('a client logs %s', ([line, kind, address]) => {
  expect(listRows(line)).toMatchObject([{ kind, address, client: 'web' }]);
});

test.for([
  'Error: connect ECONNREFUSED 10.0.0.9:8080',
  'Error: getaddrinfo ENOTFOUND api',
  "Error: EACCES: permission denied, open '/app/log'",
  'WARN 401 Authentication required.',
  'NOTICE:  relation "old" does not exist, skipping',
  '10.0.0.1 - - "GET /search?q=NOAUTH HTTP/1.1" 200',
  'INFO saved the note: permission denied for table x',
])('%s is no database error', (line) => {
  expect(listRows(line)).toEqual([]);
});

test("a chain of exceptions and the server's line become one row", () => {
  const client = `psycopg2.errors.UndefinedTable: relation "orders" does not exist
django.db.utils.ProgrammingError: relation "orders" does not exist`;
  const server = `[7] ERROR:  relation "orders" does not exist at character 15
[7] STATEMENT:  select *
\tfrom orders where note = 'ERROR:  out of shared memory'
[8] ERROR:  permission denied for function pg_control_system
[8] STATEMENT:  select * from (select) as one`;
  expect(listRows(client, server)).toMatchObject([
    { count: 1, client: 'web', member: 'db', statement: "select * from orders where note = '…'" },
  ]);
});

test('a statement that begins with a line break is read', () => {
  const server = '[7] ERROR:  relation "orders" does not exist\n[7] STATEMENT:\n\t\tselect * from orders';
  expect(listRows('', server)).toMatchObject([{ statement: 'select * from orders' }]);
});

test('values reach no row', () => {
  const client = `SQLSTATE[42P01]: relation "a" does not exist (SQL: insert into a values (hunter2))
error: insert into b values ('hunter2') - relation "b" does not exist
error: invalid input syntax for type uuid: "hunter2"
ReplyError: ERR unknown command 'AUTH', with args beginning with: 'hunter2'
failed postgres://shop:hunter2@db:5432/shop: connection refused`;
  const server = `ERROR:  syntax error at or near "'hunter2'"\nSTATEMENT:  alter role a pasword 'hunter2'`;
  const rows = listRows(client, server);
  expect(rows).toHaveLength(6);
  expect(JSON.stringify(rows)).not.toContain('hunter2');
});

test.for([
  ['update users set api_token="hunter2"', 'hunter2', false],
  ['update users set "api_token" = $1 where "nme" = $2', 'nme', true],
  ['update users set "api_token" = $1', 'api_token', true],
] as const)('the missing column of %s is named unless it is a secret', ([statement, column, isShown]) => {
  const error = `column "${column}" does not exist`;
  const ofClient = listRows(`error: ${statement} - ${error}`);
  const ofServer = listRows('', `ERROR:  ${error}\nSTATEMENT:  ${statement}`);
  expect([...ofClient, ...ofServer].map(({ text }) => text.includes(column))).toEqual([isShown, isShown]);
});

test('the list is bounded', () => {
  const names = Array.from({ length: 500 }, (_, index) =>
    [...String(index)].map((digit) => 'abcdefghij'[+digit]).join(''),
  );
  expect(listRows(names.map((name) => `error: relation "${name}" does not exist`).join('\n'))).toHaveLength(30);
});

test.for([
  { name: 'each second', seconds: [1, 2, 3, 4, 5, 6], now: 7, recurs: true },
  { name: 'every 15 s', seconds: [1, 16, 31], now: 50, recurs: true },
  { name: 'every 15 s, until a fix', seconds: [1, 16, 31], now: 57, recurs: false },
  { name: 'each second, until a fix', seconds: [1, 2, 3, 4, 5, 6], now: 10, recurs: false },
  { name: 'for a moment', seconds: [1, 2, 3], now: 3, recurs: false },
  { name: 'in two incidents', seconds: [1, 2, 21, 22], now: 26, recurs: false },
  { name: 'mostly before a recovery', seconds: [-5, -4, -3, -2, -1, 1], now: 1, recurs: false },
])('an error $name', ({ seconds, now, recurs }) => {
  const list = createErrorList();
  const lines = seconds.flatMap((second) => toLines('error: permission denied for table a', second * 1_000));
  for (const error of findClientErrors(lines, env)) list.add(web, error);
  expect(list.retain(() => true).map((group) => isRecurring(group, 0, now * 1_000))).toEqual([recurs]);
});

test.for([
  [
    '/app/a.js:1\n  throw error;\n',
    'TypeError: x is not a function',
    '    at main (/app/a.js:1:1)\n\nNode.js v22.1.0\nnpm error code 1',
  ],
  ['Traceback (most recent call last):\n  File "a.py", line 1', "KeyError: 'SECRET_KEY'", 'worker exiting'],
  ['', "a.rb:1:in `fetch': key not found (KeyError)", "\tfrom a.rb:1:in `<main>'"],
  ['', 'PHP Fatal error:  Uncaught Exception: no in /a.php:1', 'Stack trace:\n#0 {main}\n  thrown in /a.php on line 1'],
  ['java.lang.IllegalStateException: a\n\tat A.main(A.java:1)', 'Caused by: java.io.IOException: b', '\t... 3 more'],
  ['', 'panic: assignment to entry in nil map', 'goroutine 1 [running]:\nmain.main()\nexit status 2'],
  ['', 'Unhandled exception. System.ArgumentException: no', '   at Program.Main()'],
])('the error of a stack trace is quoted: %#', (parts) => {
  expect(findLastError(parts.join('\n').split('\n'))).toBe(parts[1]);
});

test.for([
  ['request failed: AggregateError', 'localhost', ['localhost']],
  ['AggregateError [ECONNREFUSED]: \n    at internalConnectMultiple (node:net:1122:18)', 'localhost', ['localhost']],
  ['AggregateError', 'db', []],
  ['AggregateError: All promises were rejected', 'localhost', []],
  ['AggregateError [ECONNREFUSED]: \n  [errors]: [\n    Error: connect ECONNREFUSED ::1:8080', 'localhost', []],
] as const)('%j, from a client of %s, is about %j', ([log, host, addresses]) => {
  const errors = findClientErrors(toLines(log), { DATABASE_URL: `postgres://${host}/shop` });
  expect(errors.map(({ address }) => address)).toEqual(addresses);
});

test("a client's only error is not displaced by the later errors of other clients", () => {
  const list = createErrorList();
  function log(client: string, text: string, at: number): void {
    for (const error of findClientErrors(toLines(text, at), env))
      list.add({ ...web, client, container: client }, error);
  }
  log('quiet', 'Error: connect ECONNREFUSED 127.0.0.1:6379', 0);
  for (let number = 1; number <= 20; number += 1) {
    log(`web${number}`, 'Error: getaddrinfo EAI_AGAIN dbx', 1_000);
    log(`web${number}`, 'Error: connect ECONNREFUSED 10.0.0.2:5432', 2_000);
  }

  const rows = toErrorRows(list.retain(Boolean), () => ({ isOngoing: false }), 3_000);
  expect(rows).toHaveLength(30);
  expect(rows.at(-1)).toMatchObject({ client: 'quiet', kind: 'refused' });
});

test("a starting server's refusals are listed only if they go on, or if a client has met them", () => {
  const refusal = 'FATAL:  the database system is starting up';
  const serverLog = `2026-01-15 21:04:11.111 UTC [276] postgres@postgres ${refusal}`;
  expect(listRows('', serverLog)).toEqual([]);
  expect(listRows(`OperationalError: ${refusal}`, serverLog)).toMatchObject([{ client: 'web', member: 'db' }]);
  expect(listRows('', serverLog.replace('starting up', 'in recovery mode'))).toHaveLength(1);

  const list = createErrorList();
  for (const error of findServerErrors(toLines(serverLog))) list.add(db, error);
  expect(toErrorRows(list.retain(Boolean), () => ({ isOngoing: true }), 0)).toHaveLength(1);
});

test('a statement that begins with a line break belongs to its error', () => {
  const prefix = '2027-01-04 10:11:12.000 UTC [7]';
  const log = `${prefix} ERROR:  division by zero\n${prefix} STATEMENT:\n\tselect 1 / 0\n${prefix} LOG:  checkpoint starting`;
  expect(findServerErrors(toLines(log))).toMatchObject([{ text: 'division by zero', statement: 'select 1 / 0' }]);
});

test("an error in a record's list is quoted without the values beside it", () => {
  const errors = [{ message: 'connect ECONNREFUSED 127.0.0.1:6379', value: 'ann@example.org' }];
  expect(listRows(JSON.stringify({ level: 'error', errors }))).toMatchObject([{ text: errors[0]?.message }]);
});

test("Patroni's own error without a message is not listed as a client's", () => {
  const head = '2026-01-15 21:04:11 ERROR:';
  const traceback = [
    'Traceback (most recent call last):',
    '  File "/usr/lib/python3/dist-packages/patroni/dcs/etcd3.py", line 747, in refresh_lease',
    'patroni.dcs.etcd3.Etcd3Error: Failed to keepalive/grant lease',
  ];
  expect(listRows('', [head, ...traceback].join('\n'))).toEqual([]);
  expect(listRows('', head)).toEqual([]);
});

test("a server's error is kept whole for the terminal, and its values stay out of JSON", () => {
  const log = [
    'ERROR:  invalid input syntax for type integer: "ann@example.org"',
    'DETAIL:  Row of ann@example.org with s3cret-word.',
    'HINT:  Cast it.',
    'STATEMENT:  select $1::int',
  ];
  const [row] = listRows('', log.join('\n'));
  expect(row?.[wholeError]).toBe(
    'invalid input syntax for type integer: "ann@example.org"\nDETAIL: Row of ann@example.org with ***.\nHINT: Cast it.',
  );
  expect(JSON.stringify(row)).not.toContain('ann@');
});

test.for([
  ['ERROR:  duplicate key value violates unique constraint "a"', 'DETAIL:  Key (api_token)=(Marked9) already exists.'],
  [
    'ERROR:  null value violates not-null constraint',
    'DETAIL:  Failing row contains (Marked9).',
    'STATEMENT:  update users set name = $1',
  ],
  ['ERROR:  syntax error at or near "\'Marked9\'"', "STATEMENT:  alter role ann password to 'Marked9'"],
])('the values are masked on the terminal too, if one of them may be a secret: %s', (log) => {
  const [row] = listRows('', log.join('\n'));
  expect(row?.[wholeError] ?? row?.text).not.toContain('Marked9');
});

test('of the errors with which a program gives up, the first of its last run is the cause', () => {
  const run = (pid: number) => [
    `[ALERT]    (${pid}) : cannot bind socket`,
    `[ALERT]    (${pid}) : Some protocols failed to start`,
  ];
  const lines = ['[ALERT]    (1) : an old error', '[NOTICE]   (1) : starting', ...run(1), ...run(2)];
  expect(findFirstErrorBefore(lines, findLastError(lines) ?? '')).toBe(run(2)[0]);
});
