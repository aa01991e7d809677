import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { redactRedisCommand, redactShellCommand } from '../../source/base/redact/arguments.ts';
import { redactLoggedSql } from '../../source/base/redact/log-redactor.ts';
import { redactPlan, redactSql } from '../../source/base/redact/sql.ts';
import { tokenizeSql } from '../../source/base/redact/sql-tokens.ts';

test.each([
  ["update users set password = md5('hush') where id = 4711", "update users set password = md5('…') where id = 4711"],
  ["select 1 from users where password in ('hush', 'mum')", "select 1 from users where password in ('…', '…')"],
  ["update users set (name, password) = ('ann', 'hush')", "update users set (name, password) = ('…', '…')"],
  ["select pgp_sym_encrypt(card, 'hush')", "select pgp_sym_encrypt(card, '…')"],
  ["update settings set value = 'hush' where name = 'smtpPass'", "update settings set value = '…' where name = '…'"],
  ["create user app PASSWORD E'hu\\'sh' login", "create user app PASSWORD '…' login"],
  ["alter role app password 'hu\\'sh' login", "alter role app password '…'"],
  ['alter role app password $x$hu$$sh$x$; select 1', "alter role app password '…'; select 1"],
  ["alter role app password /* it's /* a */ hush */ 'mum' -- hush", "alter role app password /* … */ '…' -- …"],
  ["alter role app password 'cut o", "alter role app password '…'"],
  ['alter role app password "hush"', 'alter role app password …'],
  ['alter role app password hush', 'alter role app password …'],
  ['alter role app password my-hush', 'alter role app password ………'],
  ["alter role app password 'it's hush'", "alter role app password '…'… …'…'"],
  ["create user app identified by 'hush'", "create user app identified by '…'"],
  ['update users set password = hush', 'update users set password = …'],
  ['update cards set pin = 123456 limit 100', 'update cards set pin = … limit 100'],
  ["create subscription s connection 'host=a password=hush'", "create subscription s connection '…'"],
  ["insert into links (target) values ('postgres://app:hush@db')", "insert into links (target) values ('…')"],
  ["insert into users values (7, 'ann', 'hush')", "insert into users values (7, '…', '…')"],
  ["select login('ann', lower('hush')) where city = 'Oslo'", "select login('…', lower('…')) where city = 'Oslo'"],
  ["do $$ begin perform login('ann', 'hush'); end $$", "do '…'"],
  ['do $a$ begin perform login($$hush$$); end $a$', "do '…'"],
  [`update t set U&"p\\0061ssword" = 'hush'`, `update t set U&"p\\0061ssword" = '…'`],
])('%s', (sql, shown) => {
  expect(redactSql(sql)).toBe(shown);
});

test.each([
  "select * from orders where status in ('open', 'paid') and total > 1000 and at > now() - interval '1 day' -- report",
  "insert into passengers (name, author) values ('O''Brien', lower('Ann'))",
  'update users set password = $1 where id = $2',
  'select password from accounts a join tokens t on t.token_id = a.id',
  'alter table users add password text',
  'do $body$ begin lock table orders; end $body$',
])('a statement without possible secrets is unchanged: %s', (sql) => {
  expect(redactSql(sql)).toBe(sql);
});

test.each(['passhash', 'pwhash', 'userpw', 'pswd', 'creds', 'privkey', 'mfa_seed', 'session_id', 'recoveryCode'])(
  'the value of %s is redacted',
  (name) => expect(redactSql(`update users set ${name} = 'hush'`)).not.toContain('hush'),
);

test('all strings of a truncated statement are redacted, because the missing part may name a secret', () => {
  expect(redactSql("select 'hush' as pa", true)).toBe("select '…' as pa");
});

test('a plan keeps its estimates, and its values are redacted if those of its statement are', () => {
  const plan = "Hash Join  (cost=0.00..135.50 rows=1200 width=36)\n  Sort Key: a\n  Filter: (a = 'hush'::text)";
  expect(redactPlan(plan, "select * from v where a = 'hush'")).toBe(plan);
  expect(redactPlan(plan, "select * from v where password = 'hush'")).toBe(plan.replace('hush', '…'));
});

const seeded = { seed: 20_240_607, numRuns: Number(process.env.PAWS_TEST_RUNS ?? 500) };
const awkward = ["'", '"', '\\', '$', '$$', '--', '/*', '*/', '\n', ' ', ';', '(', ')', 'e', '1'];
/** `§` occurs in secrets only. */
const secret = fc.array(fc.constantFrom(...awkward, '§'), { maxLength: 10 }).map((parts) => `§${parts.join('')}§`);
const doubled = (value: string): string => value.replaceAll("'", "''");
const escaped = (value: string): string => value.replace(/['\\]/g, '\\$&');
const quote = fc.constantFrom<(value: string) => string>(
  (value) => `'${doubled(value)}'`,
  (value) => `'${escaped(value)}'`, // standard_conforming_strings = off
  (value) => `E'${escaped(value)}'`,
  (value) => `E'§'\n'${escaped(value)}'`,
  (value) => `N'${doubled(value)}'`,
  (value) => `U&'${doubled(value)}' UESCAPE '!'`,
  (value) => `$ü_1$${value}$ü_1$`,
);
const noise = fc.constantFrom(
  '',
  '/* \' /* " */ $$ */',
  "-- it's\n",
  `select 1 as "a'b";`,
  'select a$b$;',
  "select '\\';",
);
const template = fc.constantFrom(
  'alter role app password ?',
  'select 1 from users where ? = "userPassword" or md5(?) = digest',
  'update users set (name, pwd) = (?, ?)',
  'insert into users values (?, ?)',
  'select pgp_sym_decrypt(data, ?)',
  'call register(?, ?)',
);

test('no character of a secret leaks under any quoting, context or truncation', async () => {
  await fc.assert(
    fc.property(noise, template, quote, secret, fc.nat(), (before, shape, quoted, value, cut) => {
      const sql = `${before} ${shape.replaceAll('?', () => quoted(value))}`;
      expect(redactSql(sql)).not.toContain('§');
      expect(redactSql(sql.slice(0, cut % sql.length), true)).not.toContain('§');
    }),
    seeded,
  );
});

test('concatenating the tokens of any text reproduces that text', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom(...awkward, 'u&', '😀', '.') }), (sql) => {
      expect(tokenizeSql(sql).reduce((all, { text }) => all + text, '')).toBe(sql);
    }),
    seeded,
  );
});

// Quadratic time would take minutes at this size.
test.each(['password', "'\\", "''", '://a:', '$a', '$a$ $b', '/*', 'f(', 'insert ', 'aB', 'token=', '"', '1.'])(
  'a secret after 300,000 characters of %j is still redacted',
  (piece) => {
    const text = piece.repeat(3e5 / piece.length);
    expect(redactSql(`${text} password 'hush'`)).not.toContain('hush');
    expect(redactSql(`select $x$${text}$x$, f('hush')`)).not.toContain('hush');
    expect(redactRedisCommand(['set', 'a', `${text} redis://:hush@db`])).not.toContain('hush');
    expect(redactShellCommand(`${text} redis://:hush@db`)).not.toContain('hush');
  },
);

test.each([
  ['hello 3 auth app hush', 'hello 3 auth … …'],
  ['migrate db 6379 a 0 50 auth2 app hush', 'migrate db 6379 a 0 50 auth2 … …'],
  ['config set masterauth hush', 'config set masterauth …'],
  ['config set primaryauth hush', 'config set primaryauth …'],
  ['setex user:7:password 60 hush', 'setex user:7:password … …'],
  ['setex session:hush 60 hush', 'setex session:… … …'],
  ['set api_key hush', 'set api_key …'],
  ['get reset:token:hush', 'get reset:token:…'],
  ['set user:7 {"pin":"hush"}', 'set user:7 …'],
  ['set url redis://:hu/s@h@db', 'set url redis://:…@db'],
  ['evalsha abc 1 user:7 hush', 'evalsha abc 1 user:7 …'],
  ['set key:7 value', 'set key:7 value'],
])('Redis: %s', (command, shown) => {
  expect(redactRedisCommand(command.split(' '))).toBe(shown);
});

test.each([
  [`psql -c "select 1 from users where password = md5('hush')" shop`, 'psql -c … shop'],
  ["PGPASSWORD='hu sh' psql -c 'select 1'", "PGPASSWORD=… psql -c 'select 1'"],
  ['check --api-key hush http://shop/?a=1&token=hush', 'check --api-key … http://shop/?a=1&token=…'],
  ['./check-token.sh shop', './check-token.sh shop'],
])('shell: %s', (command, shown) => {
  expect(redactShellCommand(command)).toBe(shown);
});

test.each([
  ["[71] STATEMENT:  alter role app password 'hush'", "[71] STATEMENT:  alter role app password '…'"],
  ["[71] DETAIL:  parameters: $1 = 'hush'", "[71] DETAIL:  parameters: $1 = '…'"],
  ["DETAIL:  Failed process was running: select f('hush')", "DETAIL:  Failed process was running: select f('…')"],
  ["  login PASSWORD 'hush';", "  login PASSWORD '…';"],
  ['FATAL:  password authentication failed for user "app"', 'FATAL:  password authentication failed for user "app"'],
])('log: %s', (line, shown) => {
  expect(redactLoggedSql(line)).toBe(shown);
});
