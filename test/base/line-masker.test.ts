/** Exactly what is masked in a whole log, and what stays as it was written. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createLineMasker } from '../../source/base/redact/log-redactor.ts';
import { listSecretTexts } from '../../source/base/redact/printed-secrets.ts';

const account = '{"client":"ann","nonce":71}';
const mask = createLineMasker(
  listSecretTexts({ DB_PASSWORD: 'Tulip<9>"x', CACHE_PASSWORD: '471147', CLOUD_CREDENTIALS: account }, []),
);

test.each([
  '10.0.0.7 - - [23/Nov/2026:21:10:57 -0700] "GET /@ann?page=2 HTTP/1.1" 200 "https://shop.example/"',
  'FATAL:  password authentication failed for user "shop"',
  "LOG:  statement: SELECT * FROM orders WHERE status = 'paid'",
  "auth@shop STATEMENT:  INSERT INTO orders VALUES ('paid')",
  '\x1b[32mINF\x1b[0m the token has expired',
  String.raw`{ "url": "http:\/\/web:80\/", "to": "ann@shop", "id": 12345678901234567890, "token": null, "ms": 1.50 }`,
  '{"url":"redis://cache:6379","to":"ann@shop"}',
])('%j stays as it is', (line) => expect(mask(line)).toBe(line));

test.each([
  ['login with Tulip<9>"x failed', 'login with *** failed'],
  ['open redis://:hush@cache', 'open redis://:***@cache'],
  ['\x1b[36mpassword=\x1b[0mhush \x1b[36muser=\x1b[0mann', 'password=*** user=ann'],
  ['\x1b[3mapi_key\x1b[0m\x1b[2m=\x1b[0mhush', 'api_key=***'],
  ['got 471\x1b[31m147\x1b[0m', 'got ***'],
  ["STATEMENT:  ALTER ROLE ann PASSWORD 'hush'", "STATEMENT:  ALTER ROLE ann PASSWORD '…'"],
  ["Executing: alter role ann password E'hush'", "Executing: alter role ann password '…'"],
  ["LOG:  execute s1: UPDATE users SET (pin) = ('hush')", "LOG:  execute s1: UPDATE users SET (pin) = ('…')"],
  ["DETAIL:  parameters: $1 = 'hush'", "DETAIL:  parameters: $1 = '…'"],
  ['{"password":"hush","msg":"cut o', '{"password":***,"msg":"cut o'],
  ['{"a":1} token=hush', '{"a":1} token=***'],
])('%j becomes %j', (line, masked) => expect(mask(line)).toBe(masked));

test.each([
  ['{"password": "hush", "user": "ann"}', '{"password": "***", "user": "ann"}'],
  ['{"pin":1234,"n":1.50,"hasToken":true}', '{"pin":"***","n":1.50,"hasToken":true}'],
  ['{"code":471147,"471147":1}', '{"code":"***","***":1}'],
  ['{"auth":{"a":"hush","b":["hush"],"c":1},"d":"x"}', '{"auth":{"a":"***","b":["***"],"c":"***"},"d":"x"}'],
  ['[{"token":"hush"},"x",["y"]]', '[{"token":"***"},"x",["y"]]'],
  ['{"msg":"password: two words","user":"ann"}', '{"msg":"password: ***","user":"ann"}'],
  ['{"msg":"token=hush","user":"ann"}', '{"msg":"token=***","user":"ann"}'],
  ['{"argv":["redis-cli","-a","hush","ping"]}', '{"argv":["redis-cli","-a","***","ping"]}'],
  [`{"sql":"ALTER ROLE a PASSWORD 'hush'","b":"c"}`, `{"sql":"ALTER ROLE a PASSWORD '…'","b":"c"}`],
  [String.raw`{"msg":"got Tulip\u003c9\u003e\"x"}`, '{"msg":"got ***"}'],
  [String.raw`{"msg":"got Tulip<9>\"x"}`, '{"msg":"got ***"}'],
  [String.raw`{"url":"redis:\/\/:hush@cache"}`, '{"url":"redis://:***@cache"}'],
  [String.raw`{"body":"{\"token\":\"hush\",\"a\":1}"}`, String.raw`{"body":"{\"token\":\"***\",\"a\":1}"}`],
  [String.raw`{"msg":"\u001b[1mtoken\u001b[0m=hush"}`, '{"msg":"token=***"}'],
  [`{"as":${account},"b":"c"}`, '{"as":{"client":"***","nonce":"***"},"b":"c"}'],
])('the JSON %s becomes %s', (line, masked) => expect(mask(line)).toBe(masked));

test('JSON stays valid and loses the password, wherever that is', async () => {
  const text = fc
    .array(fc.constantFrom('Tulip<9>"x', 'token', '=', ': ', '"', '\\', "'", ' ', '://a:', '@', '-u', '{', '471147'))
    .map((pieces) => pieces.join(''));
  const key = fc.oneof(text, fc.string());
  const object = fc.object({ key, values: [text, fc.integer(), fc.constantFrom(471147, true, null)], maxDepth: 3 });
  await fc.assert(
    fc.property(object, (value) => {
      const masked = mask(JSON.stringify({ value }));
      expect(() => JSON.parse(masked)).not.toThrow();
      expect(masked).not.toMatch(/Tulip<9>|471147/);
    }),
  );
});

const pieces = [
  'pass',
  'password ',
  'https://',
  'a@',
  '://a:b@',
  ' -',
  '--',
  '\\',
  '\x1b[',
  ': ',
  "word '",
  'execute ',
  '"',
];

// Quadratic time would take minutes at this size.
test.each(pieces)('a secret after 300,000 characters of %j is masked, also in JSON', (piece) => {
  const long = piece.repeat(3e5 / piece.length);
  expect(mask(`${long} x 471147`)).not.toContain('471147');
  expect(JSON.parse(mask(JSON.stringify({ long, token: 'hush' }))).token).toBe('***');
});

test('each of 30,000 fields of a line is masked', () => {
  const line = (secret: string): string => JSON.stringify(Array(3e4).fill({ argv: ['--token', secret], pin: secret }));
  expect(mask(line('hush'))).not.toContain('hush');
});

const maskOrdinary = createLineMasker(['unleash', 'tulipfield'], new Set(['unleash']));

test.each([
  '    at run (/unleash/node_modules/unleash-server/dist/app.js:1:2)',
  'unleash-web-1 pulled unleashorg/unleash-server',
  'starting unleash on port 4242',
  'FATAL:  password authentication failed for user "unleash"',
  '{"name":"unleash","path":"/unleash/api"}',
])('a password that is a word of the project stays in %j', (line) => expect(maskOrdinary(line)).toBe(line));

test.each([
  'open postgres://app:«unleash»@db/unleash',
  'app:«unleash»@db refused',
  'connecting to unleash with password «unleash»',
  'the password is "«unleash»".',
  'POSTGRES_PASSWORD=«unleash»',
  'sent AUTH default «unleash»',
  'login admin:«unleash»',
  '{"name":"unleash","password":"«unleash»"}',
  'any other password is masked in /srv/«tulipfield»/app too',
])('it is masked as a credential in %j', (line) => {
  expect(maskOrdinary(line.replace(/[«»]/g, ''))).toBe(line.replace(/«.*?»/g, '***'));
});
