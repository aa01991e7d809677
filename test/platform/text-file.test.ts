import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readText } from '../../source/config/text-file.ts';
import { createSuiteFolder } from '../helpers/temporary-folder.ts';
import { errorWith } from './error-with.ts';

const folder = createSuiteFolder();
const path = join(folder, 'night.yaml');
function read(bytes: Uint8Array): Promise<string> {
  writeFileSync(path, bytes);
  return readText(path);
}

const text = 'name: Störung\nsteps: []\n';
const utf16 = Buffer.from(`\uFEFF${text}`, 'utf16le');

test.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\uFEFF${text}`)],
  ['CRLF', Buffer.from(text.replaceAll('\n', '\r\n'))],
])('%s is read', async (_, bytes) => {
  expect(await read(bytes)).toBe(text);
});

test.each([
  ['Windows-1252', Buffer.from(`# first\n${text}`, 'latin1'), 2],
  ['UTF-16', utf16, 1],
  ['UTF-16 without a byte-order mark', Buffer.from('steps: []', 'utf16le'), 1],
  ['a lone CR', Buffer.from('steps: []\n# a comment\rname: x\n'), 2],
])('%s is rejected with a clear message', async (_, bytes, line) => {
  await expect(read(bytes)).rejects.toThrow(errorWith('usage.invalid-encoding', `${path}, line ${line}:`));
});

test('a missing file is reported with its path', async () => {
  await expect(readText(join(folder, 'none'))).rejects.toThrow(
    errorWith('usage.unreadable-file', `${join(folder, 'none')}: no such file or directory`),
  );
});
