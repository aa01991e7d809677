import { expect, onTestFinished, test, vi } from 'vitest';
import { findNewestBackup, suggestBackupName } from '../../../../source/systems/postgres/actions/backup-names.ts';
import { createTestFolder } from '../../../helpers/temporary-folder.ts';

test("a restore offers the newest backup that has one of this stack's suggested names", () => {
  const newest = suggestBackupName('shop');
  const others = ['shop-2020-01-02-030405.sql.gz', 'shop-test-2999-01-01-000000.sql.gz', 'shop-schema.sql'];
  const folder = createTestFolder(Object.fromEntries([newest, ...others].map((name) => [name, ''])));
  const cwd = vi.spyOn(process, 'cwd').mockReturnValue(folder);
  onTestFinished(() => cwd.mockRestore());

  expect(findNewestBackup('shop')).toBe(newest);
  expect(findNewestBackup('blog')).toBe('');
});

test('a suggested name stays in the current folder', () => {
  expect(suggestBackupName('../db:5432')).toMatch(/^[\w-]+\.sql\.gz$/);
});
