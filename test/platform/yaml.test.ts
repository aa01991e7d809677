import process from 'node:process';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseYamlMapping } from '../../source/config/yaml.ts';

test('merge keys and custom tags are accepted', () => {
  const warned = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => warned.mockRestore());
  const text = 'base: &base { port: 5444 }\ndb: { <<: *base, password: !vault hidden }';
  expect(parseYamlMapping(text)).toMatchObject({ db: { port: 5444, password: 'hidden' } });
  expect(warned).not.toHaveBeenCalled(); // a warning would quote the line, including the password
});

test('the last duplicate key wins', () => {
  expect(parseYamlMapping('port: 1\nport: 2')).toEqual({ port: 2 });
});

const tenfold = [...'bcdefgh'].map((name, at) => `${name}: &${name} [${`*${'abcdefg'[at]},`.repeat(10)}]`).join('\n');

test.each([
  ['an unterminated string', 'password: "secret\n\tx'],
  ['an alias without an anchor', 'password: *secret'],
  ['an alias bomb of ten million values', `a: &a [secret]\n${tenfold}`],
  ['a merge of a scalar', '<<: secret'],
  ['a file with two documents', 'a: 1\n---\nb: 2'],
  ['a list', '- secret'],
  ['a single word', 'secret'],
  ['an empty file', ''],
])('%s is parsed as null', (_, text) => {
  expect(parseYamlMapping(text)).toBe(null);
});

test("template syntax causes no warning that would print the file's content", () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  expect(parseYamlMapping('scope: demo\npassword: {{ secret }}\n')).toMatchObject({ scope: 'demo' });
  expect(warn).not.toHaveBeenCalled();
});
