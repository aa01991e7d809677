import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkOutputPath, writeFileAtomically } from '../../source/base/atomic-file.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

test('the file appears only once it is complete, and only its owner can read it', async () => {
  const path = join(createTestFolder(), 'x.sql');
  const result = await writeFileAtomically(path, async (file) => {
    file.write('half');
    expect(existsSync(path)).toBe(false);
    file.write(', whole');
    return 7;
  });
  expect(result).toBe(7);
  expect(readFileSync(path, 'utf8')).toBe('half, whole');
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test('a failed write leaves no partial file and keeps the existing file unchanged', async () => {
  const dir = createTestFolder();
  const path = join(dir, 'x.sql');
  writeFileSync(path, 'before');
  const failing = writeFileAtomically(path, async (file) => {
    file.write('half');
    throw new Error('lost');
  });
  await expect(failing).rejects.toThrow('lost');
  expect(readdirSync(dir)).toEqual(['x.sql']);
  expect(readFileSync(path, 'utf8')).toBe('before');
});

test('a second concurrent write is rejected and does not disturb the first', async () => {
  const path = join(createTestFolder(), 'x.sql');
  await writeFileAtomically(path, async (file) => {
    const second = writeFileAtomically(path, async () => expect.fail('the second write must not start'));
    await expect(second).rejects.toMatchObject({ code: 'precondition.part-file-exists' });
    expect((await checkOutputPath(path)).obstacle).toContain(`${path}.part`);
    file.write('first');
  });
  expect(readFileSync(path, 'utf8')).toBe('first');
});

test('an unwritable path is reported by the advance check and by the write', async () => {
  const dir = createTestFolder();
  writeFileSync(join(dir, 'file'), '');
  expect(await checkOutputPath(join(dir, 'none', 'x'))).toEqual({
    exists: false,
    obstacle: expect.stringContaining(`${dir}/none `),
  });
  expect(await checkOutputPath(dir)).toEqual({ exists: true, obstacle: expect.stringContaining(`${dir} `) });
  expect(await checkOutputPath(join(dir, 'file'))).toEqual({ exists: true, obstacle: null });
  const writing = writeFileAtomically(join(dir, 'none', 'x'), async () => expect.fail('the write must not start'));
  await expect(writing).rejects.toMatchObject({
    code: 'precondition.cannot-write-file',
    cause: { code: 'ENOENT' },
  });
});
