import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { createTarArchive, readTarEntries, scanTarArchive } from '../../source/platform/tar.ts';
import { createSuiteFolder } from '../helpers/temporary-folder.ts';

const folder = createSuiteFolder();

const longName = `größe-${'n'.repeat(150)}.conf`;
const content = 'port 26379\n'.repeat(10_000);
mkdirSync(join(folder, 'etc'));
writeFileSync(join(folder, 'etc', longName), content);
symlinkSync(longName, join(folder, 'etc', 'link'));

const archiveOf = (format: string): Buffer => {
  const options = [`--format=${format}`, '--owner=a:1000660000', '--group=b:70', '--no-recursion'];
  return execFileSync('tar', [...options, '-C', folder, '-cf', '-', 'etc', 'etc/link', `etc/${longName}`]);
};

test.each(['pax', 'gnu'])('long names, long links and large ids are read from a %s archive', async (format) => {
  const entries = await readTarEntries(archiveOf(format));
  expect(entries).toMatchObject([
    { name: 'etc/', header: { kind: 'folder', uid: 1_000_660_000, gid: 70 } },
    { name: 'etc/link', linkname: longName, header: { kind: 'link' } },
    { name: `etc/${longName}`, size: content.length, header: { kind: 'file' } },
  ]);
  expect(entries[2]?.content.toString()).toBe(content);
});

test('the beginning of an archive gives the entries that begin in it, and the beginning of a file', async () => {
  const archive = archiveOf('pax');
  const contentStart = archive.indexOf(content);
  const counts = new Set<number>();
  for (let length = 0; length < archive.length; length += length < contentStart + 512 ? 64 : 9_973) {
    const entries = await readTarEntries(archive.subarray(0, length));
    counts.add(entries.length);
    const expected = length < contentStart ? undefined : content.slice(0, length - contentStart);
    expect(entries[2]?.content.toString()).toBe(expected);
  }
  expect([...counts]).toEqual([0, 1, 2, 3]);
});

test('what is no archive is an error, and not an empty folder', async () => {
  await expect(readTarEntries(Buffer.alloc(1_024, 'junk'))).rejects.toMatchObject({ kind: 'garbage' });
});

test('tar reads the owners, modes and contents of a new archive', async () => {
  const input = await createTarArchive([
    { kind: 'folder', name: 'data', mode: 0o2700, uid: 1_000_660_000, gid: 300_000 },
    { kind: 'file', name: 'empty', mode: 0o600, uid: 70, gid: 70 },
    { kind: 'file', name: longName, mode: 0o600, uid: 0, gid: 0, content: Buffer.from(content) },
  ]);
  const tar = (...args: readonly string[]): string => execFileSync('tar', args, { input, encoding: 'utf8' });
  expect(tar('--numeric-owner', '-tvf', '-')).toMatch(/^drwx--S--- 1000660000\/300000 .* data\n-rw------- 70\/70 +0 /);
  expect(tar('-xOf', '-')).toBe(content);
});

test('a scan gets the content of a file, and fails if the archive breaks off', async () => {
  const archive = execFileSync('tar', ['-C', join(folder, 'etc'), '-cf', '-', longName]);
  const contents: string[] = [];
  const scan = async (chunks: AsyncIterable<Buffer>) => void contents.push(String(await buffer(chunks)));
  async function* breakOff(): AsyncGenerator<Buffer> {
    yield archive.subarray(0, 50_000);
    throw new Error('aborted');
  }

  expect(await scanTarArchive(Readable.from(archive), scan)).toMatchObject([{ size: content.length }]);
  expect(await scanTarArchive(Readable.from(archiveOf('pax')), scan)).toHaveLength(2);
  await expect(scanTarArchive(Readable.from(archive.subarray(0, 50_000)), scan)).rejects.toThrow('end of data');
  await expect(scanTarArchive(Readable.from(breakOff()), scan)).rejects.toThrow('aborted');
  expect(contents).toEqual([content]);
});
