import { statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  engineDirName,
  projectStateDir,
  readStoredJson,
  writeInStateDir,
  writePrivateFile,
} from '../../source/platform/state-dir.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { tempStateEnv } from '../journal/journal-entries.ts';

test('the error for a folder that cannot be created names the folder', async () => {
  const folder = createTestFolder();
  writeFileSync(join(folder, 'file'), '');
  const state = join(folder, 'file', 'paws-top');
  await expect(writePrivateFile(join(state, 'faults'), '')).rejects.toMatchObject({
    code: 'precondition.state-dir-unwritable',
    message: expect.stringContaining(state),
  });
});

test('a full disk is reported with the directory', async () => {
  const folder = createTestFolder();
  const diskFull = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  await expect(writeInStateDir(folder, () => Promise.reject(diskFull))).rejects.toMatchObject({
    code: 'precondition.state-dir-unwritable',
    message: expect.stringContaining(folder),
    cause: { code: 'ENOSPC' },
  });
});

test('different engines have different keys, and equivalent addresses have the same key', () => {
  const folder = createTestFolder();
  symlinkSync(folder, join(folder, 'link'));
  expect(engineDirName(`unix://${folder}/link/docker.sock`)).toBe(engineDirName(`unix://${folder}/docker.sock`));
  expect(engineDirName('ssh://a,ssh://b')).toBe(engineDirName('ssh://b,ssh://a'));
  const addresses = ['ssh://a', 'ssh://b', 'ssh://ann@a', 'tcp://a:2375', 'ssh://a,ssh://b', 'members:/a/../b.yaml'];
  expect(new Set(addresses.map(engineDirName)).size).toBe(addresses.length);
  for (const address of addresses) expect(engineDirName(address)).toMatch(/^[\w@-]+$/);
});

test('a stored file that is too large counts as damaged, and is kept when a new one takes its name', async () => {
  const path = join(projectStateDir(tempStateEnv(), 'shop'), 'jobs.json');
  expect(readStoredJson(path)).toBeUndefined();

  const tooLarge = '{}'.padEnd(16 * 2 ** 20 + 1);
  await writePrivateFile(path, tooLarge);
  expect(readStoredJson(path)).toBeNull();

  await writePrivateFile(path, '{"version":1}');
  expect(readStoredJson(path)).toEqual({ version: 1 });
  expect(statSync(`${path}.unread`).size).toBe(tooLarge.length);
});
