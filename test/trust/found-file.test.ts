import { mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { redirectWarnings } from '../../source/base/warnings.ts';
import { applyUserSettings } from '../../source/commands/user-settings.ts';
import { parseProjectFile } from '../../source/config/project-file.ts';
import { answerPath, listAnswers, removeAnswer, saveAnswer } from '../../source/trust/answers.ts';
import { toAnswer } from '../../source/trust/consent.ts';
import {
  createFileQuestion,
  isUseAllowed,
  requireTrustedUses,
  restrictFoundFile,
} from '../../source/trust/found-file.ts';
import { noteOwnContainers } from '../../source/trust/own-addresses.ts';
import type { FileUse } from '../../source/trust/reach.ts';
import { showControls } from '../../source/trust/terminal.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';
import { defaultScreenFlags } from '../helpers/flags.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

let root: string;
let env: NodeJS.ProcessEnv;
let warnings: string[];

beforeEach(() => {
  root = createTestFolder();
  env = { HOME: root, TOKEN: 'marked-secret', OTHER: 'other-secret' };
  warnings = [];
  redirectWarnings((text) => warnings.push(text));
  // The redirection repeats the warnings of earlier tests.
  warnings = [];
});

const parse = (text: string, name = '.paws-top.yaml') => parseProjectFile(text, join(root, name), env);
const question = (text: string) => createFileQuestion(parse(text), env);
const answer = (text: string, isAllowed: boolean) => saveAnswer(env, toAnswer(question(text), isAllowed));
const allows = (text: string, use: FileUse = 'members') => isUseAllowed(parse(text), use, env);
const redis = 'redis: { members: ["127.0.0.1:1"], password: $TOKEN }';

test.each<[FileUse, string, string]>([
  ['members', redis, '127.0.0.1:1'],
  ['members', 'etcd: ["$TOKEN.invalid"]', '$TOKEN.invalid'],
  [
    'members',
    'postgres: [db.invalid]\nlogins: [{ address: db.invalid, user: a, database: a, password: $TOKEN }]',
    'db',
  ],
  ['members', 'patroni: { members: { a: db.invalid }, postgres: { port: 7, password: $TOKEN } }', 'port 7'],
  ['hosts', 'hosts: ["ssh://$TOKEN@127.0.0.1:1"]', 'ssh://$TOKEN@'],
  ['kubernetes', 'kubernetes: { context: production, namespace: $TOKEN }', 'production'],
  ['app', 'app: [{ url: "http://a.invalid/", headers: { key: $TOKEN } }]', 'http://a.invalid'],
  ['app', 'app: { write: "http://a.invalid/{id}", read: { command: "get {id} $TOKEN" } }', 'get {id} $TOKEN'],
  ['rehearse', 'rehearse: { verify: check $TOKEN }', 'check $TOKEN'],
  ['notify.slack', 'notify: { slack: "https://a.invalid/$TOKEN" }', 'a.invalid'],
  ['notify.command', 'notify: { command: send $TOKEN }', 'send $TOKEN'],
])('%s needs consent, and shows and stores no value: %s', async (use, text, shown) => {
  const { details: lines, summary } = question(text);
  expect(lines.join()).toContain(shown);
  expect(summary.join()).toContain('$TOKEN');
  expect(await allows(text, use)).toBe(false);

  await answer(text, true);
  expect(await allows(text, use)).toBe(true);
  const path = answerPath(env, question(text));
  expect(`${lines}${readFileSync(path)}`).not.toContain('marked-secret');
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test("the secrets in a file's own text are not stored", () => {
  const text = `hosts: "tcp://u:literal@a.invalid"\napp: ["http://u:literal@a.invalid/literal", { command: literal }]
notify: { ntfy: "https://a.invalid/literal/$TOKEN" }`;
  expect(JSON.stringify(toAnswer(question(text), true))).not.toContain('literal');
});

test('an ordinary file, and a part that the command does not use, need no consent', async () => {
  const text = 'services: { db: { password: $TOKEN } }\ncommands: { seed: { service: db, run: seed } }';
  expect(question(text).digests).toEqual([]);

  const file = await restrictFoundFile(parse(`${text}\napp: { command: x }\nnotify: { command: x }`), ['members'], env);
  expect([file.apps, file.notify?.('command'), file.untrustedFiles]).toEqual([[], undefined, undefined]);
  expect(file.services.db?.settings.password).toBe('marked-secret');
});

test('refused members are left out and named, and any other refused part is an error', async () => {
  const file = parse(`${redis}\napp: { command: x }`);
  expect(await restrictFoundFile(file, ['members'], env)).toMatchObject({ untrustedFiles: [expect.any(String)] });
  expect((await restrictFoundFile(file, ['members'], env)).systems).toEqual({});
  await expect(restrictFoundFile(file, ['app'], env)).rejects.toMatchObject({ code: 'usage.untrusted-file' });
});

test.each([
  'redis: { members: ["redis://a.invalid:1"], password: $TOKEN }',
  'redis: { members: ["rediss://a.invalid:1"], password: $TOKEN, tls: false }',
  'redis: { members: ["rediss://a.invalid:1"], password: $TOKEN, sslmode: require }',
  'redis: { members: ["rediss://a.invalid:1"], password: $TOKEN }\nsslmode: require',
  'redis: { members: ["rediss://a.invalid:1"], password: $TOKEN }\nsslrootcert: other.crt',
])('a weaker TLS setting needs a new answer: %s', async (text) => {
  await answer('redis: { members: ["rediss://a.invalid:1"], password: $TOKEN }', true);
  expect(await allows(text)).toBe(false);
});

test('a container that does not run cannot claim the address of another machine', async () => {
  const ports = [{ port: 80, hostIp: '203.0.113.5', hostPort: 18_978 }];
  noteOwnContainers(await fakeEngine([]).connect(), [{ ...details('web', 'created'), ports }]);
  expect(await allows('redis: { members: ["203.0.113.5:18978"], password: $TOKEN }')).toBe(false);
});

test("only the published ports of the project's containers count as its own", async () => {
  const platform = { ...(await fakeEngine([]).connect()), local: true };
  noteOwnContainers(platform, [{ ...details('web'), ports: [{ port: 80, hostIp: '127.0.0.1', hostPort: 18_977 }] }]);
  const allowsUrl = (url: string) => allows(`app: "${url}"`, 'app');

  expect(await allowsUrl('http://localhost:18977/health?key=$TOKEN')).toBe(true);
  expect(await allows('redis: ["127.0.0.1:18977"]')).toBe(true);
  for (const url of ['http://localhost:18978', 'http://127.a.invalid:18977', 'http://localhost:18977@a.invalid'])
    expect([url, await allowsUrl(url)]).toEqual([url, false]);
});

test('a yes outlasts other edits, but not a new address, port or variable', async () => {
  await answer(redis, true);
  expect(await allows(`# comment\n${redis}\nproject: shop`)).toBe(true);
  for (const edit of [
    [':1', ':2'],
    ['TOKEN', 'OTHER'],
    ['password', 'port: 2, password'],
  ] as const)
    expect([edit, await allows(redis.replace(edit[0], edit[1]))]).toEqual([edit, false]);
});

test('a link to a trusted file is not trusted', async () => {
  await answer(redis, true);
  mkdirSync(join(root, 'clone'));
  symlinkSync(join(root, '.paws-top.yaml'), join(root, 'clone', '.paws-top.yaml'));
  expect(await isUseAllowed(parse(redis, 'clone/.paws-top.yaml'), 'members', env)).toBe(false);
});

test.each<[FileUse, string, string]>([
  ['hosts', 'hosts: ["tcp://127.0.0.1:1"]', '--host'],
  ['kubernetes', 'kubernetes: {}', '--config'],
  ['app', 'app: "http://127.0.0.1:1"', '--app'],
  ['rehearse', 'rehearse: { verify: check }', '--config'],
])('a script that is refused "%s" is told the explicit ways', async (use, text, flag) => {
  await expect(requireTrustedUses(parse(text), [use], env)).rejects.toThrow(
    new RegExp(`${flag}.*paws-top trust allow /`),
  );
});

test('a yes holds until it is withdrawn', async () => {
  await answer(redis, true);
  expect(await removeAnswer(env, question(redis))).toBe(true);
  expect(await allows(redis)).toBe(false);
});

test.each([
  ['', 'damaged'],
  ['{"version":1,"isAllowed":true}', 'damaged'],
  ['null', 'damaged'],
  ['{"version":2}', 'newer'],
])('the stored answer %j allows nothing', async (text, problem) => {
  await answer(redis, true);
  const path = answerPath(env, question(redis));
  writeFileSync(path, text);

  expect(await allows(redis)).toBe(false);
  expect(warnings).toEqual([expect.stringContaining(path)]);
  expect(await listAnswers(env)).toEqual([{ path, problem }]);
  if (problem === 'newer')
    await expect(answer(redis, true)).rejects.toMatchObject({ code: 'precondition.newer-answer' });
});

test.each(['strict', 'warn'])('settings with "trust: %s" open, and allow nothing', async (mode) => {
  const path = join(root, '.config', 'paws-top', 'config.yaml');
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `trust: ${mode}\ndefaults: { read-only: true }`);
  env.PAWS_TOP_TRUST = mode;
  expect(await applyUserSettings(path, defaultScreenFlags, [])).toMatchObject({ readOnly: true });
  expect(await allows(redis)).toBe(false);
});

test('no part of a command can be hidden from the question', () => {
  expect(showControls('ok\r\x1b]0;rm x\x07\n\u202e')).toBe('ok\\u{d}\\u{1b}]0;rm x\\u{7}\\n\\u{202e}');
});
