/** Exactly what is masked in SQL, in its plan and in its errors. `sessions/redact.test.ts` searches for leaks. */
import { expect, test } from 'vitest';
import { redactPlan, redactSql, redactSqlError } from '../../source/base/redact/sql.ts';
import { tokenizeSql } from '../../source/base/redact/sql-tokens.ts';

/** «…» encloses each token that must be masked. */
const toInput = (marked: string): string => marked.replaceAll(/[«»]/g, '');
const toExpected = (marked: string): string =>
  marked.replaceAll(/«(.).*?»/gs, (_, first: string) => (`'$`.includes(first) ? "'…'" : '…'));

test.each([
  "select 1 where sha256 = «'a'»",
  "select 1 where share = 'a'",
  "select «'a'», «'cut off»",
  "select «'a'», \"cut off",
  "select «'a'» from t where b = «'cut off»",
  "select login /* user */ («'a'»)",
  "insert into t select «'a'»",
  "insert into t with u as (table v) table u returning «'a'»",
  "insert into t (values («'a'»))",
  "insert into t (select a) union (select «'a'»)",
  "insert into t (a) values ('a')",
  "select «'say ''a'' for $5'», «$$'a' costs $5$$»",
  "select 'O''Brien', $$it's$$, $a$ costs 5$a$",
  "select «'say ''a'''», «$$say 'a'$$», «'say $b$a$b$'», «$a$say $$b$$.$a$»",
  'select secret, 12, «123» from t limit 100 offset 100',
  'select secret from t where id = 4711 and user_id = 4711 and paid = «4711» and id_code = «4711» and id > «4711»',
  'select secret from t where 1 = «4711»',
  '«4711» is the secret',
  'update t set secret = null, pin = default, token = true, pwd = false, otp = case when a then b end',
  'update t set secret = «hush», a = b',
  'select password «"hush"», password alias',
  'create user ann password «hush»',
  'create user ann password «my»«-»«hush» «login»',
  "alter role ann password «'hush'»/* … */ login",
  "alter role ann password =«'hush'» login",
  "alter role ann valid until-«'a'» password",
  'alter role ann set password.a-b login',
])('%s', (marked) => {
  expect(redactSql(toInput(marked))).toBe(toExpected(marked));
});

test.each([
  "Hash Join on t  Sort Key: a  Filter: (a = 'b')",
  "Seq Scan on t  Filter: (apiToken = «'b'»)",
  `Seq Scan on t  Filter: (U&"a" = «'b'»)`,
  `Seq Scan on t  Filter: ("Token" = «'b'»)`,
])('the plan of a harmless statement: %s', (marked) => {
  expect(redactPlan(toInput(marked), 'select * from v')).toBe(toExpected(marked));
});

test.each([
  ['invalid input for "pin": "hush" at its end', "select pin('hush')", 'invalid input for "…"'],
  ['column "pin" does not exist', "select pin('hush')", 'column "pin" does not exist'],
  ['relation "other" does not exist', 'select 1', 'relation "other" does not exist'],
])('the error %j of %j', (message, statement, expected) => {
  expect(redactSqlError(message, statement)).toBe(expected);
});

test.each<[string, boolean, string[]]>([
  ['a  $12+\n', false, ['word a', 'space   ', 'parameter $12', 'symbol +', 'space \n']],
  [`'a''b'"c""d"`, false, ["string 'a''b'", 'identifier "c""d"']],
  ['$a$b$c$a$;', false, ['string $a$b$c$a$', 'symbol ;']],
  [String.raw`'a\';`, true, [String.raw`string 'a\'`, 'symbol ;']],
  [String.raw`'a\';`, false, [String.raw`open string 'a\';`]],
  [String.raw`E'a\'';`, true, [String.raw`string E'a\''`, 'symbol ;']],
  [String.raw`'a\b';`, false, [String.raw`string 'a\b'`, 'symbol ;']],
])('the tokens of %j, with standard strings: %s', (sql, hasStandardStrings, expected) => {
  const tokens = tokenizeSql(sql, { hasStandardStrings });
  expect(tokens.map(({ kind, text, isOpen }) => `${isOpen ? 'open ' : ''}${kind} ${text}`)).toEqual(expected);
});
