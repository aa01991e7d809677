import { expect, test } from 'vitest';
import { formatCommand, redactShellCommand } from '../../source/base/redact/arguments.ts';
import { createLogRedactor } from '../../source/base/redact/log-redactor.ts';

test("etcd's cluster token stays readable, and other tokens do not", () => {
  const redact = createLogRedactor({ ETCD_INITIAL_CLUSTER_TOKEN: 'shop', API_TOKEN: 'hush' });
  expect(redact('shop-etcd1 hush')).toBe('shop-etcd1 ***');
});

test('a secret that contains another is redacted whole', () => {
  expect(createLogRedactor({ A_TOKEN: 'pass', B_TOKEN: 'pass-XYZ' })('got pass-XYZ')).toBe('got ***');
});

const redactLine = createLogRedactor({});

test.each([
  'redis-cli -a hush shutdown',
  '/usr/bin/valkey-cli --no-auth-warning -a "hush hush" ping',
  'redis-cli --pass hush ping',
  'redis-cli acl setuser ann on >hush >hush',
  'redis-server --requirepass "hush hush"',
  'curl -u admin:hush http://db/',
  'curl -sSuadmin:hush http://db/',
  "curl 'http://db/?a=1&b=2' --user admin:'hush hush'",
  'curl -H "Authorization: Basic hush" http://db/',
  'curl -H "X-Api-Key: hush" http://db/?sig=hush',
  'etcdctl --user root:hush member list',
  'etcdctl --user=root:hush member list',
  'ipmitool -H bmc -P hush power off',
  'sshpass -p hush ssh db1',
  'mysql -uroot -phush',
  'PGPASSWORD=hush psql',
  'The failed archive command was: AWS_SECRET_ACCESS_KEY=hush/hush wal-g wal-push',
  'psql postgres://app:hush/hush@hush@db/shop',
  "host=db password='hush hush' user=app",
  'Server=db;Pwd=hush;',
  '{"password":"hush hush","apiToken": "hush"}',
  "Command ['redis-cli', '-a', 'hush'] failed",
  'got eyJhush.hush.hush',
])('%s loses its secret in a log and in every form of a command', (text) => {
  expect(redactLine(text)).not.toContain('hush');
  expect(redactLine(JSON.stringify({ message: text }))).not.toContain('hush');
  expect(redactShellCommand(text)).not.toContain('hush');
  expect(formatCommand(['sh', '-c', text])).not.toContain('hush');
  expect(formatCommand(['su', 'admin', '-c', text])).not.toContain('hush');
});

test.each([
  [['sshpass', '-p', "it's me", 'ssh', '-p', '22', 'db1'], 'sshpass -p … ssh -p 22 db1'],
  [['redis-cli', '-a', 'hush', '-p', '6379', 'shutdown'], 'redis-cli -a … -p 6379 shutdown'],
  [['mysql', '-ptwo words', 'shop'], "mysql '-p…' shop"],
  [['docker', 'exec', '-u', '0:0', 'db', 'cp', '-a', 'x', 'y'], 'docker exec -u 0:0 db cp -a x y'],
])('the rest of %j stays readable', (argv, shown) => {
  expect(formatCommand(argv)).toBe(shown);
});

test.each([
  'fe_sendauth: no password supplied',
  'InvalidPasswordError: password authentication failed for user "app"',
  '/run/secrets/db_password: Permission denied',
  'cannot get a token: connection refused by auth:8080',
  'auth_type=md5 POSTGRES_PASSWORD_FILE=/run/db postgres://app@db:5432/shop',
])('the diagnosis in "%s" stays readable', (line) => {
  expect(redactLine(line)).toBe(line);
});

test('a known secret does not hide the name that gives away another', () => {
  expect(createLogRedactor({ DB_PASSWORD: 'password' })('password=hush')).not.toContain('hush');
});

// Quadratic time would take minutes at this size.
test.each(['a', ' ', 'token=', 'token="', '://a:', 'user a ', 'eyJ-', 'curl -u ', "'-u=a:", 'auth-pass ', 'auth: a '])(
  'a secret after 300,000 characters of %j is redacted',
  (piece) => {
    expect(redactLine(`${piece.repeat(3e5 / piece.length)} PGPASSWORD=hush`)).not.toContain('hush');
  },
);

test('a password that is named after its user is a secret, and the name of a user is not', () => {
  const redact = createLogRedactor({ PGPASSWORD_SUPERUSER: 'hush', AUTH_USER: 'pooler' });
  expect(redact('pooler hush PASSWORD_APP_USER=quiet')).toBe('pooler *** PASSWORD_APP_USER=***');
});

test('a secret is masked in its URL encoding too', () => {
  const redact = createLogRedactor({ API_TOKEN: 'k+9/Zq==' });
  expect(redact('GET /hooks/k%2B9%2FZq%3D%3D 404')).toBe('GET /hooks/*** 404');
});
