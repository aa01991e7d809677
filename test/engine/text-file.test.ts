import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readText } from '../../source/engine/text-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'paws-text-'));
afterAll(() => rmSync(folder, { recursive: true }));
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
  ['UTF-16 as Windows saves it', utf16],
  ['UTF-16 the other way round', Buffer.from(utf16).swap16()],
])('%s is read', async (_, bytes) => {
  expect(await read(bytes)).toBe(text);
});

test.each([
  ['Windows-1252', Buffer.from(`# first\n${text}`, 'latin1'), 2],
  ['UTF-16 without its mark', utf16.subarray(2), 1],
])('%s is rejected with a clear message', async (_, bytes, line) => {
  await expect(read(bytes)).rejects.toMatchObject({
    kind: 'usage',
    message: `${path} is not in UTF-8, which line ${line} shows: save it as UTF-8`,
  });
});

test('a missing file is reported with its path', async () => {
  await expect(readText(join(folder, 'none'))).rejects.toMatchObject({
    kind: 'usage',
    message: `${join(folder, 'none')} cannot be read: no such file or directory`,
  });
});
