import { expect, test } from 'vitest';
import { isSecretVariable, listVariableSecrets, omitPublicWords } from '../../source/base/redact/variable-secrets.ts';

test.each(['KEY', 'LICENSEKEYS', 'SALT', 'PEPPER', 'WEBHOOK', 'SLACK_WEBHOOKURL', 'SHARD_KEY_SECRET', 'UNLOCK_KEY'])(
  'the value of %s is a secret',
  (name) => expect(isSecretVariable(name)).toBe(true),
);

test.each(['PWD', 'OLDPWD', 'ROUTING_KEY', 'MQ_ROUTINGKEY', 'SORT_KEYS', 'KEYBOARD', 'WEBHOOK_RETRIES'])(
  'the value of %s is no secret',
  (name) => expect(isSecretVariable(name)).toBe(false),
);

test.each<[string, string, string[]]>([
  ['ETCDCTL_USER', 'root:hush', ['hush']],
  ['ADMIN_USERNAME', 'ann.b@example.com:hu:sh', ['hu:sh']],
  ['LOGIN', 'u1:hush', ['hush']],
  ['RUN_USER', '1000:1001', []],
  ['RUN_USER', 'www:www', []],
  ['RUN_USER', 'ldap://directory', []],
  ['RUN_USER', 'www', []],
  ['USER_AGENT', 'shop:v2', []],
  ['IMAGE', 'shop:v2', []],
  ['OPTIONS', 'pass=hush', ['hush']],
  ['OPTIONS', 'passive=yes pwdir=/run secretary=ann', []],
  ['OPTIONS', 'password=two words ;mode=a', ['two words', 'two']],
  ['OPTIONS', String.raw`password="hu\"sh"`, [String.raw`hu\"sh`, 'hu"sh']],
  ['OPTIONS', '--password hush --port 1', ['hush']],
  ['OPTIONS', '--password "two words" --port 1', ['two words']],
  ['OPTIONS', "--password a='b'", ["a='b'"]],
  ['OPTIONS', "--password 'a'b", ["'a'b"]],
  ['OPTIONS', '--password abba', ['abba']],
  ['TARGET', 'shop:shop@db', []],
  ['TARGET', 'shop:hu/a//sh@db', ['hu/a//sh']],
  ['TARGET', 'meet at 10:30 with ann@example.com', []],
  ['TARGET', 'jdbc:oracle:thin:shop/hush@db', ['hush']],
  ['TARGET', 'library/shop@stable', []],
  ['DB_CONN', 'shop/shop@db', []],
  ['DB_CONN', '/run/shop/socket@db', []],
  ['URL', 'postgres://shop:two words@db/shop', ['two words']],
  ['URL', 'postgres://shop_owner:shop@db/shop', []],
  ['URLS', 'redis://:hush@a redis://:quiet@b', ['hush', 'quiet']],
])('the secrets in %s=%s', (name, value, expected) => {
  expect(new Set(listVariableSecrets({ [name]: value }))).toEqual(new Set(expected));
});

test('a variable without a value has no secret', () => {
  const secrets = listVariableSecrets({ DB_PASSWORD: undefined, DB_USER: undefined });
  expect(secrets.join('')).toBe('');
});

test.each<[string, string, string[]]>([
  ['DBNAME', 'shop', ['shop']],
  ['USER_PIN_HINT', 'shop', []],
  ['HOST_LABEL', 'shop', []],
  ['URL', 'postgres://shop:hush@store', ['shop', 'store']],
  ['URL', 'jdbc:postgresql://shop:hush@store:5432/orders', ['shop', 'store']],
  ['URL', 'postgres://shop:hush@store/rest@db', []],
  ['NOTE', 'see postgres://shop:hush@store', []],
])('%s=%s shows %j anyway', (name, value, shown) => {
  const words = ['shop', 'store', 'hush', value];
  const hidden = omitPublicWords(words, { [name]: value });
  expect(new Set(words.filter((word) => !hidden.includes(word)))).toEqual(new Set(shown));
});
