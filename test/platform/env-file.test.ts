import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readEnvFile } from '../../source/platform/compose/env-file.ts';
import { createSuiteFolder } from '../helpers/temporary-folder.ts';
import { errorWith } from './error-with.ts';

const folder = createSuiteFolder();
const path = join(folder, '.env');
function read(text: string | Uint8Array, given: Record<string, string> = {}): Promise<Record<string, string>> {
  writeFileSync(path, text);
  return readEnvFile(path, given);
}

/** The expected values are those of `docker compose config` (2.26). */
test.each([
  ['a byte-order mark and Windows line endings', '\uFEFFA=1\r\n# größer\r\nB=2\r\n', { A: '1', B: '2' }],
  [
    'whitespace, including no-break spaces',
    '\u00A0A\u00A0=\u00A01\u00A0\nB = 2 \n\tC\t=\t3\t\n',
    { A: '1', B: '2', C: '3' },
  ],
  ['a colon as the separator, and `export`', 'A: 1\nexport B=2', { A: '1', B: '2' }],
  [
    'a comment starts only after a space',
    'A=1 # x\nB=p#w\nC= # c\nD="a # b" # c\n',
    { A: '1', B: 'p#w', C: '# c', D: 'a # b' },
  ],
  ['only single and double quotes are removed', 'A=`1`\nB=“2”\nC=\'3\'\nD="4"', { A: '`1`', B: '“2”', C: '3', D: '4' }],
  ['a multi-line value', 'A="1\n2"\nB=3', { A: '1\n2', B: '3' }],
  ['escape sequences', 'A="a\\tb\\"\\\\\\$B"\nB=\'a\\\'b\\n\'\nC=C:\\x', { A: 'a\tb"\\$B', B: "a'b\\n", C: 'C:\\x' }],
  ['a bare name, and an empty value', 'A\nB=\nC=3', { B: '', C: '3' }],
])('%s', async (_, text, variables) => {
  expect(await read(text)).toEqual(variables);
});

test('variables are interpolated, and the environment takes precedence', async () => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: Compose's own syntax
  expect(await read('A=1\nB=${A}x\nC="${D:-d}"\nE=\'$A\'\nF=pa$$word', { A: '9' })).toEqual({
    ...{ A: '1', B: '9x', C: 'd', E: '$A', F: 'pa$word' },
  });
});

test.each([
  ['; as in an .ini\nA=1', /line 1: .*NAME=value$/],
  ['A=1\nMY NAME=secret', /line 2: .*NAME=value$/],
  ['A=1\n\nB="secret\nC=2', /line 3: .*quote/],
  [Buffer.from('\uFEFFA=1', 'utf16le'), /line 1: .*NAME=value.*UTF-8/],
])('input that Compose rejects is rejected with its line number: %j', async (text, values) => {
  const reading = read(text);
  await expect(reading).rejects.toThrow(errorWith('usage.invalid-env-file', values));
  await expect(reading).rejects.toThrow(path);
  await expect(reading).rejects.not.toThrow('secret');
});
