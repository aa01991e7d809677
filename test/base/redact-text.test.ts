/** Exactly what is masked in a line, a command, a setting and an error, and what stays readable. */
import { expect, test } from 'vitest';
import {
  formatCommand,
  listCommandSecrets,
  redactRedisCommand,
  redactShellCommand,
  redactUrl,
} from '../../source/base/redact/arguments.ts';
import { codeOf, extractSafeMessage } from '../../source/base/redact/error-message.ts';
import { maskSpans } from '../../source/base/redact/find-secrets.ts';
import { createLogRedactor, redactLoggedSql } from '../../source/base/redact/log-redactor.ts';
import { createSecretFinder, listSecretTexts } from '../../source/base/redact/printed-secrets.ts';
import { mentionsSecret, namesSecretValue } from '../../source/base/redact/secret-words.ts';
import { maskKeys, redactVariable } from '../../source/base/redact/variables.ts';

/** In `marked`, «…» encloses each text that must be masked. The rest must stay as it is. */
function expectMasks(redact: (text: string) => string, marked: string, mask = '***'): void {
  expect(redact(marked.replaceAll(/[«»]/g, ''))).toBe(marked.replaceAll(/«.*?»/gs, mask));
}

const redactLine = createLogRedactor({});

function maskSecretsOf(env: Record<string, string>): (line: string) => string {
  const find = createSecretFinder(listSecretTexts(env, []));
  return (line) => maskSpans(line, find(line), '***');
}

test.each([
  'redis://:«hush»@db and postgres://app:«hush»@db',
  'postgres://app@db:5432/shop',
  'http://localhost:5173/@vite/client https://shop.example/a?at=10:30&to=ann@shop',
  'http://web:80/go?to=redis://:«hush»@db http://ann:«a/hush»@web redis://ann:«12/hush»@db',
  'open app:«hush»@tcp(db)/shop or :«hu:sh»@tcp6(db) or app:«hush»@unix(/run/db)',
  'at 10:30 open app@tcp(db:3306)/shop',
  `${'long '.repeat(60)}app:«hush»@tcp(db)/shop`,
  'token=«"a b"», next',
  'token=«"a b"»,next',
  'token=«"a"hush» next, more',
  `app:«hush»@tcp(db)/shop${' long'.repeat(60)}`,
  `run "token=«hush»" now`,
  `token=«it's» next'`,
  String.raw`token=«"a\" b"» next`,
  String.raw`token=«a\ b» next`,
  `token=«a='b c'» next`,
  `token=«'a'b'c d'» next`,
  'token=«"a secret=b c"» next',
  'token=«"a password: b"» next',
  'secret_key: «hush1» next',
  'secret_id: «hush next»',
  'secret-id: «hush next»',
  'roleSecretID: «hush next»',
  'secret_id_ttl: is over',
  'secret: «two words»',
  'secret=«hush» next',
  '"secret": «hush» next',
  'token:  cannot read it',
  'token: ERROR: failed',
  'token: «a1b2:80» next',
  "token='…' secret=… pwd=…, pin=…",
  'token=«…hush» secret=«a…»',
  'PASS: adds a row',
  'passcode: «hush1» bypass: «hush2»',
  '/run/token=«hush»',
  'tokenType=bearer authuser=ann',
  'file_token=«hush» sessid=«hush» authcode=«hush» otp=«hush» userPin=«hush» user_PINCode=1',
])('a line with a login or a named value: %s', (marked) => expectMasks(redactLine, marked));

test.each([
  'run.sh -a «hush» ping',
  '$CLI -a «hush» ping',
  'my-redis-tool -a all run.shx -a all US$ -a all',
  'redis-cli --no-a ping',
  'curl --user «hush» --proxy-user «hush» --user=«hush» -sS',
  'curl --no-buffer -H x',
  'libcurl -b 1 curly -b 2',
  'mosquitto_pub -P «hush» --no-Proxy x',
  'mosquitto_sub -P«hush»',
  'myipmitool -P 1 ipmitools -P 2',
  'fence_ilo -p «hush» --ip-port 1',
  'docker login -p «hush»',
  'relogin -p 1 logind -p 2',
  'mysql -p«hush» --skip-pager',
  'automysql -p1',
  'ldapsearch -w «hush» --no-wait',
  'openldapx -w 1 ldapx2 -w 2',
  'tool -u «ann:hush» next',
  'tool -u 1000:1000 next',
  'tool -v -u «a:hush»',
  'sshpass -p «hush» true ; ls -p dir',
  'sshpass -p «hush» true | ls -p dir',
  'sshpass -p «hush» true & ls -p dir',
  'curl http://db/?a=1&b=2;c -b «hush»',
  'redis-cli -a «"x -a y"» ping',
  'redis-cli -a «--hush» ping',
  'tool --password --verbose',
  'tool --password «-hush»',
  'tool --password   «hush» next',
  'tool --no-password next ---x.--token next --token.x next',
  `"tool" "--password" «"hush"» "next"`,
])('a line with options: %s', (marked) => expectMasks(redactLine, marked));

test.each([
  'requirepass «hush» next',
  'masterauth   «hush» primaryauth «"a b"» next',
  `"requirepass" «"hush"» next`,
  'sentinel auth-pass mymaster «hush» next',
  'requirepass «"a requirepass b"» next',
  ">>> 'requirpass «two words»' failed",
  ">>> 'sentinel auth-pas «it's me»'",
  ">>> 'masteraut «cut off»",
  ">>> 'maxmemory 1 gb'",
  ">>> 'user ann on'",
  ">>> 'user ann on >«hush» +@all ~*",
  ">>> 'usr «ann on >hush +@all»'",
  ">>> 'user «ann on >two wo-rds +@all»'",
  ">>> 'user «ann on > +hush»'",
  `>>> 'user «ann on >"a +b"»'`,
  ">>> 'user « ann on >hush»'",
  'user ann on >«hush» ">«hush"»',
  'acl setuser ann >«hush»',
  'a >b user ann >«hush»',
  'superuser ann >file',
  'echo >file',
])('a line with a Redis directive: %s', (marked) => expectMasks(redactLine, marked));

test.each([
  'sent Bearer «a1.b-2=» to it',
  'GET /a?signature=«hush»&x-amz-signature=«hush»&b=1',
  'GET https://«a1b2c3d4e5f6g7h8i9j0»@host http://«a1b2c3d4e5f6g7h8i9j0»@host',
  'GET https://ann@host a1b2c3d4e5f6g7h8i9j0@host https://a1b2c3d4e5f6g7h8i9j0/',
])('a line with a token: %s', (marked) => expectMasks(redactLine, marked));

test.each([
  "execute stmt_1: select «'a'»",
  "Process 4711: select «'a'»",
  "it said 'hello' before password  «'hush'»",
  "it said 'hello' before password «E'hush'»",
  "it said 'hello' before password «$tag$hush$tag$»",
  "it's STATEMENT: select «'hush'» from a_table_with_a_long_name",
])('a line with SQL: %s', (marked) => expectMasks(redactLoggedSql, marked, "'…'"));

test('spans are masked in any order, an empty one is skipped, and neighbours stay apart', () => {
  const spans = [
    [4, 5],
    [0, 1],
    [1, 2],
    [3, 3],
  ].map(([start = 0, end = 0]) => ({ start, end }));
  expect(maskSpans('abcdef', spans, '*')).toBe('**cd*f');
});

test.each<[string, string]>([
  ['hu"sh', String.raw`{"a":"«hu\"sh»"}`],
  ['abc', 'abc stays, and so does token=1'],
  ['top@Big#One', 'host «Big#One», «big», «top» and «One»'],
  ['hush@abc', 'host «abc»'],
  ['hush@ab', 'about «ab@»db'],
  ['a@hush', 'a «hush»'],
  ['543@hush', 'port 5432, not «543»'],
  ['Hush1', 'hush1 stays, «Hush1» does not'],
  ['a://b,cde', 'cde stays'],
])('the password %j in a line', (password, marked) => {
  expectMasks(maskSecretsOf({ DB_PASSWORD: password }), marked);
});

test('each line of a secret is masked', () => {
  expectMasks(maskSecretsOf({ API_TOKEN: 'first\nsecond' }), '«first» and «second»');
});

test.each([
  'tool --token «hush» next',
  'tool --no-token next sshpass next',
  'tool sshpass-token «hush» next',
  'tool token.txt next',
  'tool token «hush» next',
  'tool «"token":» «hush» next',
  `tool «'a token and hush»`,
  `tool «"a token and hush»`,
  String.raw`tool «"a \" token hush"» next`,
  String.raw`tool «a\ token\ hush» next`,
  'tool --token «hush\\»',
  'tool --token «"a hush\\»',
  'tool redis://:«hush»@db ann:b@db redis://ann@db:1',
])('a shell command: %s', (marked) => expectMasks(redactShellCommand, marked, '…'));

test.each<[string[], string]>([
  [['set', 'a', 'redis://app:two words@db'], 'set a redis://app:…@db'],
  [['set', 'a', '://:two words@db'], 'set a ://:…@db'],
  [['set', 'ann:b@db', 'redis://ann@db', 'redis://ann@db:1'], 'set ann:b@db redis://ann@db redis://ann@db:1'],
  [['auth', 'hush'], 'auth …'],
  [['set', 'resetuser', 'setusers', 'a'], 'set resetuser setusers a'],
  [['eval', 'script', '2', 'a', 'b', 'hush'], 'eval script 2 a b …'],
  [['reeval', 'a', '0', 'b'], 'reeval a 0 b'],
])('the Redis command %j', (args, expected) => {
  expect(redactRedisCommand(args)).toBe(expected);
});

test.each<[string[], string]>([
  [['echo', "it's"], String.raw`echo 'it'\''s'`],
  [['echo', 'a\nb'], String.raw`echo 'a\nb'`],
  [['bash', '-c', 'TOKEN=hush run'], "bash -c 'TOKEN=… run'"],
  [['sudo', '-n', 'sh', '-c', 'run --token hush'], "sudo -n sh -c 'run --token …'"],
  [['ssh', 'db1', 'run --token hush'], "ssh db1 'run --token …'"],
  [['ssh', 'db1', 'run', 'token', 'hush'], 'ssh db1 run token …'],
  [['shell', '-c', 'run --token hush'], 'shell -c …'],
  [['sh', '-x', 'run --token hush'], 'sh -x …'],
])('the command %j', (argv, expected) => {
  expect(formatCommand(argv)).toBe(expected);
});

test.each([
  [4_000, ''],
  [4_001, '…'],
])('a command of %i characters ends with %j', (length, ending) => {
  expect(formatCommand(['a'.repeat(length)])).toBe('a'.repeat(4_000) + ending);
});

test.each<[string[], string[]]>([
  [['redis-cli', '-a', 'it is', 'ping'], ['it is']],
  [['sh', '-c', `TOKEN="hu'sh" run`], ["hu'sh"]],
  [['tool', 'token=hush'], ['hush']],
  ...['Xy7\\!kq9z', 'hush\\', 'hu\tsh', "hu'sh"].map((word): [string[], string[]] => [
    ['redis-server', '--requirepass', word],
    [word],
  ]),
])('the secrets of the command %j', (argv, expected) => {
  expect(listCommandSecrets(argv)).toEqual(expect.arrayContaining(expected));
});

test.each([
  'https://ann:«hush»@host/a?b=c%20d',
  'https://ann@host/a',
  'https://host/?token=«hush»&key=«hush»&sig=«hush»&signature=«hush»&design=1',
])('a URL: %s', (marked) => expectMasks(redactUrl, marked));

test.each([
  'https://«ghp»@host http://«ghp»@host ssh://git@host https://host/a',
  'app:«hush»@db dsn=app.1:«hu:sh»@db and app:«hush»@db',
  'shop:latest@sha256:abcd',
  'redis://db/a@b /run/app:1@b',
  '«a1b2c3deeeeeeeeeeeee» a1b2c3d4eeeeeeeeeee',
  'a1b2ceeeeeeeeeeeeeeee a-very-long-name-without-digits 11112222333344445555',
])('a setting: %s', (marked) => expectMasks(maskKeys, marked));

test.each([
  ['API_TOKEN', 'hush', '***'],
  ['API_TOKEN', '', ''],
  ['PEM', '-----BEGIN PRIVATE KEY-----', '***'],
  ['MODE', 'fast', 'FAST'],
])('the variable %s=%s is shown as %j', (name, value, expected) => {
  expect(redactVariable(name, value, (text) => text.toUpperCase())).toBe(expected);
});

test('a part of a name in camel case can mention a secret', () => {
  expect(['userPinHint', 'myOtp', 'spinner'].map(mentionsSecret)).toEqual([true, true, false]);
  expect(['FILE_TOKEN', 'TOKEN_FILE'].map(namesSecretValue)).toEqual([true, false]);
});

const withCode = (code: unknown, message = 'hush'): Error => Object.assign(new Error(message), { code });

test.each([
  new SyntaxError('hush'),
  withCode('22P02'),
  withCode('42601'),
  withCode('P0001'),
  new Error('hush', { cause: withCode('22P02') }),
])('an error that may quote data loses its message: %#', (error) => {
  expect(extractSafeMessage(error)).toMatch(/^(?!.*hush).+$/);
});

test.each([
  [withCode('E22P02', 'refused\nhush'), 'refused'],
  [withCode('22P021', 'refused'), 'refused'],
  [new Error('refused', { cause: 'reset' }), 'refused'],
  [new Error("unknown command 'a', with args beginning with: 'hush'"), "unknown command 'a'"],
  [new TypeError(''), 'TypeError'],
])('another error keeps its first line: %#', (error, expected) => {
  expect(extractSafeMessage(error)).toBe(expected);
});

test("an error's code is its own, or else its class", () => {
  expect([withCode('EPIPE'), withCode(7), new TypeError('a')].map(codeOf)).toEqual(['EPIPE', '', 'TypeError']);
});
